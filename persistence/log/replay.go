package log

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// ReplayJournal applies the journal's entries, in order, to a log that has recovered its valid
// prefix. It is idempotent. UnsyncedFiles then has the files that it changed.
func (l *Log) ReplayJournal(entries []logsync.JournalEntry, now time.Time) error {
	if len(entries) == 0 {
		return nil
	}
	have, damaged, err := l.batchIDs(entries)
	if err != nil {
		return err
	}
	for _, r := range entries {
		switch {
		case r.Batch != nil && inDamaged(damaged, r.BaseOffset):
			// quarantined: truncating here would cut valid batches after it
		case r.MoveLogStart:
			l.SetStart(max(r.BaseOffset, l.Start()))
		case r.Batch == nil:
			have, err = l.truncateBatchIDs(have, r.BaseOffset)
			damaged = slices.DeleteFunc(damaged, func(d logview.Damaged) bool { return d.First >= r.BaseOffset })
		default:
			have, err = l.replayBatch(have, r, now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// batchID identifies a batch.
type batchID struct {
	base  int64
	epoch int32
	crc   uint32
	size  int
}

func batchIDOf(b record.Batch) batchID {
	return batchID{b.BaseOffset(), b.LeaderEpoch(), b.CRC(), len(b)}
}

func inDamaged(damaged []logview.Damaged, offset int64) bool {
	return slices.ContainsFunc(damaged, func(d logview.Damaged) bool { return d.First <= offset && offset < d.Next })
}

// batchIDs lists the log's batches and damaged ranges from the first offset of the entries on.
func (l *Log) batchIDs(entries []logsync.JournalEntry) (have []batchID, damaged []logview.Damaged, err error) {
	from := entries[0].BaseOffset
	for _, r := range entries {
		from = min(from, r.BaseOffset)
	}
	from = max(from, l.Start())
	if from >= l.End() {
		return nil, nil, nil
	}
	err = l.view(logview.Bounds{}).walkAll(from, l.End(), (*walker).checkedBatch, func(b record.Batch, _ *walker) bool {
		have = append(have, batchIDOf(b))
		return true
	}, func(d logview.Damaged) { damaged = append(damaged, d) }, nil)
	return have, damaged, err
}

// replayBatch appends a batch, unless the log has it. A batch that conflicts with the log is newer
// than the log's.
func (l *Log) replayBatch(have []batchID, r logsync.JournalEntry, now time.Time) ([]batchID, error) {
	b := record.Batch(r.Batch)
	switch {
	case b.NextOffset() <= l.Start() || b.NextOffset() <= l.compaction.rewrittenBelow || hasBatchID(have, b):
		return have, nil // compaction may have removed or rewritten it
	case r.BaseOffset < l.Start():
		// The log start lies within this batch, and its file is lost.
		start := l.Start()
		if err := l.TruncateAll(r.BaseOffset); err != nil {
			return nil, err
		}
		defer l.SetStart(start)
		have = nil
	case r.BaseOffset < l.End():
		var err error
		have, err = l.truncateBatchIDs(have, r.BaseOffset)
		if err != nil {
			return nil, err
		}
	}
	if r.BaseOffset < l.End() || r.BaseOffset > l.End() && !l.Gaps() {
		return nil, fmt.Errorf("the journal continues at offset %d, but the log ends at %d: the records between them were synced and are "+
			"gone; restore the segment files, or delete the topic", r.BaseOffset, l.End())
	}
	return append(have, batchIDOf(b)), l.Append(b, now)
}

func hasBatchID(have []batchID, b record.Batch) bool {
	t := batchIDsFrom(have, b.BaseOffset())
	return len(t) > 0 && t[0] == batchIDOf(b)
}

// truncateBatchIDs truncates the log and the list of its batches.
func (l *Log) truncateBatchIDs(have []batchID, offset int64) ([]batchID, error) {
	have = have[:len(have)-len(batchIDsFrom(have, offset))]
	if offset >= l.End() {
		return have, nil
	}
	return have, l.Truncate(offset)
}

// batchIDsFrom is the part of the list from an offset on.
func batchIDsFrom(have []batchID, offset int64) []batchID {
	at, _ := slices.BinarySearchFunc(have, offset, func(t batchID, offset int64) int { return int(t.base - offset) })
	return have[at:]
}
