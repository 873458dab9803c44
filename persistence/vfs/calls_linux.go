package vfs

import (
	"cmp"

	"golang.org/x/sys/unix"
)

func dataSync(fd uintptr) error { return unix.Fdatasync(int(fd)) }

func dropCached(fd uintptr, from, bytes int64) error {
	return unix.Fadvise(int(fd), from, bytes, unix.FADV_DONTNEED)
}

// BlockBytes returns the unit in which statfs counts blocks. That is f_frsize, if the file system
// reports one. f_bsize is the preferred size of a transfer, and 256 times larger on virtiofs.
func BlockBytes(s *unix.Statfs_t) int64 { return cmp.Or(int64(s.Frsize), int64(s.Bsize)) }
