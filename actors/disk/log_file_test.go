package disk

import (
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// logFile is a file that can be written back, like a log's.
type logFile struct{ vfs.File }

func (f logFile) WriteBack(keep int64) (logsync.Writing, bool) {
	if vfs.WriteBack(f.File, keep) != nil {
		return nil, true
	}
	return writingFile(f), true
}

type writingFile logFile

func (f writingFile) Await() error { return vfs.AwaitWriteBack(f.File) }
func (f writingFile) Sync() error  { return vfs.SyncWritten(f.File) }
