package log

import (
	"path"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

// On XFS, a truncation waits for the disk.
func TestANewEpochTruncatesNoFile(t *testing.T) {
	truncations := 0
	files := vfs.Memory(vfs.MemoryOptions{Latency: func(op vfs.Op, name string, _ int) time.Duration {
		if op == vfs.OpTruncate && path.Base(name) == epochsName {
			truncations++
		}
		return 0
	}})
	l, _ := mustOpen(t, Options{FS: files})
	defer l.Close()
	for leader := range int32(4) {
		mustAppend(t, l, 2, leader)
	}
	if truncations != 0 {
		t.Errorf("%d truncations for new epochs", truncations)
	}
	if err := l.Truncate(3); err != nil || truncations != 1 {
		t.Errorf("%d truncations for epochs that are cut: %v", truncations, err)
	}
}
