package metadata

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// createPartitions raises the partition counts of topics, each on its own (S105).
func (t *task) createPartitions(m *message.CreatePartitions) *message.Results {
	answer := &message.Results{Problems: make([]message.Problem, len(m.Topics))}
	count, room := map[string]int{}, partitionsMax
	for i := range m.Topics {
		count[m.Topics[i].Name]++
	}
	for i := range m.Topics {
		more := &m.Topics[i]
		answer.Problems[i] = t.attempt(!m.ValidateOnly, func(t *task) message.Problem {
			if count[more.Name] > 1 {
				return refuse(message.InvalidRequest, "Duplicate topic name.")
			}
			return t.addPartitions(more, &room)
		})
	}
	return answer
}

func (t *task) addPartitions(m *message.NewPartitions, room *int) message.Problem {
	topic := t.image().Topic(m.Name)
	if topic == nil {
		return refuse(message.UnknownTopicOrPartition, "This server does not host this topic-partition.")
	}
	// Nobody has asked for a rack repair, so it must not make a request fail.
	if slices.ContainsFunc(topic.Partitions, func(p image.Partition) bool { return p.Reassigning() && p.Placement != message.MovingForRepair }) {
		return refuse(message.ReassignmentInProgress, "A partition reassignment is in progress for the topic %s.", m.Name)
	}
	have := int32(len(topic.Partitions))
	switch {
	case m.Count == have:
		return refuse(message.InvalidPartitions, "Topic already has %d partition(s).", have)
	case m.Count < have:
		return refuse(message.InvalidPartitions, "The topic %s currently has %d partition(s); %d would not be an increase.", m.Name, have, m.Count)
	}
	if p := cmp.Or(refuseWhileRestoring(topic), refuseWhileMirrored(topic)); p.Code != message.OK {
		return p
	}
	if p := t.checkStreamGrowth(topic); p.Code != message.OK {
		return p
	}
	if topic.Internal {
		return refuse(message.InvalidPartitions, "%s. With more partitions, coordinators would no longer find that.",
			protocol.WhyProtected(topic.Name, nil))
	}
	if p := t.checkSchemasGrowth(topic); p.Code != message.OK {
		return p
	}
	if setting.HasFixedPartitions(t.image().Config(message.ResourceTopic, m.Name)) {
		return refuse(message.PolicyViolation, "The topic %s has %s=true, so that each key keeps its partition. "+
			"To lift that, run `troupe config set topic %[1]s %[2]s=false`.", m.Name, setting.PartitionsFixed)
	}
	if p := checkGrowthLimits(t, topic, int(m.Count)); p.Code != message.OK {
		return p
	}
	if p := checkPartitionBudgets(t.image(), m.Name, int(m.Count-have)); p.Code != message.OK {
		return p
	}
	if p := reservePartitions(room, int(m.Count-have)); p.Code != message.OK {
		return p
	}
	placed, p := t.placeAdded(topic, m)
	if p.Code != message.OK {
		return p
	}
	chosen, firstEpoch := placementOfNew(len(m.Assignment) > 0), t.image().FirstLeaderEpoch(topic.Name)
	for i, replicas := range placed {
		partition := t.newPartition(topic.PartitionID(have+int32(i)), replicas)
		partition.LeaderEpoch = max(partition.LeaderEpoch, firstEpoch)
		partition.Placement = chosen
		t.collect(partition)
	}
	return message.Problem{}
}

func (t *task) placeAdded(topic *image.Topic, m *message.NewPartitions) ([][]message.NodeID, message.Problem) {
	have, replication := len(topic.Partitions), topic.Partitions[0].ReplicationFactor()
	added := int(m.Count) - have
	if len(m.Assignment) == 0 {
		placed, err := t.placeReplicas(replicasOf(topic), added, replication)
		if err != nil {
			return nil, refuse(message.InvalidReplicationFactor, "%s", err)
		}
		return placed, message.Problem{}
	}
	if len(m.Assignment) != added {
		return nil, refuse(message.InvalidReplicaAssignment, "Attempted to add %d additional partition(s), but only %d assignment(s) were specified.", added, len(m.Assignment))
	}
	return m.Assignment, t.checkManualAssignment(m.Assignment, have, replication)
}
