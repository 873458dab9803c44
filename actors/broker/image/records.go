package image

import "github.com/troupe-broker/troupe/actors/message"

// Records returns records that make an equal image when they are applied to Empty at the image's
// index. Snapshots are written this way.
func (i *Image) Records() []message.MetadataRecord {
	records := make([]message.MetadataRecord, 0, 8+i.brokers.Len()+i.removed.Len()+i.configs.Len()+i.topics.Len()+i.partitions)
	if i.Cluster != "" {
		records = append(records, &message.ClusterRecord{ID: i.Cluster})
	}
	for _, f := range i.Features() {
		records = append(records, &message.FeatureRecord{Name: f.Name, Level: f.Level})
	}
	for b := range i.Brokers() {
		records = append(records, &message.BrokerRecord{Node: b.ID, Epoch: b.Epoch, Incarnation: b.Incarnation,
			Rack: b.Rack, Fenced: b.Fenced, Endpoints: b.Endpoints})
		if !b.Directory.IsZero() {
			records = append(records, &message.DirectoryRecord{Node: b.ID, Epoch: b.Epoch, Directory: b.Directory})
		}
		if b.Probation != (message.Probation{}) {
			records = append(records, &message.ProbationRecord{Node: b.ID, Probation: b.Probation})
		}
		if b.Draining {
			records = append(records, &message.DrainRecord{Node: b.ID, Epoch: b.Epoch, Draining: true})
		}
	}
	for t := range i.StoredTopics() {
		records = t.records(records)
	}
	records = i.mirrorRecords(records)
	records = i.configRecords(records)
	records = i.securityRecords(records)
	for id := range i.RemovedTopics() {
		records = append(records, &message.TopicRemoved{ID: id})
	}
	if i.deletionClock != 0 {
		records = append(records, &message.DeletionClockRecord{Millis: i.deletionClock})
	}
	if i.nextProducerID != 0 {
		records = append(records, &message.ProducerIDsRecord{Next: i.nextProducerID})
	}
	if i.nextNodeID != 0 {
		records = append(records, &message.NodeIDsRecord{Next: i.nextNodeID})
	}
	return records
}

func (t *Topic) records(to []message.MetadataRecord) []message.MetadataRecord {
	to = append(to, &message.TopicRecord{Name: t.Name, ID: t.ID, Internal: t.Internal})
	if len(t.Deletions) > 0 {
		to = append(to, &message.TopicNameRecord{ID: t.ID, Name: t.Name, Deletions: t.Deletions})
	}
	if t.IsShortLived {
		to = append(to, &message.ShortLivedRecord{ID: t.ID})
	}
	if t.AwaitsReplicas {
		to = append(to, &message.AwaitsReplicasRecord{ID: t.ID, IsSet: true})
	}
	if t.IDName != "" {
		to = append(to, &message.IDNameRecord{ID: t.ID, Name: t.IDName})
	}
	if t.RestoredFrom != "" {
		to = append(to, &message.RestoreRecord{Topic: t.ID, Source: t.RestoredFrom, Restoring: t.Restoring})
	}
	if t.Mirror != nil {
		to = append(to, &message.MirroredTopicRecord{Topic: t.ID, MirroredTopic: *t.Mirror})
	}
	for n := range t.Partitions {
		p, id := &t.Partitions[n], t.PartitionID(int32(n))
		to = append(to, p.Record(id))
		if p.Tier != nil {
			to = append(to, &message.TierRecord{Partition: id, Tier: *p.Tier})
		}
		if p.FormerTier != nil {
			to = append(to, &message.FormerTierRecord{Partition: id, FormerTier: *p.FormerTier})
		}
		if p.Mirror != nil {
			to = append(to, &message.MirroredPartitionRecord{Partition: id, MirroredPartition: *p.Mirror})
		}
	}
	return to
}

// Record returns the partition's record.
func (p *Partition) Record(id message.PartitionID) *message.PartitionRecord {
	return &message.PartitionRecord{
		Partition: id, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
		Replicas: p.Replicas, ISR: p.ISR, ELR: p.ELR, LastKnownELR: p.LastKnownELR, Adding: p.Adding, Removing: p.Removing,
		Unclean: p.Unclean, Emptied: p.Emptied, Placement: p.Placement,
	}
}

func (i *Image) configRecords(to []message.MetadataRecord) []message.MetadataRecord {
	i.configs.Ascend("", func(key string, o Overrides) bool {
		resource := message.Resource{Kind: message.ResourceKind(key[0]), Name: key[1:]}
		for name, value := range o.All() {
			to = append(to, &message.ConfigRecord{Resource: resource, Key: name, Value: &value})
		}
		return true
	})
	return to
}
