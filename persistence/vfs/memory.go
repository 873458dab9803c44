package vfs

import (
	"errors"
	"io"
	"io/fs"
	"iter"
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"time"
)

// ErrCrashed is the error of a MemoryFS and its files after a crash of the machine or the process.
var ErrCrashed = errors.New("the machine with this disk has crashed")

// Op is an operation in faults, latencies and traces.
type Op string

// The operations.
const (
	OpCreate   Op = "create"
	OpOpen     Op = "open"
	OpClose    Op = "close"
	OpRemove   Op = "remove"
	OpRename   Op = "rename"
	OpMkdir    Op = "mkdir"
	OpList     Op = "list"
	OpStat     Op = "stat"
	OpSyncDir  Op = "syncdir"
	OpLock     Op = "lock"
	OpRead     Op = "read"
	OpWrite    Op = "write"
	OpTruncate Op = "truncate"
	OpSync     Op = "sync"
)

// MemoryOptions configures a MemoryFS. The zero value is a disk without faults, limits or delays.
type MemoryOptions struct {
	// Rand is the source of random faults. It may be nil while all rates are zero.
	Rand  *rand.Rand
	Rates Rates
	// Capacity is the size of the disk in bytes; 0 is a TiB.
	Capacity int64
	// Descriptors limits the number of open files; 0 is no limit.
	Descriptors int
	// FullAtSync makes a full disk fail at the sync and not at the write, like file systems that
	// allocate late.
	FullAtSync bool
	// Latency returns the time of an operation on n bytes. The disk does not wait: TakeDelay
	// returns the sum.
	Latency func(op Op, path string, n int) time.Duration
	// Budget limits the device. It needs Now.
	Budget Budget
	// Now is the clock for modification times; nil for zero times.
	Now func() time.Time
	// Trace is called after every operation. It may use the file system.
	Trace func(op Op, path string, at int64, n int, err error)
}

const capacityDefault = 1 << 40

// MemoryFS is a disk in memory that loses unsynced data in a crash: a file's contents since its
// last Sync, and a directory's entries since its last SyncDir. A new directory is an entry of its
// parent. The disk does the worst that POSIX allows, so syncing a file does not make its name
// durable. The same calls with the same Rand have the same results.
type MemoryFS struct {
	mu     sync.Mutex
	opts   MemoryOptions
	root   *node
	faults []Fault
	locks  map[string]bool
	// used is the size of all files that have a name.
	used      int64
	delay     time.Duration
	device    device
	openCount int
	// peak is the highest openCount so far.
	peak     int
	crashed  bool
	readOnly bool
}

// Memory returns an empty disk.
func Memory(opts MemoryOptions) *MemoryFS {
	if opts.Capacity == 0 {
		opts.Capacity = capacityDefault
	}
	return &MemoryFS{opts: opts, root: newDirectory()}
}

// TakeDelay returns the time that the operations since the last call took.
func (m *MemoryFS) TakeDelay() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	d := m.delay
	m.delay = 0
	return d
}

// Descriptors returns the number of open files, and its highest value so far.
func (m *MemoryFS) Descriptors() (open, peak int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.openCount, m.peak
}

// Create implements FS.
func (m *MemoryFS) Create(path string) (File, error) {
	var f File
	err := m.do(OpCreate, path, func() (err error) {
		f, err = m.create(path)
		return err
	})
	return f, err
}

func (m *MemoryFS) create(path string) (File, error) {
	d, name, err := m.parent(path)
	if err != nil {
		return nil, err
	}
	n := d.live[name]
	switch {
	case n == nil:
		n = newFile()
		d.addChange(change{to: d, toName: name, node: n})
	case n.dir != nil:
		return nil, syscall.EISDIR
	default:
		m.used -= n.file.diskBytes()
		n.file.truncate(0)
	}
	m.setModified(n.file)
	return m.newHandle(n, path), nil
}

func (m *MemoryFS) newHandle(n *node, path string) File {
	m.openCount++
	m.peak = max(m.peak, m.openCount)
	return &memoryFile{fs: m, file: n.file, path: path}
}

