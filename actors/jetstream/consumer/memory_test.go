package consumer

import (
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

func TestAnAllowanceActsLikeALowerMaxAckPending(t *testing.T) {
	c := server.ConsumerConfig{AckPolicy: server.AckExplicit, AckWait: time.Minute, MaxAckPending: 1000}
	k, _ := newConsumer(c, 2000)
	k.Request(start, "x", []byte("2000"), subscribed)
	k.SetAllowance(-1)
	first := deliverAll(k)
	if len(first) != unackedMin || !k.AwaitsMemory() {
		t.Fatalf("%d deliveries without memory", len(first))
	}
	k.Ack(start, first[0].Reply, "", nil, subscribed)
	if got := len(deliverAll(k)); got != 1 {
		t.Errorf("%d deliveries after an acknowledgement", got)
	}
	k.SetAllowance(1 << 30)
	if deliverAll(k); k.Bytes() != 1000*unackedBytes || k.AwaitsMemory() {
		t.Errorf("with memory to spare it holds %d bytes", k.Bytes())
	}
}
