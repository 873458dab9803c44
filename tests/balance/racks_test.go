//go:build integration

package balance

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestRepairAndExplicitPlacements begins in two racks, and adds a third.
func TestRepairAndExplicitPlacements(t *testing.T) {
	c := startClusterIn(t, []string{"a", "a", "b"})
	c.expect("admin", "topic create orders --partitions 4 --replicas 3", 0)
	for p := range int32(4) {
		c.fill(topic, p, "", 2<<20)
	}
	// The level is recorded once all founders have registered.
	wait.NoError(c.t, patience, func() error {
		c.expect("admin", "partition move orders/0 --to 1,2,3", 0)
		if out := c.expect("admin", "partition list --explicit", 0); !strings.Contains(out, "orders/0") || strings.Contains(out, "orders/1") {
			return fmt.Errorf("the explicit placements are %s", out)
		}
		return nil
	})
	c.set("balance.max.bytes.per.second", "1024")
	c.Join(broker.Place{Data: t.TempDir(), Rack: "c"})

	t.Log("the repair is throttled, and leaves the explicit placement alone")
	for _, p := range c.awaitMoving(func(count int) bool { return count == 3 }) {
		if !p.Repairing || p.Explicit || !slices.Equal(p.Adding, []int32{4}) {
			t.Errorf("%+v is moving", p)
		}
	}
	c.awaitLog("rack repair: adding replicas, or spreading them over racks")

	t.Log("a balance takes its moves over, and moves the explicit placement too")
	c.expect("admin", "cluster balance --throttle 100MiB", 0)
	c.set("balance.max.bytes.per.second", "100000000")
	c.awaitMoving(none)
	c.awaitReplicasOn(4, 4)

	t.Log("a released partition is repaired")
	c.expect("admin", "partition move orders/0 --to 1,2,3 --wait", 0)
	c.awaitReplicasOn(4, 3)
	c.expect("admin", "partition release orders/4", 1, "there is no partition orders/4")
	c.expect("admin", "partition release orders", 0, "1 partition released")
	c.awaitReplicasOn(4, 4)
	c.awaitMoving(none)

	t.Log("the moves of a drain are not explicit")
	c.expect("admin", "node drain 1 --wait", 0)
	c.expect("admin", "partition release --all", 0, "0 partitions released")
}

func (c *cluster) awaitReplicasOn(node int32, want int) {
	c.t.Helper()
	wait.NoError(c.t, patience, func() error {
		if count := c.replicasOn(node); count != want {
			return fmt.Errorf("node %d has %d replicas, want %d", node, count, want)
		}
		return nil
	})
}
