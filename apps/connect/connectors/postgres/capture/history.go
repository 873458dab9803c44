package capture

import (
	"context"
	"fmt"

	"github.com/jackc/pglogrepl"
)

// history shows whether the server's log is the one that a position belongs to. A database that is
// restored from a copy of its files has the same identity, timeline and slot, and writes other
// changes to the same places of its log.
//
// From Commit up to the position, the slot has just one transaction with changes, or none if XID is
// 0. A task therefore begins its first stream at Commit. If the slot is past that, the server has
// got the confirmation for the transaction, and so has the transaction too.
type history struct {
	Commit pglogrepl.LSN `json:"commit"`
	XID    uint32        `json:"xid,omitempty"`
	Micros int64         `json:"time,omitempty"`
	// LSN is that of the position. If it differs, an operator has set the offset, and all is void.
	LSN pglogrepl.LSN `json:"lsn"`
	// IsBroken is set when a stream has differed.
	IsBroken bool `json:"broken,omitempty"`
}

const brokenHistory = "the database's log has other changes than those before the offset, as after a restore"

// beginProof returns where a stream starts. Until the proof ends, the position stays, and the slot
// gets no confirmation: that would skip the changes that show the difference.
func (r *receiver) beginProof(s slot) pglogrepl.LSN {
	h := &r.at.History
	if h.Commit == 0 {
		*h = history{Commit: r.at.LSN}
	}
	if r.feedback.isProven.Load() {
		return r.at.LSN
	}
	r.awaitsLast = h.XID != 0 && h.Commit >= s.confirmed
	start := min(max(h.Commit, s.confirmed), r.at.LSN)
	r.feedback.isProven.Store(!r.awaitsLast && start == r.at.LSN)
	return start
}

// provePlace takes the news that all commits before a place have been received.
func (r *receiver) provePlace(ctx context.Context, place pglogrepl.LSN) error {
	switch {
	case r.feedback.isProven.Load():
	case r.awaitsLast && place > r.at.History.Commit:
		return r.breakHistory(ctx)
	case !r.awaitsLast && place >= r.at.LSN:
		r.feedback.isProven.Store(true)
	}
	return nil
}

// proveChange takes a change of the current transaction, and reports whether the position is past
// all of that transaction.
func (r *receiver) proveChange(ctx context.Context) (isPast bool, err error) {
	t, h := &r.transaction, &r.at.History
	if r.feedback.isProven.Load() {
		*h = history{Commit: t.commit, XID: t.id, Micros: t.micros}
		return false, nil
	}
	if t.commit != h.Commit || t.id != h.XID || t.micros != h.Micros {
		return false, r.breakHistory(ctx)
	}
	r.awaitsLast = false
	r.feedback.isProven.Store(t.commit >= r.at.LSN)
	return t.commit < r.at.LSN, nil
}

// breakHistory stores the gap in the offset, where the next task finds it.
func (r *receiver) breakHistory(ctx context.Context) error {
	r.at.History.IsBroken = true
	if err := r.sender.flush(ctx); err != nil {
		return fmt.Errorf("%s: %w", brokenHistory, err)
	}
	return gapError(r.options.connector, brokenHistory)
}
