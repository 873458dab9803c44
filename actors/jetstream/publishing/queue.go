package publishing

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/jetstream/copying"
)

// entry is a message in the queue, or something else that keeps its place among them. Checked is
// set if it asks for a certain state of the stream.
type entry[R any] struct {
	Message
	// atomic is set instead of a message for a whole batch.
	atomic *atomicBatch
	// upstream is set instead of a message for the copies that wait there.
	upstream *copying.Upstream
	// request is set instead of a message for one that waits for the messages before it.
	request *R
	// cost is about the memory that the entry takes.
	cost    int
	verdict schemaVerdict
}

// A publisher that waits for no acknowledgement can be faster than the disk. The listener sets
// the limit for the queues of a node together.
const (
	// QueuedMin is what each stream may queue all the same, so that a flood of another stream refuses
	// none of its messages.
	QueuedMin = 4 << 20
	// entryBytes is the cost of an empty message.
	entryBytes = 512
	// floodWarningInterval is the least time between two log lines about a full queue.
	floodWarningInterval = time.Minute
)

func (p *Publisher[R]) enqueue(e *entry[R]) {
	e.cost = entryBytes + e.size()
	if e.atomic != nil {
		e.cost += e.atomic.Bytes
	}
	p.queued += e.cost
	p.enqueued += int64(e.cost)
	p.queue = append(p.queue, *e)
}

// keptEntriesMax is the most entries for which an empty queue keeps its memory.
const keptEntriesMax = 1024

// dequeue removes the first entries. Their costs are subtracted already.
func (p *Publisher[R]) dequeue(n int) {
	p.searched = 0
	clear(p.queue[:n])
	if n == len(p.queue) && cap(p.queue) <= keptEntriesMax {
		p.queue = p.queue[:0]
	} else {
		p.queue = p.queue[n:]
	}
}

// HasQueued reports whether something waits for Refill or Cut.
func (p *Publisher[R]) HasQueued() bool { return len(p.queue) > 0 || p.overflow.bytes > 0 }

// Backlog is the size of the queue, its overflow and the open atomic batches, rounded down to steps
// of QueuedMin. The other streams of the node count that against the limit.
func (p *Publisher[R]) Backlog() int {
	return (p.queued + p.overflow.bytes + p.openBytes()) / QueuedMin * QueuedMin
}

// NodeQueues are the queues of a node's streams, as one of them sees them.
type NodeQueues struct {
	// Max is the limit for all together. Their overflows may exceed it by Reserve.
	Max, Reserve int
	// Others is what the other streams have queued.
	Others int
}

// isFlooded reports whether the stream is to queue no more messages. None overtakes the overflow.
func (p *Publisher[R]) isFlooded(q NodeQueues) bool {
	return p.overflow.bytes > 0 || (p.queued >= QueuedMin && q.Others+p.queued >= q.Max)
}

// QueueEnd returns the position after the last entry of the queue.
func (p *Publisher[R]) QueueEnd() int64 { return p.enqueued }

// HasRoom reports whether the publishers without a reply may continue, after their messages up to a
// position. With half of the node's limit in use, they wait until those have left the queue. So
// they leave room for other publishers, and those cannot starve them.
func (p *Publisher[R]) HasRoom(position int64, q NodeQueues) bool {
	if p.overflow.bytes > 0 {
		return false
	}
	isCrowded := p.queued >= QueuedMin && q.Others+p.queued >= q.Max/2
	return !isCrowded || p.enqueued-int64(p.queued) >= position
}

// warnFlood has a full queue logged, because its publisher may not ask for a reply.
func (p *Publisher[R]) warnFlood(now time.Time) {
	if now.Sub(p.warnedAt) > floodWarningInterval {
		p.warnedAt = now
		p.effects().WarnFlood = true
	}
}

// searchedQueueMax is the longest queue that is searched for a subject.
const searchedQueueMax = 1024

// IsPending reports whether a message with this subject is on its way to the log. A get waits for
// it, so that a client reads its own put without awaiting the acknowledgement.
func (p *Publisher[R]) IsPending(subject string) bool {
	if subject == "" {
		return false
	}
	return len(p.queue) > searchedQueueMax ||
		slices.ContainsFunc(p.queue, func(e entry[R]) bool { return e.Subject == subject }) ||
		slices.ContainsFunc(p.inflight, func(b Batch[R]) bool { return b.subjects[subject] > 0 })
}

// Hold queues a request after the messages that were published before it. It returns false if
// there are none, and the request is to be served at once.
func (p *Publisher[R]) Hold(request *R) (held bool) {
	if len(p.queue)+len(p.inflight) == 0 {
		return false
	}
	p.enqueue(&entry[R]{request: request})
	return true
}

// TakeRequests removes the requests that wait for messages, and returns them in order.
func (p *Publisher[R]) TakeRequests() (all []*R) {
	for i := range p.inflight {
		all = append(all, p.inflight[i].requests...)
		p.inflight[i].requests = nil
	}
	rest := slices.DeleteFunc(p.queue[p.searched:], func(e entry[R]) bool {
		if e.request != nil {
			all = append(all, e.request)
			p.queued -= e.cost
		}
		return e.request != nil
	})
	p.searched += len(rest)
	p.queue = p.queue[:p.searched]
	return all
}
