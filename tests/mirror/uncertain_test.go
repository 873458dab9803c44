//go:build integration

package mirror

import (
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
)

func TestFailoverWithoutAQuorumWarnsThatItMayTakeEffect(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	east, west := newRegion(t, 1), newRegion(t, 3)
	east.fill("orders", 10)
	west.mirror(east)
	west.awaitCopy(east, "orders")
	leader := west.Node(west.quorumLeader())
	west.bootstrap = leader.Addr
	for _, node := range west.Nodes {
		if node != leader {
			node.Kill()
		}
	}
	west.refused("may still take effect", "mirror", "failover", "m", "--yes")
	west.restart()
	if ends := west.failover().Ends; len(ends) != 1 || ends[0].Offset != 10 {
		t.Errorf("the repeated failover has the ends %v", ends)
	}
}
