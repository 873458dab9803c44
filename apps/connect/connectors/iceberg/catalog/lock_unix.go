//go:build unix

package catalog

import (
	"os"

	"golang.org/x/sys/unix"
)

// awaitLock takes a lock that ends when the file is closed.
func awaitLock(file *os.File, isExclusive bool) error {
	how := unix.LOCK_SH
	if isExclusive {
		how = unix.LOCK_EX
	}
	return os.NewSyscallError("flock", unix.Flock(int(file.Fd()), how))
}

// tryLock takes an exclusive lock, unless another one exists.
func tryLock(file *os.File) (isLocked bool, err error) {
	err = unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if err == unix.EWOULDBLOCK {
		return false, nil
	}
	return err == nil, os.NewSyscallError("flock", err)
}
