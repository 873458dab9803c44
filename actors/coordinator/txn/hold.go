package txn

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
)

// Kafka answers ConcurrentTransactions while a transaction ends, and some clients give up after a
// few such answers. Markers are synced here, which takes long on a busy machine. So such a request
// is held, and decided again when the markers are written.
//
// Held requests keep their order. Otherwise the InitProducerId of a producer that has crashed could
// fence its successor.

const (
	// holdTime is how long a request is held at most. It is below the timeouts of all who ask.
	holdTime = 5 * time.Second
	// heldMax is how many requests of one transactional id are held. Others are answered at once.
	heldMax = 64
)

// heldRequest waits for the end of a transaction.
type heldRequest struct {
	waitingRequest
	// id is the transactional id.
	id string
	// refusal is its answer at until; nil once it has been decided again.
	refusal any
}

// holds are the held requests of a coordinator.
type holds struct {
	// longest is holdTime, or 0 if nothing is held.
	longest time.Duration
	// byID has the requests of each transactional id, the oldest first.
	byID map[string][]*heldRequest
	// byTime has all requests by ascending until, also some that were decided again.
	byTime []*heldRequest
	// completed lists the ids whose transactions have just been completed, or may commit again.
	completed []string
}

// add holds a request, and reports whether it did.
func (h *holds) add(q *heldRequest) bool {
	if h.longest == 0 || len(h.byID[q.id]) >= heldMax {
		return false
	}
	h.byID[q.id] = append(h.byID[q.id], q)
	at, _ := slices.BinarySearchFunc(h.byTime, q.until, func(other *heldRequest, until time.Time) int {
		return cmp.Or(other.until.Compare(until), -1)
	})
	h.byTime = slices.Insert(h.byTime, at, q)
	return true
}

// due returns when the next request has been held for long enough; zero if none is held.
func (h *holds) due() time.Time {
	for len(h.byTime) > 0 && h.byTime[0].refusal == nil {
		h.byTime = h.byTime[1:]
	}
	if len(h.byTime) == 0 {
		return time.Time{}
	}
	return h.byTime[0].until
}

// expire removes the requests that have been held for long enough, and returns their replies.
func (h *holds) expire(now time.Time) (replies []brain.Reply) {
	for due := h.due(); !due.IsZero() && !due.After(now); due = h.due() {
		q := h.byTime[0]
		replies = append(replies, brain.Reply{To: q.from, Message: q.refusal})
		q.refusal = nil
		h.byID[q.id] = slices.DeleteFunc(h.byID[q.id], func(other *heldRequest) bool { return other == q })
		if len(h.byID[q.id]) == 0 {
			delete(h.byID, q.id)
		}
	}
	return replies
}

// replyOrHold replies with an answer that has this code, unless the request can wait for a better
// one.
func (t *Transactions) replyOrHold(q waitingRequest, id string, code message.Code, answer any) {
	if code != message.ConcurrentTransactions || q.from == 0 || !t.holds.add(&heldRequest{q, id, answer}) {
		t.reply(q.from, answer)
	}
}

// releaseHeld decides the requests again whose transactions are complete.
func (t *Transactions) releaseHeld(now time.Time) {
	h := &t.holds
	for i := 0; i < len(h.completed); i++ { // a decision can complete another transaction
		released := h.byID[h.completed[i]]
		delete(h.byID, h.completed[i])
		for _, q := range released {
			q.refusal = nil
			t.decide(now, q.waitingRequest, noProducerID)
		}
	}
	h.completed = h.completed[:0]
}
