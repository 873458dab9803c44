//go:build integration

package restore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestRevertedRetentionSetsTheLogAside(t *testing.T) {
	long.Skip(t)
	c := newCluster(t, "log.initial.task.delay.ms=0", "log.retention.check.interval.ms=100")
	run := func(args ...string) string { return c.troupe(append(args, "-b", c.Node(1).Addr)...) }
	run("topic", "create", "pair", "--partitions", "1", "--replicas", "1", "--config", "retention.ms=1")
	run("partition", "move", "pair/0", "--to", "2", "--wait")
	c.produce()
	c.stop(1)
	backup := c.backUp(1)
	c.StartAll()
	c.troupe("topic", "alter", "pair", "--config", "retention.ms=-1", "-b", c.Node(2).Addr)
	c.awaitInSync()
	c.write(c.NewClient(t), "kept", 3)
	for _, b := range c.Nodes {
		b.Kill()
	}

	c.troupe("cluster", "recover", "--data", backup, "--execute")
	c.Node(1).Data = backup
	c.Node(1).Start()
	c.Node(2).Start()
	c.Node(2).AwaitLog("setting=retention.ms was=-1")
	c.Node(2).AwaitLog("old segments were deleted")
	c.wantAside(2, 0, 3) // and nothing of orders, whose settings are the same
	wait.Until(c.t, patience, "the superseded metadata removed", func() bool {
		_, err := os.Stat(filepath.Join(c.Node(2).Data, image.SupersededFile))
		return errors.Is(err, fs.ErrNotExist)
	})

	c.troupe("topic", "alter", "pair", "--config", "retention.ms=-1", "-b", c.Node(2).Addr)
	run("salvage", "produce", "pair/0", c.aside(2)[0].Path)
	if got := run("consume", "pair/0", "--from", "start", "--until-end"); got != "kept\nkept\nkept\n" {
		t.Errorf("pair/0 has %q", got)
	}
}

// TestAReplicaThatMissedATombstoneStartsOver has node 1 return to a leader that has never had the
// tombstone: node 3 has copied the compacted log, a batch at a time.
func TestAReplicaThatMissedATombstoneStartsOver(t *testing.T) {
	long.Skip(t)
	c := newPair(t, "log.cleaner.backoff.ms=20", "replica.fetch.max.bytes=100")
	run := func(args ...string) string { return c.troupe(append(args, "-b", c.Node(3).Addr)...) }
	run("topic", "alter", "pair", "--config", "cleanup.policy=compact", "--config", "segment.ms=1",
		"--config", "delete.retention.ms=0", "--config", "min.cleanable.dirty.ratio=0")
	client := c.NewClient(t)
	put := func(key string, value []byte) {
		t.Helper()
		if err := client.ProduceSync(c.context(), &kgo.Record{Topic: "pair", Key: []byte(key), Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	keys := func() []string {
		return strings.Fields(run("consume", "pair/0", "--from", "start", "--until-end", "--format", "%k "))
	}
	inSync := func(n int32) {
		t.Helper()
		wait.Until(c.t, patience, "node "+strconv.Itoa(int(n))+" in sync", func() bool {
			_, isr, err := broker.Topic(t.Context(), client, "pair")
			return err == nil && slices.Contains(isr[0], n)
		})
	}
	inSync(1)
	for _, key := range []string{"first", "second", "gone"} {
		put(key, []byte("value"))
	}
	c.leavePair()
	put("gone", nil)
	wait.Until(c.t, patience, "the tombstone removed", func() bool {
		put("filler", []byte("value"))
		return !slices.Contains(keys(), "gone")
	})
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign("pair", 0, []int32{3, 1})
	if _, err := kadm.NewClient(client).AlterPartitionAssignments(c.context(), move); err != nil {
		t.Fatal(err)
	}
	inSync(3)
	c.stop(2)
	c.Node(1).Start()
	inSync(1)
	c.Node(2).Start()
	run("partition", "move", "pair/0", "--to", "1", "--wait")

	if got := keys(); slices.Contains(got, "gone") || !slices.Contains(got, "first") || !slices.Contains(got, "second") {
		t.Errorf("the keys are %v", got)
	}
	c.Node(3).AwaitLog("follower starts over")
	if files := c.aside(1); len(files) > 0 {
		t.Errorf("node 1 has lost nothing, and has set aside %+v", files)
	}
}
