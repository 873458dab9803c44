package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const (
	// quickSync is the longest time that a small sync takes on a disk without other work.
	quickSync = 25 * time.Millisecond
	// quietTime is how long all syncs must be quick.
	quietTime   = time.Second
	settleLimit = 30 * time.Second
)

// dataRoot returns the directory for the brokers' data, as lib.sh has it.
func dataRoot() (string, error) {
	cache, _ := os.UserCacheDir()
	root := cmp.Or(os.Getenv("TROUPE_PEERS_DATA"), filepath.Join(cache, "troupe-peers", "run"))
	return root, os.MkdirAll(root, 0o755)
}

// settleDisk writes all dirty pages, and waits until small syncs are quick again. A disk can stall
// for seconds after gigabytes were written or deleted, which the next broker would pay for.
func settleDisk(ctx context.Context) error {
	root, err := dataRoot()
	if err != nil {
		return err
	}
	probe, err := os.CreateTemp(root, "probe")
	if err != nil {
		return err
	}
	defer os.Remove(probe.Name())
	defer probe.Close()
	began := time.Now()
	syscall.Sync()
	page := make([]byte, 4096)
	for quietSince := time.Now(); time.Since(quietSince) < quietTime && ctx.Err() == nil; sleep(ctx, 10*time.Millisecond) {
		if time.Since(began) > settleLimit {
			fmt.Fprintf(os.Stderr, "the disk has NOT settled after %v: small syncs still take more than %v\n", settleLimit, quickSync)
			break
		}
		before := time.Now()
		_, err := probe.Write(page)
		if err := errors.Join(err, probe.Sync()); err != nil {
			return err
		}
		if time.Since(before) > quickSync {
			quietSince = time.Now()
		}
	}
	if took := time.Since(began); took > 3*quietTime {
		fmt.Fprintf(os.Stderr, "  waited %.0f s for the disk\n", took.Seconds())
	}
	return ctx.Err()
}

// dirtyLimit returns the bytes of dirty pages that Linux allows.
func dirtyLimit() int64 {
	return numberAfter("/proc/vmstat", "\nnr_dirty_threshold ") * int64(os.Getpagesize())
}

// checkRoom fails unless the disk can take so many bytes of records, and keep a reserve.
func checkRoom(records int64) error {
	const reserve = 4e9
	root, err := dataRoot()
	var disk syscall.Statfs_t
	if err := errors.Join(err, syscall.Statfs(root, &disk)); err != nil {
		return err
	}
	if free, needed := float64(disk.Bavail)*float64(disk.Frsize), 1.05*float64(records)+reserve; free < needed {
		return fmt.Errorf("%s has %.0f GB free, and needs %.0f GB", root, free/1e9, needed/1e9)
	}
	return nil
}

// hasFilesOf reports whether the name of a file or a directory begins with that of a topic.
func hasFilesOf(data fs.FS, topic string) (found bool) {
	// Errors are those of files that the broker deletes meanwhile.
	_ = fs.WalkDir(data, ".", func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && strings.HasPrefix(entry.Name(), topic) {
			found = true
			return fs.SkipAll
		}
		return nil
	})
	return found
}
