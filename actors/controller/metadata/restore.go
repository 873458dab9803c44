package metadata

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// A topic that is being restored has settings under which its log only grows, and under which
// neither a stream nor the schema registry uses it. It gets its own when the restore is finished.
var (
	settingsWhileRestoring = map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1",
		"durability": "fsync", "unclean.leader.election.enable": "false"}
	keptWhileRestoring = []string{"min.insync.replicas", "segment.bytes", "segment.ms", "index.interval.bytes",
		"remote.storage.enable", "local.retention.ms", "local.retention.bytes"}
)

// The limits on what a backup claims leave room for the numbers to rise.
const (
	restoredEpochMax      = 1 << 30
	restoredOffsetMax     = 1 << 62
	restoredProducerIDMax = 1 << 60
	restoreSourceMax      = 1 << 10
)

// beginRestore creates topics for a restore, each on its own.
//
// The backup's cluster has gone on after the backup, and its clients may still run. So leader
// epochs and producer ids skip as many numbers as in a recovery.
func (t *task) beginRestore(m *message.BeginRestore) *message.Results {
	if m.NextProducerID < 0 || m.NextProducerID > restoredProducerIDMax {
		return refusalOf(m, refuse(message.InvalidRequest, "No cluster has the next producer id %d.", m.NextProducerID)).(*message.Results)
	}
	answer, room := &message.Results{Problems: make([]message.Problem, len(m.Topics))}, partitionsMax
	for i := range m.Topics {
		answer.Problems[i] = t.attempt(!m.ValidateOnly, func(t *task) message.Problem { return t.createRestored(&m.Topics[i], &room) })
	}
	if next := m.NextProducerID + image.RecoveryProducerIDStep; len(t.records) > 0 && next > t.image().NextProducerID() {
		t.apply(&message.ProducerIDsRecord{Next: next})
	}
	return answer
}

func (t *task) createRestored(r *message.RestoredTopic, room *int) message.Problem {
	if p := checkRestored(r); p.Code != message.OK {
		return p
	}
	existing := t.image().Topic(r.Name)
	if existing != nil && existing.RestoredFrom == r.Source {
		if !existing.Restoring {
			return message.Problem{}
		}
		return t.checkFinalSettings(existing, r)
	}
	if p := t.checkTopicName(r.Name); p.Code != message.OK {
		return p
	}
	if p := t.checkNewSettings(r.Name, r.Configs, len(r.Partitions)); p.Code != message.OK {
		return p
	}
	own := overridesOf(r.Configs)
	if !setting.AsksForTiering(own) && slices.ContainsFunc(r.Partitions, func(p message.RestoredPartition) bool { return p.Tier.HasRecords() }) {
		return refuse(message.InvalidConfig, "Only a tiered topic can take over objects.")
	}
	placed, p := t.assignReplicas(&message.NewTopic{Partitions: int32(len(r.Partitions)), ReplicationFactor: r.ReplicationFactor}, room)
	if p.Code != message.OK {
		return p
	}
	if p := checkCreationLimits(t, r.Name, own, placed); p.Code != message.OK {
		return p
	}
	id := t.restoredID(r.ID)
	t.collect(&message.TopicRecord{Name: r.Name, ID: id}, &message.RestoreRecord{Topic: id, Source: r.Source, Restoring: true})
	for i, replicas := range placed {
		t.collectRestoredPartition(message.PartitionID{Topic: id, Index: int32(i)}, replicas, r.Partitions[i])
	}
	of := message.Resource{Kind: message.ResourceTopic, Name: r.Name}
	t.collect(configChanges(of, nil, overridesWhileRestoring(own))...)
	return message.Problem{}
}

// checkRestored refuses what no backup has.
func checkRestored(r *message.RestoredTopic) message.Problem {
	switch {
	case r.Source == "" || len(r.Source) > restoreSourceMax:
		return refuse(message.InvalidRequest, "The source of a restore must have 1 to %d bytes.", restoreSourceMax)
	case isInternalTopic(r.Name):
		return refuse(message.InvalidTopicException, "The internal topic %s cannot be restored.", r.Name)
	}
	for i, p := range r.Partitions {
		if p.LeaderEpoch < 0 || p.LeaderEpoch > restoredEpochMax || p.Tier.LastEpoch > p.LeaderEpoch {
			return refuse(message.InvalidRequest, "Partition %d cannot have the leader epoch %d.", i, p.LeaderEpoch)
		}
		if p.Tier.Start < 0 || p.Tier.End < p.Tier.Start || p.Tier.End > restoredOffsetMax {
			return refuse(message.InvalidRequest, "Partition %d cannot have the offsets from %d to %d.", i, p.Tier.Start, p.Tier.End)
		}
	}
	return message.Problem{}
}

