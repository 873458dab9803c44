package log

import (
	"hash/crc32"

	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/record"
)

// savedEntries are the first entries of the active segment's index, which its file has.
type savedEntries struct {
	// count is 0 if nothing is known of the file.
	count int
	sum   uint32
}

// UnindexedBytes returns how much of the active segment Open would read for lack of an index, and
// SaveActiveIndex would spare it.
func (l *Log) UnindexedBytes() int64 {
	// As in saveSealed, damage keeps the index in memory.
	if l.active() == nil || len(l.layout.damaged) > 0 {
		return 0
	}
	return l.activeSize - l.active().covered
}

// SaveActiveIndex brings the index file of the active segment up to date, in the page cache. It
// returns the file, or nil if there was nothing to write.
//
// The index of a large segment has megabytes, so only the new entries and the header are written.
// After a crash between the two, the size does not fit the header, and Open reads the segment.
func (l *Log) SaveActiveIndex() (logsync.WriteBacker, error) {
	if l.UnindexedBytes() == 0 {
		return nil, nil
	}
	// Open removes an index that covers more than the segment has.
	if err := l.WriteTail(); err != nil {
		return nil, err
	}
	seg, h, saved := l.active(), l.lastHead(), l.index.saved
	l.index.saved = savedEntries{}
	open := seg.index.open
	if saved.count == 0 {
		open = seg.index.create
	}
	f, err := open()
	if err != nil {
		return nil, err
	}
	added := appendEntries(nil, l.index.entries[saved.count:])
	h.count = len(l.index.entries)
	h.sum = crc32.Update(saved.sum, record.Castagnoli, added)
	added = appendAbortCount(added, h.abortCount)
	if _, err := f.WriteAt(added, indexHeader+entrySize*int64(saved.count)); err != nil {
		return nil, err
	}
	if _, err := f.WriteAt(h.encode(), 0); err != nil {
		return nil, err
	}
	seg.covered = h.covered
	l.index.saved = savedEntries{h.count, h.sum}
	return &seg.index, nil
}
