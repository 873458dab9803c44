package stream

import (
	"bytes"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/actors/stream/content"
	"github.com/troupe-broker/troupe/persistence/index"
)

// A stream whose partition takes nothing holds only so many messages, and refuses the others.
func TestFullQueueRefuses(t *testing.T) {
	const size, fitting = 1 << 20, queuedMax >> 20
	s := &Stream{name: "S"}
	s.definition.Stream.MaxMsgSize = -1
	m := message.NATSMessage{Subject: "s", Reply: "r", Data: make([]byte, size)}
	stagetest.New(message.StreamAt(1, message.PartitionID{}), stage.ActorFunc(func(c stage.Context) {
		for range fitting + 3 {
			s.publish(c, &m)
		}
	}), nil, 1).Receive()
	if len(s.writer.queue) != fitting || s.refused != 3 || !bytes.Contains(s.outgoing[0].Data, []byte(`"code":429`)) {
		t.Errorf("%d are queued and %d refused", len(s.writer.queue), s.refused)
	}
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
