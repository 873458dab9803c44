// Package consumer is the state of one JetStream consumer: which messages it has delivered, which
// of them are acknowledged, and which clients wait for more.
//
//	Request, Ack ─┐
//	Added, Removed ─▶ Consumer ─ Deliver ─▶ []Delivery: what to send to which subject
//	Expire ───────┘
//
// A consumer knows messages by their place in the stream's index only. Its actor reads their bytes.
//
// A push consumer delivers while a client is subscribed to exactly its subject, in exactly its
// queue group. A wildcard subscription receives copies of those messages, but does not start
// delivery. Consumer info arrives after the deliveries that it counts.
//
// With headers_only, a message's own headers do not count for max_bytes. Such a consumer also
// receives a Kafka record that is too large for NATS, if its subject fits.
//
// Each acknowledgement saves the consumer's list of unacknowledged messages, and concurrent
// acknowledgements share one write. Once the list has 2,048 entries, only the affected range of
// 1,024 sequences is saved.
package consumer

import (
	"cmp"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// Consumer is the state of one consumer.
type Consumer struct {
	Stream, Name string
	Created      time.Time
	Config       server.ConsumerConfig

	messages *index.Index
	selected index.Selection // the messages that match the filters
	// subjectsForAll are those of SetSubjectsForAll.
	subjectsForAll []string

	// next is the stream sequence from which on new messages are looked for.
	next uint64
	// searched is a stream sequence before which the filters match nothing from next on.
	searched uint64
	// starts are the first messages to deliver if only the last of each subject are, in order. New
	// messages follow from next on.
	starts []uint64
	// undelivered counts the messages that match and were never delivered.
	undelivered uint64
	// skipped counts the messages that were too large, for TakeSkipped.
	skipped int

	// delivered is the last delivery.
	delivered   Position
	deliveredAt time.Time
	ackedAt     time.Time
	// ackAllFloor is the floor that the last acknowledgement has set, with AckAll.
	ackFloor Position
	unacked  unackedSet
	// unackedMax is the limit that memory sets for them; 0: none.
	unackedMax int64
	// exceeded are the messages that were delivered as often as allowed, with the number of times.
	exceeded map[uint64]int
	parts    parts

	requests []*request
	// abandoned are requests that have lost their client since the last EndAbandoned.
	abandoned []*request
	// turnEnded is set if the last call of Deliver has stopped at the limit of a turn.
	turnEnded bool
	// slowReader is set if the last call of Deliver has kept a message from a client without room.
	slowReader bool
	// activeAt is the last time that a client has used the consumer.
	activeAt time.Time
	// notBefore holds the next delivery back, for ReplayOriginal and rate limits.
	notBefore time.Time
	// replayed is the latest time of a delivered message, with ReplayOriginal.
	replayed int64

	push push
	pin  pin

	// Overhead is what the stream counts for a message besides its bytes.
	Overhead int
	// Room returns how many bytes may be delivered to a subject now; nil: TurnCost.
	Room func(subject string) int
	// Readable reports whether a message can be sent now; nil: all can. The consumer waits at one that
	// cannot, and does not count it as delivered.
	Readable func(sequence uint64) bool
	// UnsavedCost is the cost of the deliveries that the actor holds until they are stored.
	UnsavedCost int
}

// Position is a place in the sequence of a consumer's deliveries and the stream's sequence there.
type Position struct{ Consumer, Stream uint64 }

// New returns a consumer at the start that its configuration asks for.
func New(stream string, c server.ConsumerConfig, now time.Time, x *index.Index, lastOnly bool) *Consumer {
	k := &Consumer{Stream: stream, Name: c.Name, Created: now.UTC(), messages: x, unacked: newUnackedSet(), exceeded: map[uint64]int{}, activeAt: now}
	k.SetConfig(c)
	k.start(lastOnly)
	return k
}

// SetConfig installs a configuration that was checked. Another time for acknowledgements also
// applies to the messages that wait for one.
func (k *Consumer) SetConfig(c server.ConsumerConfig) {
	if c.AckWait != k.Config.AckWait || !slices.Equal(c.BackOff, k.Config.BackOff) {
		for _, u := range k.unacked.bySequence.Values() {
			if !u.delayed {
				k.unacked.setDue(u, u.due.Add(-ackWait(&k.Config, u.times)).Add(ackWait(&c, u.times)))
			}
		}
	}
	k.Config = c
	k.selected = k.messages.Select(k.FiltersInForce())
	k.push.setConfig(&c)
	k.recount()
}

// Filters returns the subjects that a consumer is for; nil: all.
func Filters(c *server.ConsumerConfig) []string {
	if c.FilterSubject != "" {
		return []string{c.FilterSubject}
	}
	return slices.Clone(c.FilterSubjects)
}

// start chooses the first message. lastOnly: the stream has one message a subject.
func (k *Consumer) start(lastOnly bool) {
	s, c := k.messages.State(), &k.Config
	switch c.DeliverPolicy {
	case server.DeliverAll:
		k.next = s.First
	case server.DeliverLast:
		k.next = cmp.Or(k.selected.Last(), s.Last+1)
	case server.DeliverLastPerSubject:
		k.next = s.First
		if !lastOnly {
			k.selected.Subjects(func(_ string, one index.Subject) { k.starts = append(k.starts, one.Last) })
			slices.Sort(k.starts)
			k.next = s.Last + 1
		}
	case server.DeliverByStartSequence:
		k.next = max(c.OptStartSeq, s.First)
	case server.DeliverByStartTime:
		k.next = k.messages.AtTime(c.OptStartTime.UnixMilli())
	default:
		k.next = s.Last + 1
	}
	k.next = max(k.next, 1)
	first := k.next
	if len(k.starts) > 0 {
		first = k.starts[0]
	}
	k.delivered.Stream = first - 1
	k.ackFloor.Stream = first - 1
	k.recount()
}

// recount is called when the filters or the position have changed.
func (k *Consumer) recount() {
	k.searched = 0
	k.undelivered = k.selected.Count(k.next) + uint64(len(k.starts))
}

// Matches reports whether the consumer is for messages with this subject.
func (k *Consumer) Matches(s string) bool { return k.selected.Matches(s) }

// IsPush reports whether messages are sent without being asked for.
func (k *Consumer) IsPush() bool { return k.Config.DeliverSubject != "" }

// acksAll reports whether an acknowledgement is also one for all messages before.
func (k *Consumer) acksAll() bool {
	return k.Config.AckPolicy == server.AckAll || k.Config.AckPolicy == server.AckFlowControl
}

// Added reports a new message of the stream.
func (k *Consumer) Added(m index.Message) {
	if m.Sequence >= k.next && k.Matches(m.Subject) {
		k.undelivered++
	}
}

// Removed reports that the stream has a message no more.
func (k *Consumer) Removed(m index.Message) {
	if k.forget(m.Sequence) {
		return
	}
	if i, found := slices.BinarySearch(k.starts, m.Sequence); found {
		k.starts = slices.Delete(k.starts, i, i+1)
		k.undelivered--
	} else if m.Sequence >= k.next && k.undelivered > 0 && k.Matches(m.Subject) {
		k.undelivered--
	}
}

// Purged moves the consumer to the stream's first message if it is before that, and reports whether
// it was.
func (k *Consumer) Purged(first uint64) bool {
	if first <= k.delivered.Stream+1 {
		return false
	}
	k.next = max(k.next, first)
	k.delivered.Stream = first - 1
	k.ackFloor = k.delivered
	return true
}

// forget ends the wait for a message's acknowledgement, and reports whether there was one.
func (k *Consumer) forget(sequence uint64) bool {
	if _, exceeded := k.exceeded[sequence]; exceeded {
		delete(k.exceeded, sequence)
		k.unacked.touch(sequence)
		return true
	}
	waits := k.unacked.get(sequence) != nil
	k.unacked.remove(sequence)
	return waits
}

// NeedsAck reports whether the consumer still needs a message.
func (k *Consumer) NeedsAck(m index.Message) bool {
	if !k.Matches(m.Subject) {
		return false
	}
	if _, more := k.exceeded[m.Sequence]; more || m.Sequence >= k.next {
		return true
	}
	if k.acksAll() {
		return m.Sequence > k.ackFloor.Stream
	}
	_, starts := slices.BinarySearch(k.starts, m.Sequence)
	return starts || k.unacked.get(m.Sequence) != nil
}

// AckFloor is the position up to which everything is acknowledged.
func (k *Consumer) AckFloor() Position {
	switch {
	case k.delivered.Consumer == 0:
		return k.ackFloor
	case k.Config.AckPolicy == server.AckNone, k.unacked.len() == 0:
		return k.delivered
	case k.acksAll():
		return k.ackFloor
	}
	first := k.unacked.first()
	return Position{first.consumer - 1, first.sequence - 1}
}

// Info returns the consumer as JetStream's API shows it.
func (k *Consumer) Info(now time.Time, interest func(string) bool) *server.ConsumerInfo {
	k.DropRequests(interest)
	c, floor := k.Config, k.AckFloor()
	i := &server.ConsumerInfo{Stream: k.Stream, Name: k.Name, Created: k.Created, Config: &c,
		Delivered:  server.SequenceInfo{Consumer: k.delivered.Consumer, Stream: k.delivered.Stream, Last: timeOrNil(k.deliveredAt)},
		AckFloor:   server.SequenceInfo{Consumer: floor.Consumer, Stream: floor.Stream, Last: timeOrNil(k.ackedAt)},
		NumWaiting: len(k.requests), NumPending: k.undelivered, PushBound: k.IsPush() && interest(c.DeliverSubject), TimeStamp: now.UTC()}
	if c.AckPolicy != server.AckNone {
		i.NumAckPending = k.unacked.len()
	}
	if c.MaxDeliver != 1 {
		i.NumRedelivered = len(k.exceeded) + k.unacked.repeated
	}
	if c.PauseUntil != nil {
		if left := c.PauseUntil.Sub(now); left > 0 {
			i.Paused = true
			i.PauseRemaining = left
		}
	}
	if len(c.PriorityGroups) > 0 {
		i.PriorityGroups = []server.PriorityGroupState{{Group: c.PriorityGroups[0], PinnedClientID: k.pin.id, PinnedTS: k.pin.since}}
	}
	return i
}

func timeOrNil(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	return &t
}

// Reset moves the consumer to a stream sequence, or back to its ack floor with 0.
func (k *Consumer) Reset(sequence uint64) uint64 {
	if sequence == 0 {
		sequence = k.AckFloor().Stream + 1
	}
	k.endParts()
	k.next = sequence
	k.replayed = 0
	k.starts = nil
	k.unacked = newUnackedSet()
	k.exceeded = map[uint64]int{}
	k.delivered = Position{Stream: sequence - 1}
	k.ackFloor = k.delivered
	k.recount()
	return sequence
}

// SetSubjectsForAll sets subjects that together stand for every message of the stream, whatever its
// subject. A consumer whose filters include them all has no filter then. nil: there are none.
func (k *Consumer) SetSubjectsForAll(subjects []string) {
	if !slices.Equal(subjects, k.subjectsForAll) {
		k.subjectsForAll = subjects
		k.selected = k.messages.Select(k.FiltersInForce())
		k.recount()
	}
}

// FiltersInForce returns the subjects whose messages the consumer gets; nil: all.
func (k *Consumer) FiltersInForce() []string {
	filters := Filters(&k.Config)
	lacks := func(s string) bool { return !subject.MatchesAny(s, filters) }
	if len(k.subjectsForAll) > 0 && !slices.ContainsFunc(k.subjectsForAll, lacks) {
		return nil
	}
	return filters
}
