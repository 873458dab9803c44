package broker

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
)

// TestMovedReplicaStopsAndReturns checks that a replica that moves away deletes its files. If it is
// assigned to this node again meanwhile, it starts once the old one has ended.
func TestMovedReplicaStopsAndReturns(t *testing.T) {
	id := message.PartitionID{Topic: topicT}
	s := started(t, nodes(2), topic("t", topicT, nodes(1, 2), nodes(1))...)
	s.apply(partition(topicT, 0, 1, 2))
	if d := stagetest.Take[*message.DeleteReplica](s.Actor); len(d) != 1 || d[0].To != message.PartitionAt(1, id) || !d[0].Message.(*message.DeleteReplica).Reassigned {
		t.Fatalf("%+v", d)
	}
	stagetest.Take[*message.Leadership](s.Actor)
	s.apply(partition(topicT, 0, 2, 2, 1))
	if l := stagetest.Take[*message.Leadership](s.Actor); len(l) > 0 {
		t.Errorf("the old replica was sent %+v", l)
	}
	s.end(id, nil)
	if d := stagetest.Take[*message.PartitionDeleted](s.Actor); len(d) != 1 || d[0].To != message.DiskAt(1) {
		t.Errorf("the disk was sent %+v", d)
	}
	if !s.runs(id) {
		t.Error("the replica was not started again")
	}
}

// TestLeadershipFollowsTheImage checks that replicas are sent their leadership when their own
// record has changed.
func TestLeadershipFollowsTheImage(t *testing.T) {
	s := started(t, nodes(2), topic("t", topicT, nodes(1, 2), nodes(2, 1), nodes(2))...)
	s.apply(partition(topicT, 1, 1, 1, 2))
	l := stagetest.Take[*message.Leadership](s.Actor)
	if len(l) != 1 || l[0].To.Partition.Index != 1 {
		t.Fatalf("%+v", l)
	}
	if m := l[0].Message.(*message.Leadership); m.Leader != 1 || m.PartitionEpoch != 1 || m.TopicName != "t" {
		t.Errorf("%+v", m)
	}
	value := "12345"
	s.apply(&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: "t"}, Key: "max.message.bytes", Value: &value})
	if l := stagetest.Take[*message.Leadership](s.Actor); len(l) != 2 || l[0].Message.(*message.Leadership).Config.MaxMessageBytes != 12345 {
		t.Errorf("after a change of the config: %+v", l)
	}
}

// TestDeletedTopicLeavesNoFiles checks that a topic's directory is removed after its last replica
// has ended.
func TestDeletedTopicLeavesNoFiles(t *testing.T) {
	s := started(t, nil, topic("t", topicT, nodes(1), nodes(1))...)
	s.makePartition(topicT, "0")
	s.apply(&message.TopicRemoved{ID: topicT})
	if d := stagetest.Take[*message.DeleteReplica](s.Actor); len(d) != 2 || d[0].Message.(*message.DeleteReplica).Reassigned {
		t.Fatalf("%+v", d)
	}
	s.end(message.PartitionID{Topic: topicT, Index: 1}, nil)
	if !s.exists(topicT.String()) {
		t.Fatal("the directory was removed while a replica ran")
	}
	s.end(message.PartitionID{Topic: topicT}, nil)
	if s.exists(topicT.String()) {
		t.Error("the directory is left")
	}
}

// TestLeftoversAreRemovedAtTheStart checks what a start removes: the directories of deleted topics,
// and, by their own replicas, those of replicas that moved to other nodes. A directory that the
// metadata does not know stays, since it may be the only copy.
func TestLeftoversAreRemovedAtTheStart(t *testing.T) {
	s := newHarness(t)
	deleted, unknown := message.TopicID{8}, message.TopicID{3}
	s.makePartition(topicT, "0")
	s.makePartition(topicT, "1")
	s.makePartition(deleted, "0")
	s.makePartition(unknown, "0")
	s.register()
	s.apply(slices.Concat(topic("t", topicT, nodes(1), nodes(2)), topic("old", deleted, nodes(1)), []message.MetadataRecord{&message.TopicRemoved{ID: deleted}, registration()})...)
	if s.exists(deleted.String()) || !s.exists(unknown.String()) || !s.exists(topicT.String()+"/0") {
		t.Errorf("left are: deleted %v, unknown %v, in use %v", s.exists(deleted.String()), s.exists(unknown.String()), s.exists(topicT.String()+"/0"))
	}
	moved := message.PartitionAt(1, message.PartitionID{Topic: topicT, Index: 1})
	if d := stagetest.Take[*message.DeleteReplica](s.Actor); len(d) != 1 || d[0].To != moved || s.Spawned[moved] == nil {
		t.Errorf("%+v", d)
	}
}

