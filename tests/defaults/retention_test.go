//go:build integration

package defaults

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

var quickChecks = []string{"log.initial.task.delay.ms=0", "log.retention.check.interval.ms=200"}

// writeInSeconds writes records whose timestamps are in seconds, and so from January 1970.
func (c cluster) writeInSeconds(topic string, values ...string) {
	client := c.NewClient(c.t)
	defer client.Close()
	for _, v := range values {
		r := &kgo.Record{Topic: topic, Value: []byte(v), Timestamp: time.UnixMilli(time.Now().Unix())}
		c.must(client.ProduceSync(c.ctx, r).FirstErr())
	}
}

// restartAfter restarts the nodes with segments that have arrived so much earlier.
func (c cluster) restartAfter(age time.Duration) {
	for _, n := range c.Nodes {
		n.Signal(syscall.SIGTERM)
	}
	for _, n := range c.Nodes {
		n.Wait()
		for _, name := range segmentsOf(n) {
			c.must(os.Chtimes(name, time.Time{}, time.Now().Add(-age)))
		}
	}
	c.StartAll()
}

func segmentsOf(n *broker.Broker) []string {
	all, _ := filepath.Glob(filepath.Join(n.Data, "topics", "*", "0", "*.log"))
	return all
}

// logStart is -1 while the topic has no leader.
func (c cluster) logStart(topic string) int64 {
	all, err := c.admin.ListStartOffsets(c.ctx, topic)
	if at, ok := all.Lookup(topic, 0); err == nil && ok && at.Err == nil {
		return at.Offset
	}
	return -1
}

// awaitChecks returns when every node has had several retention checks.
func (c cluster) awaitChecks(topic string) {
	c.run("topic create " + topic + " -p 1 -c retention.ms=1000")
	c.write(topic, 0, "brief")
	wait.Until(c.t, patience, "retention has run", func() bool { return c.logStart(topic) == 1 })
}

func (c cluster) commit(group, topic string, at int64) {
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, 0, at, -1)
	wait.Until(c.t, patience, "the commit", func() bool {
		return c.admin.CommitAllOffsets(c.ctx, group, offsets) == nil
	})
}

func TestAnOldTimestampLosesNoRecord(t *testing.T) {
	c := start(t, 1, quickChecks...)
	c.run("topic create readings -p 1")
	c.writeInSeconds("readings", "a", "b")
	c.awaitChecks("clock")
	c.wantNext(c.NewClient(t, broker.FromStart("readings", 1)), "a", "b")
	c.restartAfter(8 * 24 * time.Hour)
	wait.Until(t, patience, "the records expire", func() bool { return c.logStart("readings") == 2 })
}

func TestTheBuiltInRetentionSparesWhatAGroupNeeds(t *testing.T) {
	c := start(t, 3, quickChecks...)
	c.run("topic create orders -p 1")
	c.run("topic create chosen -p 1 -c retention.ms=604800000")
	for _, topic := range []string{"orders", "chosen"} {
		c.writeInSeconds(topic, "read", "unread")
		c.commit("billing", topic, 1)
	}
	c.restartAfter(8 * 24 * time.Hour)
	wait.Until(t, patience, "the chosen retention deletes", func() bool { return c.logStart("chosen") == 2 })
	c.awaitChecks("clock")
	leaders, _, err := broker.Topic(c.ctx, c.NewClient(t), "orders")
	c.must(err)
	c.Node(leaders[0]).Signal(syscall.SIGTERM) // its followers have kept the records too
	c.Node(leaders[0]).Wait()
	c.wantNext(c.member(nil), "unread")
}

func TestAHoldEndsWhenTheGroupHasRead(t *testing.T) {
	c := start(t, 1, quickChecks...)
	c.run("topic create orders -p 1")
	c.writeInSeconds("orders", "read", "unread")
	c.commit("billing", "orders", 1)
	c.restartAfter(8 * 24 * time.Hour)
	c.awaitChecks("clock")
	if start := c.logStart("orders"); start != 0 {
		t.Fatalf("the log starts at %d", start)
	}
	c.commit("billing", "orders", 2)
	wait.Until(t, patience, "the records expire", func() bool { return c.logStart("orders") == 2 })
}

// withoutReplication removes the settings that every test cluster has, to leave the defaults.
func withoutReplication(args []string) []string {
	for _, setting := range []string{"default.replication.factor=1", "min.insync.replicas=2"} {
		at := slices.Index(args, setting)
		args = slices.Delete(args, at-1, at+1)
	}
	return args
}

func TestTheTopicsOfALoneNodeGetReplicasOfTheSameAge(t *testing.T) {
	const age = 3 * 24 * time.Hour
	c := start(t, 1)
	c.Nodes[0].Args = withoutReplication(c.Nodes[0].Args)
	c.restartAfter(0)
	c.run("topic create orders -p 1")
	c.writeInSeconds("orders", "a", "b")
	c.restartAfter(age)
	c.AddNode(t.TempDir())
	last := c.AddNode(t.TempDir())
	client := c.NewClient(t)
	wait.Until(t, patience, "three replicas are in sync", func() bool {
		_, inSync, err := broker.Topic(c.ctx, client, "orders")
		return err == nil && len(inSync[0]) == 3
	})
	copies := segmentsOf(last)
	if len(copies) != 1 {
		t.Fatalf("the new node has the segments %v", copies)
	}
	info, err := os.Stat(copies[0])
	c.must(err)
	if got := time.Since(info.ModTime()); got < age {
		t.Errorf("the copy's age is %v", got)
	}
}
