//go:build !unix

package sockets

import "syscall"

// The broker does not run on this system: see vfs.OS.

func read(uintptr, []byte) (int, error) { return 0, syscall.ENOTSUP }

func write(uintptr, []byte) (int, error) { return 0, syscall.ENOTSUP }
