//go:build unix && (!linux || race)

package sockets

import "syscall"

// The race detector learns from these calls that a write precedes its read.

func read(fd uintptr, b []byte) (int, error) { return syscall.Read(int(fd), b) }

func write(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }
