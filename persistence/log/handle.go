package log

import (
	"errors"
	"io/fs"
	"path"
	"sync/atomic"

	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// logDir is the directory of one log.
type logDir struct {
	fs           vfs.FS
	name         string
	deletedFiles int // counts the names for replaced files
	cleaned      cleanedFile
	purged       purgedFile

	unreadable *Unreadable
}

func (p *logDir) path(name string) string { return p.name + "/" + name }

// withParents returns the log's directory and every directory above it. The name of a new directory
// is an entry of its parent, and another log that has created the parent may not have synced it
// yet. So all of them are unsynced; the caller drops duplicates when it syncs them.
func (p *logDir) withParents() []logsync.Syncer {
	dirs := []logsync.Syncer{directory{p.fs, p.name}}
	for dir := p.name; dir != "."; {
		dir = path.Dir(dir)
		dirs = append(dirs, directory{p.fs, dir})
	}
	return dirs
}

// directory is a vfs.Directory that may have been removed.
type directory vfs.Directory

// Sync makes the directory's entries durable, if it still exists.
func (d directory) Sync() error { return unlessMissing(vfs.Directory(d).Sync()) }

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// handle is one file of a log. The owner or any reader opens it at first use. It is the file's only
// logsync.Syncer, and stays valid after the log is closed or the file removed, since the disk may
// still have to sync it.
type handle struct {
	dir  *logDir
	name string

	// Bytes below dropBelow may leave the page cache once they are synced. Those below droppedBelow
	// have left it.
	dropBelow    atomic.Int64
	droppedBelow atomic.Int64

	file atomic.Pointer[vfs.File]
	// removed: the file was deleted on purpose.
	removed atomic.Bool
	// renamed: another file has taken its name. deletedPath is its path until it is deleted.
	renamed     atomic.Bool
	deletedPath string
}

// closed is in a handle that cannot be opened any more.
var closed = new(vfs.File)

func (h *handle) path() string { return h.dir.path(h.name) }

func (h *handle) open() (vfs.File, error) {
	switch f := h.file.Load(); f {
	case nil:
		return h.openFile()
	case closed:
		return nil, &fs.PathError{Op: "open", Path: h.path(), Err: fs.ErrClosed}
	default:
		return *f, nil
	}
}

func (h *handle) openFile() (vfs.File, error) {
	f, err := h.dir.fs.Open(h.path())
	if err != nil {
		return nil, err
	}
	if h.file.CompareAndSwap(nil, &f) {
		return f, nil
	}
	if err := f.Close(); err != nil { // another reader was faster
		return nil, err
	}
	return h.open()
}

// create creates the file, or empties it.
func (h *handle) create() (vfs.File, error) {
	f, err := h.dir.fs.Create(h.path())
	if err != nil {
		return nil, err
	}
	return f, h.setFile(&f)
}

func (h *handle) setFile(f *vfs.File) error {
	if old := h.file.Swap(f); old != nil && old != closed {
		return (*old).Close()
	}
	return nil
}

// close closes the file, which cannot be opened again.
func (h *handle) close() error { return h.setFile(closed) }

// remove deletes the file. Readers that have it open can read on until it is closed.
func (h *handle) remove() error {
	h.removed.Store(true)
	return unlessMissing(h.dir.fs.Remove(h.path()))
}

// Sync makes the file durable, even after the log was closed. For a removed file it does nothing.
func (h *handle) Sync() error { return h.unlessRemoved(h.sync(vfs.File.Sync)) }

func (h *handle) unlessRemoved(err error) error {
	if err == nil || h.removed.Load() || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// sync opens the file again if the log has closed it, which may happen during a sync: the written
// bytes still have to become durable.
func (h *handle) sync(syncOpen func(vfs.File) error) error {
	if h.removed.Load() {
		return nil
	}
	if f := h.file.Load(); f != nil && f != closed {
		err := syncOpen(*f)
		if err == nil {
			h.dropPageCache(*f)
		}
		if !errors.Is(err, fs.ErrClosed) {
			return err
		}
	}
	f, err := h.dir.fs.Open(h.path())
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
