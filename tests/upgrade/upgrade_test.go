//go:build integration

package upgrade

import (
	"cmp"
	"fmt"
	"regexp"
	"testing"
)

// TestRollingUpgrade follows docs/operate/upgrade.md with a secured cluster under load.
func TestRollingUpgrade(t *testing.T) {
	c, hold := newCluster(t, true, lastRelease, lastRelease, lastRelease), fmt.Sprint(lastLevel)
	l := startLoad(c)
	// With the quorum's leader in the middle, each program leads nodes of the other.
	leader, _, err := c.Quorum(t.Context(), c.client("admin"))
	must(t, err)
	first, last := leader%3+1, (leader+1)%3+1
	for _, node := range []int32{first, leader, last} {
		l.replace(node, current, hold)
		c.changeMetadataThroughEachNode(fmt.Sprint("after", node))
	}
	c.awaitLevels(1, lastLevel, newest, newest, newest)

	l.replace(first, lastRelease, "")
	c.changeMetadataThroughEachNode("rollback")
	l.replace(first, current, hold)

	c.succeeds(1, "cluster upgrade")
	c.awaitLevels(2, newest, newest, newest, newest)
	l.check("at the new level")
	l.finish()
	c.refusesLastRelease(first)
}

// replace replaces a node, and checks the clients.
func (l *load) replace(node int32, release, hold string) {
	l.c.t.Helper()
	l.c.replace(node, release, hold)
	l.check(fmt.Sprintf("node %d to %s", node, cmp.Or(release, "this release")))
}

// changeMetadataThroughEachNode creates users, ACLs and streams whose names have a prefix.
func (c *cluster) changeMetadataThroughEachNode(prefix string) {
	c.t.Helper()
	for node := int32(1); node <= 3; node++ {
		name := fmt.Sprint(prefix, "-", node)
		c.succeeds(node, "user add "+name)
		c.succeeds(node, "acl allow "+name+" read topic events")
		c.succeeds(node, "topic create "+name+" --partitions 1 --config nats.subjects="+name+".>")
	}
}

// refusesLastRelease checks that the last release does not start on a node's directory, and that
// this program still does.
func (c *cluster) refusesLastRelease(node int32) {
	c.t.Helper()
	b := c.stop(node, lastRelease, "")
	logged := len(b.Log())
	if b.TryStart() == nil {
		c.t.Fatalf("node %d has started with the last release", node)
	}
	code := b.Wait()
	// The node may meet a record that it cannot read before it gets the controller's answer.
	line := regexp.MustCompile(`.*(too old for that|the entry cannot be read).*`).FindString(b.Log()[logged:])
	if code <= 0 || line == "" {
		c.t.Fatalf("node %d of the last release has ended with exit code %d:\n%s", node, code, b.Log()[logged:])
	}
	c.t.Log(line)
	b.Program = ""
	b.Start()
}
