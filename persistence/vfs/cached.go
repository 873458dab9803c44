package vfs

import (
	"errors"
	"io/fs"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/tidwall/btree"
)

// Cached returns a file system that limits the open descriptors to about openMax, and at least one.
// A file keeps its descriptor only while it is in use or was used recently, and is opened again
// when needed. A descriptor in use is never closed, so there may be more for a while. KeepOpen
// exempts a file. When descriptors run out, the cache keeps fewer (descriptors.go).
//
// A file whose name is removed or replaced stays readable while it happens to have its descriptor.
// After that its operations return fs.ErrNotExist, even if a new file has the name. A renamed file
// goes on under its new name, which Path then returns. All removals and renames must go through the
// same Cached.
//
// On Linux it is safe to close a file with unsynced writes and to sync it later by another
// descriptor. fdatasync works on the inode, and the next one to open the file gets a writeback
// error that nobody has seen yet (errseq_t since Linux 4.13, fixed in 4.17). One risk is left:
// under memory pressure the kernel may drop an inode together with the error. So files without
// unsynced writes are closed first.
func Cached(under FS, openMax int) FS {
	c := &cachedFS{FS: under, openMax: max(openMax, 1)}
	c.lru.next = &c.lru
	c.lru.prev = &c.lru
	return c
}

type cachedFS struct {
	FS
	openMax int
	// space is set by KeepSpace.
	space atomic.Pointer[Space]
	// tails is set by KeepTails.
	tails atomic.Pointer[Tails]

	mu sync.Mutex
	// byPath has the first file of each path. Files of the same path are linked by sibling.
	byPath btree.Map[string, *cachedFile]
	// lru is the head of a ring: next was used last, and prev is closed first.
	lru cachedFile
	// openCount is the number of descriptors that the cache holds.
	openCount int
	// scanned counts the names that pathsUnder has visited, as the cost of removing and renaming.
	scanned int
}

// cachedFile is a file that may have a descriptor. fs.mu guards all fields but fs and tail.
type cachedFile struct {
	fs   *cachedFS
	path string
	// tail is nil unless the file is busy with small appends.
	tail atomic.Pointer[tail]

	// file is nil without a descriptor.
	file File
	// pins counts the operations that use the descriptor.
	pins int32
	// keepOpen is set by KeepOpen.
	keepOpen bool
	// dirty is set when the file was written after its last sync.
	dirty bool
	// unlinked is set when the file's name was removed or belongs to another file.
	unlinked bool
	closed   bool
	// next and prev are the neighbours in fs.lru, while the file has a descriptor.
	next, prev *cachedFile
	// sibling is the next file of the same path.
	sibling *cachedFile
}

// cachedSender is a cachedFile whose underlying file is a Sender.
type cachedSender struct{ *cachedFile }

// Create implements FS.
func (c *cachedFS) Create(path string) (File, error) {
	if err := c.tailAt(path).end(); err != nil {
		return nil, err
	}
	return c.register(c.openEvicting(func() (file File, err error) {
		err = c.withRoom(need{path: path}, func() error {
			file, err = c.FS.Create(path)
			return err
		})
		return file, err
	}))
}

// Open implements FS. It ends the tail of another handle, whose owner may have crashed.
func (c *cachedFS) Open(path string) (File, error) {
	if err := c.tailAt(path).end(); err != nil {
		return nil, err
	}
	return c.register(c.open(path))
}

func (c *cachedFS) open(path string) (File, error) {
	return c.openEvicting(func() (File, error) { return c.FS.Open(path) })
}

// register adds an open file to the cache.
func (c *cachedFS) register(file File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	f := &cachedFile{fs: c, path: file.Path(), file: file}
	c.mu.Lock()
	f.sibling, _ = c.byPath.Get(f.path)
	c.byPath.Set(f.path, f)
	c.markUsed(f)
	surplus := c.evict()
	c.mu.Unlock()
	closeAll(surplus)
	if _, ok := file.(Sender); ok {
		return cachedSender{f}, nil
	}
	return f, nil
}

// Remove implements FS.
func (c *cachedFS) Remove(path string) error {
	c.mu.Lock()
	c.unlink(path)
	c.mu.Unlock()
	defer c.space.Load().Freed()
	return c.noteReadOnly(c.FS.Remove(path))
}

// RemoveAll implements FS.
func (c *cachedFS) RemoveAll(path string) error {
	c.mu.Lock()
	for _, name := range c.pathsUnder(path) {
		c.unlink(name)
	}
	c.mu.Unlock()
	defer c.space.Load().Freed()
	return c.retryEvicting(func() error { return c.FS.RemoveAll(path) })
}

// Rename implements FS. If a file of either name is open, it holds the lock, so that nobody opens a
// file by a name that is about to change. Otherwise it does not, because a rename may take long and
// every use of a file needs the lock.
func (c *cachedFS) Rename(from, to string) error {
	return c.withRoom(need{path: to}, func() error { return c.renameOnce(from, to) })
}

