package task

import (
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Compaction assumes that a key's last record stands for all before it. Two records of change
// capture do not: an update without its unchanged long values, and a tombstone that is left out.

func (at *place) hasCompactionGap() bool {
	return at.progress.Gap.Cause == causeCompacted || at.progress.Gap.Cause == causeNoValues
}

// skipTo notes the offsets between the place and the next record.
func (at *place) skipTo(offset, logEnd int64) {
	skipped := &at.progress.Skipped
	if at.read >= skipped.LogEnd || at.read < skipped.From {
		skipped.From = at.read
	}
	skipped.End = offset
	skipped.LogEnd = max(skipped.LogEnd, logEnd, offset+1)
}

// checkValues notes a gap if a record lacks values, and may have replaced an unread one with them.
func (s *sinkRun) checkValues(r *connect.Record, at *place) error {
	skipped := at.progress.Skipped
	if r.Offset >= skipped.LogEnd || at.hasCompactionGap() {
		return nil
	}
	if c := cdc.Parse(r); !c.NeedsEarlier() {
		return nil
	}
	err := s.noteRemoved(r.From, skipped.From, skipped.End, causeNoValues)
	if err == nil {
		at.progress.Skipped = state.Skipped{}
	}
	return err
}

// missDelete is the function MissDelete of the sink's task. The sink goes on with its batch, so the
// run commits nothing more.
func (s *sinkRun) missDelete(r *connect.Record) {
	if err := s.plan.Losses.CheckIgnored(r); err != nil && s.missedDelete == nil {
		s.missedDelete = atOffset(r.From, r.Offset, err)
	}
}

// noteRemoved notes a gap at the first offset of a span that compaction has removed, if any.
func (s *sinkRun) noteRemoved(p connect.Partition, next, end int64, cause string) error {
	for next < end {
		found, err := s.probe(s.work, p, next, int32(min(end-next, 1024))<<10)
		if err != nil || found.isBefore || found.isAfter {
			return err
		}
		if found.count == 0 {
			s.noteGap(p, state.Gap{Cause: cause, From: next})
			break
		}
		next += found.count
	}
	return nil
}
