package consumer

import (
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

func TestDeliveriesShareAllocations(t *testing.T) {
	const batch, runs = 5000, 4
	k, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckNone}, batch*(runs+1))
	var all []Delivery
	allocations := testing.AllocsPerRun(runs, func() {
		k.Request(start, "x", fmt.Append(nil, batch), subscribed)
		all = k.Deliver(start, subscribed)
	})
	if len(all) != batch || allocations > batch/50 {
		t.Errorf("%d deliveries took %.0f allocations", len(all), allocations)
	}
	for i, d := range all {
		sequence := batch*runs + i + 1
		want := fmt.Sprintf("$JS.ACK.S.c.1.%d.%d.%d.%d@a.%d", sequence, sequence, start.UnixNano(), batch-i-1, (sequence-1)%3)
		if d.Reply != want {
			t.Fatalf("the reply is %s, want %s", d.Reply, want)
		}
	}
}

// A request for many messages may get few in each turn.
func TestShortTurnsTakeLittleMemory(t *testing.T) {
	k, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckExplicit, AckWait: time.Second, MaxAckPending: 2}, 5000)
	k.Request(start, "x", []byte("5000"), subscribed)
	if all := k.Deliver(start, subscribed); len(all) != 2 || cap(all) > 2*growth {
		t.Errorf("%d deliveries have room for %d", len(all), cap(all))
	}
}
