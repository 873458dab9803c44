package jetstream

import (
	"bytes"
	"testing"

	"github.com/troupe-broker/troupe/actors/jetstream/publishing"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
)

// seeing is the context of a stream that sees what another actor has published last.
type seeing struct {
	stage.Context
	other *stagetest.Actor
}

func (c seeing) Published(at message.Address) any {
	if at == message.NATSAt(1) {
		return queueLimit{}
	}
	if len(c.other.Views) == 0 {
		return nil
	}
	return c.other.Views[len(c.other.Views)-1]
}

// queueLimit is a listener that allows queuedMax.
type queueLimit struct{ message.NATSInterest }

const queuedMax = 32 << 20

func (queueLimit) QueueBytes() int { return queuedMax }

func (queueLimit) QueueReserve() int { return queuedMax }

func (c seeing) Send(_ message.Address, m any) { c.other.Handle(m) }

// Streams whose partitions take nothing hold only so many messages together, and refuse the others.
func TestFullQueuesRefuse(t *testing.T) {
	const size, fitting, own = 1 << 20, queuedMax >> 20, publishing.QueuedMin >> 20
	m := message.NATSMessage{Subject: "s", Reply: "r", Data: make([]byte, size)}
	streams := stagetest.New(message.StreamsAt(1), NewStreams(nil)(), nil, 1)
	flood := func(actor stage.Actor, want int) {
		t.Helper()
		s := actor.(*Stream)
		s.replica.definition.Stream.MaxMsgSize = -1
		stagetest.New(message.StreamAt(1, s.replica.id), stage.ActorFunc(func(c stage.Context) {
			for range want + 3 {
				s.reportQueued(seeing{c, streams})
				s.publish(seeing{c, streams}, &publishing.View{Definition: &s.replica.definition, Now: c.Now()}, &m)
			}
		}), nil, 1).Receive()
		if s.outbox.refused != 3 || !bytes.Contains(s.outbox.messages[0].Data, []byte(`"code":429`)) {
			t.Errorf("%d of %d are refused, want 3", s.outbox.refused, want+3)
		}
	}
	first := New(Options{})
	flood(first(), fitting)
	flood(New(Options{ID: message.PartitionID{Index: 1}})(), own)
	flood(first(), fitting-own) // after a failure of the actor
}

// A stream whose partition takes nothing withholds its room, and keeps the messages without a reply
// that still arrive, up to the reserve.
func TestMessagesWithoutReplyGetTheReserve(t *testing.T) {
	const size, limit = 1 << 20, queuedMax >> 20
	m := message.NATSMessage{Subject: "s", Data: make([]byte, size)}
	streams := stagetest.New(message.StreamsAt(1), NewStreams(nil)(), nil, 1)
	s := New(Options{})().(*Stream)
	s.replica.definition.Stream.MaxMsgSize = -1
	stagetest.New(message.StreamAt(1, s.replica.id), stage.ActorFunc(func(own stage.Context) {
		c := seeing{own, streams}
		for n := 1; n <= 2*limit+3; n++ {
			s.publish(c, &publishing.View{Definition: &s.replica.definition, Now: c.Now()}, &m)
			s.reportQueued(c)
			hasRoom := s.publisher.HasRoom(s.publisher.QueueEnd(), nodeQueues(c, s.carried.queued))
			if hasRoom != (n < limit/2) || s.outbox.refused != max(n-2*limit, 0) {
				t.Fatalf("after %d messages, the room is %v and %d are refused", n, hasRoom, s.outbox.refused)
			}
		}
	}), nil, 1).Receive()
}
