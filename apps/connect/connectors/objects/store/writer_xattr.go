//go:build linux || darwin

package store

import (
	"os"

	"golang.org/x/sys/unix"
)

const writerAttribute = "user.troupe.writer"

func setWriter(f *os.File, writer string) {
	// Not every file system has attributes.
	_ = unix.Fsetxattr(int(f.Fd()), writerAttribute, []byte(writer), 0)
}

func writerOf(f *os.File) string {
	var value [64]byte
	n, err := unix.Fgetxattr(int(f.Fd()), writerAttribute, value[:])
	if err != nil {
		return ""
	}
	return string(value[:n])
}
