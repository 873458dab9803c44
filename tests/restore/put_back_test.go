//go:build integration

package restore

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

// electUnclean repeats the election until a replica can lead.
func (c *cluster) electUnclean() {
	c.t.Helper()
	wait.Until(c.t, patience, "an unclean election", func() bool {
		out, _ := broker.Command(c.t, "partition", "elect", "pair/0", "--unclean", "-b", c.Node(3).Addr).Output()
		return strings.Contains(string(out), "has a new leader")
	})
}

func (c *cluster) wantPair(n int) {
	c.t.Helper()
	if got := len(c.ReadAll(c.t, "pair", 1)); got != n {
		c.t.Errorf("the topic has %d records, want %d", got, n)
	}
}

func TestFilesThatWerePutBackNeedAnElection(t *testing.T) {
	long.Skip(t)
	c := newPair(t)
	c.troupe("partition", "move", "pair/0", "--to", "2", "--wait", "-b", c.Node(3).Addr)
	c.write(c.NewClient(t), "kept", 10)
	dir := filepath.Join(c.Node(2).Data, c.awaitDurable(2, 10))
	away := filepath.Join(t.TempDir(), "log")
	c.stop(2)
	c.must(os.Rename(dir, away))
	c.Node(2).Start()
	c.Node(2).AwaitLog("partitions have no leader: their last in-sync replica has lost")
	c.stop(2)
	c.must(os.RemoveAll(dir))
	c.must(os.Rename(away, dir))
	c.Node(2).Start()
	c.electUnclean()
	c.wantPair(10)
}

func TestLostOnlyReplicaIsReplacedByAnEmptyNode(t *testing.T) {
	long.Skip(t)
	c := newPair(t)
	c.troupe("partition", "move", "pair/0", "--to", "2", "--wait", "-b", c.Node(3).Addr)
	c.write(c.NewClient(t), "lost", 10)
	c.stop(2)
	c.Node(2).Data = t.TempDir()
	c.Node(2).Start()
	c.electUnclean()
	c.write(c.NewClient(t), "new", 3)
	c.wantPair(3)
}

func TestNodeThatStartedEmptyIsElectedLast(t *testing.T) {
	long.Skip(t)
	c := newPair(t)
	client := c.NewClient(t)
	c.write(client, "both", 10)
	c.leavePair()
	c.write(client, "second", 10)
	c.awaitDurable(2, 20)
	c.stop(2)
	own := c.Node(2).Data
	c.Node(1).Start()
	c.Node(2).Data = t.TempDir()
	c.Node(2).Start()
	c.awaitLogOfAny("partitions have no leader: their last in-sync replica has lost")
	c.stop(2)
	c.Node(2).Data = own
	c.Node(2).Start()
	c.electUnclean()
	c.Node(2).AwaitLog("committed records set aside")
	c.wantPair(10)
	c.troupe("salvage", "produce", "pair/0", c.aside(2)[0].Path, "-b", c.Node(3).Addr)
	c.wantPair(20)
}
