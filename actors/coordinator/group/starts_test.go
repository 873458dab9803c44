package group

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// safeWorld is a world with the safeguards, in which the group g reads the topic t.
type safeWorld struct {
	*world
	member     string
	generation int32
	hasRoom    bool
	logStart   int64
}

var memberClient = message.NewClientKey("/h", "c")

func newSafeWorld(t *testing.T, partitions int32) *safeWorld {
	w := &safeWorld{world: newWorld(t, nil), hasRoom: true}
	w.limits.KeepsStarts = true
	w.limits.KeepsOverdue = func() bool { return w.hasRoom }
	w.failOver()
	w.apply(&message.FeatureRecord{Name: message.LevelFeature, Level: int16(message.Level8)})
	w.setTopic("t", partitions)
	return w
}

// restartMember replaces the classic member by one that gets all partitions.
func (w *safeWorld) restartMember() {
	w.t.Helper()
	w.leave()
	j := join("")
	j.Host = "/h"
	j.SessionTimeout = bounds.SessionMax
	j.Protocols[0].Metadata = (&kmsg.ConsumerMemberMetadata{Topics: []string{"t"}}).AppendTo(nil)
	asked := w.ask(j)
	w.pass(2 * bounds.InitialDelay)
	joined := answered[*message.GroupJoined](w.harness, asked)
	w.member = joined.Member
	w.generation = joined.Generation
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{
		{Topic: "t", Partitions: w.partitions()}}}
	w.ask(&message.SyncGroup{Group: "g", Member: w.member, Generation: w.generation,
		Assignments: []message.GroupAssignment{{Member: w.member, Assignment: assignment.AppendTo(nil)}}})
}

func (w *safeWorld) leave() {
	w.ask(&message.LeaveGroup{Group: "g", Members: []message.LeavingMember{{Member: w.member}}})
}

func (w *safeWorld) partitions() (all []int32) {
	for i := range int32(len(w.image.Topic("t").Partitions)) {
		all = append(all, i)
	}
	return all
}

func (w *safeWorld) commitAt(partition int32, at int64) message.Code {
	m := &message.CommitOffsets{Group: "g", Member: w.member, Generation: w.generation, AtLeastV9: true,
		Offsets: []message.CommittedOffset{
			{Topic: "t", TopicID: w.image.Topic("t").ID, Partition: partition, Offset: at}}}
	done := answer[*message.OffsetsCommitted](w.harness, m)
	if done.Code != message.OK {
		return done.Code
	}
	return done.Codes[0]
}

// wantOffsets fetches the offsets as a client, which then reads from begin where it has got none.
func (w *safeWorld) wantOffsets(client message.ClientKey, begin int64, want ...int64) {
	w.t.Helper()
	asked := w.ask(&message.FetchOffsets{Group: "g", MemberEpoch: -1, Client: client,
		Topics: []message.TopicPartitions{{Topic: "t", Partitions: w.partitions()}}})
	asks := w.asks
	w.asks = nil
	for _, a := range asks {
		if _, is := a.Message.(*message.FindEpochStart); is {
			w.took(w.groups.HandleAnswer(w.now, a.Ref, &message.EpochStartFound{Offset: w.logStart}))
			continue
		}
		w.took(w.groups.HandleAnswer(w.now, a.Ref, &message.FirstFetchesWatched{}))
		started := &message.GroupStarted{Group: "g", Positions: a.Message.(*message.WatchFirstFetches).Partitions}
		for i := range started.Positions {
			started.Positions[i].Offset = begin
		}
		w.ask(started)
	}
	var got []int64
	for _, o := range answered[*message.OffsetsFetched](w.harness, asked).Topics[0].Offsets {
		got = append(got, o.Offset)
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("the offsets are %v, want %v", got, want)
	}
}