func (s *harness) makePartition(topic message.TopicID, name string) {
	s.t.Helper()
	if err := s.files.MkdirAll(topicsDir + "/" + topic.String() + "/" + name); err != nil {
		s.t.Fatal(err)
	}
}

func (s *harness) exists(name string) bool {
	_, err := s.files.Stat(topicsDir + "/" + name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.t.Fatal(err)
	}
	return err == nil
}

// TestCoordinatorsAreSentChangedTopics checks that coordinators run beside replicas of their topic.
// They are sent the topics that were deleted, are new or have grown, and nothing for other changes.
func TestCoordinatorsAreSentChangedTopics(t *testing.T) {
	state := message.TopicID{2}
	s := started(t, nodes(2), append(topic(message.OffsetsTopic, state, nodes(1), nodes(2)), topic("t", topicT, nodes(2))...)...)
	at := message.CoordinatorAt(1, message.PartitionID{Topic: state})
	if s.Spawned[at] == nil || len(s.Spawned) != 2 {
		t.Fatalf("%d actors run", len(s.Spawned))
	}
	for _, step := range []struct {
		record message.MetadataRecord
		want   string
	}{
		{&message.TopicRecord{Name: "u", ID: message.TopicID{5}}, "[{[] [u] [u]}]"},
		{partition(topicT, 1, 0, 2), "[{[] [t] []}]"},
		{partition(topicT, 1, 1, 2), "[]"},
		{&message.TopicRemoved{ID: topicT}, "[{[t] [] []}]"},
	} {
		s.apply(step.record)
		got := []message.TopicsChanged{}
		for _, e := range stagetest.Take[*message.TopicsChanged](s.Actor) {
			if e.To != at {
				t.Errorf("sent to %s", e.To)
			}
			got = append(got, *e.Message.(*message.TopicsChanged))
		}
		if fmt.Sprint(got) != step.want {
			t.Errorf("after %+v it was sent %v, want %s", step.record, got, step.want)
		}
	}
}

// TestFailedLeaderResigns checks that a leader that has failed for good asks for another one until
// there is one.
func TestFailedLeaderResigns(t *testing.T) {
	s := started(t, nodes(2), topic("t", topicT, nodes(1, 2))...)
	s.end(message.PartitionID{Topic: topicT}, errors.New("broken"))
	for range 2 {
		q := stagetest.Reply[*message.AlterPartition](s.Actor, &message.PartitionsAltered{Codes: []message.Code{message.OK}})
		if q.BrokerEpoch != 5 || !slices.Equal(q.Partitions[0].ISR, nodes(2)) {
			t.Errorf("%+v", q)
		}
		s.Advance(resignRetryInterval)
	}
	s.apply(partition(topicT, 0, 1, 2, 1))
	stagetest.Take[*message.AlterPartition](s.Actor)
	s.Advance(time.Minute)
	if more := stagetest.Take[*message.AlterPartition](s.Actor); len(more) > 0 {
		t.Errorf("it goes on after another node leads: %+v", more)
	}
}

// TestImageWithoutChangesIsCompared checks that a whole image is compared with the running
// replicas. The controller sends one after a snapshot or a restart, when it does not know the
// changes.
func TestImageWithoutChangesIsCompared(t *testing.T) {
	state, old, added := message.TopicID{2}, message.TopicID{8}, message.TopicID{5}
	s := started(t, nodes(2), slices.Concat(topic(message.OffsetsTopic, state, nodes(1)), topic("old", old, nodes(1)), topic("t", topicT, nodes(2)))...)
	s.nextImage(slices.Concat(topic("new", added, nodes(1)), []message.MetadataRecord{&message.TopicRemoved{ID: old}, partition(topicT, 1, 0, 1, 2)})...)
	s.sendImage(nil)
	if !s.runs(message.PartitionID{Topic: added}) || !s.runs(message.PartitionID{Topic: topicT, Index: 1}) {
		t.Error("a new replica was not started")
	}
	if d := stagetest.Take[*message.DeleteReplica](s.Actor); len(d) != 1 || d[0].To.Partition.Topic != old {
		t.Errorf("deleted were %+v", d)
	}
	var sent []message.TopicsChanged
	for _, m := range stagetest.Take[*message.TopicsChanged](s.Actor) {
		sent = append(sent, *m.Message.(*message.TopicsChanged))
	}
	// The settings of groups may have changed, too.
	if fmt.Sprint(sent) != "[{[old] [new t] [new]} {[] [] []}]" {
		t.Errorf("the coordinator was sent %+v", sent)
	}
}

