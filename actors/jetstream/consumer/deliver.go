package consumer

import (
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/index"
)

// Delivery is something to publish: a message of the stream, or a status without one.
type Delivery struct {
	To string
	// Sequence is the message's stream sequence; 0: it is a status.
	Sequence uint64
	// Reply is the subject for the acknowledgement with @ and the message's subject, or that for the
	// answer to flow control. The server takes the subject that the client sees from the end.
	Reply string
	// Header is the header block of a status. With a message it is the id of the pinned client.
	Header      string
	HeadersOnly bool
	// Cost is the message's size, and what a delivery takes besides; 0 for a status.
	Cost int
}

// Deliver returns what can be sent now. interest reports whether anybody is subscribed to a
// subject.
func (k *Consumer) Deliver(now time.Time, interest func(string) bool) []Delivery {
	t := turn{room: k.Room, unsaved: k.UnsavedCost, limit: TurnCost}
	switch p := k.Config.PauseUntil; {
	case p != nil && now.Before(*p):
	case now.Before(k.notBefore):
	case k.IsPush():
		k.deliverPush(&t, now, interest)
	default:
		k.deliverRequested(&t, now, remember(interest))
	}
	k.turnEnded = t.isFull()
	k.slowReader = t.slowReader
	return t.out
}

// deliverRequested sends messages to the clients that have asked for them.
func (k *Consumer) deliverRequested(t *turn, now time.Time, interest func(string) bool) {
	for len(k.requests) > 0 && !t.isFull() && !now.Before(k.notBefore) {
		m, times, ok := k.nextMessage(now)
		if !ok {
			t.addStatuses(k.endOneShots(now))
			return
		}
		if !k.canRead(m) {
			return
		}
		reply, size := t.ackSubject(k, m, times)
		r, refusals := k.chooseRequest(t, now, size, interest)
		t.addStatuses(refusals)
		if r == nil {
			return
		}
		k.take(m, times)
		d := k.deliver(now, r.to, reply, size, m, times)
		if k.Config.PriorityPolicy == server.PriorityPinnedClient {
			d.Header = k.pin.id
		}
		t.add(d, min(k.undelivered, uint64(r.left)))
		t.addStatuses(k.served(now, r, size))
	}
}

func (k *Consumer) canRead(m index.Message) bool { return k.Readable == nil || k.Readable(m.Sequence) }

// TurnEnded reports whether the last call of Deliver has stopped at the limit of a turn.
func (k *Consumer) TurnEnded() bool { return k.turnEnded }

// remember returns interest with a memory of the last answer, since most messages go where the one
// before went.
func remember(interest func(string) bool) func(string) bool {
	last, has := "", false
	return func(s string) bool {
		if s != last {
			last = s
			has = interest(s)
		}
		return has
	}
}

// nextMessage returns the next message to deliver, and how often it was delivered before.
func (k *Consumer) nextMessage(now time.Time) (m index.Message, times int, ok bool) {
	for m, times, ok = k.nextOfAnySize(); ok && k.skips(m); m, times, ok = k.nextOfAnySize() {
		k.take(m, times)
		k.unacked.remove(m.Sequence)
	}
	return m, times, ok
}

func (k *Consumer) nextOfAnySize() (m index.Message, times int, ok bool) {
	for u := k.unacked.nextQueued(); u != nil; u = k.unacked.nextQueued() {
		m, ok = k.messages.Get(u.sequence)
		if ok {
			return m, u.times, true
		}
		k.unacked.remove(u.sequence)
	}
	if k.awaitsAcks() {
		return m, 0, false
	}
	for len(k.starts) > 0 {
		m, ok = k.messages.Get(k.starts[0])
		if ok {
			return m, 0, true
		}
		k.starts = k.starts[1:]
	}
	m, ok = k.selected.Next(max(k.next, k.searched))
	if !ok {
		k.searched = k.messages.NextSequence()
	}
	return m, 0, ok
}

// take removes a new message that nextMessage has returned from where it was found. One that is
// delivered again leaves its queue when its delivery is recorded.
func (k *Consumer) take(m index.Message, times int) {
	switch {
	case times > 0:
		return
	case len(k.starts) > 0:
		k.starts = k.starts[1:]
	default:
		k.next = m.Sequence + 1
	}
	if k.undelivered > 0 {
		k.undelivered--
	}
}

