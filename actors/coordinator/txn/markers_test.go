package txn

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

func TestAReplayedTransactionWaitsOnlyForDeletedTopicsThatItJoined(t *testing.T) {
	x := &transaction{state: ongoing, started: 5000}
	for i, p := range []message.TopicPartition{{Topic: "early"}, {Topic: "late"}, {Topic: "early", Index: 1}} {
		x.noteJoins([]message.TopicPartition{p}, int64(10*(i+1)))
		x.addPartitions([]message.TopicPartition{p})
	}
	lost := &image.Topic{Partitions: []image.Partition{{Leader: message.NoNode}}}
	healthy := &image.Topic{Partitions: []image.Partition{{Leader: 1}}}
	for _, c := range []struct {
		name string
		// hasJoins is false for the records of release 0.6.0 and earlier.
		hasJoins bool
		former   *image.Topic
		deletion message.Deletion
		want     bool
	}{
		{"joined before, by a wrong clock", true, lost, message.Deletion{Name: "early", Index: 15}, true},
		{"joined after", true, lost, message.Deletion{Name: "late", Index: 15, Millis: 6000}, false},
		{"begun before", false, lost, message.Deletion{Name: "early", Millis: 6000}, true},
		{"begun after", false, lost, message.Deletion{Name: "early", Index: 15, Millis: 4000}, false},
		{"no harm", false, healthy, message.Deletion{Name: "early", Millis: 4000}, true},
	} {
		stored := *x
		if !c.hasJoins {
			stored.joinedAt = nil
		}
		replayed, err := readValue(stored.record(2).Value)
		if err != nil || replayed.mayHaveJoined(c.former, c.deletion, 0) != c.want {
			t.Errorf("%s: want %t, error %v", c.name, c.want, err)
		}
	}
}

func (s *harness) change(records ...message.MetadataRecord) {
	s.t.Helper()
	img, _, err := s.txns.image.Apply(s.txns.image.Index+1, records...)
	if err != nil {
		s.t.Fatal(err)
	}
	s.txns.SetMetadata(img, setting.Layers{})
}

// endInALostTopic commits a transaction whose only topic was deleted and has no leader.
func endInALostTopic(t *testing.T) (s *harness, deletion *message.TopicNameRecord) {
	s = newHarness(t)
	s.init()
	s.add(100, 0, a0)
	lost := led(topicA, 0)
	lost.Leader = message.NoNode
	deletion = &message.TopicNameRecord{ID: topicA, Name: s.txns.image.Topic("a").Alias("a"),
		Deletions: []message.Deletion{{Name: "a", Index: s.txns.image.Index + 1}}}
	s.change(lost, deletion)
	code(t, s.end(100, 0, true, 1).Code, message.OK)
	return s, deletion
}

func TestADeletedTopicGetsItsMarkerLater(t *testing.T) {
	s, deletion := endInALostTopic(t)
	s.expect("CompleteCommit", 100, 0)
	code(t, s.add(100, 0, o0).Code, message.OK)
	s.end(100, 0, false, 1)
	s.mark(message.OK)

	img := s.txns.image
	s.begin()
	s.txns.SetMetadata(img, setting.Layers{})
	s.txns.settings.Retention = time.Second
	s.txns.settings.RetentionCheckInterval = time.Second
	s.pass(time.Minute)
	s.change(led(topicA, 0), &message.TopicNameRecord{ID: topicA, Name: "b", Deletions: deletion.Deletions})
	b0 := message.TopicPartition{Topic: "b"}
	for _, answer := range []message.Code{message.NotLeaderOrFollower, message.OK} {
		code(t, s.add(100, 0, b0).Code, message.ConcurrentTransactions)
		s.pass(markerBackoff)
		if markers := s.mark(answer); len(markers) != 1 || !markers[0].Commit || markers[0].ProducerID != 100 {
			t.Fatalf("markers: %+v", markers)
		}
	}
	code(t, s.add(100, 0, b0).Code, message.OK)
	s.begin()
	if s.pass(time.Second); len(s.asked) > 0 {
		t.Errorf("a successor ends the next transaction with %+v", s.asked)
	}
}
