package mirror

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

func idOfLetter(name string) message.PartitionID {
	return message.PartitionID{Topic: message.TopicID{name[0]}}
}

// judgeOfTwo has the copies a and b at the cut of the second 10, with logs that end at two offsets.
func judgeOfTwo(t *testing.T, ends ...int64) cutJudge {
	j := cutJudge{link: &link{definition: &definition{name: "m"}}, progress: progress{}}
	records := []message.MetadataRecord{&message.MirrorRecord{Mirror: message.Mirror{Name: "m"}},
		&message.MirrorCutRecord{Mirror: "m", Cut: message.MirrorCut{Sequence: 1, Millis: 10_000}}}
	for i, name := range []string{"a", "b"} {
		id, at := idOfLetter(name), message.MirroredPartition{Limited: true, End: 10}
		j.progress[id] = mirroring.Progress{End: ends[i], Confirmed: true}
		records = append(records, &message.TopicRecord{Name: name, ID: id.Topic},
			&message.PartitionRecord{Partition: id, Replicas: []message.NodeID{1}},
			&message.MirroredTopicRecord{Topic: id.Topic, MirroredTopic: message.MirroredTopic{Mirror: "m"}},
			&message.MirroredPartitionRecord{Partition: id, MirroredPartition: at})
	}
	img, _, err := image.Empty().Apply(1, records...)
	if err != nil {
		t.Fatal(err)
	}
	j.img = img
	j.m = img.Mirror("m")
	return j
}

// cutOfSecond has a record for each second in both topics, and a group that has read them all.
func cutOfSecond(n int64) *sourceCut {
	cut := &mirroring.Cut{Groups: []backup.Group{{Name: "g"}}}
	for _, name := range []string{"a", "b"} {
		cut.Topics = append(cut.Topics, mirroring.CutTopic{Name: name, Partitions: []mirroring.CutPartition{{End: n}}})
		cut.Groups[0].Offsets = append(cut.Groups[0].Offsets, backup.Offset{Topic: name, Offset: n})
	}
	return &sourceCut{cut, time.Unix(n, 0)}
}

func TestWhenATopicIsLeftBehind(t *testing.T) {
	behindSince := func(millis int64) func(*cutJudge) {
		return func(j *cutJudge) { j.notes.Behind = map[string]int64{"b": millis} }
	}
	for name, one := range map[string]struct {
		change        func(*cutJudge)
		atOnce, later bool
	}{
		"a backlog":   {func(*cutJudge) {}, false, true},
		"all lag":     {func(j *cutJudge) { clear(j.progress) }, false, false},
		"far behind":  {behindSince(10_000), true, true},
		"close again": {behindSince(19_000), false, true},
		"denied": {func(j *cutJudge) {
			j.progress[idOfLetter("b")] = mirroring.Progress{Error: kerr.TopicAuthorizationFailed.Error()}
		}, true, true},
	} {
		j, cut := judgeOfTwo(t, 20, 10), cutOfSecond(20)
		one.change(&j)
		atOnce, later := j.leavesBehind(cut, false), j.leavesBehind(cut, true)
		if atOnce != one.atOnce || later != one.later {
			t.Errorf("%s: it is left at once: %t, and later: %t", name, atOnce, later)
		}
	}
}

func TestATopicThatIsBehindFollowsEarlierCutsWithItsOffsets(t *testing.T) {
	var x mixedCut
	for _, step := range []struct {
		second, copied int64
		want           string
	}{
		{20, 12, "ends [20], offset 0, behind map[b:10000]"},
		{30, 19, "ends [30], offset 0, behind map[b:10000]"},
		{40, 35, "ends [40 20], offset 20, behind map[b:20000]"},
		{50, 39, "ends [50 20], offset 20, behind map[b:20000]"},
		{60, 60, "ends [60 60], offset 60, behind map[]"},
	} {
		j := judgeOfTwo(t, step.second, step.copied)
		j.notes = x.notes
		x = j.mix(cutOfSecond(step.second), x.laggards)
		var ends []int64
		for _, move := range x.moves {
			ends = append(ends, move.End)
		}
		at := j.offsetsIn(x.Cut)[groupPartition{"g", partition{"b", 0}}]
		if got := fmt.Sprintf("ends %v, offset %d, behind %v", ends, at.offset, x.notes.Behind); got != step.want {
			t.Errorf("second %d: %s, want %s", step.second, got, step.want)
		}
	}
}

func TestNotesKeepTheOffsetsOfACut(t *testing.T) {
	for _, changes := range [][]offsetChange{nil, {{groupPartition: groupPartition{"g", partition{"t", 1}}}}} {
		plain := encodeChanges(changes)
		noted := cutNotes{Behind: map[string]int64{"b": 7}}.addTo(plain)
		read, err := decodeChanges(noted)
		if err != nil || read[0].topic != "" || !slices.Equal(read[1:], changes) || notesIn(noted).Behind["b"] != 7 {
			t.Errorf("%s is read as %v: %v", noted, read, err)
		}
		if (cutNotes{}).addTo(plain) != plain || notesIn(plain).Behind != nil {
			t.Errorf("%s has another format without notes", plain)
		}
	}
}
