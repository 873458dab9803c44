package vfs

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"path"
	"syscall"
	"time"
)

// file has the current contents of a file, the contents that survive any crash, and the writes
// between the two.
type file struct {
	live, durable content
	unsynced      []unsyncedWrite
	unsyncedBytes int
	unlinked      bool
	modified      time.Time
	// allocated is where the space of allocateAhead ends. A truncation or a loss of power frees it.
	allocated int64
	cache     pageCache
}

// unsyncedWrite is an unsynced write, or a truncation to size at.
type unsyncedWrite struct {
	at       int64
	data     []byte
	truncate bool
}

func (d unsyncedWrite) apply(to *content) {
	if d.truncate {
		to.truncate(d.at)
		return
	}
	to.write(d.data, d.at)
}

// The disk writes old data back by itself, as a kernel does. These are the limits of unsynced data.
const (
	unsyncedMax      = 4096
	unsyncedBytesMax = 4 << 20
)

func (f *file) addUnsynced(d unsyncedWrite) {
	f.unsynced = append(f.unsynced, d)
	f.unsyncedBytes += len(d.data)
	if len(f.unsynced) > unsyncedMax || f.unsyncedBytes > unsyncedBytesMax {
		f.flush(len(f.unsynced) / 2)
	}
}

// flush makes the oldest n writes durable.
func (f *file) flush(n int) {
	for _, d := range f.unsynced[:n] {
		d.apply(&f.durable)
		f.unsyncedBytes -= len(d.data)
	}
	rest := copy(f.unsynced, f.unsynced[n:])
	clear(f.unsynced[rest:])
	f.unsynced = f.unsynced[:rest]
}

// dropUnsynced is the effect of a failed sync. Readers still see the writes, but these count as
// clean and never reach the disk.
func (f *file) dropUnsynced() {
	f.unsynced = nil
	f.unsyncedBytes = 0
}

func (f *file) truncate(size int64) {
	f.allocated = 0
	f.cache.dirty = min(f.cache.dirty, size)
	f.cache.coldBelow = min(f.cache.coldBelow, size)
	f.live.truncate(size)
	f.addUnsynced(unsyncedWrite{at: size, truncate: true})
}

// memoryFile is an open file.
type memoryFile struct {
	fs     *MemoryFS
	file   *file
	path   string
	closed bool
}

func (f *memoryFile) Path() string { return f.path }

// do runs one operation on the open file.
func (f *memoryFile) do(op Op, at int64, n int, run func(v faultResult) (int, error)) (int, error) {
	m := f.fs
	m.mu.Lock()
	if op == OpSync {
		n = f.file.unsyncedBytes
	}
	v := m.nextFault(op, f.path, n)
	done, err := 0, v.err
	switch {
	case f.closed:
		err = fs.ErrClosed
	case at < 0:
		err = syscall.EINVAL
	case err == nil:
		done, err = run(v)
	case op == OpSync && !errors.Is(err, ErrCrashed):
		f.file.dropUnsynced()
	}
	m.mu.Unlock()
	return done, m.finish(op, f.path, at, done, err)
}

func (f *memoryFile) Close() error {
	f.fs.mu.Lock()
	if f.closed {
		f.fs.mu.Unlock()
		return f.fs.finish(OpClose, f.path, 0, 0, fs.ErrClosed)
	}
	f.closed = true
	f.fs.openCount--
	f.fs.mu.Unlock()
	return f.fs.finish(OpClose, f.path, 0, 0, nil)
}

func (f *memoryFile) ReadAt(b []byte, at int64) (int, error) {
	return f.do(OpRead, at, len(b), func(faultResult) (int, error) {
		n := f.file.live.read(b, at)
		f.fs.readFromDevice(f.file, at, n)
		if n < len(b) {
			return n, io.EOF
		}
		return n, nil
	})
}

func (f *memoryFile) WriteAt(b []byte, at int64) (int, error) {
	return f.do(OpWrite, at, len(b), func(v faultResult) (int, error) { return f.write(cloneBytes(b), at, v) })
}

func (f *memoryFile) WriteVec(pieces [][]byte, at int64) (int, error) {
	b := bytes.Join(pieces, nil)
	return f.do(OpWrite, at, len(b), func(v faultResult) (int, error) { return f.write(b, at, v) })
}