// TestOlderImageIsIgnored checks that an image that arrives after a newer one changes nothing.
func TestOlderImageIsIgnored(t *testing.T) {
	s := started(t, nil, topic("t", topicT, nodes(1))...)
	older := s.image
	s.apply(&message.TopicRemoved{ID: topicT})
	s.Handle(&message.ImageChanged{Index: older.Index, Image: older})
	if s.published().Topic("t") != nil || len(stagetest.Take[*message.ImageApplied](s.Actor)) > 0 {
		t.Error("the older image was applied")
	}
}

// TestRunningReplicasAreTakenOver checks that replicas outlive a failure of the broker. The next
// instance sends them their leadership, and watches them.
func TestRunningReplicasAreTakenOver(t *testing.T) {
	s, at := newHarness(t), message.PartitionAt(1, message.PartitionID{Topic: topicT})
	s.Spawned[at] = func() stage.Actor { return nil }
	s.register()
	s.apply(append(topic("t", topicT, nodes(1)), registration())...)
	if l := stagetest.Take[*message.Leadership](s.Actor); len(l) != 1 || l[0].To != at || !slices.Contains(s.Watched, at) {
		t.Errorf("sent were %+v, watched are %v", l, s.Watched)
	}
}

// TestCoordinatorFollowsItsReplica checks that a coordinator stops with its topic. If only its
// replica moves away, it stays without leading.
func TestCoordinatorFollowsItsReplica(t *testing.T) {
	id := message.PartitionID{Topic: message.TopicID{2}}
	at := message.CoordinatorAt(1, id)
	for _, deleted := range []bool{true, false} {
		s := started(t, nodes(2), topic(message.OffsetsTopic, id.Topic, nodes(1))...)
		stagetest.Take[*message.Leadership](s.Actor)
		if deleted {
			s.apply(&message.TopicRemoved{ID: id.Topic})
		} else {
			s.apply(partition(id.Topic, 0, 1, 2))
		}
		l := stagetest.Take[*message.Leadership](s.Actor)
		if runs := s.Spawned[at] != nil; runs == deleted {
			t.Errorf("topic deleted %v: the coordinator runs %v", deleted, runs)
		}
		if !deleted && (len(l) != 1 || l[0].To != at || l[0].Message.(*message.Leadership).Leader != message.NoNode) {
			t.Errorf("the coordinator was sent %+v", l)
		}
	}
}

// TestSweepReachesEveryReplicaOnce checks that each replica is sent one Sweep in a round, and not
// all at once.
func TestSweepReachesEveryReplicaOnce(t *testing.T) {
	s := started(t, nil, topic("t", topicT, slices.Repeat([][]message.NodeID{nodes(1)}, 2*portionsMax)...)...)
	s.Advance(s.Instance.(*Broker).layers.Millis("log.initial.task.delay.ms"))
	if first := len(stagetest.Take[*message.Sweep](s.Actor)); first != 2 {
		t.Errorf("%d replicas are in the first portion", first)
	}
	s.Advance(s.Instance.(*Broker).sweepInterval() - 1)
	if rest := len(stagetest.Take[*message.Sweep](s.Actor)); rest != 2*portionsMax-2 {
		t.Errorf("%d replicas are in the others", rest)
	}
}

// M14: a leader acknowledges nothing while its ISR is in too few racks.
func TestLeadershipReportsTooFewRacks(t *testing.T) {
	s := started(t, nodes(2, 3, 4), topic("t", topicT, nodes(1, 2, 3, 4))...)
	s.apply(&message.BrokerRecord{Node: 2, Rack: "a"}, &message.BrokerRecord{Node: 3, Rack: "a"}, &message.BrokerRecord{Node: 4, Rack: "b"},
		&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: "t"}, Key: "min.insync.racks", Value: new("2")})
	for i, c := range []struct {
		isr  []message.NodeID
		want bool
	}{{nodes(1, 2, 3), true}, {nodes(1, 3, 4), false}, {nodes(1, 4), true}} { // node 1 has no rack
		s.apply(&message.PartitionRecord{Partition: message.PartitionID{Topic: topicT}, Leader: 1, PartitionEpoch: int32(10 + i),
			Replicas: nodes(1, 2, 3, 4), ISR: c.isr})
		sent := stagetest.Take[*message.Leadership](s.Actor)
		if got := sent[len(sent)-1].Message.(*message.Leadership).TooFewRacks; got != c.want {
			t.Errorf("with the ISR %v, TooFewRacks is %t", c.isr, got)
		}
	}
}
