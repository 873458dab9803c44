package vfs

import "errors"

// Allocate reserves disk space for a file up to a size, and sets that size. Bytes that were never
// written are zeros. Writes below the size need no more space. The error wraps ErrDiskFull if there
// is no space, and errors.ErrUnsupported if the file system cannot allocate.
func Allocate(f File, size int64) error {
	switch f := f.(type) {
	case interface{ allocate(size int64) error }:
		return f.allocate(size)
	case Sender:
		return f.Fd(func(fd uintptr) error { return withSentinel(allocate(fd, size)) })
	}
	return errors.ErrUnsupported
}

// allocateAhead reserves disk space for the bytes between two positions, and keeps the file's size.
func allocateAhead(f File, from, to int64) error {
	switch f := f.(type) {
	case *osFile:
		defer f.stalls.beginWrite().end()
		return f.Fd(func(fd uintptr) error { return withSentinel(allocateBeyondEnd(fd, from, to)) })
	case *memoryFile:
		return f.setAllocated(to)
	}
	return errors.ErrUnsupported
}

// freeAhead frees the disk space beyond a file's end. The file must not be written meanwhile.
func freeAhead(f File) error {
	if f, ok := f.(*memoryFile); ok {
		return f.setAllocated(0)
	}
	size, err := f.Size()
	if err != nil {
		return err
	}
	return f.Truncate(size)
}

func (f *cachedFile) allocate(size int64) error {
	file, err := f.pin("allocate")
	if err != nil {
		return err
	}
	defer f.unpin()
	f.setDirty(true)
	return Allocate(file, size)
}

// allocate implements Allocate. A disk that detects only at a sync that it is full cannot allocate.
func (f *memoryFile) allocate(size int64) error {
	if f.fs.opts.FullAtSync {
		return errors.ErrUnsupported
	}
	return f.Truncate(max(size, f.file.size()))
}
