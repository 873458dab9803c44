package vfs

import "errors"

// WriteBack writes a file's tail, and starts to write its dirty pages to disk, except for those of
// the last keep bytes. It does not wait, and makes nothing durable. Its error is never that of a
// page, and wraps errors.ErrUnsupported if the system cannot do this.
func WriteBack(f File, keep int64) error {
	if c := asCached(f); c != nil {
		file, err := c.pinFlushed("writeback")
		if err != nil {
			return err
		}
		defer c.unpin()
		f = file
	}
	if f, ok := f.(pageWriter); ok {
		return f.writeBack(keep)
	}
	return errors.ErrUnsupported
}

// AwaitWriteBack waits for the pages that are being written. The next Sync no longer reports their
// error, so an error must be treated like that of a Sync.
func AwaitWriteBack(f File) error {
	c := asCached(f)
	if c == nil {
		return awaitPages(f)
	}
	file, err := c.pinAsIs("writeback")
	if err != nil {
		return nil // no error was consumed
	}
	defer c.unpin()
	return c.fs.noteReadOnly(awaitPages(file))
}

func awaitPages(f File) error {
	if f, ok := f.(pageWriter); ok {
		return f.awaitPages()
	}
	return nil
}

// SyncWritten makes durable what a file had at its last successful WriteBack. Unlike Sync, it
// leaves later appends in the file's tail.
func SyncWritten(f File) error {
	c := asCached(f)
	if c == nil {
		return f.Sync()
	}
	return c.syncPinned(c.pinAsIs("sync"))
}

// pageWriter is a file with a page cache.
type pageWriter interface {
	writeBack(keep int64) error
	awaitPages() error
}

func (f *osFile) writeBack(keep int64) error {
	const wholeFile = 0
	end := int64(wholeFile)
	if keep > 0 {
		size, err := f.Size()
		if err != nil || size <= keep {
			return err
		}
		end = size - keep
	}
	return f.Fd(func(fd uintptr) error { return writeBack(fd, end) })
}

func (f *osFile) awaitPages() error {
	defer f.stalls.beginOther().end()
	var err error
	// A file that is closed has consumed no error.
	_ = f.raw.Control(func(fd uintptr) { err = awaitWriteBack(fd) })
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return f.wrapError("sync_file_range", err)
}

func (f *memoryFile) writeBack(keep int64) error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	f.fs.sendDirty(f.file, keep)
	return nil
}

// awaitPages has the faults of a sync: it can lose the writes, and report that only once.
func (f *memoryFile) awaitPages() error {
	_, err := f.do(OpSync, 0, 0, func(faultResult) (int, error) {
		f.fs.waitUntil(f.file.cache.sentUntil)
		return 0, nil
	})
	return err
}
