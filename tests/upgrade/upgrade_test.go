//go:build integration

package upgrade

import (
	"cmp"
	"fmt"
	"regexp"
	"testing"

	"github.com/troupe-broker/troupe/tests/wait"
)

// replace replaces nodes one by one, and checks the clients after each.
func (l *load) replace(release, hold string, nodes ...int32) {
	l.c.t.Helper()
	for _, n := range nodes {
		l.c.replace(n, release, hold)
		l.check(fmt.Sprintf("node %d to %s", n, cmp.Or(release, "this release")))
	}
}

// controllerLast returns the nodes, the leader of the metadata quorum last.
func (c *cluster) controllerLast() (int32, int32, int32) {
	leader, _, err := c.Quorum(c.t.Context(), c.client("admin"))
	must(c.t, err)
	return leader%3 + 1, (leader+1)%3 + 1, leader
}

// refusesStart checks that a node does not start with a release, and starts it again with this one.
func (c *cluster) refusesStart(node int32, release string) {
	c.t.Helper()
	b := c.stop(node, release, "")
	logged := len(b.Log())
	b.Begin()
	code := b.Wait()
	// The node may meet a record that it cannot read before it gets the controller's answer.
	line := regexp.MustCompile(`.*(too old for that|the entry cannot be read).*`).FindString(b.Log()[logged:])
	if code == 0 || line == "" {
		c.t.Fatalf("node %d of %s has ended with exit code %d:\n%s", node, release, code, b.Log()[logged:])
	}
	c.t.Log(line)
	b.Program = ""
	b.Start()
}

func TestUpgradeWithUsersAndStreams(t *testing.T) {
	c := newCluster(t, true, second, second, second)
	l := startLoad(c)
	a, b, leader := c.controllerLast()
	for _, n := range []int32{a, leader, b} {
		l.replace(current, "", n)
		for through := int32(1); through <= 3; through++ {
			c.succeeds(through, fmt.Sprintf("user add user-%d-%d", n, through))
			c.succeeds(through, fmt.Sprintf("acl allow user-%d-%d read topic events", n, through))
			c.succeeds(through, fmt.Sprintf("topic create stream-%[1]d-%[2]d --config nats.subjects=s%[1]d.%[2]d.>", n, through))
		}
	}
	c.awaitLevels(1, newest, newest, newest, newest)
	l.check("at the new level")
	l.finish()
	c.refusesStart(2, second)
}

func TestUpgradeFromTheFirstRelease(t *testing.T) {
	c := newCluster(t, false, first, first, first)
	l := startLoad(c)
	a, b, leader := c.controllerLast()
	for _, n := range []int32{a, leader} {
		l.replace(current, "", n)
		old := fmt.Sprintf("node %d[^:]* is older", b)
		c.refuses(n, "user add anna", old)
		// The request may reach an old node, which does not know the setting.
		c.refuses(n, "topic create orders --config nats.subjects=orders.>", "("+old+"|Unknown topic config name)")
		c.refuses(n, "cluster upgrade", old)
	}
	l.replace(current, "", b)
	c.awaitLevels(1, newest, newest, newest, newest)
	c.succeeds(1, "user add anna")
	l.check("at the new level")
	l.finish()
	c.refusesStart(3, first)
}

func TestHeldClusterReturnsToItsRelease(t *testing.T) {
	for i, release := range []string{first, second, third, fourth, fifth, sixth} {
		t.Run(release, func(t *testing.T) {
			c, level := newCluster(t, release != first, release, release, release), i+1
			l := startLoad(c)
			if level >= 4 {
				l.startQueue()
				l.startMirror(release)
				l.await("with a queue and a mirror")
			}
			l.replace(current, fmt.Sprint(level), 1, 2, 3)
			c.awaitLevels(1, level, newest, newest, newest)
			l.replace(release, "", 1, 2, 3)
			l.replace(current, fmt.Sprint(level), 1, 2, 3)
			c.succeeds(1, "cluster upgrade")
			c.awaitLevels(2, newest, newest, newest, newest)
			l.check("at the new level")
			l.finish()
		})
	}
}

func TestOldReleasesAreDistinguished(t *testing.T) {
	c := newCluster(t, false, current, second, first)
	c.awaitLevels(1, 1, newest, 2, 1)
	c.refuses(1, "user add anna", "on node 3 is older")
	c.Node(3).Kill()
	c.refuses(1, "user add anna", "on node 3 is older")
	c.Node(3).Program = program(t, second)
	c.Node(3).Start()
	wait.Until(t, patience, "a user is added", func() bool {
		return !regexp.MustCompile("failed$").MatchString(c.troupe(1, "user add anna"))
	})
	c.awaitLevels(1, 2, newest, 2, 2)
	c.checkLogs()
	c.refusesStart(3, first)
}
