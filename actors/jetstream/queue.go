package jetstream

import (
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A publisher that waits for no acknowledgement can be faster than the disk. The listener sets
// the limit for the queues of a node together.
const (
	// queuedMin is what each stream may queue all the same, so that a flood of another stream refuses
	// none of its messages. Queues are reported in steps of this size.
	queuedMin = 4 << 20
	// queueEntryBytes is the cost of an empty message.
	queueEntryBytes = 512
)

func (w *writer) enqueue(p publish) {
	p.cost = queueEntryBytes + p.size()
	if p.atomic != nil {
		p.cost += p.atomic.Bytes
	}
	w.queued += p.cost
	w.queue = append(w.queue, p)
}

// queueChanged reports to Streams how many bytes a stream of its node has queued.
type queueChanged struct {
	id    message.PartitionID
	bytes int
}

// nodeQueued is what Streams publishes: the sum of these reports.
type nodeQueued int

// reportQueued reports the stream's queue if it has changed by a step.
func (s *Stream) reportQueued(c stage.Context) {
	if bytes := s.writer.queued / queuedMin * queuedMin; bytes != s.carried.queued {
		s.carried.queued = bytes
		c.Send(message.StreamsAt(c.Self().Node), &queueChanged{s.id, bytes})
	}
}

func (a *Streams) queueChanged(c stage.Context, m *queueChanged) {
	a.queues[m.id] = m.bytes
	if m.bytes == 0 {
		delete(a.queues, m.id)
	}
	sum := 0
	for _, bytes := range a.queues {
		sum += bytes
	}
	c.Publish(nodeQueued(sum))
}

// isFlooded reports whether the stream is to queue no more messages.
func (s *Stream) isFlooded(c stage.Context) bool {
	if s.writer.queued < queuedMin {
		return false
	}
	all, _ := c.Published(message.StreamsAt(c.Self().Node)).(nodeQueued)
	others := max(int(all)-s.carried.queued, 0)
	l := listenerOf(c)
	return l != nil && others+s.writer.queued >= l.QueueBytes()
}

// floodWarningInterval is the least time between two log lines about a full queue.
const floodWarningInterval = time.Minute

// refuseFlood refuses a message because the queue is full. Its publisher may not ask for a reply.
func (s *Stream) refuseFlood(c stage.Context, reply string) {
	if c.Now().Sub(s.writer.warnedAt) > floodWarningInterval {
		s.writer.warnedAt = c.Now()
		c.Log().Warn("stream: messages arrive faster than they are stored and are refused; have publishers wait for acknowledgements", "stream", s.name)
	}
	s.refuse(c, reply, server.NewJSStreamTooManyRequestsError())
}
