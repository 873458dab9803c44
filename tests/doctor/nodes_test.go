//go:build integration

package doctor

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/admin"
)

func TestDeadNodesAndALostMajority(t *testing.T) {
	t.Parallel()
	c, o := startCluster(t, 3)
	o.wantHealthy()
	o.run("topic", "create", "orders", "--partitions", "30")
	o.await()

	for _, node := range c.Nodes {
		node.Signal(syscall.SIGTERM)
		node.Wait()
		node.Start()
		o.await() // though the leaders are spread unevenly now
	}

	c.Node(1).Signal(syscall.SIGSTOP)
	if found := o.diagnose().Findings; len(found) != 1 || !slices.Equal(found[0].Nodes, []int32{1}) {
		t.Errorf("with node 1 frozen the findings are %+v", found)
	}
	o.wantText(o.await(admin.FindingNodeDown).Findings[0], "warning", "Node 1 is down", "30 partitions stop at the next failure",
		"2 of 3 voters")
	c.Node(1).Kill()
	c.Node(2).Kill()
	d := o.await(admin.FindingNoMajority)
	o.wantText(d.Findings[0], "critical", "Start nodes 1 and 2")
	if len(d.NotChecked) == 0 {
		t.Error("without a majority all checks have passed")
	}
	c.Node(3).Kill()
	o.wantText(o.await(admin.FindingNoBroker).Findings[0], "critical", "connection refused")
	c.StartAll()
	o.await()
}

// The first diagnosis has the cause, though the last node has not noticed the loss yet.
func TestMajorityJustLost(t *testing.T) {
	t.Parallel()
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGSTOP} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			c, o := startCluster(t, 3)
			o.run("topic", "create", "orders", "--partitions", "3")
			o.await()
			c.Node(2).Signal(signal)
			c.Node(3).Signal(signal)
			began := time.Now()
			d := o.diagnose()
			t.Logf("after %v: %+v", time.Since(began), d)
			if len(d.Findings) != 1 || d.Findings[0].Kind != admin.FindingNoMajority || !slices.Equal(d.Findings[0].Nodes, []int32{2, 3}) ||
				strings.Contains(fmt.Sprint(d), "Node 1 does not answer") {
				t.Errorf("the diagnosis is %+v", d)
			}
			c.Node(2).Kill()
			c.Node(3).Kill()
		})
	}
}

func TestCommandsMendThePlacement(t *testing.T) {
	t.Parallel()
	c, o := startCluster(t, 4)
	mend := func(kind admin.FindingKind) {
		t.Helper()
		o.paste(o.await(kind).Findings[0])
		o.await()
	}
	o.run("topic", "create", "single", "--partitions", "2", "--replicas", "1")
	mend(admin.FindingOneReplica)
	o.run("topic", "create", "pair", "--replicas", "2")
	mend(admin.FindingAtMinISR)

	o.run("topic", "create", "orders", "--partitions", "24")
	var all []string
	for _, line := range strings.Split(strings.TrimSpace(o.run("partition", "list", "orders")), "\n")[1:] {
		all = append(all, strings.Fields(line)[0])
	}
	o.run(append([]string{"partition", "move", "--to", "1,2,3", "--wait"}, all...)...)
	o.paste(o.await(admin.FindingReplicaSkew).Findings[0])
	mend(admin.FindingLeaderSkew)

	c.Node(4).Kill()
	mend(admin.FindingNodeDown)
}
