package delivery

import (
	"encoding/binary"

	"github.com/troupe-broker/troupe/actors/message"
)

// These values extend the header and the pages. The state that release 0.4.0 has stored lacks them.
// They have the names of pages far beyond any frontier:
//
//	errorsFrom + offset     the last error of the record's handler
//	locksFrom + hash        the length of a member's id, the id, and its leases: beginning, 1 if it
//	                        was renewed, and runs of length and first offset, up to one of length 0
//	moreTotalsAt            moreTotals
//
// Errors and locks count only for open records. In a page, a run of length 0 extends the next one.
// The bytes of its last number are the exact reason, the excused deliveries and the suspicion.
const (
	errorsFrom   = 1 << 61
	locksFrom    = 2 << 61
	moreTotalsAt = 3 << 61
)

// moreTotals extends the header, which counts cancelled records as rejected, and the other two
// kinds as expired. The zero value is not stored.
type moreTotals struct{ cancelled, unschedulable, evicted, oldGapsEndPlusOne int64 }

// moreTotalsChange appends the value if it has changed.
func (q *Queue) moreTotalsChange(entries []message.StateEntry) []message.StateEntry {
	m := moreTotals{q.totals.Cancelled, q.totals.Unschedulable, q.totals.Evicted, q.oldGapsEnd + 1}
	if m == q.storedTotals {
		return entries
	}
	q.storedTotals = m
	value := appendNumbers(nil, m.cancelled, m.unschedulable, m.evicted, m.oldGapsEndPlusOne)
	return append(entries, message.StateEntry{Name: q.pageName(moreTotalsAt), Value: string(value)})
}

func (q *Queue) decodeMoreTotals(b []byte) error {
	m, t := &q.storedTotals, &q.totals
	rest, err := cutNumbers(b, &m.cancelled, &m.unschedulable, &m.evicted, &m.oldGapsEndPlusOne)
	if err != nil || len(rest) > 0 {
		return errStored
	}
	// After a crash the header may be one save behind.
	t.Cancelled = min(m.cancelled, t.Rejected)
	t.Rejected -= t.Cancelled
	t.Unschedulable = min(m.unschedulable, t.Expired)
	t.Evicted = min(m.evicted, t.Expired-t.Unschedulable)
	t.Expired -= t.Unschedulable + t.Evicted
	q.oldGapsEnd = m.oldGapsEndPlusOne - 1
	return nil
}

// decodeValue adds a value other than the header to the state, unless it is garbage.
func (q *Queue) decodeValue(e message.StateEntry) (used bool, err error) {
	switch number := int64(binary.BigEndian.Uint64([]byte(e.Name[len(e.Name)-8:]))); {
	case number < q.frontier:
		return true, q.decodePage(number, []byte(e.Value))
	case number == moreTotalsAt:
		return true, q.decodeMoreTotals([]byte(e.Value))
	case number >= locksFrom && number < moreTotalsAt:
		return true, q.decodeLocks([]byte(e.Value))
	case number >= errorsFrom && q.pages.at(number-errorsFrom).in(open):
		q.pages.setError(q.pages.at(number-errorsFrom), e.Value).stored = true
		return true, nil
	}
	return false, nil
}

// plain returns what a run without an extension can store, with the nearest of its three reasons.
func (h history) plain() history {
	reason := Reason(h.reason)
	if reason == Cancelled || reason == Purged {
		reason = Rejected
	}
	return history{failures: h.failures, reason: int64(min(reason, Expired)), due: h.due}
}

func (h history) appendRun(b []byte, index, length int) []byte {
	plain := h.plain()
	if plain != h {
		b = appendNumbers(b, 0, 0, 0, 0, h.reason|h.excused<<8|h.suspicion<<16)
	}
	return appendNumbers(b, int64(index), int64(length), plain.failures, plain.reason, plain.due)
}

// cutRun reads a run from the front of b, and returns the rest.
func (h *history) cutRun(b []byte, index, length *int64) ([]byte, error) {
	b, err := cutNumbers(b, index, length, &h.failures, &h.reason, &h.due)
	if err != nil || *length != 0 {
		return b, err
	}
	extension := h.due
	b, err = cutNumbers(b, index, length, &h.failures, &h.reason, &h.due)
	h.reason = extension & 0xff
	h.excused = extension >> 8 & 0xff
	h.suspicion = extension >> 16
	return b, err
}
