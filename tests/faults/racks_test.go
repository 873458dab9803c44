//go:build integration

package faults

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/tests/wire"
)

// rackCluster is six nodes in three racks, each in a network namespace of its own.
type rackCluster struct {
	*broker.Cluster
	t     *testing.T
	racks broker.Racks
	wire  *wire.Wire
	admin *kgo.Client
}

// rackOutage is one way to lose the nodes of a rack.
type rackOutage struct {
	name       string
	begin, end func(c *rackCluster, nodes []int32)
}

var rackOutages = []rackOutage{
	{"killed", (*rackCluster).kill, func(c *rackCluster, _ []int32) { c.StartAll() }},
	{"frozen", func(c *rackCluster, nodes []int32) { c.signal(nodes, syscall.SIGSTOP) }, func(c *rackCluster, nodes []int32) { c.signal(nodes, syscall.SIGCONT) }},
	{"cut off", (*rackCluster).cutOff, func(c *rackCluster, _ []int32) { c.wire.ClearFaults() }},
}

// TestEachRackCanBeLost kills, freezes and cuts off each of three racks in turn. Transactions, a
// group that copies them exactly once, and a NATS consumer must go on while the rack is away, and
// nothing may be lost or duplicated. The sample has three of the nine rounds: each rack and each
// kind of outage once.
func TestEachRackCanBeLost(t *testing.T) {
	long.Skip(t)
	c := newRackCluster(t)
	payments, orders := startPayments(t, c.Cluster), startOrders(t, c.Cluster)
	awaitProgress := func(when string) {
		t.Helper()
		for _, check := range []func() error{payments.progress(), orders.progress()} {
			wait.For(t, rackPatience, when, check)
		}
	}
	awaitSpread := func(when string) {
		t.Helper()
		wait.For(t, rackPatience, when, func() error { return c.CheckSpread(t.Context(), c.admin, c.racks) })
	}
	awaitProgress("at the start")
	awaitSpread("at the start")

	for round := range long.Sample(t, 9, 3) {
		rack, outage := []string{"a", "b", "c"}[round%3], rackOutages[(round+round/3)%3]
		began := time.Now()
		outage.begin(c, c.racks.Nodes(rack))
		awaitProgress(fmt.Sprintf("rack %s is %s", rack, outage.name))
		served := time.Now()
		outage.end(c, c.racks.Nodes(rack))
		back := fmt.Sprintf("rack %s was %s", rack, outage.name)
		awaitSpread(back)
		awaitProgress(back)
		t.Logf("%s: all clients went on within %s, and all was in sync %s after its return", back, short(served.Sub(began)), short(time.Since(served)))
	}
	payments.verify()
	orders.verify()
}

func newRackCluster(t *testing.T) *rackCluster {
	c := &rackCluster{t: t, racks: broker.Racks{"a", "a", "b", "b", "c", "c"}}
	c.wire = wire.New(t, len(c.racks))
	at := places(t, len(c.racks))
	for i := range at {
		at[i].Host = c.wire.Addr(i + 1)
		at[i].Netns = c.wire.Netns(i + 1)
		at[i].Rack = c.racks[i]
		at[i].NATS = true
	}
	c.Cluster = broker.NewCluster(t, at[:3], "journal.file.bytes=1048576", "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3",
		"group.initial.rebalance.delay.ms=0")
	for _, place := range at[3:] {
		c.Join(place)
	}
	c.admin = c.NewClient(t)
	return c
}

func (c *rackCluster) signal(nodes []int32, s syscall.Signal) {
	for _, n := range nodes {
		c.Node(n).Signal(s)
	}
}

func (c *rackCluster) kill(nodes []int32) {
	c.signal(nodes, syscall.SIGKILL)
	for _, n := range nodes {
		c.Node(n).Wait()
	}
}

// cutOff drops all packets between the nodes and the rest of the world, which includes the clients.
// The nodes still reach each other.
func (c *rackCluster) cutOff(nodes []int32) {
	for place := range len(c.Nodes) + 1 {
		if slices.Contains(nodes, int32(place)) {
			continue
		}
		for _, n := range nodes {
			c.wire.Between(int(n), place, wire.Faults{Cut: true})
		}
	}
}

// rackPatience is far longer than any step should take, even on a busy machine.
const rackPatience = 2 * time.Minute