// Open implements FS.
func (m *MemoryFS) Open(path string) (File, error) {
	var f File
	err := m.do(OpOpen, path, func() error {
		n, err := m.find(path)
		if err != nil {
			return err
		}
		if n.dir != nil {
			return syscall.EISDIR
		}
		f = m.newHandle(n, path)
		return nil
	})
	return f, err
}

// Remove implements FS.
func (m *MemoryFS) Remove(path string) error {
	return m.do(OpRemove, path, func() error {
		d, name, err := m.parent(path)
		if err != nil {
			return err
		}
		n := d.live[name]
		if n == nil {
			return syscall.ENOENT
		}
		if n.dir != nil && len(n.dir.live) > 0 {
			return syscall.ENOTEMPTY
		}
		m.unlink(d, name)
		return nil
	})
}

// RemoveAll implements FS. It removes one entry at a time, so any part of the tree may be back
// after a crash.
func (m *MemoryFS) RemoveAll(path string) error {
	return m.do(OpRemove, path, func() error {
		d, name, err := m.parent(path)
		if errors.Is(err, fs.ErrNotExist) || err == nil && d.live[name] == nil {
			return nil
		}
		if err != nil {
			return err
		}
		m.removeTree(d, name)
		return nil
	})
}

func (m *MemoryFS) removeTree(d *directory, name string) {
	if sub := d.live[name].dir; sub != nil {
		for _, child := range sub.names() {
			m.removeTree(sub, child)
		}
	}
	m.unlink(d, name)
}

func (m *MemoryFS) unlink(d *directory, name string) {
	n := d.live[name]
	m.freeSpace(n)
	d.addChange(change{from: d, fromName: name, node: n})
}

// freeSpace releases the space of a file that lost its name. A process that has it open can still
// use it, and its bytes no longer count.
func (m *MemoryFS) freeSpace(n *node) {
	if n.file != nil {
		m.used -= n.file.diskBytes()
		n.file.unlinked = true
	}
}

// Rename implements FS. It is one change, even between two directories, so a crash keeps all of it
// or nothing.
func (m *MemoryFS) Rename(from, to string) error {
	return m.do(OpRename, to, func() error {
		source, sourceName, err := m.parent(from)
		if err != nil {
			return err
		}
		n := source.live[sourceName]
		if n == nil {
			return syscall.ENOENT
		}
		if from == to {
			return nil
		}
		target, targetName, err := m.parent(to)
		if err != nil {
			return err
		}
		if err := checkRename(n, target.live[targetName], from, to); err != nil {
			return err
		}
		if old := target.live[targetName]; old != nil {
			m.freeSpace(old)
		}
		source.addChange(change{from: source, fromName: sourceName, to: target, toName: targetName, node: n})
		return nil
	})
}

// checkRename returns the error of a rename of n over old.
func checkRename(n, old *node, from, to string) error {
	switch {
	case n.dir != nil && strings.HasPrefix(to, from+"/"):
		return syscall.EINVAL
	case old == nil:
		return nil
	case n.dir == nil && old.dir != nil:
		return syscall.EISDIR
	case n.dir != nil && old.dir == nil:
		return syscall.ENOTDIR
	case old.dir != nil && len(old.dir.live) > 0:
		return syscall.ENOTEMPTY
	}
	return nil
}

// MkdirAll implements FS.
func (m *MemoryFS) MkdirAll(path string) error {
	return m.do(OpMkdir, path, func() error {
		at := m.root
		for name := range pathElements(path) {
			next := at.dir.live[name]
			if next == nil {
				next = newDirectory()
				at.dir.addChange(change{to: at.dir, toName: name, node: next})
			}
			if next.dir == nil {
				return syscall.ENOTDIR
			}
			at = next
		}
		return nil
	})
}

// List implements FS.
func (m *MemoryFS) List(path string) ([]string, error) {
	var found []string
	err := m.do(OpList, path, func() error {
		d, err := m.directory(path)
		if err == nil {
			found = d.names()
		}
		return err
	})
	return found, err
}

