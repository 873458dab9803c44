package tablesync

import (
	"slices"
	"time"
)

// standing is what a follower knows of its table. Its methods decide, without input or output.
type standing struct {
	// probe is the sink's request for the sources' positions.
	probe string
	note  note
	// state includes the pending changes. pendingFrom is the offset of the first, or -1.
	state       State
	pendingFrom int64
	// seen is the position of the latest record.
	seen Position
	// dueAt is when the target is tried or checked again.
	dueAt time.Time
}

// step is what a follower does next.
type step string

const (
	doNothing step = "nothing"
	// verifyRecord notes that this log has the latest stored record.
	verifyRecord step = "verify"
	// abandonMissed and abandonAhead give up the generation, since the target has fewer or other
	// records.
	abandonMissed step = "missed"
	abandonAhead  step = "ahead"
	// beginCopy begins the first generation in the target.
	beginCopy         step = "begin"
	applyRecord       step = "apply"
	publishGeneration step = "publish"
	checkCopy         step = "check"
)

func (s *standing) isAbandoned() bool {
	return s.note.Abandoned > 0 && s.state.Generation <= s.note.Abandoned
}

// decideRecord takes a record of an open table, whose last change is at a position. m can be nil.
// It applies only the record that directly follows the state, or one that begins a later
// generation. So the target always has a prefix of a generation.
func (s *standing) decideRecord(at Position, changes int64, checksum uint32, m *Marker) step {
	isVerified := s.pendingFrom >= 0 || s.note.Verified == s.state.Checksum || s.state.Generation == 0
	isNotice, isBegin := m != nil && m.Kind == Notice, m != nil && m.Kind == Begin
	switch order := at.Compare(s.state.Position); {
	case isNotice && (order > 0 || (order == 0 && !isVerified)):
		return abandonMissed
	case isNotice && order < 0 && slices.Contains(m.Probes, s.probe):
		return abandonAhead
	case isNotice:
		return doNothing
	case order == 0 && checksum != s.state.Checksum:
		return abandonAhead
	case order == 0:
		return verifyRecord
	case order < 0, at.Generation <= s.note.Abandoned:
		return doNothing
	case isBegin && s.state.Generation == 0:
		return beginCopy
	case isBegin, isVerified && at == Position{s.state.Generation, s.state.Sequence + changes}:
		return applyRecord
	}
	return abandonMissed
}

// flushFacts describe a table at the beginning of a flush.
type flushFacts struct {
	isOpen, hadChanges bool
	// readAt is the time of the last flush with new records.
	readAt time.Time
}

// decideFlush returns the work after the commit of a flush. Only an idle copy is checked, since
// that discards the pending changes.
func (s *standing) decideFlush(table flushFacts, now time.Time) step {
	switch {
	case now.Before(s.dueAt):
		return doNothing
	case table.isOpen && s.state.Stage == Complete && !s.isAbandoned():
		return publishGeneration
	case table.hadChanges, table.isOpen && now.Sub(table.readAt) < retryInterval:
		return doNothing
	}
	return checkCopy
}

// lacksRecords takes the position that the state had before it was read from the target again.
func (s *standing) lacksRecords(before Position) bool {
	return s.state.Compare(s.seen) < 0 || s.state.Compare(before) < 0
}
