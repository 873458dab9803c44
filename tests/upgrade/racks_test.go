//go:build integration

package upgrade

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestUpgradeRepairsRacks upgrades a cluster that began in one rack, which has all replicas and
// three of five voters. The cluster must spread both by itself, and then survive the loss of that
// rack. Kafka and NATS clients work all the time.
func TestUpgradeRepairsRacks(t *testing.T) {
	racks := broker.Racks{"a", "a", "a", "b", "c"}
	c := newClusterAt(t, true, []broker.Place{place(t, third, "a"), place(t, third, "a"), place(t, third, "a")})
	l := startLoad(c)
	c.Join(place(t, third, "b"))
	c.Join(place(t, third, "c"))
	l.updateNATSServers()
	admin := c.client("admin")
	wait.Until(t, patience, "all five nodes vote", func() bool {
		_, voters, err := c.Quorum(t.Context(), admin)
		return err == nil && len(voters) == len(racks)
	})

	for _, node := range []int32{4, 1, 2, 5, 3} {
		if racks.CheckReplicas(t.Context(), admin) == nil {
			t.Fatalf("the replicas are spread before node %d is upgraded", node)
		}
		c.replace(node, current, "")
		l.await(fmt.Sprintf("node %d to this release", node))
	}
	c.awaitLevels(1, newest, newest, newest, newest, newest, newest)

	began := time.Now()
	for err := c.CheckSpread(t.Context(), admin, racks); err != nil; err = c.CheckSpread(t.Context(), admin, racks) {
		if time.Since(began) > 2*time.Minute {
			t.Fatalf("two minutes after the upgrade: %v", err)
		}
		time.Sleep(100 * time.Millisecond)
	}
	t.Logf("voters and replicas are spread after %v", time.Since(began).Round(time.Millisecond))
	l.await("after the repair")

	for _, node := range racks.Nodes("a") {
		c.Node(node).Kill()
	}
	l.await("without rack a")
	c.succeeds(4, "topic create later --partitions 1")
	l.finish()
}