func TestALaterMemberStartsWhereTheGroupBegan(t *testing.T) {
	w := newSafeWorld(t, 2)
	w.restartMember()
	w.wantOffsets(memberClient, 40, -1, -1)
	w.commitAt(0, 45)
	w.wantOffsets(memberClient, 50, 45, -1) // the member itself sees only its commits
	w.compact()
	w.failOver()
	w.restartMember()
	w.wantOffsets(memberClient, 60, 45, 40)
	w.wantOffsets(message.NewClientKey("/h", "tool"), 0, 45, -1)
	all := answer[*message.OffsetsFetched](w.harness, &message.FetchOffsets{Group: "g", MemberEpoch: -1, All: true})
	if len(all.Topics[0].Offsets) != 1 {
		t.Errorf("all offsets are %+v", all)
	}
	w.leave()
	w.ask(&message.DeleteOffsets{Group: "g", Topics: []message.TopicPartitions{{Topic: "t", Partitions: []int32{1}}}})
	w.restartMember()
	w.wantOffsets(memberClient, 70, 45, -1)
}

func TestAGroupWithoutCommitsFollowsItsClient(t *testing.T) {
	w := newSafeWorld(t, 2)
	w.restartMember()
	w.wantOffsets(memberClient, 40, -1, -1)
	w.restartMember()
	w.wantOffsets(memberClient, 0, -1, -1) // with earliest this time
	w.commitAt(0, 5)
	w.restartMember()
	w.wantOffsets(memberClient, 40, 5, 0)
}

func TestAGroupThatNeverCommitsIsRemoved(t *testing.T) {
	w := newSafeWorld(t, 1)
	w.restartMember()
	w.wantOffsets(memberClient, 40, -1)
	w.leave()
	w.pass(2 * bounds.RetentionCheckInterval)
	if w.groups.Count() != 0 {
		t.Errorf("the group is %s", w.listed())
	}
}

func TestAnAddedPartitionStartsAtItsBeginning(t *testing.T) {
	for _, isSeen := range []bool{true, false} {
		w := newSafeWorld(t, 1)
		w.restartMember()
		w.commitAt(0, 7)
		w.setTopic("t", 3)
		w.commitAt(0, 8) // it overtakes TopicsChanged
		if isSeen {
			w.took(w.groups.TopicsChanged(w.now, nil, []string{"t"}))
		} else {
			w.compact()
			w.failOver()
		}
		w.restartMember()
		w.wantOffsets(memberClient, 9, 8, 0, 0)
		w.wantOffsets(0, 9, 8, -1, -1)
	}
}

func TestStartsWaitForTheFeatureLevel(t *testing.T) {
	w := newSafeWorld(t, 2)
	w.apply(&message.FeatureRecord{Name: message.LevelFeature, Level: int16(message.FloorLevel)})
	w.restartMember()
	w.wantOffsets(memberClient, 40, -1, -1)
	w.commitAt(0, 45)
	w.restartMember()
	w.wantOffsets(memberClient, 50, 45, -1)
}

// recreate replaces t by a new topic, of which the state machine only has the metadata.
func (w *safeWorld) recreate(how string) {
	old := w.image.Topic("t")
	removal := renameRecord(w.world, old, "")
	if how == "purged" {
		removal = &message.TopicRemoved{ID: old.ID}
	}
	w.apply(removal)
	if how == "failover in between" {
		w.failOver()
	}
	w.created++
	id := message.TopicID{w.created}
	w.image, _, _ = w.image.Apply(w.image.Index+1, &message.TopicRecord{Name: "t", ID: id}, &message.PartitionRecord{
		Partition: message.PartitionID{Topic: id}, Leader: 1, Replicas: []message.NodeID{1}, ISR: []message.NodeID{1}})
	w.groups.SetMetadata(w.image, w.image.Layers(1, w.static))
}

func TestARecreatedTopicTakesNoOldPosition(t *testing.T) {
	for _, how := range []string{"kept", "purged", "failover", "failover in between"} {
		w := newSafeWorld(t, 1)
		w.restartMember()
		w.commitAt(0, 90)
		w.recreate(how)
		if how == "failover" {
			w.failOver()
		}
		if code := w.commitAt(0, 100); code != message.UnknownMemberID {
			t.Fatalf("%s: the old position gets the code %d", how, code)
		}
		w.failOver()
		w.restartMember()
		w.wantOffsets(memberClient, 150, 0)
		if code := w.commitAt(0, 150); code != message.OK {
			t.Fatalf("%s: the new position gets the code %d", how, code)
		}
	}
}

