package metadata

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// change returns one for a topic whose partitions have some ends, and their present leader epochs.
func (c mirrorCluster) change(op message.MirrorTopicOp, name string, ends ...int64) message.MirrorTopicChange {
	change, topic := message.MirrorTopicChange{Op: op, Name: name, SourceID: message.TopicID{7}, ReplicationFactor: -1}, c.image.Topic(name)
	if topic != nil {
		change.ID = topic.ID
	}
	for i, end := range ends {
		at := message.MirrorPosition{Index: int32(i), End: end}
		if topic != nil && i < len(topic.Partitions) {
			at.LeaderEpoch = topic.Partitions[i].LeaderEpoch
		}
		change.Partitions = append(change.Partitions, at)
	}
	return change
}

// alter asks for a change, with the source's settings as NAME=VALUE.
func (c mirrorCluster) alter(want message.Code, change message.MirrorTopicChange, settings ...string) {
	c.t.Helper()
	change.Settings = append(change.Settings, restored("", settings...).Configs...)
	c.decide(want, &message.AlterMirrorTopics{Mirror: "m", MirrorID: message.TopicID{1}, Topics: []message.MirrorTopicChange{change}})
}

func (c mirrorCluster) wantSettings(name string, want ...string) {
	c.t.Helper()
	if got := c.image.Config(message.ResourceTopic, name); !maps.Equal(got, overridesOf(restored("", want...).Configs)) {
		c.t.Errorf("%s has the settings %v, want %v", name, got, want)
	}
}

func (c mirrorCluster) wantPartition(name string, index int, want message.MirroredPartition) {
	c.t.Helper()
	if got := c.image.Topic(name).Partitions[index].Mirror; *got != want {
		c.t.Errorf("partition %d of %s has %+v, want %+v", index, name, *got, want)
	}
}

func (c mirrorCluster) upload(name string, end int64) {
	c.image, _, _ = c.image.Apply(c.image.Index+1, &message.TierRecord{Partition: c.image.Topic(name).PartitionID(0), Tier: logview.Tier{End: end}})
}

func TestACopyHasTheSourcesIDIfThatIsFree(t *testing.T) {
	c := newMirrorCluster(t, false)
	c.alter(message.OK, c.change(message.MirrorCreate, "t", 0, 0))
	if topic := c.image.Topic("t"); topic.ID != (message.TopicID{7}) || !topic.IsMirrored() || !topic.Mirror.CaughtUp || len(topic.Partitions) != 2 {
		t.Errorf("the copy of an empty topic is %+v with %+v", topic, topic.Mirror)
	}
	c.remove("t")
	c.alter(message.OK, c.change(message.MirrorCreate, "t", 0, 1))
	if topic := c.image.Topic("t"); topic.ID == (message.TopicID{7}) || topic.Mirror.CaughtUp {
		t.Errorf("the second copy is %+v with %+v", topic, topic.Mirror)
	}
}

