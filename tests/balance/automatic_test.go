//go:build integration

package balance

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/wait"
)

// startUneven returns two nodes with small partitions, and a third without any.
func startUneven(t *testing.T) *cluster {
	c := startCluster(t, 3)
	c.expect("admin", "node drain 3", 0)
	c.expect("admin", "topic create orders --partitions 12 --replicas 2", 0)
	for p := range int32(12) {
		c.fill(topic, p, "", 256<<10)
	}
	c.expect("admin", "cluster balance --dry-run", 0, "the cluster is balanced")
	c.expect("admin", "node undrain 3", 0)
	return c
}

// awaitLog waits until a running node has logged a text.
func (c *cluster) awaitLog(text string) {
	c.t.Helper()
	wait.NoError(c.t, patience, func() error {
		for _, n := range c.Nodes {
			if n.Runs() && strings.Contains(n.Log(), text) {
				return nil
			}
		}
		return fmt.Errorf("no node has logged %q", text)
	})
}

func (c *cluster) replicasOn(node int32) (count int) {
	c.t.Helper()
	wait.NoError(c.t, patience, func() error {
		state, err := c.admin.DescribeCluster(c.t.Context())
		if err == nil {
			count = state.Node(node).Replicas
		}
		return err
	})
	return count
}

func TestAutomaticMode(t *testing.T) {
	c := startUneven(t)
	c.set("balance.max.bytes.per.second", "1024")
	c.set("auto.balance.enable", "true")
	c.awaitMoving(some)

	t.Log("switching it off cancels its moves")
	c.set("auto.balance.enable", "false")
	c.awaitMoving(none)
	wait.NoError(c.t, patience, c.checkNoThrottle)
	c.expect("admin", "cluster balance --dry-run", 0, "to copy")

	t.Log("another node takes over, and pauses while the first is down")
	c.set("auto.balance.enable", "true")
	c.awaitMoving(some)
	leader, _, err := c.Quorum(t.Context(), c.kafka)
	c.must(err)
	c.Node(leader).Kill()
	c.awaitLog(fmt.Sprintf("node %d is down", leader))
	before := c.replicasOn(3)
	c.set("balance.max.bytes.per.second", "10000000")
	time.Sleep(time.Second) // it would start all other moves in its next step
	if after := c.replicasOn(3); after != before {
		t.Errorf("node 3 had %d replicas, and has got %d during the pause", before, after-before)
	}

	t.Log("it continues with the new throttle")
	c.StartAll()
	c.awaitEven(false)
	c.awaitLog("the automatic balance has moved partitions")
	for i, n := range c.Nodes {
		for line := range strings.Lines(n.Log()) {
			if strings.Contains(line, "automatic balance") {
				t.Logf("node %d: %s", i+1, strings.TrimSpace(line))
			}
		}
	}
}
