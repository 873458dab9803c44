package sim

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
)

// The seeds with backlogs are firstBacklogSeed and every backlogSeedStride-th after it.
const firstBacklogSeed, backlogSeedStride = firstTierSeed + tierSeedStride, 16 * tierSeedStride

// addBacklogs has replicas move while tiering is switched off and on. The disks keep all records,
// and small objects make their upload slow.
func (s *Scenario) addBacklogs() {
	if s.Seed%backlogSeedStride != firstBacklogSeed || s.nodes() == 1 {
		return
	}
	s.Broker["remote.storage.object.bytes"] = "1"
	topic := &s.Topics[0]
	topic.Replicas = min(topic.Replicas, s.nodes()-1)
	delete(topic.Configs, "retention.bytes")
	delete(topic.Configs, "local.retention.ms")
	topic.Configs["local.retention.bytes"] = "-2"
	s.Clients = slices.DeleteFunc(s.Clients, func(c workload.Spec) bool {
		return c.Kind == workload.Operator || c.Kind == workload.TierSwitcher
	})
	s.Clients = append(s.Clients,
		workload.Spec{Name: "switcher-0", Kind: workload.TierSwitcher, PaceMillis: s.Millis / 20, PatienceMillis: 1000},
		workload.Spec{Name: "operator", Kind: workload.Operator, PaceMillis: s.Millis / 50, PatienceMillis: 1000})
}

// checkBacklogs compares the partitions of the newest image with those of an earlier one.
func (k *tierChecker) checkBacklogs(before *image.Image) {
	for topic := range k.image.StoredTopics() {
		isCopied := copies(k.image.Config(message.ResourceTopic, topic.Name)) &&
			copies(before.Config(message.ResourceTopic, topic.Name))
		for i := range topic.Partitions {
			id, p := topic.PartitionID(int32(i)), &topic.Partitions[i]
			_, was := before.Partition(id)
			switch {
			case was == nil:
			case p.HistoryEpoch() != was.HistoryEpoch(), before.Level() < message.Level8:
				delete(k.uploadedTo, id)
			case isCopied && hasReplacedLeader(was, p) && k.hasBacklog(id, was, p):
				k.trial.history.Fail(check.BacklogStays, "%s/%d has lost node %d, and is uploaded up to %d of %d.",
					topic.Name, i, was.Leader, p.Tier.End, k.uploadedTo[id])
			case p.Tier.HasRecords():
				k.uploadedTo[id] = max(k.uploadedTo[id], p.Tier.End)
			}
		}
	}
}

func (k *tierChecker) hasBacklog(id message.PartitionID, was, p *image.Partition) bool {
	return p.Tier.HasRecords() && p.Tier == was.Tier && p.Tier.End < k.uploadedTo[id]
}

// hasReplacedLeader reports whether one change has brought a new replica in sync and removed the
// leader. That leader was in sync for certain.
func hasReplacedLeader(was, p *image.Partition) bool {
	hasJoined := func(n message.NodeID) bool { return p.InSync(n) && !was.InSync(n) }
	isRemoved := slices.Contains(was.Removing, was.Leader) && !slices.Contains(p.Replicas, was.Leader)
	return p.PartitionEpoch == was.PartitionEpoch+1 && isRemoved && slices.ContainsFunc(was.Adding, hasJoined)
}