func TestAMemberByKIP848CommitsNoOldPosition(t *testing.T) {
	w := newSafeWorld(t, 1)
	c := w.consumer("m", "t")
	c.beat()
	w.member = c.id
	w.generation = c.epoch
	w.wantOffsets(memberClient, 90, -1)
	w.recreate("kept")
	w.took(w.groups.TopicsChanged(w.now, nil, []string{"t"}))
	w.took(w.groups.TopicsCreated(w.now, []string{"t"}))
	if code := w.commitAt(0, 100); code != message.UnknownTopicOrPartition {
		t.Fatalf("the old position gets the code %d", code)
	}
	rounds(t, c)
	w.generation = c.epoch
	w.wantOffsets(memberClient, 150, 0)
	if code := w.commitAt(0, 150); code != message.OK {
		t.Fatalf("the new position gets the code %d", code)
	}
}

func TestOffsetsLastAsLongAsTheirRecords(t *testing.T) {
	for name, c := range map[string]struct {
		logs           [2]logRange
		hasRoom, stays bool
	}{
		"a backlog":            {[2]logRange{{0, 100}, {10, 10}}, true, true},
		"read to the end":      {[2]logRange{{0, 10}, {10, 10}}, true, true},
		"no answer":            {[2]logRange{{10, 10}, {10, -1}}, true, true},
		"overtaken, and empty": {[2]logRange{{50, 100}, {10, 10}}, true, false},
		"too many groups":      {[2]logRange{{0, 100}, {0, 100}}, false, false},
	} {
		w := newSafeWorld(t, 2)
		w.hasRoom = c.hasRoom
		w.restartMember()
		w.commitAt(0, 10)
		w.commitAt(1, 10)
		w.leave()
		w.pass(bounds.Retention + 2*time.Minute)
		asks := w.asks
		w.asks = nil
		for _, a := range asks {
			log := c.logs[a.To.Partition.Index]
			var reply any = &message.EpochStartFound{Offset: log.start}
			if _, isEnd := a.Message.(*message.ReadHighWatermark); isEnd {
				reply = &message.HighWatermarkRead{Offset: log.end}
			}
			w.took(w.groups.HandleAnswer(w.now, a.Ref, reply))
		}
		t.Log(name)
		if c.stays {
			w.wantOffsets(0, 0, 10, 10)
		} else {
			w.wantOffsets(0, 0, -1, -1)
		}
	}
}

func TestAnotherReaderGivesAnEarliestGroupNoLaterStart(t *testing.T) {
	for _, order := range [][]int{{0, 1}, {1, 0}} {
		w := newSafeWorld(t, 2)
		w.restartMember()
		w.ask(&message.FetchOffsets{Group: "g", MemberEpoch: -1, Client: memberClient,
			Topics: []message.TopicPartitions{{Topic: "t", Partitions: w.partitions()}}})
		watched := w.asks[0].Message.(*message.WatchFirstFetches).Partitions
		w.asks = nil
		watched[0].Offset = message.FromEarliest // the member, which has paused the other partition
		watched[1].Offset = 10
		for _, i := range order {
			w.ask(&message.GroupStarted{Group: "g", Positions: watched[i : i+1]})
		}
		w.commitAt(0, 5)
		w.restartMember()
		w.wantOffsets(memberClient, 50, 5, 0)
	}
}

func TestAStartFollowsRetention(t *testing.T) {
	w := newSafeWorld(t, 2)
	w.restartMember()
	w.wantOffsets(memberClient, 40, -1, -1)
	w.commitAt(0, 45)
	w.logStart = 42
	w.restartMember()
	w.wantOffsets(memberClient, 60, 45, 42)
}