func (c *cachedFS) renameOnce(from, to string) error {
	c.mu.Lock()
	if len(c.pathsUnder(from)) == 0 && len(c.pathsUnder(to)) == 0 {
		c.mu.Unlock()
		return c.FS.Rename(from, to)
	}
	defer c.mu.Unlock()
	if err := c.FS.Rename(from, to); err != nil || from == to {
		return err
	}
	moved := c.pathsUnder(from)
	c.unlink(to)
	for _, name := range moved {
		c.rename(name, to+strings.TrimPrefix(name, from))
	}
	return nil
}

// pathsUnder returns the known paths at and below path. It visits no others.
func (c *cachedFS) pathsUnder(path string) (found []string) {
	if _, known := c.byPath.Get(path); known {
		return []string{path}
	}
	within := path + "/"
	c.byPath.Ascend(within, func(name string, _ *cachedFile) bool {
		c.scanned++
		inside := strings.HasPrefix(name, within)
		if inside {
			found = append(found, name)
		}
		return inside
	})
	return found
}

// unlink marks the files of a path as unlinked. They can be used as long as they have a descriptor.
func (c *cachedFS) unlink(path string) {
	f, _ := c.byPath.Delete(path)
	for ; f != nil; f = f.sibling {
		f.unlinked = true
	}
}

// rename gives the files of a path their new one.
func (c *cachedFS) rename(from, to string) {
	first, _ := c.byPath.Delete(from)
	for f := first; f != nil; f = f.sibling {
		f.path = to
	}
	c.byPath.Set(to, first)
}

// unregister removes a file from the list of its path.
func (c *cachedFS) unregister(f *cachedFile) {
	first, _ := c.byPath.Get(f.path)
	switch {
	case first == f && f.sibling == nil:
		c.byPath.Delete(f.path)
		return
	case first == f:
		c.byPath.Set(f.path, f.sibling)
		return
	}
	for at := first; at != nil; at = at.sibling {
		if at.sibling == f {
			at.sibling = f.sibling
			return
		}
	}
}

// markUsed makes a file with a descriptor the most recently used one.
func (c *cachedFS) markUsed(f *cachedFile) {
	if f.next != nil {
		f.removeFromLRU()
	} else {
		c.openCount++
	}
	f.next = c.lru.next
	f.prev = &c.lru
	f.next.prev = f
	f.prev.next = f
}

func (f *cachedFile) removeFromLRU() {
	f.next.prev = f.prev
	f.prev.next = f.next
	f.next = nil
	f.prev = nil
}

// takeDescriptor removes the descriptor from a file, for the caller to close.
func (c *cachedFS) takeDescriptor(f *cachedFile) File {
	file := f.file
	f.file = nil
	f.removeFromLRU()
	c.openCount--
	return file
}

// evict takes descriptors from files until at most openMax are left or all are in use.
func (c *cachedFS) evict() (files []File) {
	for c.openCount > c.openMax {
		f := c.evictable()
		if f == nil {
			break
		}
		files = append(files, c.takeDescriptor(f))
	}
	return files
}

// evictScanMax limits the search for a file without unsynced writes, before one with them is
// closed.
const evictScanMax = 32

// evictable returns the file whose descriptor is closed next; nil if all are in use.
func (c *cachedFS) evictable() *cachedFile {
	var dirty *cachedFile
	looked := 0
	for f := c.lru.prev; f != &c.lru && (looked < evictScanMax || dirty == nil); f = f.prev {
		looked++
		if f.pins > 0 || f.keepOpen {
			continue
		}
		if !f.dirty {
			return f
		}
		if dirty == nil {
			dirty = f
		}
	}
	return dirty
}

func closeAll(files []File) {
	for _, f := range files {
		// The kernel has all writes. The next sync reports whether they reached the disk.
		f.Close()
	}
}

// pin returns a descriptor that stays open until unpin. It ends the file's tail first, so the
// caller may do anything to the file.
func (f *cachedFile) pin(op string) (File, error) {
	if err := f.tail.Load().end(); err != nil {
		return nil, err
	}
	return f.pinAsIs(op)
}

// pinAsIs is pin for an operation that knows of the tail.
func (f *cachedFile) pinAsIs(op string) (File, error) {
	c := f.fs
	c.mu.Lock()
	for f.file == nil && !f.closed && !f.unlinked {
		if err := f.reopen(); err != nil {
			c.mu.Unlock()
			return nil, err
		}
	}
	if f.closed || f.file == nil {
		err := &fs.PathError{Op: op, Path: f.path, Err: fs.ErrNotExist}
		if f.closed {
			err.Err = fs.ErrClosed
		}
		c.mu.Unlock()
		return nil, err
	}
	f.pins++
	c.markUsed(f)
	file, surplus := f.file, c.evict()
	c.mu.Unlock()
	closeAll(surplus)
	return file, nil
}

// pinFlushed is pin for an operation that needs all bytes in the file, and changes none.
func (f *cachedFile) pinFlushed(op string) (File, error) {
	if err := f.tail.Load().flush(); err != nil {
		return nil, err
	}
	return f.pinAsIs(op)
}

