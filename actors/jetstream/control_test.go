package jetstream

import (
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/persistence/index"
)

// alone is a stage on which no other actor has published anything.
type alone struct{ *stagetest.Actor }

func (alone) Published(message.Address) any { return nil }

// A client repeats an acknowledgement if its confirmation takes long. The second one changes
// nothing, and must still wait until the first is stored.
func TestARepeatedAckIsConfirmedWhenTheFirstIsStored(t *testing.T) {
	s := New(Options{Unacked: shares.NewPool(shares.NATSUnacked, 1<<20)})().(*Stream)
	s.replica.leadership = &message.Leadership{}
	c := alone{stagetest.New(message.StreamAt(1, s.replica.id), s, nil, 1)}
	x := index.New(1, index.Files{})
	x.Add(1, "a", 1, 0, index.Note{})
	k := consumer.New("S", server.ConsumerConfig{Name: "k", AckPolicy: server.AckExplicit, AckWait: saveTimeout, DeliverSubject: "to"}, c.Now(), x, false)
	s.consumers.add(k)
	k.Deliver(c.Now(), func(string) bool { return true })
	ack := &message.NATSMessage{Subject: "$JS.ACK.S.k.1.1.1.0.0", Reply: "inbox"}
	s.control(c, ack)
	s.control(c, ack)
	s.stateSaved(c, message.CoordinatorNotAvailable)
	s.control(c, ack)
	if len(s.outbox.messages) > 0 {
		t.Fatalf("%d acknowledgements are confirmed before any is stored", len(s.outbox.messages))
	}
	s.stateSaved(c, message.OK)
	if s.control(c, ack); len(s.outbox.messages) != 4 {
		t.Fatalf("%d of 4 acknowledgements are confirmed", len(s.outbox.messages))
	}
}
