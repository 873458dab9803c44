package balance

import (
	"fmt"
	"strings"
	"testing"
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
	c.await(func() error {
		for _, n := range c.Nodes {
			if n.Runs() && strings.Contains(n.Log(), text) {
				return nil
			}
		}
		return fmt.Errorf("no node has logged %q", text)
	})
}

func TestAutomaticMode(t *testing.T) {
	c := startUneven(t)
	c.set("balance.max.bytes.per.second", "1024")
	c.set("auto.balance.enable", "true")
	c.awaitMoving(some)

	t.Log("switching it off cancels its moves")
	c.set("auto.balance.enable", "false")
	c.awaitMoving(none)
	c.await(c.checkNoThrottle)
	c.expect("admin", "cluster balance --dry-run", 0, "8 moves")

	t.Log("another node takes over, and pauses while the first is down")
	c.set("auto.balance.enable", "true")
	c.awaitMoving(some)
	leader, _, err := c.Quorum(t.Context(), c.kafka)
	c.must(err)
	c.Node(leader).Kill()
	c.awaitLog(fmt.Sprintf("node %d is down", leader))
	if moving := c.awaitMoving(some); len(moving) != 1 {
		t.Errorf("further moves have started: %v", moving)
	}

	t.Log("it continues with a new throttle")
	c.set("balance.max.bytes.per.second", "10000000")
	c.StartAll()
	c.awaitEven(false)
	c.awaitLog("the automatic balance has moved partitions")
}
