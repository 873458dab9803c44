package broker

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
)

// withDormantReplica starts a broker with a dormant follower of node 2.
func withDormantReplica(t *testing.T) (*harness, message.Address) {
	s, replica := newHarness(t), message.PartitionAt(1, message.PartitionID{Topic: topicT})
	s.register()
	s.apply(append(topic("t", topicT, nodes(2, 1)),
		&message.BrokerRecord{Node: 2, Epoch: 1},
		&message.BrokerRecord{Node: 1, Epoch: 5, Incarnation: thisStart})...)
	s.Request(replica, &message.ReplicaDormant{})
	return s, replica
}

func TestADormantReplicaGetsItsLeadershipWhenItWakes(t *testing.T) {
	s, replica := withDormantReplica(t)
	record := &message.PartitionRecord{Partition: replica.Partition, Leader: 1, LeaderEpoch: 1, PartitionEpoch: 1, Replicas: nodes(2, 1), ISR: nodes(1)}
	s.apply(record)
	if l := stagetest.Take[*message.Leadership](s.Actor); len(l) > 0 {
		t.Fatalf("the dormant replica was sent %+v", l)
	}
	if _, woken := s.Request(replica, &message.WakeReplica{}).(*message.ReplicaWoken); !woken {
		t.Fatal("no answer")
	}
	if l := stagetest.Take[*message.Leadership](s.Actor); len(l) != 1 || l[0].Message.(*message.Leadership).Leader != 1 {
		t.Fatalf("after waking: %+v", l)
	}
	next := *record
	next.PartitionEpoch++
	s.apply(&next)
	if l := stagetest.Take[*message.Leadership](s.Actor); len(l) != 1 {
		t.Errorf("the awake replica was sent %+v", l)
	}
}

func TestADormantReplicaIsSentWhatItMustActOn(t *testing.T) {
	changed := func(change func(*message.PartitionRecord)) message.MetadataRecord {
		r := partition(topicT, 0, 1, 2, 1).(*message.PartitionRecord)
		change(r)
		return r
	}
	for name, record := range map[string]message.MetadataRecord{
		"out of sync":    changed(func(r *message.PartitionRecord) { r.ISR = nodes(2) }),
		"no leader":      changed(func(r *message.PartitionRecord) { r.Leader = message.NoNode }),
		"other replicas": changed(func(r *message.PartitionRecord) { r.Replicas = nodes(2, 1, 3) }),
		"unclean": changed(func(r *message.PartitionRecord) {
			r.Unclean = message.UncleanElections{{LeaderEpoch: 1}}
		}),
		"fenced": &message.FenceRecord{Node: 1, Epoch: 5, Fenced: true},
		"a setting": &message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: "t"},
			Key: "retention.ms", Value: new("1")},
	} {
		s, _ := withDormantReplica(t)
		s.apply(record)
		if l := stagetest.Take[*message.Leadership](s.Actor); len(l) != 1 {
			t.Errorf("%s: %+v", name, l)
		}
	}
}

func TestManyProposalsShareARequest(t *testing.T) {
	s := started(t, nodes(2), topic("t", topicT, nodes(1, 2))...)
	const extra = 3
	for i := range int32(altersInFlightMax + extra) {
		id := message.PartitionID{Topic: topicT, Index: i}
		s.Request(message.PartitionAt(1, id), &message.AlterPartition{Partitions: []message.NewISR{{Partition: id}}})
	}
	for range altersInFlightMax {
		stagetest.Reply[*message.AlterPartition](s.Actor, &message.PartitionsAltered{Codes: []message.Code{message.OK}})
	}
	stagetest.Take[*message.PartitionsAltered](s.Actor)
	codes := []message.Code{message.OK, message.FencedLeaderEpoch, message.IneligibleReplica}
	shared := stagetest.Reply[*message.AlterPartition](s.Actor, &message.PartitionsAltered{Codes: codes})
	answers := stagetest.Take[*message.PartitionsAltered](s.Actor)
	if len(shared.Partitions) != extra || len(answers) != extra || s.Instance.(*Broker).Parked() != 0 {
		t.Fatalf("%+v was answered with %+v", shared, answers)
	}
	for i, a := range answers {
		if a.To.Partition != shared.Partitions[i].Partition || !slices.Equal(a.Message.(*message.PartitionsAltered).Codes, codes[i:i+1]) {
			t.Errorf("answer %d: %+v to %v", i, a.Message, a.To)
		}
	}
}
