//go:build !race

package sockets

import (
	"syscall"
	"unsafe"
)

// unannouncedBytesMax bounds a call that the scheduler does not know of, since the garbage
// collector has to wait for its end.
const unannouncedBytesMax = 256 << 10

func read(fd uintptr, b []byte) (int, error) {
	if len(b) > unannouncedBytesMax {
		return syscall.Read(int(fd), b)
	}
	return callUnannounced(syscall.SYS_READ, fd, b)
}

func write(fd uintptr, b []byte) (int, error) {
	if len(b) > unannouncedBytesMax {
		return syscall.Write(int(fd), b)
	}
	return callUnannounced(syscall.SYS_WRITE, fd, b)
}

func callUnannounced(number, fd uintptr, b []byte) (int, error) {
	n, _, errno := syscall.RawSyscall(number, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
