package message

import "testing"

// The numbers are those of the released programs. A tag that is inserted, and not appended, would
// change them.
func TestEveryTagHasTheLevelOfItsRelease(t *testing.T) {
	want := [...]closedLevel{{13, 37, 8}, {17, 59, 11}, {21, 81, 15}, {26, 96, 17}, {30, 120, 17},
		{33, 127, 17}}
	if closedLevels != want {
		t.Fatalf("the last tags of the releases are %v, want %v", closedLevels, want)
	}
	count := map[Level]int{}
	for _, newMessage := range newWireMessage[1:] {
		count[MessageLevel(newMessage())]++
	}
	if count[Level1] != 37 || count[Level2] != 22 || count[Level3] != 22 || count[Level4] != 15 {
		t.Errorf("messages by level: %v", count)
	}
}

func TestLevelsOfRecords(t *testing.T) {
	for _, c := range []struct {
		record MetadataRecord
		want   Level
	}{
		{&NodeIDsRecord{}, Level1},
		{&ACLRecord{}, Level2},
		{&IDNameRecord{}, Level7},
		{&ShortLivedRecord{}, Level7},
		{&ProbationRecord{Probation: Probation{Reason: LinkCut}}, Level5},
		{&ProbationRecord{Probation: Probation{Reason: FollowerSlow}}, Level6},
		{&DelegationTokenRecord{}, Level2},
		{&PartitionRecord{Unclean: UncleanElections{{LeaderEpoch: 1}}}, Level3},
		{&PartitionRecord{Emptied: []NodeID{1}}, Level3},
		{&PartitionRecord{Placement: PlacedExplicitly}, Level4},
		{&TopicRecord{Name: "orders"}, Level1},
		{&TopicRecord{Name: StreamStateTopic}, Level2},
		{&ConfigRecord{Key: "retention.ms", Value: new("1")}, Level1},
		{&ConfigRecord{Key: "nats.subjects", Value: new("a")}, Level2},
		{&ConfigRecord{Key: "nats.subjects"}, Level1},
	} {
		if got := RecordLevel(c.record); got != c.want {
			t.Errorf("%#v has level %d, want %d", c.record, got, c.want)
		}
	}
}
