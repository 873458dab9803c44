package vfs

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestBlocksAreCountedAsDfCountsThem(t *testing.T) {
	for name, s := range map[string]unix.Statfs_t{
		"ext4":             {Bsize: 4096, Frsize: 4096, Blocks: 100, Bfree: 30, Bavail: 25},
		"virtiofs":         {Bsize: 1 << 20, Frsize: 4096, Blocks: 100, Bfree: 30, Bavail: 25},
		"without f_frsize": {Bsize: 4096, Blocks: 100, Bfree: 30, Bavail: 25},
	} {
		if total, free := usageOf(&s); total != 409_600 || free != 102_400 {
			t.Errorf("%s has %d bytes, of which %d are free", name, total, free)
		}
	}
}
