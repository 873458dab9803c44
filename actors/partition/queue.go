package partition

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/stage"
)

// pendingAck is an append that is answered when the log is durable up to its end.
type pendingAck struct {
	end           int64
	base          int64
	logAppendTime int64 // LogAppendTime of the answer
	txnMarker     bool  // the append is a transaction marker: the answer is a TxnMarkerWritten
	from          stage.Caller
}

// pendingAcks has the pending appends by what they wait for.
type pendingAcks struct {
	// all queues the appends with acks=all, which wait for the high watermark.
	all ackQueue
	// leader queues the appends with acks=1. They wait for it while enough replicas are in sync.
	leader ackQueue
	// local has the others, which wait for this node's disk.
	local ackQueue
}

func (a *pendingAcks) queues() [3]*ackQueue { return [...]*ackQueue{&a.local, &a.leader, &a.all} }

// len returns how many appends wait.
func (a *pendingAcks) len() (n int) {
	for _, q := range a.queues() {
		n += q.len()
	}
	return n
}

// ackQueue holds the pending appends in the order of their ends. An empty queue keeps its memory
// for the next burst, unless it is large.
type ackQueue struct {
	items []pendingAck
	head  int // the items before it are answered
}

// keptCapacity is the largest capacity that an empty queue keeps.
const keptCapacity = 1024

// push adds an append. Nearly always it has the highest end. A duplicate is placed beside the batch
// that it repeats.
func (q *ackQueue) push(p pendingAck) {
	q.reclaim()
	if n := len(q.items); n == q.head || q.items[n-1].end <= p.end {
		q.items = append(q.items, p)
		return
	}
	at, _ := slices.BinarySearchFunc(q.items[q.head:], p.end+1, func(a pendingAck, end int64) int { return cmp.Compare(a.end, end) })
	q.items = slices.Insert(q.items, q.head+at, p)
}

// reclaim reuses the places at the front before the queue grows. Under load the queue may never be
// empty.
func (q *ackQueue) reclaim() {
	if len(q.items) < cap(q.items) || q.head < (len(q.items)+1)/2 || q.head == 0 {
		return
	}
	n := copy(q.items, q.items[q.head:])
	clear(q.items[n:])
	q.items = q.items[:n]
	q.head = 0
}

// len returns how many appends wait.
func (q *ackQueue) len() int { return len(q.items) - q.head }

// pop removes the first append if it ends at or below end.
func (q *ackQueue) pop(end int64) (pendingAck, bool) {
	if q.head == len(q.items) || q.items[q.head].end > end {
		return pendingAck{}, false
	}
	p := q.items[q.head]
	q.items[q.head] = pendingAck{}
	q.head++
	switch {
	case q.head < len(q.items):
	case cap(q.items) > keptCapacity:
		*q = ackQueue{}
	default:
		q.items = q.items[:0]
		q.head = 0
	}
	return p, true
}
