package metadata

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// backlogCluster has the topic "t" on two nodes.
type backlogCluster struct{ streamCluster }

// newBacklogCluster has uploaded 100 offsets, and 10 after tiering was disabled and enabled again.
func newBacklogCluster(t *testing.T) backlogCluster {
	c := backlogCluster{streamCluster{newMixedCluster(t, 1, 2)}}
	c.machine.Static = setting.NewValues(map[string]string{setting.RemoteURL: "file:///store"})
	for _, n := range []message.NodeID{1, 2} {
		c.start(n, 0)
		c.ask(&Unfence{Node: n, Epoch: c.image.Broker(n).Epoch})
	}
	c.ask(&message.CreateTopics{Topics: []message.NewTopic{{Name: "t", Partitions: 1, ReplicationFactor: 2}}})
	c.set("t", "remote.storage.enable=true", "min.insync.replicas=1")
	c.uploadTo(100)
	c.set("t", "remote.storage.enable=false", "remote.log.delete.on.disable=true")
	c.set("t", "remote.storage.enable=true")
	c.uploadTo(10)
	return c
}

func (c backlogCluster) partition() *image.Partition { return &c.image.Topic("t").Partitions[0] }

func (c backlogCluster) follower() message.NodeID {
	return except(c.partition().Replicas, c.partition().Leader)[0]
}

func (c backlogCluster) uploadTo(end int64) {
	c.t.Helper()
	commit := &message.CommitTier{Partition: c.image.Topic("t").PartitionID(0), LeaderEpoch: c.partition().LeaderEpoch}
	commit.Tier.Version = c.partition().Tier.OrZero().Version + 1
	commit.Tier.End = end
	if code := c.ask(commit).(*message.TierCommitted).Code; code != message.OK {
		c.t.Fatalf("the upload gets the code %d", code)
	}
}

func (c backlogCluster) wantReplicas(want int) {
	c.t.Helper()
	if p := c.partition(); len(p.Replicas) != want {
		c.t.Errorf("the partition has %+v, want %d replicas", p, want)
	}
}

func TestARemovalWaitsForTheBacklogOfATier(t *testing.T) {
	for name, endWait := range map[string]func(backlogCluster){
		"the backlog is uploaded": func(c backlogCluster) { c.uploadTo(100) },
		"uploads are stopped":     func(c backlogCluster) { c.set("t", "remote.log.copy.disable=true") },
		"tiering is disabled":     func(c backlogCluster) { c.set("t", "remote.storage.enable=false") },
		"the replica is lost": func(c backlogCluster) {
			c.ask(&Fence{Node: c.follower(), Epoch: c.image.Broker(c.follower()).Epoch})
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newBacklogCluster(t)
			restarted, _, err := image.Empty().Apply(c.image.Index, c.image.Records()...)
			if err != nil {
				t.Fatal(err)
			}
			c.image = restarted
			move := message.Reassignment{Replicas: []message.NodeID{c.partition().Leader}}
			move.Topic = "t"
			c.ask(&message.ReassignPartitions{Partitions: []message.Reassignment{move}})
			c.uploadTo(99)
			c.wantReplicas(2)
			endWait(c)
			c.wantReplicas(1)
		})
	}
}

func TestAnUncleanElectionEndsTheBacklog(t *testing.T) {
	p := *newBacklogCluster(t).partition()
	p.Unclean = p.Unclean.With(message.UncleanElection{LeaderEpoch: p.LeaderEpoch + 1})
	if end := backlogEnd(&p); end != 0 {
		t.Errorf("the backlog ends at %d", end)
	}
}
