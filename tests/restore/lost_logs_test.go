//go:build integration

package restore

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	actor "github.com/troupe-broker/troupe/actors/broker"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

const lostLog = "log has lost committed records"

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// awaitDurable returns the directory of the log of which a node has saved this durable offset.
func (c *cluster) awaitDurable(n int32, offset int64) (dir string) {
	c.t.Helper()
	files, err := vfs.OS(c.Node(n).Data)
	c.must(err)
	wait.Until(c.t, patience, "the durable offset and a stamp saved", func() bool {
		logs, _ := actor.ReadDurableLogs(files) // none while the file is replaced
		at := slices.IndexFunc(logs, func(l message.DurableLog) bool { return l.Durable == offset })
		if at < 0 {
			return false
		}
		dir = logs[at].Partition.Dir()
		stamps, _ := c.stamps(c.Node(n).Data)
		return stamps.Stamp > 0
	})
	return dir
}

// Node 3 stops last, so it would lead first. It loses other files in each round.
func TestReplicaWithLostFilesCatchesUp(t *testing.T) {
	c := newCluster(t)
	c.produce()
	c.stop(3)
	older, data := c.backUp(3), c.Node(3).Data
	c.StartAll()
	remove := func(patterns ...string) {
		for _, pattern := range patterns {
			names, err := filepath.Glob(filepath.Join(data, pattern))
			c.must(err)
			for _, name := range names {
				c.must(os.RemoveAll(name))
			}
		}
	}
	for round, lose := range []func(dir string){
		func(string) {
			remove("topics")
			c.must(os.CopyFS(filepath.Join(data, "topics"), os.DirFS(filepath.Join(older, "topics"))))
		},
		func(dir string) { remove(dir + "/*.log") },
		func(string) { remove("topics", "journal*") },
	} {
		c.produce()
		dir := c.awaitDurable(3, int64(c.produced))
		c.stop(1, 2, 3)
		lose(dir)
		c.StartAll()
		c.wantRecords(c.produced)
		if n := strings.Count(c.Node(3).Log(), lostLog); n != round+1 {
			t.Fatalf("after %d losses, %d are logged", round+1, n)
		}
		c.troupe("partition", "move", "orders/0", "--to", "3,1,2", "--wait", "-b", c.Node(1).Addr)
		c.troupe("partition", "elect", "--all", "-b", c.Node(1).Addr)
		c.wantRecords(c.produced)
	}
	if strings.Contains(c.Node(1).Log()+c.Node(2).Log(), lostLog) {
		t.Error("an intact node has reported a loss")
	}
}

func TestEmptiedReplicaWaitsForAFullerOne(t *testing.T) {
	long.Skip(t)
	c := newPair(t)
	c.troupe("topic", "alter", "pair", "--config", "unclean.leader.election.enable=true", "-b", c.Node(3).Addr)
	client := c.NewClient(t)
	c.write(client, "kept", 10)
	c.leavePair()
	c.write(client, "lost", 10)
	dir := c.awaitDurable(2, 20)
	c.stop(2)
	c.must(os.RemoveAll(filepath.Join(c.Node(2).Data, dir)))
	c.Node(2).Start()
	c.Node(2).AwaitLog(lostLog)
	c.Node(1).Start()
	wait.Until(c.t, patience, "both replicas in sync", func() bool {
		_, inSync, err := broker.Topic(t.Context(), client, "pair")
		return err == nil && len(inSync[0]) == 2
	})
	if n := len(c.ReadAll(t, "pair", 1)); n != 10 {
		t.Errorf("the topic has %d records, want the 10 of node 1", n)
	}
}

func TestOnlyReplicaWithLostFilesWaitsForAnOperator(t *testing.T) {
	long.Skip(t)
	c := newPair(t)
	c.troupe("partition", "move", "pair/0", "--to", "2", "--wait", "-b", c.Node(3).Addr)
	c.write(c.NewClient(t), "lost", 10)
	dir := c.awaitDurable(2, 10)
	c.stop(2)
	c.must(os.RemoveAll(filepath.Join(c.Node(2).Data, dir)))
	c.Node(2).Start()
	c.Node(2).AwaitLog("partitions have no leader: their last in-sync replica has lost")
	c.troupe("partition", "elect", "pair/0", "--unclean", "-b", c.Node(2).Addr)
	c.write(c.NewClient(t), "new", 3)
	if n := len(c.ReadAll(t, "pair", 1)); n != 3 {
		t.Errorf("the topic has %d records, want the 3 new ones", n)
	}
}
