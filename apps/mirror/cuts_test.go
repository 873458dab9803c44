package mirror

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// judgedCut has the copy "t", whose cut is at 10 and whose log ends at 20, and a cut at 15.
type judgedCut struct {
	topic  message.MirroredTopic
	report mirroring.Progress
	cut    []mirroring.CutTopic
	at     *mirroring.CutPartition
}

// M7.
func TestWhichCutsTheCopiesHaveReached(t *testing.T) {
	id := message.PartitionID{Topic: message.TopicID{1}}
	other := func(name string) func(*judgedCut) {
		return func(c *judgedCut) { c.cut = append(c.cut, mirroring.CutTopic{Name: name}) }
	}
	for name, one := range map[string]struct {
		change func(*judgedCut)
		want   verdict
		moves  bool
	}{
		"copied":             {func(*judgedCut) {}, reached, true},
		"not copied":         {func(c *judgedCut) { c.report.End = 14 }, ahead, false},
		"not compared":       {func(c *judgedCut) { c.report.Confirmed = false }, ahead, false},
		"not reported":       {func(c *judgedCut) { c.report.Partition.Index++ }, ahead, false},
		"gaps are unknown":   {func(c *judgedCut) { c.report.LowestCut = -1 }, ahead, false},
		"below a compaction": {func(c *judgedCut) { c.report.LowestCut = 16 }, void, false},
		"with a hole":        {func(c *judgedCut) { c.report.Skipped = []mirroring.Range{{To: 13}} }, void, false},
		"without a leader":   {func(c *judgedCut) { c.cut[0].LacksLeader = true }, void, false},
		"hidden states":      {func(c *judgedCut) { c.cut[0].HidesStates = true }, void, false},
		"below the last cut": {func(c *judgedCut) { c.at.End = 9 }, void, false},
		"unchanged":          {func(c *judgedCut) { c.at.End = 10 }, reached, false},
		"emptied by a rewind": {func(c *judgedCut) {
			c.at.End = 10
			c.report.End = 4
		}, ahead, false},
		"only the start moves":     {func(c *judgedCut) { *c.at = mirroring.CutPartition{Start: 3, End: 10} }, reached, true},
		"stopped":                  {func(c *judgedCut) { c.topic.Stopped = "why" }, reached, false},
		"promoted":                 {func(c *judgedCut) { c.topic.Promoted = true }, reached, false},
		"recreated":                {func(c *judgedCut) { c.cut[0].ID = message.TopicID{2} }, reached, false},
		"a new partition":          {func(c *judgedCut) { c.cut[0].Partitions = make([]mirroring.CutPartition, 2) }, lacksTopic, false},
		"a new topic":              {other("new"), lacksTopic, true},
		"an excluded topic":        {other("excluded"), reached, true},
		"a topic with a conflict":  {other("conflict"), reached, true},
		"promoted and now deleted": {other("promoted"), reached, true},
	} {
		c := judgedCut{topic: message.MirroredTopic{Mirror: "m"}, report: mirroring.Progress{Partition: id, End: 20, Confirmed: true},
			cut: []mirroring.CutTopic{{Name: "t", Partitions: []mirroring.CutPartition{{End: 15}}}}}
		c.at = &c.cut[0].Partitions[0]
		one.change(&c)
		img, _, err := image.Empty().Apply(1, &message.MirrorRecord{Mirror: message.Mirror{Name: "m", PromotedTopics: []string{"promoted"}}},
			&message.TopicRecord{Name: "t", ID: id.Topic}, &message.PartitionRecord{Partition: id, Replicas: []message.NodeID{1}},
			&message.MirroredTopicRecord{Topic: id.Topic, MirroredTopic: c.topic}, &message.MirroredPartitionRecord{Partition: id,
				MirroredPartition: message.MirroredPartition{Limited: true, End: 10, Rewind: message.Rewind{LeaderEpoch: 4}}})
		if err != nil {
			t.Fatal(err)
		}
		l := &link{definition: &definition{name: "m"}}
		l.ExcludeTopics = []string{"excluded"}
		judge := cutJudge{link: l, img: img, m: img.Mirror("m"), conflicts: map[string]conflict{"conflict": {}},
			progress: progress{c.report.Partition: c.report}}
		var want []message.CutPartition
		if one.moves {
			want = append(want, message.CutPartition{Partition: id, Start: c.at.Start, End: c.at.End, RewindEpoch: 4})
		}
		moves, _ := judge.decideTopic(c.cut[0])
		if v := judge.decide(&mirroring.Cut{Topics: c.cut}); v != one.want || !slices.Equal(moves, want) {
			t.Errorf("%s: the verdict is %d with %+v, want %d with %+v", name, v, moves, one.want, want)
		}
	}
}