// Stat implements FS.
func (m *MemoryFS) Stat(path string) (fs.FileInfo, error) {
	var info fs.FileInfo
	err := m.do(OpStat, path, func() error {
		n, err := m.find(path)
		if err == nil {
			info = newFileInfo(path, n)
		}
		return err
	})
	return info, err
}

// SetModTime implements FS.
func (m *MemoryFS) SetModTime(path string, t time.Time) error {
	return m.do(OpStat, path, func() error {
		n, err := m.find(path)
		if err == nil && n.file != nil {
			n.file.modified = t
		}
		return err
	})
}

// SyncDir implements FS.
func (m *MemoryFS) SyncDir(path string) error {
	return m.do(OpSyncDir, path, func() error {
		d, err := m.directory(path)
		if err == nil {
			if len(d.changes) > 0 {
				m.writeMetadata(time.Time{})
			}
			d.sync()
		}
		return err
	})
}

// Usage implements FS.
func (m *MemoryFS) Usage() (total, free int64, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.crashed {
		return 0, 0, ErrCrashed
	}
	return m.opts.Capacity, max(m.opts.Capacity-m.used, 0), nil
}

// Lock implements FS. A crash releases all locks.
func (m *MemoryFS) Lock(path string) (io.Closer, error) {
	err := m.do(OpLock, path, func() error {
		if m.locks[path] {
			return ErrLocked
		}
		d, name, err := m.parent(path)
		if err != nil {
			return err
		}
		if d.live[name] == nil {
			d.addChange(change{to: d, toName: name, node: newFile()})
		}
		if m.locks == nil {
			m.locks = map[string]bool{}
		}
		m.locks[path] = true
		return nil
	})
	if err != nil {
		return nil, err
	}
	return memoryLock{m, path}, nil
}

type memoryLock struct {
	fs   *MemoryFS
	path string
}

func (l memoryLock) Close() error {
	l.fs.mu.Lock()
	defer l.fs.mu.Unlock()
	delete(l.fs.locks, l.path)
	return nil
}

// do runs one operation on a path: first a possible fault, then the operation, then, without the
// lock, the trace.
func (m *MemoryFS) do(op Op, path string, do func() error) error {
	m.mu.Lock()
	err := m.nextFault(op, path, 0).err
	if err == nil && !fs.ValidPath(path) {
		err = fs.ErrInvalid
	}
	if err == nil {
		err = do()
	}
	m.mu.Unlock()
	return m.finish(op, path, 0, 0, err)
}

// finish wraps an error as the operating system would, and calls the trace.
func (m *MemoryFS) finish(op Op, path string, at int64, n int, err error) error {
	if err != nil && err != io.EOF {
		err = withSentinel(&fs.PathError{Op: string(op), Path: path, Err: err})
	}
	if m.opts.Trace != nil {
		m.opts.Trace(op, path, at, n, err)
	}
	return err
}

func (m *MemoryFS) find(path string) (*node, error) {
	at := m.root
	for name := range pathElements(path) {
		if at.dir == nil {
			return nil, syscall.ENOTDIR
		}
		at = at.dir.live[name]
		if at == nil {
			return nil, syscall.ENOENT
		}
	}
	return at, nil
}

func (m *MemoryFS) directory(path string) (*directory, error) {
	n, err := m.find(path)
	if err != nil {
		return nil, err
	}
	if n.dir == nil {
		return nil, syscall.ENOTDIR
	}
	return n.dir, nil
}

// parent returns the directory of path, and the last element of path.
func (m *MemoryFS) parent(path string) (*directory, string, error) {
	if path == "." {
		return nil, "", fs.ErrInvalid
	}
	above, name := ".", path
	if i := strings.LastIndexByte(path, '/'); i >= 0 {
		above, name = path[:i], path[i+1:]
	}
	d, err := m.directory(above)
	return d, name, err
}

// pathElements returns the elements of a path; none for the root.
func pathElements(path string) iter.Seq[string] {
	return func(yield func(string) bool) { // a loop allocates nothing when inlined
		for more := path != "."; more; {
			var name string
			name, path, more = strings.Cut(path, "/")
			if !yield(name) {
				return
			}
		}
	}
}
