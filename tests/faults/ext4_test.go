//go:build integration

package faults

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// ext4 is a file system on a loop device. Only an isolated test may create one.
type ext4 struct {
	dir    string
	device uint64
	// below holds the image of this file system, or is nil. Freezing it makes the device hang.
	below *ext4
	// syncDelay is added to each sync, in nanoseconds. It needs interceptSyncs.
	syncDelay atomic.Int64
}

// newExt4 mounts a new file system whose image is in imageDir. No blocks are reserved for root.
func newExt4(t *testing.T, imageDir string, mebibytes int) *ext4 {
	t.Helper()
	return newExt4Reserving(t, imageDir, mebibytes, 0)
}

// newExt4Reserving is newExt4 with a percentage of the blocks reserved for root.
func newExt4Reserving(t *testing.T, imageDir string, mebibytes, percent int) *ext4 {
	t.Helper()
	d := &ext4{dir: t.TempDir()}
	image := filepath.Join(imageDir, "image")
	runTool(t, "mkfs.ext4", "-q", "-T", "default", "-m", fmt.Sprint(percent), "-E", "lazy_journal_init",
		image, fmt.Sprint(mebibytes, "M"))
	runTool(t, "mount", "-o", "loop,noinit_itable", image, d.dir)
	t.Cleanup(func() { syscall.Unmount(d.dir, syscall.MNT_DETACH) })
	var stat unix.Stat_t
	must(t, unix.Stat(d.dir, &stat))
	d.device = stat.Dev
	return d
}

// newDisks mounts a file system for each node. Only the devices of nested ones can hang.
func newDisks(t *testing.T, nodes, mebibytes int, nested bool) []*ext4 {
	t.Helper()
	disks := make([]*ext4, nodes)
	for i := range disks {
		if nested {
			below := newExt4(t, t.TempDir(), 2*mebibytes)
			disks[i] = newExt4(t, below.dir, mebibytes)
			disks[i].below = below
		} else {
			disks[i] = newExt4(t, t.TempDir(), mebibytes)
		}
	}
	return disks
}

// freeze blocks all writes to the file system. A process that waits for it cannot be killed, so a
// shell thaws it when its input closes, which also happens if the test is killed.
func (d *ext4) freeze(t *testing.T) (thaw func()) {
	t.Helper()
	const script = `trap '' PIPE TERM; fsfreeze -f "$0" || exit; echo; read -r _; fsfreeze -u "$0"`
	c := exec.Command("sh", "-c", script, d.dir)
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	in, err := c.StdinPipe()
	must(t, err)
	out, err := c.StdoutPipe()
	must(t, err)
	must(t, c.Start())
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatalf("fsfreeze: %v", c.Wait())
	}
	return func() {
		if err := errors.Join(in.Close(), c.Wait()); err != nil {
			t.Errorf("thawing %s: %v", d.dir, err)
		}
	}
}

// delaySyncs makes each sync take longer. undo also releases the syncs that are waiting.
func (d *ext4) delaySyncs(by time.Duration) (undo func()) {
	d.syncDelay.Store(int64(by))
	return func() { d.syncDelay.Store(0) }
}

// freeBytes returns the space that files can still take.
func (d *ext4) freeBytes(t *testing.T) int64 {
	var stat unix.Statfs_t
	must(t, unix.Statfs(d.dir, &stat))
	return int64(stat.Bavail) * stat.Frsize
}