// restoredID returns the id of a restored topic. Offsets of connectors and positions of JetStream's
// sources name the old one. It is not used twice in a cluster, since a node may have files of it.
func (t *task) restoredID(old message.TopicID) message.TopicID {
	img := t.image()
	if old.IsZero() || img.StoredTopicByAnyID(old) != nil || img.Recoveries() > 0 {
		return t.newUUID()
	}
	for removed := range img.RemovedTopics() {
		if removed == old {
			return t.newUUID()
		}
	}
	return old
}

func (t *task) collectRestoredPartition(id message.PartitionID, replicas []message.NodeID, from message.RestoredPartition) {
	record := t.newPartition(id, replicas)
	record.LeaderEpoch = max(record.LeaderEpoch, from.LeaderEpoch+image.RecoveryEpochStep)
	record.Unclean = nil // no node has another history of this id
	t.collect(record)
	if tier := from.Tier; tier.End > 0 {
		tier.Version = 1
		t.collect(&message.TierRecord{Partition: id, Tier: tier})
	}
}

func overridesWhileRestoring(own map[string]string) (o image.Overrides) {
	for name, value := range image.Overrides(settingsWhileRestoring).All() {
		o = o.With(name, &value)
	}
	for _, name := range keptWhileRestoring {
		if value, ok := own[name]; ok {
			o = o.With(name, &value)
		}
	}
	return o
}

// finishRestore gives restored topics their settings and opens them, each on its own. The sender
// has seen that their logs are complete.
func (t *task) finishRestore(m *message.FinishRestore) *message.Results {
	answer := &message.Results{Problems: make([]message.Problem, len(m.Topics))}
	for i := range m.Topics {
		answer.Problems[i] = t.attempt(true, func(t *task) message.Problem { return t.openRestored(&m.Topics[i]) })
	}
	t.recheckElections()
	return answer
}

func (t *task) openRestored(r *message.RestoredTopic) message.Problem {
	topic := t.image().Topic(r.Name)
	switch {
	case topic == nil || topic.RestoredFrom == "" || topic.RestoredFrom != r.Source:
		return refuse(message.UnknownTopicOrPartition, "The topic %s was deleted while it was being restored.", r.Name)
	case !topic.Restoring:
		return message.Problem{}
	}
	if p := t.checkFinalSettings(topic, r); p.Code != message.OK {
		return p
	}
	of := message.Resource{Kind: message.ResourceTopic, Name: r.Name}
	t.collect(configChanges(of, t.image().Config(of.Kind, of.Name), overridesOf(r.Configs))...)
	t.markLostSchemas(r.Name)
	t.collect(&message.RestoreRecord{Topic: topic.ID, Source: r.Source})
	return message.Problem{}
}

// checkFinalSettings refuses the settings with which a restore would end. Another topic may have
// taken their subjects meanwhile, and a resumed restore may have other ones.
func (t *task) checkFinalSettings(topic *image.Topic, r *message.RestoredTopic) message.Problem {
	if p := t.checkNewSettings(r.Name, r.Configs, len(topic.Partitions)); p.Code != message.OK {
		return p
	}
	if t.endsTiering(topic, t.image().Config(message.ResourceTopic, r.Name), overridesOf(r.Configs)) {
		return refuse(message.InvalidConfig, "The restore of %s has begun with remote.storage.enable=true, and must end with it.", r.Name)
	}
	return checkOverrideLimits(t, topic, overridesOf(r.Configs))
}

// refuseWhileRestoring refuses a change of a topic that is being restored.
func refuseWhileRestoring(topic *image.Topic) message.Problem {
	if !topic.Restoring {
		return message.Problem{}
	}
	return refuse(message.PolicyViolation, "The topic %s is being restored: finish `troupe restore` first, or delete the topic.", topic.Name)
}
