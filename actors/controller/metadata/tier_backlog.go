package metadata

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// A tier that is enabled again begins at the start of its leader's log. The other replicas may
// begin anywhere up to the end of the former tier, so any replica may have the only copy of this
// backlog. A reassignment therefore removes no in-sync replica until the uploads have passed it.

// backlogEnd returns where the former tier ended; 0 if there was none. After an unclean election
// or a rewind, the log may never reach that offset again.
func backlogEnd(p *image.Partition) int64 {
	if p.FormerTier == nil || p.FormerTier.LeaderEpoch < p.HistoryEpoch() {
		return 0
	}
	return p.FormerTier.End
}

// noteFormerTier remembers the end of a tier that is about to be given up.
func noteFormerTier(t *task, id message.PartitionID, p *image.Partition) {
	if p.Tier.HasRecords() && t.image().Level() >= message.Level8 {
		former := message.FormerTier{End: max(p.Tier.End, backlogEnd(p)), LeaderEpoch: p.LeaderEpoch}
		t.collect(&message.FormerTierRecord{Partition: id, FormerTier: former})
	}
}

// awaitsBacklog reports whether the reassignment must not remove its replicas yet. It does not wait
// for one that is out of sync: uploads wait for such a replica until it is removed.
func awaitsBacklog(r *partitionChange) bool {
	if tier := r.was.Tier; !tier.HasRecords() || tier.End >= backlogEnd(r.was) {
		return false
	}
	own := r.image().Config(message.ResourceTopic, r.topic.Name)
	return len(intersect(r.next.Removing, r.next.ISR)) > 0 && setting.TopicFrom(own, r.layers()).Remote.Copy
}

func mayAwaitBacklog(p *image.Partition) bool { return p.FormerTier != nil && len(p.Removing) > 0 }

// completeAfterUpload ends the reassignment of a partition if it has only waited for uploads.
func completeAfterUpload(t *task, id message.PartitionID) {
	topic, p := t.image().Partition(id)
	if !mayAwaitBacklog(p) {
		return
	}
	if r := t.newPartitionChange(topic, id.Index); r.complete() {
		t.apply(r.next)
	}
}

// completeAfterSettings does so for all partitions, if the task may have ended a topic's uploads.
func completeAfterSettings(t *task) {
	mayEndUploads := func(r message.MetadataRecord) bool {
		c, ok := r.(*message.ConfigRecord)
		return ok && (c.Key == "remote.storage.enable" || c.Key == "remote.log.copy.disable")
	}
	if slices.ContainsFunc(t.records, mayEndUploads) {
		t.changePartitions(mayAwaitBacklog, func(*partitionChange) {})
	}
}
