package stream

import (
	"bytes"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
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