// deliver records a delivery.
func (k *Consumer) deliver(now time.Time, to, reply string, size int, m index.Message, times int) Delivery {
	k.delivered = Position{k.delivered.Consumer + 1, max(m.Sequence, k.delivered.Stream)}
	k.deliveredAt = now
	k.activeAt = now
	if k.Config.AckPolicy != server.AckNone {
		k.unacked.delivered(m.Sequence, k.delivered.Consumer, times+1, now.Add(ackWait(&k.Config, times+1)))
	}
	k.delay(now, m, size)
	return Delivery{To: to, Sequence: m.Sequence, HeadersOnly: k.Config.HeadersOnly, Reply: reply, Cost: int(m.Size) + deliveryBytes}
}

// rateBurst is how far a consumer with a rate limit catches up. Its timer is late for each message,
// which would otherwise limit it to some thousand a second.
const rateBurst = 20 * time.Millisecond

// delay holds the next delivery back as ReplayOriginal and the rate limit ask for.
func (k *Consumer) delay(now time.Time, m index.Message, size int) {
	if c := &k.Config; c.RateLimit > 0 {
		if earliest := now.Add(-rateBurst); k.notBefore.Before(earliest) {
			k.notBefore = earliest
		}
		k.notBefore = k.notBefore.Add(time.Duration(float64(size) * 8 / float64(c.RateLimit) * float64(time.Second)))
	}
	if k.Config.ReplayPolicy != server.ReplayOriginal {
		return
	}
	if m.Time < k.Created.UnixMilli() { // a record may have no timestamp, or one that is out of order
		k.replayed = max(k.replayed, m.Time)
	}
	if next, ok := k.selected.Next(k.next); ok && k.replayed > 0 && next.Time > k.replayed && next.Time < k.Created.UnixMilli() {
		k.notBefore = now.Add(time.Duration(next.Time-k.replayed) * time.Millisecond)
	}
}

// never is longer than any consumer is in use.
const never = 100 * 365 * 24 * time.Hour

// ackWait is how long a message is waited for that was delivered so many times.
func ackWait(c *server.ConsumerConfig, times int) time.Duration {
	if c.AckPolicy == server.AckFlowControl {
		return never
	}
	if len(c.BackOff) > 0 {
		return c.BackOff[min(max(times, 1), len(c.BackOff))-1]
	}
	return c.AckWait
}

// slowReaderCheck is how often consumers look whether a client has room again. All do so at the
// same times, which saves timers.
const slowReaderCheck = 5 * time.Millisecond

// Due is when Expire has something to do next; zero: never.
func (k *Consumer) Due(now time.Time) (due time.Time) {
	earliest := func(t time.Time) {
		if !t.IsZero() && (due.IsZero() || t.Before(due)) {
			due = t
		}
	}
	for _, u := range k.unacked.inOrder() {
		if !u.queued {
			earliest(u.due)
		}
		break
	}
	for _, r := range k.requests {
		earliest(r.expires)
		earliest(r.heartbeatDue)
	}
	if now.Before(k.notBefore) {
		earliest(k.notBefore)
	}
	if p := k.Config.PauseUntil; p != nil && now.Before(*p) {
		earliest(*p)
	}
	if k.slowReader {
		earliest(now.Truncate(slowReaderCheck).Add(slowReaderCheck))
	}
	earliest(k.push.heartbeatDue)
	earliest(k.pin.until)
	return due
}

// Expire queues the messages whose acknowledgement is late, ends requests, and returns heartbeats.
// exceeded are the messages that are given up.
func (k *Consumer) Expire(now time.Time, interest func(string) bool) (out []Delivery, exceeded []Exceeded) {
	var late []uint64
	for sequence, u := range k.unacked.inOrder() {
		if u.queued || now.Before(u.due) {
			break
		}
		late = append(late, sequence)
	}
	slices.Sort(late)
	for _, sequence := range late {
		u := k.unacked.get(sequence)
		if most := k.Config.MaxDeliver; most > 0 && u.times >= most {
			k.exceeded[sequence] = u.times
			exceeded = append(exceeded, Exceeded{sequence, u.times})
			k.unacked.remove(sequence)
			continue
		}
		k.unacked.queue(u)
	}
	if !k.pin.until.IsZero() && !now.Before(k.pin.until) {
		k.pin = pin{}
	}
	out = k.expireRequests(now, interest)
	return append(out, k.pushHeartbeat(now, interest)...), exceeded
}

// Inactive reports whether a consumer that is deleted when nobody uses it can be deleted.
func (k *Consumer) Inactive(now time.Time, interest func(string) bool) bool {
	threshold := k.Config.InactiveThreshold
	if threshold <= 0 {
		return false
	}
	if k.IsPush() && interest(k.Config.DeliverSubject) || !k.IsPush() && k.hasRequests(interest) {
		k.activeAt = now
		return false
	}
	past := now.Add(-threshold)
	return !k.activeAt.After(past) && (k.IsPush() || !k.unacked.dueAfter(past))
}
