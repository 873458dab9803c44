// Package fileio reads and writes the files of Iceberg tables by their locations, with the
// properties of Apache's FileIO classes.
package fileio

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
)

// IO has the files of a table. It is safe for concurrent use. A missing file is fs.ErrNotExist, and
// an outage is marked by connect.Unavailable.
type IO interface {
	// Write stores a whole file durably. It can be repeated with the same data.
	Write(ctx context.Context, location string, data []byte) error
	// Read returns a whole file, and refuses one above bytesMax.
	Read(ctx context.Context, location string, bytesMax int64) ([]byte, error)
	// Open returns a file that can be read until ctx ends. It need not be closed.
	Open(ctx context.Context, location string) (*File, error)
	// Delete succeeds if there is no such file.
	Delete(ctx context.Context, location string) error
	// List visits the files at any depth below a directory. It may visit one twice.
	List(ctx context.Context, directory string, visit func(Info) error) error
}

// Info describes a file.
type Info struct {
	// Location begins with the directory as it was given to List.
	Location string
	Size     int64
	// Modified is by the clock of the store.
	Modified time.Time
}

// Local returns the files in some directories.
func Local(directories ...string) IO { return New(directories, Access{}, nil) }

// Write implements IO.
func (f *Files) Write(ctx context.Context, location string, data []byte) error {
	return f.use(ctx, location, func(c *client, key string) error {
		if len(c.tags) == 0 {
			return c.Replace(ctx, key, data)
		}
		if err := c.Create(ctx, key, "iceberg", data, c.tags); !errors.Is(err, fs.ErrExist) {
			return err
		}
		return nil
	})
}

// Read implements IO.
func (f *Files) Read(ctx context.Context, location string, bytesMax int64) ([]byte, error) {
	file, err := f.Open(ctx, location)
	switch {
	case err != nil:
		return nil, err
	case file.Size() < 0 || file.Size() > bytesMax:
		return nil, fmt.Errorf("%s has %d bytes, and at most %d are read", quote(location), file.Size(), bytesMax)
	}
	data := make([]byte, file.Size())
	_, err = file.ReadAt(data, 0)
	return data, err
}

// Open implements IO.
func (f *Files) Open(ctx context.Context, location string) (*File, error) {
	var o store.Object
	err := f.use(ctx, location, func(c *client, key string) (err error) {
		o, err = c.Stat(ctx, key)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &File{size: o.Size, read: func(p []byte, offset int64) error {
		return f.use(ctx, location, func(c *client, _ string) error { return readImmutable(ctx, c, o, p, offset) })
	}}, nil
}

// readImmutable accepts a new version of the same size. A table's files never change, but a new
// link, a new owner or a repeated upload gives them one.
func readImmutable(ctx context.Context, s store.Store, o store.Object, p []byte, offset int64) error {
	if err := s.ReadAt(ctx, o, p, offset); !errors.Is(err, store.ErrChanged) {
		return err
	}
	switch current, err := s.Stat(ctx, o.Key); {
	case err != nil:
		return err
	case current.Size != o.Size:
		return store.ErrChanged
	default:
		return s.ReadAt(ctx, current, p, offset)
	}
}

// Delete implements IO. It does nothing with s3.delete-enabled=false.
func (f *Files) Delete(ctx context.Context, location string) error {
	return f.use(ctx, location, func(c *client, key string) error {
		if c.keepsFiles {
			return nil
		}
		return c.Delete(ctx, key)
	})
}

// List implements IO. It leaves out unfinished files, and removes those that are a day old.
func (f *Files) List(ctx context.Context, directory string, visit func(Info) error) error {
	directory = strings.TrimRight(directory, "/") + "/"
	var stop error
	err := f.use(ctx, directory, func(c *client, prefix string) error {
		return c.List(ctx, prefix, 0, func(o store.Object, _ bool) error {
			name, isBelow := strings.CutPrefix(o.Key, prefix)
			switch modified := time.UnixMilli(o.Modified); {
			case !isBelow || strings.HasSuffix(o.Key, "/"):
			case !store.IsUnfinished(o.Key):
				stop = visit(Info{directory + name, o.Size, modified})
			case time.Since(modified) > 24*time.Hour && !c.keepsFiles:
				_ = c.Delete(ctx, o.Key) // it only takes room
			}
			if stop != nil {
				return fs.SkipAll
			}
			return nil
		})
	})
	if stop != nil {
		return stop
	}
	return err
}

// File is an open file. It is safe for concurrent use.
type File struct {
	size int64
	read func(p []byte, offset int64) error
	err  atomic.Pointer[error]
}

// Size returns the number of bytes.
func (f *File) Size() int64 { return f.size }

// Err returns the store's first error. It distinguishes an outage from a wrong content.
func (f *File) Err() error {
	if err := f.err.Load(); err != nil {
		return *err
	}
	return nil
}

// ReadAt implements io.ReaderAt. Each call is a request to the store.
func (f *File) ReadAt(p []byte, offset int64) (int, error) {
	if offset < 0 || offset > f.size {
		return 0, io.EOF
	}
	n := int(min(int64(len(p)), f.size-offset))
	if n > 0 {
		if err := f.read(p[:n], offset); err != nil {
			f.err.CompareAndSwap(nil, &err)
			return 0, err
		}
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}
