package log

import (
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

var _ logsync.WriteBacker = (*handle)(nil)

// WriteBack begins to write the file to the disk, so that the next Sync has less to do. It returns
// false if the system cannot do that.
func (h *handle) WriteBack() bool {
	f := h.file.Load()
	return f == nil || f == closed || vfs.WriteBack(*f)
}
