//go:build integration

package upgrade

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
)

// TestMirrorsWaitForAllNodes asks for a mirror during a rolling upgrade from the third release.
// Afterwards the cluster mirrors a node of that release, which takes no cuts.
func TestMirrorsWaitForAllNodes(t *testing.T) {
	c, source := newCluster(t, false, third, third, third), newCluster(t, false, third)
	source.succeeds(1, "topic create orders --partitions 1")
	must(t, source.client("").ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "orders"}).FirstErr())
	source.succeeds(1, "consume orders --group billing --from start --count 1")
	create := "mirror create old --from " + source.Node(1).Addr

	a, b, leader := c.controllerLast()
	for _, node := range []int32{a, leader} {
		c.replace(node, current, "")
		c.refuses(node, create, "needs feature level 4")
		c.refuses(b, create, "has no mirrors")
		if out := c.troupe(node, "doctor"); strings.Contains(out, "mirror") {
			t.Errorf("the doctor has %s", out)
		}
	}
	c.replace(b, current, "")
	for node := range int32(3) {
		c.awaitLevels(node+1, newest, newest, newest, newest)
	}
	if out := c.troupe(b, create+" --json"); !strings.Contains(out, `"has_cuts": false`) || strings.HasSuffix(out, "failed") {
		t.Fatal(out)
	}
	wait.Until(t, patience, "the copy is verified", func() bool {
		return strings.Contains(c.troupe(a, "mirror verify old"), "1 group: 2 records equal, 0 not copied yet, 0 differences")
	})
	c.succeeds(a, "mirror promote old --yes --timeout 1m")
	c.succeeds(a, "produce orders")
	if out := c.troupe(a, "group describe billing"); !strings.Contains(out, "lag 2 records") {
		t.Errorf("the group is not at its offset: %s", out)
	}
	c.checkLogs()
}

// startMirror adds a producer at a node of a release, and a consumer of the cluster's copy. The
// copy is verified and promoted when the load finishes.
func (l *load) startMirror(release string) {
	c, source := l.c, newCluster(l.c.t, false, release)
	source.succeeds(1, "topic create copied --partitions 3")
	c.succeeds(1, "mirror create east --from "+source.Node(1).Addr)
	c.awaitOutput("mirror status east", `copied +copying`)
	consumer := c.client("anna", kgo.ConsumeTopics("copied"), kgo.FetchMaxWait(500*time.Millisecond))
	f := startFlow(c.t, "mirror", "copied", source.sendTo("copied"), receiveFrom(consumer))
	f.isUntimed = true
	l.flows = append(l.flows, f)
	l.lastChecks = append(l.lastChecks, func() {
		c.awaitOutput("mirror verify east", " 0 not copied yet, 0 differences")
		c.succeeds(1, "mirror promote east --quiet-for 100ms --timeout 1m --yes")
		c.succeeds(1, "produce copied")
		source.checkLogs()
	})
}
