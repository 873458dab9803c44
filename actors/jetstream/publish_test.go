package jetstream

import (
	"bytes"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/persistence/index"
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

func (c seeing) Send(_ message.Address, m any) { c.other.Handle(m) }

// Streams whose partitions take nothing hold only so many messages together, and refuse the others.
func TestFullQueuesRefuse(t *testing.T) {
	const size, fitting, own = 1 << 20, queuedMax >> 20, queuedMin >> 20
	m := message.NATSMessage{Subject: "s", Reply: "r", Data: make([]byte, size)}
	streams := stagetest.New(message.StreamsAt(1), NewStreams(), nil, 1)
	flood := func(actor stage.Actor, want int) {
		t.Helper()
		s := actor.(*Stream)
		s.definition.Stream.MaxMsgSize = -1
		stagetest.New(message.StreamAt(1, s.id), stage.ActorFunc(func(c stage.Context) {
			for range want + 3 {
				s.reportQueued(seeing{c, streams})
				s.publish(seeing{c, streams}, &m)
			}
		}), nil, 1).Receive()
		if len(s.writer.queue) != want || s.refused != 3 || !bytes.Contains(s.outgoing[0].Data, []byte(`"code":429`)) {
			t.Errorf("%d are queued and %d refused, want %d and 3", len(s.writer.queue), s.refused, want)
		}
	}
	first := New(Options{})
	flood(first(), fitting)
	flood(New(Options{ID: message.PartitionID{Index: 1}})(), own)
	flood(first(), fitting-own) // after a failure of the actor
}

// A marker reports that a key has expired. It must not replace a value that was put meanwhile.
func TestMarkersReplaceNoValue(t *testing.T) {
	s := &Stream{name: "S", leadership: &message.Leadership{}}
	s.leadership.Config.MaxMessageBytes = 1 << 20
	s.leadership.Config.SegmentBytes = 1 << 20
	s.definition.Stream = server.StreamConfig{MaxMsgSize: -1, MaxMsgsPer: 1, SubjectDeleteMarkerTTL: time.Minute}
	s.content = content.New(s.definition.Stream, 1, index.Files{})
	stagetest.New(message.StreamAt(1, message.PartitionID{}), stage.ActorFunc(func(c stage.Context) {
		s.publish(c, &message.NATSMessage{Subject: "put", Data: []byte("value")})
		s.publishMarkers(c, []string{"put", "gone"})
	}), nil, 1).Receive()
	if all := s.writer.inflight[0].messages; len(all) != 2 || all[0].marker || all[1].Subject != "gone" {
		t.Errorf("the batch has %+v", all)
	}
}