// write keeps a reference to b.
func (f *memoryFile) write(b []byte, at int64, v faultResult) (int, error) {
	var err error
	if v.short {
		b, err = b[:len(b)/2], syscall.EIO
	}
	if fits := f.fs.bytesFitting(f.file, at, len(b)); fits < len(b) {
		b, err = b[:fits], syscall.ENOSPC
	}
	if len(b) == 0 {
		return 0, err
	}
	if v.flip {
		b = bytes.Clone(b)
		b[v.random%uint64(len(b))] ^= 1 << (v.random >> 61)
	}
	f.accountSize(max(f.file.diskBytes(), at+int64(len(b))))
	f.file.live.write(b, at)
	f.file.cache.dirty += int64(len(b))
	if v.misdirect {
		at = int64(v.random % uint64(f.file.live.size))
	}
	f.file.addUnsynced(unsyncedWrite{at: at, data: b})
	return len(b), err
}

// accountSize updates the disk usage and the modification time for a new size.
func (f *memoryFile) accountSize(size int64) {
	f.fs.setModified(f.file)
	if !f.file.unlinked {
		f.fs.used += size - f.file.diskBytes()
	}
}

// setModified sets the modification time.
func (m *MemoryFS) setModified(f *file) {
	if m.opts.Now != nil {
		f.modified = m.opts.Now()
	}
}

// bytesFitting returns how many of n bytes at a position have space on the disk.
func (m *MemoryFS) bytesFitting(f *file, at int64, n int) int {
	if m.opts.FullAtSync || f.unlinked {
		return n
	}
	room := f.diskBytes() + max(m.opts.Capacity-m.used, 0) // the largest possible size of the file
	return int(min(max(room-at, 0), int64(n)))
}

func (f *file) size() int64 { return f.live.size }

// diskBytes returns the space that the file takes.
func (f *file) diskBytes() int64 { return max(f.live.size, f.allocated) }

// setAllocated implements allocateAhead, and with 0 freeAhead.
func (f *memoryFile) setAllocated(to int64) error {
	m := f.fs
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.crashed:
		return ErrCrashed
	case m.opts.FullAtSync:
		return errors.ErrUnsupported
	case to > 0 && m.bytesFitting(f.file, to-1, 1) < 1:
		return ErrDiskFull
	}
	f.accountSize(max(f.file.size(), to))
	f.file.allocated = to
	return nil
}

func (f *memoryFile) Truncate(size int64) error {
	_, err := f.do(OpTruncate, size, 0, func(faultResult) (int, error) {
		if size > f.file.live.size && f.fs.bytesFitting(f.file, size-1, 1) < 1 {
			return 0, syscall.ENOSPC
		}
		f.accountSize(size)
		f.file.truncate(size)
		return 0, nil
	})
	return err
}

func (f *memoryFile) Size() (int64, error) {
	var size int64
	_, err := f.do(OpStat, 0, 0, func(faultResult) (int, error) {
		size = f.file.live.size
		return 0, nil
	})
	return size, err
}

func (f *memoryFile) Sync() error {
	_, err := f.do(OpSync, 0, 0, func(faultResult) (int, error) {
		if f.fs.opts.FullAtSync && f.fs.used > f.fs.opts.Capacity && len(f.file.unsynced) > 0 {
			f.file.dropUnsynced()
			return 0, syscall.ENOSPC
		}
		f.file.flush(len(f.file.unsynced))
		f.fs.syncOnDevice(f.file)
		return 0, nil
	})
	return err
}

// memoryFileInfo implements fs.FileInfo.
type memoryFileInfo struct {
	name     string
	size     int64
	dir      bool
	modified time.Time
}

func newFileInfo(at string, n *node) memoryFileInfo {
	d := memoryFileInfo{name: path.Base(at), dir: n.dir != nil}
	if n.file != nil {
		d.size = n.file.live.size
		d.modified = n.file.modified
	}
	return d
}

func (d memoryFileInfo) Name() string       { return d.name }
func (d memoryFileInfo) Size() int64        { return d.size }
func (d memoryFileInfo) IsDir() bool        { return d.dir }
func (d memoryFileInfo) ModTime() time.Time { return d.modified }
func (d memoryFileInfo) Sys() any           { return nil }

func (d memoryFileInfo) Mode() fs.FileMode {
	if d.dir {
		return fs.ModeDir | dirMode
	}
	return fileMode
}
