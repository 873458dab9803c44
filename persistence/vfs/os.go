package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

const (
	fileMode = 0o640
	dirMode  = 0o750
)

// OS returns the operating system's file system below root, which must be an existing directory. It
// syncs files with fdatasync (F_FULLFSYNC on macOS) and directories with fsync, and writes pieces
// with pwritev. It supports only Linux and macOS.
func OS(root string) (FS, error) {
	if errUnsupported != nil {
		return nil, errUnsupported
	}
	info, err := os.Stat(root)
	if err != nil {
		return nil, withSentinel(err)
	}
	if !info.IsDir() {
		return nil, &fs.PathError{Op: "open", Path: root, Err: syscall.ENOTDIR}
	}
	absolute, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	return osFS{absolute, new(stalls)}, nil
}

type osFS struct {
	root   string
	stalls *stalls
}

// resolve returns the system's path of a file. It rejects a path that could leave the root.
func (o osFS) resolve(op, path string) (string, error) {
	if !fs.ValidPath(path) {
		return "", invalidPath(op, path)
	}
	return filepath.Join(o.root, filepath.FromSlash(path)), nil
}

func invalidPath(op, path string) error {
	return &fs.PathError{Op: op, Path: path, Err: fmt.Errorf("%w: paths are relative to the root, slash-separated and clean", fs.ErrInvalid)}
}

func (o osFS) Create(path string) (File, error) {
	return o.open("create", path, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
}

func (o osFS) Open(path string) (File, error) { return o.open("open", path, os.O_RDWR) }

func (o osFS) open(op, path string, flags int) (File, error) {
	defer o.stalls.beginWrite().end()
	name, err := o.resolve(op, path)
	if err != nil {
		return nil, err
	}
	f, err := os.OpenFile(name, flags, fileMode)
	if err != nil {
		return nil, withSentinel(err)
	}
	raw, err := f.SyscallConn()
	if err != nil {
		f.Close()
		return nil, err
	}
	return &osFile{f: f, raw: raw, path: path, stalls: o.stalls}, nil
}

func (o osFS) Remove(path string) error {
	defer o.stalls.beginOther().end()
	return o.withPath("remove", path, os.Remove)
}

func (o osFS) RemoveAll(path string) error {
	if path == "." { // the root belongs to the caller
		return invalidPath("remove", path)
	}
	return o.withPath("remove", path, os.RemoveAll)
}

func (o osFS) MkdirAll(path string) error {
	defer o.stalls.beginOther().end()
	return o.withPath("mkdir", path, func(name string) error { return os.MkdirAll(name, dirMode) })
}

// withPath calls do with the system's path of a file.
func (o osFS) withPath(op, path string, do func(name string) error) error {
	name, err := o.resolve(op, path)
	if err != nil {
		return err
	}
	return withSentinel(do(name))
}

func (o osFS) Rename(from, to string) error {
	defer o.stalls.beginOther().end()
	source, err := o.resolve("rename", from)
	if err != nil {
		return err
	}
	return o.withPath("rename", to, func(name string) error { return renameError(os.Rename(source, name)) })
}

// renameError converts the error of a rename to the *fs.PathError that FS requires.
func renameError(err error) error {
	var link *os.LinkError
	if !errors.As(err, &link) {
		return err
	}
	return &fs.PathError{Op: link.Op, Path: link.Old + " to " + link.New, Err: link.Err}
}

func (o osFS) List(path string) ([]string, error) {
	name, err := o.resolve("list", path)
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(name) // sorted by name
	if err != nil {
		return nil, withSentinel(err)
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, nil
}

func (o osFS) Stat(path string) (fs.FileInfo, error) {
	name, err := o.resolve("stat", path)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(name)
	return info, withSentinel(err)
}

func (o osFS) SetModTime(path string, t time.Time) error {
	return o.withPath("chtimes", path, func(name string) error { return os.Chtimes(name, time.Time{}, t) })
}

func (o osFS) SyncDir(path string) error {
	defer o.stalls.beginOther().end()
	return o.withPath("sync", path, func(name string) error {
		d, err := os.Open(name)
		if err != nil {
			return err
		}
		defer d.Close()
		return d.Sync()
	})
}

func (o osFS) Usage() (total, free int64, err error) {
	total, free, err = usage(o.root)
	if err != nil {
		return 0, 0, withSentinel(&fs.PathError{Op: "statfs", Path: o.root, Err: err})
	}
	return total, free, nil
}

// Lock uses flock. The kernel releases the lock when the process dies, however that happens.
func (o osFS) Lock(path string) (io.Closer, error) {
	name, err := o.resolve("lock", path)
	if err != nil {
		return nil, err
	}
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, fileMode)
	if err != nil {
		return nil, withSentinel(err)
	}
	err = lock(f.Fd())
	if err == nil {
		return f, nil
	}
	f.Close()
	return nil, &fs.PathError{Op: "lock", Path: name, Err: err}
}

// withSentinel wraps a system error together with the error that callers test for.
func withSentinel(err error) error {
	if known := sentinel(err); known != nil {
		return fmt.Errorf("%w: %w", known, err)
	}
	return err
}