func TestWhichChangesOfACopyAreRefused(t *testing.T) {
	c := newMirrorCluster(t, false)
	c.set("own")
	c.alter(message.OK, c.change(message.MirrorCreate, "t", 0))
	c.alter(message.TopicAlreadyExists, c.change(message.MirrorCreate, "own", 0))
	c.alter(message.InvalidTopicException, c.change(message.MirrorCreate, message.OffsetsTopic, 0))
	c.alter(message.InvalidTopicException, c.change(message.MirrorCreate, "../a", 0))
	c.alter(message.InvalidPartitions, c.change(message.MirrorCreate, "new"))
	c.alter(message.InvalidConfig, c.change(message.MirrorCreate, "new", 0), "retention.ms=soon")
	c.alter(message.InvalidRequest, c.change(message.MirrorCreate, "new", -1))
	c.alter(message.InvalidRequest, c.change(message.MirrorStartOver, "own", 0))
	c.alter(message.InvalidRequest, c.change(99, "t"))
	c.alter(message.UnknownTopicID, c.change(message.MirrorPromote, "missing", 0))
	c.alter(message.PolicyViolation, c.change(message.MirrorAdopt, "t", 0))
	c.alter(message.InvalidUpdateVersion, c.change(message.MirrorPromote, "t", 0, 0))
	for want, edit := range map[message.Code]func(*message.MirrorTopicChange){
		message.UnknownTopicID: func(q *message.MirrorTopicChange) { q.ID = message.TopicID{9} },
		message.InvalidRequest: func(q *message.MirrorTopicChange) { q.Partitions[0].LeaderEpoch = 1<<31 - 1 },
		message.InvalidConfig:  func(q *message.MirrorTopicChange) { q.Settings = []message.ConfigEntry{{Name: "retention.ms"}} },
	} {
		change := c.change(message.MirrorPromote, "t", 0)
		edit(&change)
		c.alter(want, change)
	}
	c.decide(message.PolicyViolation, &message.CreatePartitions{Topics: []message.NewPartitions{{Name: "t", Count: 2}}})

	both := []message.MirrorTopicChange{c.change(message.MirrorCreate, "own", 0), c.change(message.MirrorCreate, "new", 0)}
	results := c.ask(&message.AlterMirrorTopics{Mirror: "m", MirrorID: message.TopicID{1}, Topics: both}).(*message.Results)
	expectCodes(t, results, message.TopicAlreadyExists, message.OK)
}

func TestSettingsAndPartitionsAreFollowedByDifference(t *testing.T) {
	c := newMirrorCluster(t, true)
	c.alter(message.OK, c.change(message.MirrorCreate, "t", 0), "retention.ms=1", "segment.ms=2", "retention.bytes=3")
	c.set("t", "retention.ms=10", "segment.ms=20", "flush.ms=40")
	c.alter(message.OK, c.change(message.MirrorFollow, "t", 0, 0), "retention.ms=1", "segment.ms=5")
	c.wantSettings("t", "retention.ms=10", "segment.ms=5", "flush.ms=40")
	c.wantPartition("t", 1, message.MirroredPartition{Limited: true})
}

func TestACopyIsStoppedCompletedAndStartedOver(t *testing.T) {
	c := newMirrorCluster(t, true)
	c.alter(message.OK, c.change(message.MirrorCreate, "t", 9, 9))
	c.decide(message.OK, c.cut("t", 5, 5))
	for _, millis := range []int64{200, 100} {
		complete := c.change(message.MirrorComplete, "t")
		complete.CompleteMillis = millis
		c.alter(message.OK, complete)
	}
	stop := c.change(message.MirrorStop, "t")
	stop.Stopped = "why"
	c.alter(message.OK, stop)
	if m := c.image.Topic("t").Mirror; m.CompleteMillis != 200 || !m.CaughtUp || m.Stopped != "why" {
		t.Errorf("the copy is %+v", m)
	}
	stop.Stopped = strings.Repeat("x", mirrorStoppedMax+1)
	c.alter(message.InvalidRequest, stop)

	over := c.change(message.MirrorStartOver, "t", 0)
	c.alter(message.OK, over)
	c.alter(message.FencedLeaderEpoch, over)
	c.wantPartition("t", 0, message.MirroredPartition{Limited: true, Rewind: message.Rewind{Cause: message.RewindOutdated, LeaderEpoch: 1}})
	c.wantPartition("t", 1, message.MirroredPartition{Limited: true, Stable: 5, End: 5})
	if c.image.Topic("t").Mirror.CaughtUp {
		t.Error("an emptied copy has caught up")
	}
	c.upload("t", 3)
	c.alter(message.OK, c.change(message.MirrorStartOver, "t", 0))
	if tier := *c.image.Topic("t").Partitions[0].Tier; tier != (logview.Tier{Version: 1, LastEpoch: -1}) {
		t.Errorf("an emptied copy has the tier %+v", tier)
	}
}

