package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/shared/filetime"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// directory has a file for each object.
type directory struct {
	root *os.Root
	// within is the place of the directory in root.
	within string
}

func openDirectory(t *connect.Task, location string) (Store, error) {
	if t.Config.Text("s3.bucket.name") != "" {
		return nil, connect.Invalid("store.url", "it names a directory, which has no bucket: begin it with https://, or remove s3.bucket.name")
	}
	for _, s := range protectionSettings() {
		if trimmed(t.Config, s.Name) != "" {
			return nil, connect.Invalid(s.Name, "it needs a bucket, and store.url names a directory")
		}
	}
	return OpenDirectory(t.Directories, location)
}

// OpenDirectory returns the store at a path, which need not exist yet.
func OpenDirectory(allowed connect.Directories, location string) (Store, error) {
	root, within, err := allowed.Root(location)
	if err != nil {
		return nil, connect.Invalid("store.url", "%v", err)
	}
	return &directory{root, filepath.ToSlash(within)}, nil
}

func (d *directory) Close() error { return d.root.Close() }

func (d *directory) path(key string) string { return path.Join(d.within, key) }

func (d *directory) Check(_ context.Context, prefix string) error {
	_, err := d.root.Stat(d.path(prefix) + "/")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return connect.Invalid("store.url", "%v", err)
	}
	return nil
}

func (d *directory) describe(key string, info fs.FileInfo) Object {
	version := fmt.Sprintf("%d-%d-%d", info.Size(), info.ModTime().UnixNano(), filetime.Change(info))
	return Object{key, info.Size(), version, filetime.Birth(filepath.Join(d.root.Name(), d.path(key)), info), info.ModTime().UnixMilli()}
}

func (d *directory) Stat(_ context.Context, key string) (Object, error) {
	info, err := d.root.Lstat(d.path(key))
	if err != nil {
		return Object{}, err
	}
	return d.describe(key, info), nil
}

// temporaryPrefix begins the names of unfinished files for a key. Readers skip names with a dot.
func temporaryPrefix(key string) string {
	sum := sha256.Sum256([]byte(key))
	return fmt.Sprintf(".troupe-%x-", sum[:12])
}

// IsUnfinished reports whether a key is that of a file in the making, or of one that a crash has
// left. Deleting it makes its write fail.
func IsUnfinished(key string) bool {
	parts := strings.Split(path.Base(key), "-")
	return len(parts) == 3 && parts[0] == ".troupe" && len(parts[1]) == 24
}

func (d *directory) Delete(_ context.Context, key string) error {
	if err := d.root.Remove(d.path(key)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (d *directory) Create(ctx context.Context, key, writer string, data []byte, _ map[string]string) error {
	return d.write(ctx, key, writer, data, d.renameNew)
}

func (d *directory) Replace(ctx context.Context, key string, data []byte) error {
	return d.write(ctx, key, "", data, d.root.Rename)
}

func (d *directory) write(ctx context.Context, key, writer string, data []byte, rename func(from, to string) error) error {
	name := d.path(key)
	if err := cmp.Or(ctx.Err(), d.root.MkdirAll(path.Dir(name), 0o777)); err != nil {
		return fmt.Errorf("the directory of %s: %v", key, err) // it must not pass for fs.ErrExist
	}
	temporary := path.Join(path.Dir(name), temporaryPrefix(key)+rand.Text())
	f, err := d.root.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	setWriter(f, writer)
	err = cmp.Or(err, f.Sync(), f.Close())
	if err == nil {
		err = rename(temporary, name)
	}
	_ = d.root.Remove(temporary) // it is gone after a rename
	if err != nil {
		return err
	}
	if err := d.syncParents(name); err != nil {
		// A later sync would prove nothing, so the object is to be written again.
		return errors.Join(err, d.root.Remove(name))
	}
	return nil
}

func (d *directory) Writer(_ context.Context, key string) (string, error) {
	f, err := d.root.OpenFile(d.path(key), os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return writerOf(f), nil
}

// renameNew gives a file a name that none has. It takes two steps on a file system without links.
func (d *directory) renameNew(from, to string) error {
	err := d.root.Link(from, to)
	if !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	if _, err := d.root.Lstat(to); !errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(err, fs.ErrExist)
	}
	return d.root.Rename(from, to)
}

// syncParents syncs all directories above a file, since any of them can be new.
func (d *directory) syncParents(name string) error {
	for name != "." {
		name = path.Dir(name)
		f, err := d.root.Open(name)
		if err != nil {
			return err
		}
		if err := cmp.Or(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// Recover also removes the key's unfinished files. A fenced task that still writes one then fails.
func (d *directory) Recover(ctx context.Context, key string) (bool, error) {
	name, prefix := d.path(key), temporaryPrefix(key)
	err := d.eachEntry(ctx, path.Dir(name), func(entry fs.DirEntry) error {
		if strings.HasPrefix(entry.Name(), prefix) {
			_ = d.root.Remove(path.Join(path.Dir(name), entry.Name())) // it only takes room
		}
		return nil
	})
	if err == nil {
		_, err = d.root.Lstat(name)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	}
	return true, d.syncParents(name)
}

func (d *directory) ReadAt(ctx context.Context, o Object, p []byte, offset int64) error {
	f, err := d.root.OpenFile(d.path(o.Key), os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return ErrChanged
	}
	if err != nil {
		return err
	}
	defer f.Close()
	_, readErr := f.ReadAt(p, offset)
	info, err := f.Stat()
	if err == nil && d.describe(o.Key, info) != o {
		return ErrChanged
	}
	return cmp.Or(ctx.Err(), err, readErr)
}

// List follows links to files within the root, and none to a directory.
func (d *directory) List(ctx context.Context, prefix string, settle time.Duration, visit func(Object, bool) error) error {
	return d.eachEntry(ctx, d.path(prefix), func(entry fs.DirEntry) error {
		key := prefix + entry.Name()
		if entry.IsDir() && (strings.HasPrefix(entry.Name(), ".") || entry.Name() == "lost+found") {
			return nil
		}
		if entry.IsDir() {
			return d.List(ctx, key+"/", settle, visit)
		}
		info, err := d.root.Stat(d.path(key))
		switch {
		case err != nil && entry.Type() == fs.ModeSymlink:
			return visit(Object{Key: key, Size: 1}, true) // reading it reports the cause
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil || !info.Mode().IsRegular():
			return err
		}
		return visit(d.describe(key, info), time.Since(info.ModTime()).Abs() >= settle)
	})
}

// eachEntry visits those of a directory. One that is missing has none.
func (d *directory) eachEntry(ctx context.Context, name string, visit func(fs.DirEntry) error) error {
	f, err := d.root.Open(name + "/")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	for ctx.Err() == nil {
		entries, err := f.ReadDir(1024)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		for _, entry := range entries {
			if err := visit(entry); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}