// reopen opens the file by its path. It releases the lock meanwhile, so it checks the state again
// afterwards.
func (f *cachedFile) reopen() error {
	c, path := f.fs, f.path
	c.mu.Unlock()
	file, err := c.open(path)
	c.mu.Lock()
	if f.file == nil && !f.closed && !f.unlinked && f.path == path {
		if err == nil {
			f.file = file
			c.markUsed(f)
		}
		return err
	}
	if err == nil {
		file.Close() // another call opened it first, or the path has changed
	}
	return nil
}

// unpin releases the descriptor.
func (f *cachedFile) unpin() {
	c := f.fs
	c.mu.Lock()
	f.pins--
	var surplus []File
	if f.closed && f.pins == 0 {
		surplus = append(surplus, c.takeDescriptor(f))
	} else {
		surplus = c.evict()
	}
	c.mu.Unlock()
	closeAll(surplus)
}

func (f *cachedFile) setDirty(dirty bool) {
	f.fs.mu.Lock()
	f.dirty = dirty
	f.fs.mu.Unlock()
}

func (f *cachedFile) isUnlinked() bool {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	return f.unlinked
}

// Path implements File.
func (f *cachedFile) Path() string {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	return f.path
}

// Close implements File. Running operations finish first.
func (f *cachedFile) Close() error {
	if t := f.tail.Load(); t != nil {
		return t.closeFile()
	}
	return f.closeNow()
}

func (f *cachedFile) closeNow() error {
	c := f.fs
	c.mu.Lock()
	if f.closed {
		c.mu.Unlock()
		return &fs.PathError{Op: "close", Path: f.path, Err: fs.ErrClosed}
	}
	f.closed = true
	if !f.unlinked {
		c.unregister(f)
	}
	var file File
	if f.file != nil && f.pins == 0 {
		file = c.takeDescriptor(f)
	}
	c.mu.Unlock()
	if file == nil {
		return nil
	}
	return file.Close()
}

// ReadAt implements File.
func (f *cachedFile) ReadAt(b []byte, at int64) (int, error) {
	if t := f.tail.Load(); t != nil {
		return t.readAt(b, at)
	}
	return f.readWritten(b, at)
}

func (f *cachedFile) readWritten(b []byte, at int64) (int, error) {
	file, err := f.pinAsIs("read")
	if err != nil {
		return 0, err
	}
	defer f.unpin()
	return file.ReadAt(b, at)
}

// WriteAt implements File.
func (f *cachedFile) WriteAt(b []byte, at int64) (int, error) { return f.writeAs(Unclassified, b, at) }

func (f *cachedFile) writeAs(class Class, b []byte, at int64) (written int, err error) {
	if t := f.tail.Load(); t != nil { // it goes on after an append that it had no room for
		t.writing.Lock()
		defer t.writing.Unlock()
		if err := t.flushLocked(); err != nil {
			return 0, err
		}
	}
	file, err := f.pinAsIs("write")
	if err != nil {
		return 0, err
	}
	defer f.unpin()
	f.setDirty(true)
	err = f.fs.withRoom(need{class: class, bytes: int64(len(b)), file: file}, func() error {
		n, err := file.WriteAt(b, at)
		written = max(written, n)
		return err
	})
	return written, err
}

// WriteVec implements File.
func (f *cachedFile) WriteVec(pieces [][]byte, at int64) (int, error) {
	file, err := f.pin("write")
	if err != nil {
		return 0, err
	}
	defer f.unpin()
	f.setDirty(true)
	n, err := file.WriteVec(pieces, at)
	return n, f.fs.noteReadOnly(err)
}

// Truncate implements File.
func (f *cachedFile) Truncate(size int64) error {
	file, err := f.pin("truncate")
	if err != nil {
		return err
	}
	defer f.unpin()
	f.setDirty(true)
	return f.fs.noteReadOnly(file.Truncate(size))
}

// Size implements File.
func (f *cachedFile) Size() (int64, error) {
	file, err := f.pinFlushed("stat")
	if err != nil {
		return 0, err
	}
	defer f.unpin()
	return file.Size()
}

// Sync implements File. See Cached for why another descriptor will do. The file counts as clean
// from here on, even if it is written during the sync. That only affects which descriptor is closed
// first.
func (f *cachedFile) Sync() error {
	return f.syncPinned(f.pinFlushed("sync"))
}

// syncPinned takes the result of a pin, and syncs that file.
func (f *cachedFile) syncPinned(file File, err error) error {
	if err != nil {
		return err
	}
	defer f.unpin()
	f.setDirty(false)
	return f.fs.noteReadOnly(file.Sync())
}

// Fd implements Sender.
func (f cachedSender) Fd(use func(fd uintptr) error) error {
	if err := f.tail.Load().flush(); err != nil {
		return err
	}
	return writtenPart(f).Fd(use)
}

// writtenPart is the Sender of a file without its tail.
type writtenPart struct{ *cachedFile }

// Fd implements Sender.
func (f writtenPart) Fd(use func(fd uintptr) error) error {
	file, err := f.pinAsIs("sendfile")
	if err != nil {
		return err
	}
	defer f.unpin()
	sender, ok := file.(Sender)
	if !ok {
		return errors.ErrUnsupported
	}
	return sender.Fd(use)
}
