//go:build integration

package registry_test

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/persistence/record"
)

var mirrorID = message.TopicID{7}

// decide returns when all nodes know of a change.
func (c *cluster) decide(request any) {
	c.t.Helper()
	if p := ask[*message.Results](c, message.ControllerAt(c.at.ID), request).Problems[0]; p.Code != message.OK {
		c.t.Fatal(p.Message)
	}
	c.RunFor(time.Second, 1_000_000)
}

func (c *cluster) alterCopy(op message.MirrorTopicOp) {
	c.t.Helper()
	change := message.MirrorTopicChange{Op: op, Name: message.SchemasTopic, ReplicationFactor: 3, Partitions: make([]message.MirrorPosition, 1)}
	if t := c.topic(); t != nil {
		change.ID = t.ID
		change.Partitions[0].LeaderEpoch = t.Partitions[0].LeaderEpoch
	}
	c.decide(&message.AlterMirrorTopics{Mirror: "m", MirrorID: mirrorID, Topics: []message.MirrorTopicChange{change}})
}

// copyRecords appends a batch for each record, and moves the cut to an offset.
func (c *cluster) copyRecords(cut int64, records ...catalog.Record) {
	c.t.Helper()
	for _, r := range records {
		b := record.NewBuilder(0)
		b.Add(c.Millis(), r.Key, r.Value)
		batch, err := b.Build(nil)
		if err != nil {
			c.t.Fatal(err)
		}
		batch.SetBaseOffset(c.logEnd())
		request := &message.MirrorBatches{LeaderEpoch: c.topic().Partitions[0].LeaderEpoch, From: c.logEnd(), Batches: batch}
		if a := ask[*message.Appended](c, c.leader(), request); a.Code != message.OK {
			c.t.Fatal(a.Message)
		}
	}
	at := message.CutPartition{Partition: c.leader().Partition, Stable: cut, End: cut, RewindEpoch: c.topic().Partitions[0].Mirror.Rewind.LeaderEpoch}
	c.decide(&message.CommitMirrorCut{Mirror: "m", MirrorID: mirrorID, Partitions: []message.CutPartition{at},
		Cut: message.MirrorCut{Sequence: c.at.Image().Mirror("m").Cut.Sequence + 1}})
}

func TestCopyOfAMirrorIsReadUpToItsCut(t *testing.T) {
	c := startCluster(t, 3)
	c.decide(&message.SetMirror{Mirror: message.Mirror{Name: "m", ID: mirrorID, Version: 1, HasCuts: true, SourceCluster: "other"}})
	c.alterCopy(message.MirrorCreate)
	c.sync(true)
	expect := func(when string, versions int, logEnd int64) {
		t.Helper()
		got := c.sync(true).Len()
		c.RunFor(time.Second, 1_000_000)
		if got != versions || c.logEnd() != logEnd {
			t.Fatalf("%s there are %d versions and %d records, want %d and %d", when, got, c.logEnd(), versions, logEnd)
		}
	}
	c.copyRecords(2, version("a", 1, 1).Record(), version("b", 1, 2).Record(), version("c", 1, 3).Record())
	expect("at first", 2, 3)

	leader := c.leader().Node
	c.at = c.Nodes()[int(leader)%3]
	c.Nodes()[leader-1].Kill()
	c.await("another leader", func() bool { return !slices.Contains([]message.NodeID{leader, message.NoNode}, c.leader().Node) })
	expect("after an election", 2, 3)

	c.alterCopy(message.MirrorStartOver)
	gone := version("x", 1, 9)
	c.copyRecords(3, gone.Record(), gone.Tombstone(), version("d", 1, 4).Record())
	expect("after the copy has started over", 1, 3)
	began := c.Millis()
	c.change(registration("e", "new"), subjects.NotPermitted, "troupe mirror promote m")
	if waited := c.Millis() - began; waited > 1000 {
		t.Errorf("the refusal takes %d ms of simulated time", waited)
	}
	if own := c.at.Image().Config(message.ResourceTopic, message.SchemasTopic); len(own) > 0 {
		t.Errorf("the registry has given the copy the settings %v", own)
	}

	c.alterCopy(message.MirrorPromote)
	c.register("e", "new", 10)
}
