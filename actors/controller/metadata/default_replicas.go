package metadata

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// A topic that takes the default replication factor in a cluster of one or two nodes is marked.
// Once there are enough nodes, the repair adds its replicas, at the throttled rate of its other
// moves. The mark ends when it has them, or when a client changes their number or cancels a move.

// awaitsReplicas reports whether a larger cluster would give a new topic more replicas.
func (t *task) awaitsReplicas(n *message.NewTopic, replicas int) bool {
	takesDefault := n.ReplicationFactor == -1 && len(n.Assignment) == 0 && !t.layers().IsSet(defaultFactorSetting)
	return takesDefault && replicas < setting.DefaultReplicas && t.image().Level() >= message.Level8
}

const defaultFactorSetting = "default.replication.factor"

// loneNodeRecords marks the topics that an earlier release has created on a single node. They
// could not have asked for more than one replica.
func loneNodeRecords(img *image.Image, to message.Level) (records []message.MetadataRecord) {
	if img.BrokerCount() != 1 || to < message.Level8 || img.RecordedLevel() >= message.Level8 {
		return nil
	}
	for topic := range img.Topics() {
		// A stream's definition states its replicas.
		isStream := img.Config(message.ResourceTopic, topic.Name)["nats.stream"] != ""
		if !topic.Internal && !isStream && topic.Name != message.SchemasTopic {
			records = append(records, &message.AwaitsReplicasRecord{ID: topic.ID, IsSet: true})
		}
	}
	return records
}

// isGrowing reports whether a reassignment only adds replicas.
func isGrowing(p *image.Partition) bool { return len(p.Adding) > 0 && len(p.Removing) == 0 }

// growMarked starts moves that add the replicas of marked topics, and returns how many.
func (r *RepairRacks) growMarked(t *task) (started int) {
	img, want := t.image(), int(t.layers().Number(defaultFactorSetting))
	isWanted := want > 1 && img.ReplicatesByDefault() && t.layers().Bool(setting.Safeguards)
	if !isWanted || img.Index == r.unmarkedIndex {
		return 0
	}
	var marked []*image.Topic
	for topic := range img.Topics() {
		if topic.AwaitsReplicas {
			marked = append(marked, topic)
		}
	}
	if len(marked) == 0 {
		r.unmarkedIndex = img.Index
		return 0
	}
	receivers := r.nodes.receivers()
	if len(receivers) < want || isBalancing(img) {
		return 0
	}
	for _, topic := range marked {
		isShort := func(p image.Partition) bool { return p.ReplicationFactor() < want && !p.Placement.IsExplicit() }
		if !slices.ContainsFunc(topic.Partitions, isShort) {
			t.apply(&message.AwaitsReplicasRecord{ID: topic.ID})
		} else if len(r.moving) < nodeRepairsMax {
			started += r.growTopic(t, topic, want, receivers)
		}
	}
	return started
}

// growTopic keeps the moves within what one node may get, since few nodes get them all.
func (r *RepairRacks) growTopic(t *task, topic *image.Topic, want int, receivers []message.NodeID) (started int) {
	room := nodeRepairsMax - len(r.moving)
	targets := r.layout(t.image(), receivers).Grow(replicasOf(topic), want, func(i int) bool {
		if room == 0 || !t.mayRepair(topic, &topic.Partitions[i]) {
			return false
		}
		room--
		return true
	})
	for i, target := range targets {
		if target != nil && t.moveForRepair(topic, int32(i), topic.Partitions[i].Replicas, target) {
			r.moving = append(r.moving, topic.PartitionID(int32(i)))
			started++
		}
	}
	return started
}
