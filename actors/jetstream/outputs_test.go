package jetstream

import (
	"bytes"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestDirectGetsAreRefusedWhileManyWait(t *testing.T) {
	s := New(Options{})().(*Stream)
	s.reader.outputs = make([]output, outputsMax)
	s.control(nil, &message.NATSMessage{Subject: directGetPrefix + "S", Reply: "r", Data: []byte(`{"seq":1,"batch":1000}`)})
	if len(s.reader.outputs) != outputsMax || s.outbox.refused != 1 || !bytes.HasPrefix(s.outbox.messages[0].Header, []byte("NATS/1.0 429 ")) {
		t.Errorf("%d outputs wait, and the client gets %+v", len(s.reader.outputs), s.outbox.messages)
	}
}
