//go:build linux || darwin

package vfs

import (
	"errors"

	"golang.org/x/sys/unix"
)

// errUnsupported is the reason why a system cannot have a data directory; nil on this one.
var errUnsupported error

func pwritev(fd uintptr, pieces [][]byte, at int64) (int, error) {
	return unix.Pwritev(int(fd), pieces, at)
}

// usage does not count the space reserved for root, because the broker cannot use it.
func usage(path string) (total, free int64, err error) {
	var s unix.Statfs_t
	if err := unix.Statfs(path, &s); err != nil {
		return 0, 0, err
	}
	total, free = usageOf(&s)
	return total, free, nil
}

func usageOf(s *unix.Statfs_t) (total, free int64) {
	return int64(s.Blocks) * BlockBytes(s), int64(s.Bavail) * BlockBytes(s)
}

func lock(fd uintptr) error {
	err := unix.Flock(int(fd), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return ErrLocked
	}
	return err
}
