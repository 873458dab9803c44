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

// A work queue holds deliveries until they are stored, and then sends them all at once.
func TestUnsavedDeliveriesTakeTheClientsRoom(t *testing.T) {
	k, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckNone}, 5)
	k.Room = func(string) int { return deliveryBytes }
	k.Request(start, "x", []byte("5"), subscribed)
	turns := func() string {
		var all []Delivery
		for range 5 {
			for _, d := range k.Deliver(start, subscribed) {
				k.UnsavedCost += d.Cost
				all = append(all, d)
			}
		}
		return show(all)
	}
	if got := turns(); got != "x:1 x:2" || k.Due(start).IsZero() {
		t.Errorf("before a save it delivers %q, and looks again at %v", got, k.Due(start))
	}
	k.UnsavedCost = 0
	if got := turns(); got != "x:3 x:4" {
		t.Errorf("after a save it delivers %q", got)
	}
}
