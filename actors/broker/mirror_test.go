package broker

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
)

func TestAReplicaIsSentTheStateOfItsMirror(t *testing.T) {
	s, replica := withDormantReplica(t)
	s.Request(replica, &message.WakeReplica{})
	sent := func(records ...message.MetadataRecord) *message.Leadership {
		t.Helper()
		s.apply(records...)
		all := stagetest.Take[*message.Leadership](s.Actor)
		if len(all) != 1 {
			t.Fatalf("after %+v the replica is sent %+v", records, all)
		}
		return all[0].Message.(*message.Leadership)
	}
	cut := func(end int64) message.MetadataRecord {
		return &message.MirroredPartitionRecord{Partition: replica.Partition, MirroredPartition: message.MirroredPartition{Limited: true, End: end}}
	}
	if l := sent(&message.MirroredTopicRecord{Topic: topicT}, cut(0)); !l.Mirrored || l.Config.RetentionMillis >= 0 {
		t.Errorf("a copy has %+v", l)
	}
	if l := sent(cut(7)); l.Mirror.End != 7 {
		t.Errorf("after a cut it has %+v", l.Mirror)
	}
	promoted := &message.MirroredTopicRecord{Topic: topicT, MirroredTopic: message.MirroredTopic{Promoted: true}}
	if l := sent(promoted, &message.MirroredPartitionRecord{Partition: replica.Partition}); l.Mirrored || l.Config.RetentionMillis < 0 {
		t.Errorf("after the promotion it has %+v", l)
	}
}
