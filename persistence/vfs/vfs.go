// Package vfs is the only access to files that outlive the process.
//
// FS is the interface. OS returns the operating system's file system, Memory a disk in memory that
// can lose power, and Cached a layer that limits open descriptors. The package does not interpret
// the bytes.
package vfs

import (
	"errors"
	"io"
	"io/fs"
	"time"
)

// Errors that callers test with errors.Is, whatever file system they use. The OS file system wraps
// the system's errors so that they match. Shortage reports which of them are temporary.
var (
	// ErrDiskFull is the error of a full disk (ENOSPC, EDQUOT).
	ErrDiskFull = errors.New("no space left on the data directory's disk")
	// ErrReadOnly is the error of a disk that accepts no writes (EROFS).
	ErrReadOnly = errors.New("the data directory's disk is read-only")
	// ErrExhausted is the error of a process or machine without free descriptors or memory (EMFILE,
	// ENFILE, ENOMEM, EAGAIN).
	ErrExhausted = errors.New("descriptors or memory have run out")
)

// FS is a tree of files below one root. Paths are relative to the root, slash-separated and clean;
// "." is the root. Several goroutines may use an FS. Errors wrap *fs.PathError, and for a missing
// file fs.ErrNotExist.
type FS interface {
	// Create creates an empty file, or truncates an existing one, for reading and writing.
	Create(path string) (File, error)
	// Open opens an existing file for reading and writing.
	Open(path string) (File, error)
	// Remove deletes a file or an empty directory.
	Remove(path string) error
	// RemoveAll deletes a tree. A missing tree is no error.
	RemoveAll(path string) error
	// Rename moves a file, atomically, and replaces an existing one.
	Rename(from, to string) error
	// MkdirAll creates a directory and its parents.
	MkdirAll(path string) error
	// List returns the names in a directory in ascending order.
	List(path string) ([]string, error)
	// Stat returns the size and the kind of a file.
	Stat(path string) (fs.FileInfo, error)
	// SetModTime sets a file's time of modification. A crash may undo that.
	SetModTime(path string, t time.Time) error
	// SyncDir makes the entries of a directory durable: files created, renamed or removed in it.
	SyncDir(path string) error
	// Usage returns the size of the disk and its free space, in bytes.
	Usage() (total, free int64, err error)
	// Lock takes the exclusive lock of a file, and creates the file if it is missing. It returns
	// ErrLocked if another process has the lock. Closing the Closer releases it.
	Lock(path string) (io.Closer, error)
}

// ErrLocked is the error of a lock that another process holds.
var ErrLocked = errors.New("locked by another process")

// File is an open file. Reads and writes have an explicit position. Any goroutine may read and
// sync, but only one at a time may write.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// WriteVec writes the pieces one after the other from position at, in one system call where
	// there is one.
	WriteVec(pieces [][]byte, at int64) (int, error)
	// Truncate sets the size.
	Truncate(size int64) error
	// Size returns the current size.
	Size() (int64, error)
	// Sync makes the contents durable (fdatasync). After an error, nothing written since the last
	// successful sync may be assumed durable, and Sync must not be repeated.
	Sync() error
	// Path returns the name that the file was opened by.
	Path() string
}

// Sender is a File that can send its bytes to a socket without a copy. Fd calls use with a
// descriptor that stays open until use returns.
type Sender interface {
	Fd(use func(fd uintptr) error) error
}
