package aside

import (
	"iter"
	"path"
	"strings"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

// pendingExt ends the name of a file whose records may yet be replaced by better ones. Such a file
// waits in the directory of its replica, and is deleted with it.
const pendingExt = ".pending"

func (f File) pendingPath(dir string) string { return path.Join(dir, path.Base(f.Path())+pendingExt) }

// WritePending is Write for a file that waits in a replica's directory.
func WritePending(files vfs.FS, dir string, f File, batches iter.Seq2[[]byte, error]) error {
	if err := writeWhole(files, f.pendingPath(dir), batches); err != nil {
		return err
	}
	return files.SyncDir(dir)
}

// FindPending returns the file that waits in the directory of a topic's replica; nil if none does.
func FindPending(files vfs.FS, dir, topic string) (*File, error) {
	names, err := files.List(dir)
	for _, name := range names {
		name, isPending := strings.CutSuffix(name, pendingExt)
		if f, ok := Parse(topic, name); ok && isPending {
			return &f, nil
		}
	}
	return nil, err
}

// RemovePending deletes a file that waits.
func RemovePending(files vfs.FS, dir string, f File) error { return files.Remove(f.pendingPath(dir)) }

// KeepPending sets a file aside that waits.
func KeepPending(files vfs.FS, dir string, f File) error {
	if err := files.MkdirAll(path.Dir(f.Path())); err != nil {
		return err
	}
	// The directories come first, or a crash could keep the removal alone.
	if err := f.syncDirs(files); err != nil {
		return err
	}
	if err := files.Rename(f.pendingPath(dir), f.Path()); err != nil {
		return err
	}
	return files.SyncDir(path.Dir(f.Path()))
}
