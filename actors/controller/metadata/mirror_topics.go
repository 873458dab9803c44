package metadata

import (
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// mirrorStoppedMax limits the reason for which a topic is stopped, in bytes.
const mirrorStoppedMax = 4 << 10

// mirroredTopic is one change of a mirror's topic that is being decided.
type mirroredTopic struct {
	*task
	*message.MirrorTopicChange
	mirror *image.Mirror
	// topic is nil before MirrorCreate.
	topic *image.Topic
	// room is how many partitions the request may still create.
	room *int
}

// alterMirrorTopics changes topics of a mirror, each on its own.
func (t *task) alterMirrorTopics(m *message.AlterMirrorTopics) *message.Results {
	mirror, p := t.findMirror(m.Mirror, m.MirrorID)
	if mirror == nil {
		return refusalOf(m, p).(*message.Results)
	}
	answer, room := &message.Results{Problems: make([]message.Problem, len(m.Topics))}, partitionsMax
	var promoted []string
	for i := range m.Topics {
		change := &m.Topics[i]
		answer.Problems[i] = t.attempt(true, func(t *task) message.Problem {
			return mirroredTopic{t, change, mirror, t.image().Topic(change.Name), &room}.decide()
		})
		if change.Op == message.MirrorPromote && answer.Problems[i].Code == message.OK && !slices.Contains(mirror.PromotedTopics, change.Name) {
			promoted = append(promoted, change.Name)
		}
	}
	if len(promoted) > 0 && mirror.State < message.MirrorFailedOver {
		next := mirror.Mirror
		next.Version++
		next.PromotedTopics = slices.Compact(slices.Sorted(slices.Values(append(promoted, next.PromotedTopics...))))
		t.apply(&message.MirrorRecord{Mirror: next})
	}
	t.recheckElections()
	return answer
}

func (t mirroredTopic) decide() message.Problem {
	if p := t.check(); p.Code != message.OK {
		return p
	}
	switch t.Op {
	case message.MirrorCreate:
		return t.create()
	case message.MirrorAdopt, message.MirrorRejoin:
		return t.adopt()
	}
	next := *t.topic.Mirror
	p := message.Problem{}
	switch {
	case next.Promoted && t.Op == message.MirrorPromote:
		if !t.mirror.HasCuts {
			t.collect(raisedEnds(t.topic, t.Partitions)...)
		}
		return p
	case next.Promoted:
		return refuse(message.InvalidUpdateVersion, "The topic %s is promoted.", t.Name)
	case t.Op == message.MirrorFollow:
		p = t.follow(overridesWhileMirrored(next.Settings))
		next.Settings = t.Settings
	case t.Op == message.MirrorStop:
		next.Stopped = t.Stopped
	case t.Op == message.MirrorComplete:
		next.CompleteMillis = max(next.CompleteMillis, t.CompleteMillis)
		next.CaughtUp = true
	case t.Op == message.MirrorStartOver:
		p = t.startOver()
		next.CaughtUp = false
	case t.Op == message.MirrorPromote:
		p = t.promote()
		if t.mirror.State == message.MirrorFailedOver {
			t.markLostSchemas(t.Name)
		}
		next.Promoted = true
		next.Stopped = ""
	default:
		return refuse(message.InvalidRequest, "There is no operation %d on the topic of a mirror.", t.Op)
	}
	t.collect(&message.MirroredTopicRecord{Topic: t.topic.ID, MirroredTopic: next})
	return p
}

func (t mirroredTopic) check() message.Problem {
	begins := t.Op == message.MirrorCreate || t.Op == message.MirrorAdopt || t.Op == message.MirrorRejoin
	switch {
	case t.mirror.State >= message.MirrorFailedOver && t.Op != message.MirrorPromote:
		return refuse(message.PolicyViolation, "The mirror %s has ended.", t.mirror.Name)
	case begins && isInternalTopic(t.Name):
		return refuse(message.InvalidTopicException, "The internal topic %s cannot be mirrored.", t.Name)
	case begins && slices.Contains(t.mirror.PromotedTopics, t.Name):
		return refuse(message.InvalidUpdateVersion, "The topic %s is promoted.", t.Name)
	case t.Op != message.MirrorCreate && (t.topic == nil || t.topic.ID != t.ID):
		return refuse(message.UnknownTopicID, "The topic %s was deleted.", t.Name)
	case !begins && (t.topic.Mirror == nil || t.topic.Mirror.Mirror != t.mirror.Name):
		return refuse(message.InvalidRequest, "The topic %s is not of the mirror %s.", t.Name, t.mirror.Name)
	case len(t.Stopped) > mirrorStoppedMax:
		return refuse(message.InvalidRequest, "The reason has more than %d bytes.", mirrorStoppedMax)
	}
	for _, p := range t.Partitions {
		if p.Index < 0 || p.LeaderEpoch > restoredEpochMax || p.End < 0 || p.End > restoredOffsetMax {
			return refuse(message.InvalidRequest, "No partition %d has the leader epoch %d and the end %d.", p.Index, p.LeaderEpoch, p.End)
		}
	}
	return checkNewConfigs(t.Settings)
}

// overridesWhileMirrored returns those of a copy. A stream becomes one with its promotion, since
// its leader would write to the log and delete from it. Only a stream knows how to compact its log.
func overridesWhileMirrored(source []message.ConfigEntry) image.Overrides {
	own := overridesOf(source)
	if !config.IsStream(own) {
		return own
	}
	maps.DeleteFunc(own, func(name, _ string) bool { return strings.HasPrefix(name, "nats.") })
	own["cleanup.policy"] = "delete"
	return own
}

func (t mirroredTopic) create() message.Problem {
	if p := t.checkTopicName(t.Name); p.Code != message.OK {
		return p
	}
	own := overridesWhileMirrored(t.Settings)
	if err := t.layers().CheckTopic(own, own); err != nil {
		return refuse(message.InvalidConfig, "%s", err)
	}
	placed, p := t.assignReplicas(&message.NewTopic{Partitions: int32(len(t.Partitions)), ReplicationFactor: t.ReplicationFactor}, t.room)
	if p.Code != message.OK {
		return p
	}
	if p := checkCreationLimits(t.task, t.Name, own, placed); p.Code != message.OK {
		return p
	}
	id := t.restoredID(t.SourceID)
	isEmpty := !slices.ContainsFunc(t.Partitions, func(p message.MirrorPosition) bool { return p.End > 0 })
	t.collect(&message.TopicRecord{Name: t.Name, ID: id}, &message.MirroredTopicRecord{Topic: id, MirroredTopic: message.MirroredTopic{
		Mirror: t.mirror.Name, SourceID: t.SourceID, Settings: t.Settings, CompleteMillis: t.Now.UnixMilli(), CaughtUp: isEmpty}})
	t.collectNewPartitions(id, 0, placed)
	t.collect(configChanges(message.Resource{Kind: message.ResourceTopic, Name: t.Name}, nil, own)...)
	return message.Problem{}
}

func (t mirroredTopic) collectNewPartitions(topic message.TopicID, first int, placed [][]message.NodeID) {
	for i, replicas := range placed {
		id := message.PartitionID{Topic: topic, Index: int32(first + i)}
		t.collect(t.newPartition(id, replicas),
			&message.MirroredPartitionRecord{Partition: id, MirroredPartition: message.MirroredPartition{Limited: t.mirror.HasCuts}})
	}
}

// keptByAdoption are beginnings of settings that depend on the cluster. A topic that becomes a copy
// loses all others that its source lacks.
var keptByAdoption = []string{"min.insync.", "remote.", "local.retention.", "leader.replication.",
	"follower.replication.", setting.RegistryState, protocol.DeletionProtection, setting.PartitionsFixed}

// adopt closes an existing topic to producers. The new leader epochs end their appends.
func (t mirroredTopic) adopt() message.Problem {
	switch {
	case t.topic.IsMirrored():
		return refuseWhileMirrored(t.topic)
	case t.topic.Restoring:
		return refuseWhileRestoring(t.topic)
	case len(t.topic.Partitions) > len(t.Partitions):
		return refuse(message.InvalidPartitions, "The topic %s has more partitions than that of the source.", t.Name)
	}
	t.collect(&message.MirroredTopicRecord{Topic: t.topic.ID,
		MirroredTopic: message.MirroredTopic{Mirror: t.mirror.Name, SourceID: t.SourceID, Settings: t.Settings}})
	for i := range t.topic.Partitions {
		end := t.Partitions[i].End
		var tail message.MirrorTail
		if t.Op == message.MirrorRejoin && i < len(t.Tails) {
			tail = t.Tails[i]
		}
		tier, p := rewoundTier(t.topic, int32(i), end, t.Diverged, tail.Tier)
		if p.Code != message.OK {
			return p
		}
		t.collect(tier...)
		next := message.MirroredPartition{Limited: t.mirror.HasCuts, End: end, Stable: end}
		if before := t.topic.Partitions[i].Mirror; before != nil {
			next.Rewind = before.Rewind
		}
		epoch := t.collectNextEpoch(int32(i), 0)
		if t.Diverged {
			next.Rewind = message.Rewind{Cause: message.RewindDiverged, LeaderEpoch: epoch, To: end}
			if tail.AsideFrom > end {
				next.Rewind.AsideFrom = tail.AsideFrom
			}
		}
		t.collectPartition(int32(i), next)
	}
	own := maps.Clone(t.image().Config(message.ResourceTopic, t.Name))
	maps.DeleteFunc(own, func(name, _ string) bool {
		return slices.ContainsFunc(keptByAdoption, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
	return t.follow(own)
}

// follow gives the topic the source's partitions, and the settings that differ from those before.
func (t mirroredTopic) follow(before image.Overrides) message.Problem {
	if p := t.changeSettings(before, overridesWhileMirrored(t.Settings)); p.Code != message.OK {
		return p
	}
	have := len(t.topic.Partitions)
	if len(t.Partitions) <= have {
		return message.Problem{}
	}
	if p := checkGrowthLimits(t.task, t.topic, len(t.Partitions)); p.Code != message.OK {
		return p
	}
	if p := reservePartitions(t.room, len(t.Partitions)-have); p.Code != message.OK {
		return p
	}
	placed, p := t.placeAdded(t.topic, &message.NewPartitions{Count: int32(len(t.Partitions))})
	t.collectNewPartitions(t.topic.ID, have, placed)
	return p
}

// changeSettings applies the difference between two sets of overrides to those of the topic.
func (t mirroredTopic) changeSettings(from, to image.Overrides) message.Problem {
	own := t.image().Config(message.ResourceTopic, t.Name)
	next := own
	for name := range from.All() {
		if _, stays := to[name]; !stays {
			next = next.With(name, nil)
		}
	}
	for name, value := range to.All() {
		if was, had := from[name]; !had || was != value {
			next = next.With(name, &value)
		}
	}
	if maps.Equal(own, next) {
		return message.Problem{}
	}
	if t.endsTiering(t.topic, own, next) || t.endsCopying(own, next) {
		return refuse(message.InvalidConfig, "The source has ended the tiering of %s: end it here too.", t.Name)
	}
	if p := checkOverrideLimits(t.task, t.topic, next); p.Code != message.OK {
		return p
	}
	var entries []message.ConfigEntry
	for name, value := range next.All() {
		entries = append(entries, message.ConfigEntry{Name: name, Value: &value})
	}
	t.collect(configChanges(message.Resource{Kind: message.ResourceTopic, Name: t.Name}, own, next)...)
	return t.checkNewSettings(t.Name, entries, len(t.topic.Partitions))
}

// collectNextEpoch begins a leader epoch of a partition above another one too, and returns it.
func (t mirroredTopic) collectNextEpoch(index, above int32) int32 {
	r := t.topic.Partitions[index].Record(t.topic.PartitionID(index))
	r.LeaderEpoch = max(r.LeaderEpoch, above) + 1
	r.PartitionEpoch++
	t.collect(r)
	return r.LeaderEpoch
}

func (t mirroredTopic) collectPartition(index int32, m message.MirroredPartition) {
	t.collect(&message.MirroredPartitionRecord{Partition: t.topic.PartitionID(index), MirroredPartition: m})
}

func (t mirroredTopic) startOver() message.Problem {
	for _, at := range t.Partitions {
		if p := t.topic.Partition(at.Index); p == nil || p.LeaderEpoch != at.LeaderEpoch {
			return refuse(message.FencedLeaderEpoch, "The partition %d of %s has another leader meanwhile.", at.Index, t.Name)
		}
		t.collect(emptiedTier(t.topic, at.Index)...)
		rewind := message.Rewind{Cause: message.RewindOutdated, LeaderEpoch: t.collectNextEpoch(at.Index, 0)}
		t.collectPartition(at.Index, message.MirroredPartition{Limited: t.mirror.HasCuts, Rewind: rewind})
	}
	return message.Problem{}
}

// promote opens a topic to producers. Clients that come from the source know its leader epochs, and
// would take lower ones for outdated.
func (t mirroredTopic) promote() message.Problem {
	if len(t.Partitions) != len(t.topic.Partitions) {
		return refuse(message.InvalidUpdateVersion, "The topic %s has %d partitions meanwhile.", t.Name, len(t.topic.Partitions))
	}
	for i, at := range t.Partitions {
		next := *t.topic.Partitions[i].Mirror
		next.PromotedEpoch = t.collectNextEpoch(int32(i), at.LeaderEpoch)
		if next.Limited {
			next.Rewind = rewindToCut(next)
		} else {
			next.End = at.End
		}
		next.Limited = false
		t.collectPartition(int32(i), next)
	}
	source := t.topic.Mirror.Settings
	// The next cluster in a chain of mirrors may have closed this copy.
	return t.changeSettings(overridesWhileMirrored(source).With(setting.PromotedTo, new("")), overridesOf(source))
}

// raisedEnds corrects the ends of a promoted topic without cuts, whose copiers could append until
// the promotion.
func raisedEnds(t *image.Topic, ends []message.MirrorPosition) (records []message.MetadataRecord) {
	for _, at := range ends {
		if p := t.Partition(at.Index); p != nil && p.Mirror != nil && at.End > p.Mirror.End {
			next := &message.MirroredPartitionRecord{Partition: t.PartitionID(at.Index), MirroredPartition: *p.Mirror}
			next.End = at.End
			records = append(records, next)
		}
	}
	return records
}

// rewindToCut returns the rewind of a promotion. If no cut has followed an earlier rewind, a
// replica may not have carried that one out, so its cause stays.
func rewindToCut(p message.MirroredPartition) message.Rewind {
	cause := message.RewindToCut
	if p.Rewind.Cause == message.RewindDiverged && p.Rewind.To == p.End {
		cause = message.RewindDiverged
	}
	return message.Rewind{Cause: cause, LeaderEpoch: p.PromotedEpoch, To: p.End}
}
