//go:build integration

package registry_test

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// expectOneGap registers schemas, of which only the first may skip IDs, also after a restart.
func (c *cluster) expectOneGap(lastKnown int32) {
	c.t.Helper()
	c.change(registration("gap", "first"), 0, "")
	id := c.sync(true).Latest("gap").ID
	if id < lastKnown+10_000 {
		c.t.Fatalf("the ID %d follows %d", id, lastKnown)
	}
	leader := c.Nodes()[c.leader().Node-1]
	leader.Kill()
	c.start(leader)
	c.await("the leader serves", leader.Serving)
	c.sync(true)
	c.register("gap", "second", int(id)+1)
}

func TestAFailoverLeavesAGap(t *testing.T) {
	c := startCluster(t, 3)
	mirror := message.Mirror{Name: "m", ID: mirrorID, Version: 1, HasCuts: true, SourceCluster: "other"}
	c.decide(&message.SetMirror{Mirror: mirror})
	c.alterCopy(message.MirrorCreate)
	c.sync(true)
	c.copyRecords(2, version("a", 1, 1).Record(), version("b", 1, 2).Record())
	mirror = c.at.Image().Mirror("m").Mirror
	mirror.Version++
	mirror.State = message.MirrorFailedOver
	c.decide(&message.SetMirror{Mirror: mirror})
	c.alterCopy(message.MirrorPromote)
	c.expectOneGap(2)
}

func TestAnUncleanElectionLeavesAGap(t *testing.T) {
	c := startCluster(t, 3, "offsets.topic.replication.factor=2")
	c.createTopic(1, 2, "min.insync.replicas=1")
	c.register("a", "one", 1)
	replicas := c.topic().Partitions[0].Replicas
	leader, follower := c.Nodes()[replicas[0]-1], c.Nodes()[replicas[1]-1]
	c.at = c.Nodes()[6-leader.ID-follower.ID-1]
	follower.Kill()
	c.await("the follower is out of sync", func() bool { return !c.topic().Partitions[0].InSync(follower.ID) })
	c.register("a", "lost", 2)
	leader.Kill()
	c.start(follower)
	c.await("no leader", func() bool { return follower.Serving() && c.leader().Node == message.NoNode })
	c.RunFor(time.Second, 1_000_000)
	elect := &message.ElectLeaders{Unclean: true, Partitions: []message.TopicPartition{{Topic: message.SchemasTopic}}}
	if p := ask[*message.LeadersElected](c, message.ControllerAt(c.at.ID), elect).Results[0]; p.Code != message.OK {
		c.t.Fatal(p.Message)
	}
	if versions := c.sync(true).Len(); versions != 1 {
		t.Fatalf("the election keeps %d versions", versions)
	}
	c.start(leader)
	c.await("the old leader serves", leader.Serving)
	c.expectOneGap(2)
}
