package consumer

import (
	"cmp"
	"iter"
	"time"

	"github.com/tidwall/btree"
)

// unacked is a message that was delivered and is not acknowledged.
type unacked struct {
	sequence uint64
	consumer uint64 // the consumer sequence of its first delivery
	times    int    // how often it was delivered
	// due is when it is delivered again.
	due time.Time
	// delayed is set if the client has chosen that time. It is then stored.
	delayed bool
	// queued is set once it is to be delivered again, and turn is its place in that queue.
	queued bool
	turn   uint64
}

// unackedSet are the unacknowledged messages of a consumer. There may be many, and each
// acknowledgement uses the set, so nothing but a listing visits all of them.
type unackedSet struct {
	// bySequence has them by stream sequence. That is also the order of their first delivery.
	bySequence btree.Map[uint64, *unacked]
	// byDue has those that wait, the earliest first, and then the queue.
	byDue *btree.BTreeG[*unacked]
	// turns counts the messages that were queued.
	turns uint64
	// repeated counts those that were delivered more than once.
	repeated int
	// delayed counts those whose time the client has chosen.
	delayed int
	// changed are the ranges of partSequences whose stored parts are out of date; nil without parts.
	changed       map[uint64]bool
	partSequences uint64
}

// touch notes that the stored state of a message has changed.
func (s *unackedSet) touch(sequence uint64) {
	if s.changed != nil {
		s.changed[sequence/s.partSequences] = true
	}
}

func newUnackedSet() unackedSet {
	return unackedSet{byDue: btree.NewBTreeGOptions(func(a, b *unacked) bool {
		switch {
		case a.queued != b.queued:
			return b.queued
		case a.queued:
			return a.turn < b.turn
		}
		return cmp.Or(a.due.Compare(b.due), cmp.Compare(a.sequence, b.sequence)) < 0
	}, btree.Options{NoLocks: true})}
}

func (s *unackedSet) len() int { return s.bySequence.Len() }

// get returns the message with a stream sequence, or nil.
func (s *unackedSet) get(sequence uint64) *unacked {
	u, _ := s.bySequence.Get(sequence)
	return u
}

// first returns the message that was delivered first, or nil.
func (s *unackedSet) first() *unacked {
	_, u, _ := s.bySequence.Min()
	return u
}

// nextQueued returns the next message to deliver again, or nil.
func (s *unackedSet) nextQueued() (next *unacked) {
	if last, ok := s.byDue.Max(); !ok || !last.queued {
		return nil
	}
	s.byDue.Ascend(&unacked{queued: true}, func(u *unacked) bool {
		next = u
		return false
	})
	return next
}

// inOrder returns those that wait by the time when they are due, and then the queue.
func (s *unackedSet) inOrder() iter.Seq2[uint64, *unacked] {
	return func(yield func(uint64, *unacked) bool) {
		s.byDue.Scan(func(u *unacked) bool { return yield(u.sequence, u) })
	}
}

// delivered records a delivery. consumer is its consumer sequence.
func (s *unackedSet) delivered(sequence, consumer uint64, times int, due time.Time) {
	u := s.get(sequence)
	if u == nil {
		u = &unacked{sequence: sequence, consumer: consumer, due: due}
		s.bySequence.Set(sequence, u)
		s.byDue.Set(u)
	} else {
		s.wait(u, due)
	}
	if u.times < 2 && times > 1 {
		s.repeated++
	}
	u.times = times
	s.touch(sequence)
}

// wait has a message delivered again at a time, and not earlier.
func (s *unackedSet) wait(u *unacked, due time.Time) {
	s.setDelayed(u, false)
	s.byDue.Delete(u)
	u.due = due
	u.queued = false
	s.byDue.Set(u)
}

// delay is wait for a time that the client has chosen.
func (s *unackedSet) delay(u *unacked, due time.Time) {
	s.wait(u, due)
	s.setDelayed(u, true)
}

func (s *unackedSet) setDelayed(u *unacked, delayed bool) {
	if u.delayed == delayed {
		return
	}
	u.delayed = delayed
	s.touch(u.sequence)
	if delayed {
		s.delayed++
	} else {
		s.delayed--
	}
}

// setDue changes when a message is due. One that is queued stays so.
func (s *unackedSet) setDue(u *unacked, due time.Time) {
	if u.queued {
		u.due = due
		return
	}
	s.wait(u, due)
}

// queue has a message delivered again as soon as there is a request.
func (s *unackedSet) queue(u *unacked) {
	s.byDue.Delete(u)
	s.turns++
	u.turn = s.turns
	u.queued = true
	s.byDue.Set(u)
}

// remove forgets a message. A sequence without one is ignored.
func (s *unackedSet) remove(sequence uint64) {
	u, exists := s.bySequence.Delete(sequence)
	if !exists {
		return
	}
	s.touch(sequence)
	s.byDue.Delete(u)
	s.setDelayed(u, false)
	if u.times > 1 {
		s.repeated--
	}
}

// dueAfter reports whether a message is or was due after a time. It looks at the newest of the
// queue first, which usually decides.
func (s *unackedSet) dueAfter(t time.Time) (found bool) {
	s.byDue.Reverse(func(u *unacked) bool {
		found = u.due.After(t)
		return !found && u.queued
	})
	return found
}
