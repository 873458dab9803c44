package log

import (
	"time"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// appendToTail reports whether the tail of the active segment's file has taken a batch. A replay of
// the journal has no class, and is written at once.
func (l *Log) appendToTail(file vfs.File, b record.Batch, now time.Time) bool {
	return l.config.Tail && l.class != vfs.Unclassified && l.tail.Append(file, b, l.activeSize, now)
}

// WriteTail writes the appends that are only in memory, so that they outlive the process. If it
// fails, the next append or sync tries again.
func (l *Log) WriteTail() error {
	if seg := l.active(); seg != nil {
		if file := seg.log.file.Load(); file != nil {
			return l.tail.End(*file)
		}
	}
	return nil
}
