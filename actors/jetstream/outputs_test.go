package jetstream

import (
	"bytes"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestDirectGetsAreRefusedWhileManyWait(t *testing.T) {
	s := &Stream{}
	s.reader.outputs = make([]output, outputsMax)
	s.control(nil, &message.NATSMessage{Subject: directGetPrefix + "S", Reply: "r", Data: []byte(`{"seq":1,"batch":1000}`)})
	if len(s.reader.outputs) != outputsMax || s.refused != 1 || !bytes.HasPrefix(s.outgoing[0].Header, []byte("NATS/1.0 429 ")) {
		t.Errorf("%d outputs wait, and the client gets %+v", len(s.reader.outputs), s.outgoing)
	}
}
