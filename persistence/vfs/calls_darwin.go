package vfs

import "golang.org/x/sys/unix"

// dataSync also empties the drive's own cache, which fsync does not do on macOS. A file system
// without support, such as a network share, refuses the call before it writes anything. dataSync
// uses fsync there.
func dataSync(fd uintptr) error {
	_, err := unix.FcntlInt(fd, unix.F_FULLFSYNC, 0)
	if err == unix.ENOTSUP || err == unix.ENOTTY || err == unix.EINVAL {
		return unix.Fsync(int(fd))
	}
	return err
}

// dropCached does nothing, because macOS has no such hint for a part of a file.
func dropCached(uintptr, int64, int64) error { return nil }

// BlockBytes returns the unit in which statfs counts blocks.
func BlockBytes(s *unix.Statfs_t) int64 { return int64(s.Bsize) }
