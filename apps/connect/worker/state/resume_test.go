package state

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestWhereASinkContinues(t *testing.T) {
	p, first, second := connect.Partition{Topic: "t"}, TopicID{1}, TopicID{2}
	stored := Progress{Next: 50, Read: 55, Lineage: "own", TopicID: first, Lost: 3, Epoch: new(int32(4)), Last: Last{49, 7}, State: []byte("note")}
	unproven := Progress{Next: 50, Lineage: "own", TopicID: first, Lost: 3}
	byWorker := func(lineage string, at int64) *kadm.Offset {
		return &kadm.Offset{At: at, Metadata: lineagePrefix + lineage}
	}
	same := Log{Topic: first, Start: 10, End: 90, MayBeRestored: true}
	other, replaced := Log{Topic: second, Start: 10, End: 40, MayBeRestored: true}, Log{Topic: second, Start: 10, End: 90}
	anew := func(reason Reason, topic TopicID, next, lost int64, gap Gap) Verdict {
		return Verdict{Reason: reason, Gap: gap, Progress: Progress{Next: next, Read: next, Lineage: "new", TopicID: topic, Lost: lost, Gap: gap}}
	}
	deleted := func(v Verdict) Verdict {
		v.Deleted = 10
		return v
	}
	recreated, restored := Gap{causeRecreated, 50}, stored
	restored.TopicID = second
	restored.Epoch = nil
	restored.Gap = Gap{causeRestored, 40}

	for name, c := range map[string]struct {
		stored    *Progress
		committed *kadm.Offset
		log       Log
		want      Verdict
	}{
		"a new sink":             {nil, nil, same, anew(AtStart, first, 10, 0, Gap{})},
		"a new partition":        {nil, nil, Log{Topic: first, Start: 10, HasRun: true}, deleted(anew(AtStart, first, 10, 10, Gap{}))},
		"its own commit":         {&stored, byWorker("own", 50), same, Verdict{Progress: stored, Reason: Stored, IsCommitted: true}},
		"an expired group":       {&stored, nil, same, Verdict{Progress: stored, Reason: Stored}},
		"other workers beside":   {&stored, byWorker("other", 70), same, Verdict{Progress: stored, Reason: Stored, IsCommitted: true}},
		"an operator's offset":   {&stored, &kadm.Offset{At: 50}, same, anew(Reset, first, 50, 0, Gap{})},
		"a reset with metadata":  {&stored, byWorker("own", 20), same, anew(Reset, first, 20, 0, Gap{})},
		"Java's offset":          {nil, &kadm.Offset{At: 20}, same, anew(Reset, first, 20, 0, Gap{})},
		"other workers before":   {nil, byWorker("other", 20), same, anew(Foreign, first, 20, 0, Gap{causeForeign, 10})},
		"other workers at start": {nil, byWorker("other", 10), same, anew(Foreign, first, 10, 0, Gap{})},
		"a new topic":            {&stored, nil, other, deleted(anew(AtStart, second, 10, 13, recreated))},
		"a reset in a new topic": {&stored, &kadm.Offset{At: 20}, other, anew(Reset, second, 20, 3, recreated)},
		"an older backup":        {&stored, byWorker("own", 30), other, Verdict{Progress: restored, Reason: Restored, Gap: restored.Gap}},
		"a doubtful restore":     {&stored, byWorker("own", 50), other, Verdict{Progress: restored, Reason: Restored, Gap: restored.Gap, NeedsLast: true}},
		"another last record":    {&stored, byWorker("own", 50), replaced, deleted(anew(AtStart, second, 10, 13, recreated))},
		"no record to compare":   {&unproven, byWorker("own", 50), other, deleted(anew(AtStart, second, 10, 13, recreated))},
		"an earlier topic":       {&stored, byWorker("other", 20), other, anew(Stray, second, 20, 0, Gap{})},
		"one that was not read":  {&stored, byWorker("other", 10), other, deleted(anew(AtStart, second, 10, 13, recreated))},
	} {
		offsets := SinkOffsets{map[connect.Partition]Progress{}, map[connect.Partition]kadm.Offset{}}
		if c.stored != nil {
			offsets.stored[p] = *c.stored
		}
		if c.committed != nil {
			offsets.committed[p] = *c.committed
		}
		c.log.Lineage = "new"
		if c.want.Gap == recreated {
			c.want.Progress.Earlier = []Earlier{{first, 50, c.stored.Last}}
		}
		if got := offsets.Decide(p, c.log); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s:\n got %+v\nwant %+v", name, got, c.want)
		}
	}
}

func TestAnUndeletedTopicDoesNotOverwriteALaterTopic(t *testing.T) {
	p, old := connect.Partition{Topic: "t"}, TopicID{1}
	stored := Progress{Next: 3, TopicID: TopicID{2}, Earlier: []Earlier{{TopicID: old, Next: 50}}}
	offsets := SinkOffsets{stored: map[connect.Partition]Progress{p: stored}}
	for end, want := range map[int64]Reason{50: Undeleted, 51: Stray} {
		if v := offsets.Decide(p, Log{Topic: old, End: end}); v.Reason != want || v.Progress.Next != 50 {
			t.Errorf("with the end %d: %+v", end, v)
		}
	}
}
