//go:build unix

package files

import (
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

const nonBlocking = unix.O_NONBLOCK

// canBeName reports whether a file can have a pattern as its name.
func canBeName(string) bool { return true }

// inode returns the number that a file keeps when it is renamed. That of its device is left out,
// since it can change at a restart of the machine.
func inode(info fs.FileInfo) uint64 { return info.Sys().(*syscall.Stat_t).Ino }

func isDeleted(info fs.FileInfo) bool { return info.Sys().(*syscall.Stat_t).Nlink == 0 }

// tryLock takes an exclusive lock, which ends when the file is closed.
func tryLock(file *os.File) (isLocked bool, err error) {
	err = unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if err == unix.EWOULDBLOCK {
		return false, nil
	}
	return err == nil, err
}
