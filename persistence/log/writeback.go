package log

import (
	"errors"

	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

var _ logsync.WriteBacker = (*handle)(nil)

// WriteBack implements logsync.WriteBacker.
func (h *handle) WriteBack(keep int64) (w logsync.Writing, isSupported bool) {
	f := h.file.Load()
	if f == nil || f == closed {
		return nil, true
	}
	if err := vfs.WriteBack(*f, keep); err != nil {
		return nil, !errors.Is(err, errors.ErrUnsupported)
	}
	return writing{h, f}, true
}

// writing is a file whose tail was written.
type writing struct {
	handle *handle
	file   *vfs.File
}

// Await implements logsync.Writing.
func (w writing) Await() error { return w.handle.unlessRemoved(vfs.AwaitWriteBack(*w.file)) }

// Sync implements logsync.Writing.
func (w writing) Sync() error { return w.handle.unlessRemoved(w.handle.sync(vfs.SyncWritten)) }
