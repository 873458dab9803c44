//go:build integration

package mirror

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

// wantSetAside checks that a node has set aside exactly these records of orders.
func (r *region) wantSetAside(node int32, into *region, want []*kgo.Record) {
	r.t.Helper()
	files, err := filepath.Glob(filepath.Join(r.Node(node).Data, "aside", "orders", "*.log"))
	r.must(err)
	into.create("salvaged", 1)
	into.troupe(append([]string{"salvage", "produce", "salvaged"}, files...)...)
	if got := table(into.read("salvaged")); !maps.Equal(got, table(want)) {
		r.t.Errorf("the records %v are set aside, want %v", got, table(want))
	}
}

// TestM8FailbackSetsOnlyTheTailAside goes the whole way, until west is the standby again.
func TestM8FailbackSetsOnlyTheTailAside(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 2500)
	east.commit("billing", "orders", 40)
	west.mirror(east)
	west.awaitCopy(east, "orders")
	west.awaitOffset("billing", "orders", 40)
	west.troupe("mirror", "pause", "m")
	east.write("orders", 0, "lost", 1500)
	east.commit("billing", "orders", 3900)
	east.begin("shop", numbered("orders", 0, "open", 5)...)
	west.awaitStatus("the lag", func(s protocol.MirrorStatus) bool { return s.LagRecords == 1505 })
	east.kill()
	for i := range 2 {
		if p := west.failover(); i == 0 && p.Loss.Records != 1505 {
			t.Errorf("the loss is %+v, want 1,505 records", p.Loss)
		}
	}
	west.write("orders", 0, "west", 30)
	west.commit("billing", "orders", 2510)
	west.fill("later", 5)

	east.StartAll()
	east.refused("mirror failback", "mirror", "create", "m", "--from", west.bootstrap, "--dry-run")
	if plan := east.failback(west, "--dry-run", "--topics", "orders"); plan.Topics[0].SetAside != 1505 {
		t.Errorf("the plan is %+v, want 1,505 offsets set aside", plan)
	}
	east.failback(west)
	east.awaitCopy(west, "orders", "later")
	east.awaitOffset("billing", "orders", 2510)
	east.wantReadOnly("orders")
	east.troupe("mirror", "verify", "m")
	east.wantSetAside(1, west, numbered("orders", 0, "lost", 1500))

	east.promote()
	east.write("orders", 0, "back", 10)
	east.awaitBounds("orders", 0, 2540)
	west.troupe("mirror", "delete", "m")
	west.mirror(east)
	west.awaitCopy(east, "orders")
	west.wantReadOnly("orders")
}

// TestM8FailbackAfterAnUncleanElection has west copy records that east then loses, so the logs
// diverge below the last cut.
func TestM8FailbackAfterAnUncleanElection(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	east, west := newRegion(t, 3), newRegion(t, 1)
	east.create("orders", 1, "min.insync.replicas=1")
	east.troupe("partition", "move", "orders/0", "--to", "1,2", "--wait")
	east.write("orders", 0, "first", 100)
	east.awaitInSync("orders", 2)
	west.mirror(east)
	east.Node(2).Kill()
	east.awaitInSync("orders", 1)
	east.write("orders", 0, "only-1", 10)
	west.awaitCopy(east, "orders")

	east.Node(1).Kill()
	east.Node(2).Begin()
	client := east.client()
	east.eventually(func() error {
		_, _ = east.try("partition", "elect", "orders/0", "--unclean") // node 1 must be fenced first
		leaders, _, err := broker.Topic(east.bounded(), client, "orders")
		return unless(slices.Equal(leaders, []int32{2}), "the leader is %v: %v", leaders, err)
	})
	east.write("orders", 0, "only-2", 20)
	west.awaitTopic("orders", protocol.MirrorStopped, "truncated")
	west.failover()
	west.write("orders", 0, "west", 30)
	west.awaitBounds("orders", 0, 140)

	// Node 1 misses the failback, and is the only replica in the end.
	if plan := east.failback(west); plan.Topics[0].SetAside != 20 {
		t.Errorf("the plan is %+v, want 20 offsets set aside", plan)
	}
	east.awaitCopy(west, "orders")
	east.StartAll()
	east.awaitInSync("orders", 2)
	east.Node(2).Kill()
	east.awaitInSync("orders", 1)
	east.awaitCopy(west, "orders")
	east.wantSetAside(2, west, numbered("orders", 0, "only-2", 20))
}

// TestFailbackWaitsForMembersAndThenCopiesTheirOffsets has a member in the cluster that returns,
// and none in the other. That must not count as a group that has moved.
func TestFailbackWaitsForMembersAndThenCopiesTheirOffsets(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 20)
	east.fill("marks", 2)
	member, _ := east.join("billing", "orders", 5)
	west.mirror(east)
	west.awaitOffset("billing", "orders", 5)
	west.failover()
	west.commit("billing", "orders", 12)

	east.failback(west)
	east.awaitTopic("orders", protocol.MirrorStopped, "billing")
	east.awaitGroupsCopied(west, "marks")
	member.Close()
	east.awaitOffset("billing", "orders", 12)
	east.wantReadOnly("orders")
}
