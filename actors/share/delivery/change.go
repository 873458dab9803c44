package delivery

import (
	"iter"

	"github.com/troupe-broker/troupe/actors/message"
)

// live yields the open records that are not dead, in ascending order.
func (p *page) live() iter.Seq[slot] {
	return func(yield func(slot) bool) {
		if p.sizes[open] == p.sizes[dead] {
			return
		}
		for i := p.sets[open].next(0); i < pageSize; i = p.sets[open].next(i + 1) {
			if s := (slot{p, i}); !s.in(dead) && !yield(s) {
				return
			}
		}
	}
}

// deadBytes is about the memory of a purged record that waits for its letter.
const deadBytes = 2

// Purge ends the known records below m.Offset that no member has. If the result has More, it is to
// be repeated after the next Index or FinishDead. A dry run counts unread offsets as records.
func (q *Queue) Purge(now int64, m *message.ChangeShare) message.ShareChanged {
	out := message.ShareChanged{End: m.Offset}
	if !m.DryRun && !m.Discard && deadBytes*q.pages.sizes[dead] > q.indexBytesMax()/2 {
		out.More = true
		return out
	}
	if m.Discard {
		out.Changed = q.discardDead(m)
	}
	lockedOfKey := map[int64]slot{}
	for _, p := range q.pages.list {
		if p.first >= m.Offset {
			break
		}
		for s := range p.live() {
			switch key := s.keys.get(s.i); {
			case s.offset() >= m.Offset:
			case q.locks.of(s.offset()) != nil:
				out.InFlight++
				lockedOfKey[key] = s
			case m.DryRun:
				out.Changed++
			default:
				out.Changed++
				q.unlinkKey(lockedOfKey[key], s)
				q.endWaiting(s, Purged, m.Discard)
			}
		}
		if p.sizes[open] == p.sizes[dead] {
			p.due = numberColumn{}
			q.dropColumns(p)
		}
	}
	q.placeUnblocked(now)
	if m.DryRun {
		out.Changed += max(m.Offset-q.frontier, 0)
	} else {
		out.More = q.frontier < m.Offset
	}
	return out
}

// discardDead gives up the letters of the dead records below m.Offset, and returns their number.
// The totals have counted these records when they died.
func (q *Queue) discardDead(m *message.ChangeShare) (n int64) {
	for s, found := q.pages.next(dead, 0); found && s.offset() < m.Offset; s, found = q.pages.next(dead, s.offset()+1) {
		n++
		if !m.DryRun {
			q.finish(s)
		}
	}
	return n
}

// DiscardUnread purges the offsets below end without reading them, and returns their number.
func (q *Queue) DiscardUnread(end int64) int64 {
	n := max(end-q.frontier, 0)
	q.frontier += n
	q.totals.Cancelled += n
	q.headerDirty = true
	return n
}

// StateOf returns the state of one record, or AnyDeliveryState if it is finished. If that is not
// known yet, the index is extended to the offset.
func (q *Queue) StateOf(offset int64) (_ message.DeliveryState, isKnown bool) {
	s := q.pages.at(offset)
	switch {
	case offset < q.frontier && !s.in(open):
		return message.AnyDeliveryState, true
	case offset >= q.Unindexed():
		q.wantedBelow = max(q.wantedBelow, offset+1)
		return message.AnyDeliveryState, false
	}
	return q.describeRecord(offset).State, true
}

// Cancel ends a record that is ready, delayed or blocked. With discard it also ends a dead record.
func (q *Queue) Cancel(now, offset int64, discard bool) {
	s := q.pages.at(offset)
	if discard && s.in(dead) {
		q.finish(s)
		return
	}
	if s.in(blocked) {
		q.unlinkKey(q.predecessor(s), s)
	}
	q.endWaiting(s, Cancelled, discard)
	q.placeUnblocked(now)
}

func (q *Queue) endWaiting(s slot, why Reason, discard bool) {
	if discard {
		*why.total(&q.totals)++
		q.finish(s)
		return
	}
	q.withdraw(s)
	q.kill(s, why)
}

// predecessor returns the record for which a blocked one waits.
func (q *Queue) predecessor(s slot) slot {
	for at := q.pages.search(s.offset()); at >= 0; at-- {
		for other := range q.pages.list[at].live() {
			if other.successors.get(other.i) == s.offset() {
				return other
			}
		}
	}
	return slot{}
}

// unlinkKey takes a record out of the order of its key, so that its end does not let the next one
// overtake the one before. It does nothing without such a record.
func (q *Queue) unlinkKey(before, s slot) {
	key, next := s.keys.get(s.i), s.successors.get(s.i)
	if key == 0 || before.page == nil {
		return
	}
	before.successors.put(before.i, next)
	if next == 0 {
		q.lastOfKey[key] = before.offset()
	}
	s.keys.put(s.i, 0)
}