func TestAPromotionIsFinalAndAboveTheSourcesEpochs(t *testing.T) {
	c := newMirrorCluster(t, false)
	c.alter(message.OK, c.change(message.MirrorCreate, "t", 9))
	promote := c.change(message.MirrorPromote, "t", 12)
	promote.Partitions[0].LeaderEpoch = 40
	c.alter(message.OK, promote)
	c.wantPartition("t", 0, message.MirroredPartition{End: 12, PromotedEpoch: 41})
	before := c.image
	if c.alter(message.OK, promote); c.image != before {
		t.Error("a second promotion changes the metadata")
	}
	topic := c.image.Topic("t")
	if topic.IsMirrored() || topic.Partitions[0].LeaderEpoch != 41 || !slices.Equal(c.image.Mirror("m").PromotedTopics, []string{"t"}) {
		t.Errorf("the topic is %+v", topic)
	}
	for _, op := range []message.MirrorTopicOp{message.MirrorAdopt, message.MirrorFollow, message.MirrorStop, message.MirrorStartOver} {
		c.alter(message.InvalidUpdateVersion, c.change(op, "t", 0))
	}
	c.decide(message.OK, &message.CreatePartitions{Topics: []message.NewPartitions{{Name: "t", Count: 2}}})
	c.remove("t")
	c.alter(message.InvalidUpdateVersion, c.change(message.MirrorCreate, "t", 0))
	c.update(message.OK, toState(message.MirrorPromoted))
}

func TestACopyBecomesAStreamWithItsPromotion(t *testing.T) {
	c, source := newMirrorCluster(t, true), []string{"cleanup.policy=compact", "nats.subjects=pay.>", "segment.ms=9"}
	c.alter(message.OK, c.change(message.MirrorCreate, "pay", 0), source...)
	c.wantSettings("pay", "cleanup.policy=delete", "segment.ms=9")
	c.decide(message.PolicyViolation, &message.AlterConfigs{Resources: []message.AlterResource{{
		Resource: message.Resource{Kind: message.ResourceTopic, Name: "pay"}, Ops: []message.ConfigOp{{Name: "nats.subjects", Value: new("a")}}}}})
	c.set("thief", "nats.subjects=pay.a")
	c.alter(message.InvalidConfig, c.change(message.MirrorPromote, "pay", 0))
	c.remove("thief")
	c.alter(message.OK, c.change(message.MirrorPromote, "pay", 0))
	c.wantSettings("pay", source...)
}

// M8.
func TestAFailbackRewindsAnExistingTopic(t *testing.T) {
	c := newMirrorCluster(t, true)
	c.set("pay", "nats.subjects=old.>", "retention.ms=4", "min.insync.replicas=1")
	c.upload("pay", 6)
	c.alter(message.InvalidPartitions, c.change(message.MirrorAdopt, "pay"))
	c.alter(message.InvalidUpdateVersion, c.change(message.MirrorAdopt, "pay", 5))
	adopt := c.change(message.MirrorAdopt, "pay", 8, 0)
	adopt.Diverged = true
	c.alter(message.OK, adopt, "nats.subjects=pay.>")
	rewind := message.Rewind{Cause: message.RewindDiverged, LeaderEpoch: 1, To: 8}
	c.wantPartition("pay", 0, message.MirroredPartition{Limited: true, Stable: 8, End: 8, Rewind: rewind})
	c.wantPartition("pay", 1, message.MirroredPartition{Limited: true})
	c.wantSettings("pay", "cleanup.policy=delete", "min.insync.replicas=1")

	// No cut has followed, so a replica may still have compacted with the tail.
	c.alter(message.OK, c.change(message.MirrorPromote, "pay", 0, 0))
	rewind.LeaderEpoch = 2
	c.wantPartition("pay", 0, message.MirroredPartition{Stable: 8, End: 8, Rewind: rewind, PromotedEpoch: 2})
	c.wantSettings("pay", "nats.subjects=pay.>", "min.insync.replicas=1")

	c.update(message.OK, func(q *message.SetMirror) { q.Remove = true })
	c.decide(message.OK, &message.SetMirror{Mirror: firstVersion("m")})
	c.alter(message.OK, c.change(message.MirrorAdopt, "pay", 20, 0))
	c.wantPartition("pay", 0, message.MirroredPartition{Stable: 20, End: 20, Rewind: rewind})
}
