package group

import (
	"iter"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// SetMetadata is part of brain.StateMachine. It changes no assignment: that follows from
// TopicsChanged.
func (g *Groups) SetMetadata(img *image.Image, layers setting.Layers) {
	g.cluster = &imageMetadata{image: img, layers: layers}
	g.image = img
	g.layers = layers
	g.offsets.keepsDeleted = img != nil && layers.Millis(setting.DeletedTopicRetention) > 0
}

// imageMetadata implements ClusterMetadata on a metadata image.
type imageMetadata struct {
	image  *image.Image
	layers setting.Layers
}

func (k *imageMetadata) Version() int64 { return k.image.Index }

func (k *imageMetadata) Topic(name string) (Topic, bool) {
	t := k.image.Topic(name)
	if t == nil {
		return Topic{}, false
	}
	return Topic{Name: t.Name, ID: t.ID, Partitions: int32(len(t.Partitions))}, true
}

func (k *imageMetadata) TopicNames(prefix string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for t := range k.image.TopicsFrom(prefix) {
			if !strings.HasPrefix(t.Name, prefix) || !yield(t.Name) {
				return
			}
		}
	}
}

func (k *imageMetadata) Partition(topic string, index int32) (message.PartitionID, *image.Partition) {
	t := k.image.Topic(topic)
	if t == nil {
		return message.PartitionID{}, nil
	}
	return t.PartitionID(index), t.Partition(index)
}

func (k *imageMetadata) HasReplicaInRack(id message.PartitionID, rack string) bool {
	_, p := k.image.Partition(id)
	if p == nil {
		return false
	}
	for _, n := range p.Replicas {
		if b := k.image.Broker(n); b != nil && b.Rack == rack {
			return true
		}
	}
	return false
}

func (k *imageMetadata) TxnCoordinator(id string) (at message.Address, found bool) {
	t := k.image.Topic(message.TransactionStateTopic)
	if t == nil || len(t.Partitions) == 0 {
		return at, false
	}
	index := message.CoordinatorIndex(id, len(t.Partitions))
	leader := t.Partitions[index].Leader
	return message.CoordinatorAt(leader, t.PartitionID(index)), leader != message.NoNode
}

func (k *imageMetadata) VerifiesTxns() bool {
	return k.layers.Bool("transaction.partition.verification.enable")
}

// HeartbeatTiming keeps a group's own settings within the broker's limits.
func (k *imageMetadata) HeartbeatTiming(name string) (session, heartbeat time.Duration) {
	own := k.image.Config(message.ResourceGroup, name)
	return k.within("session.timeout.ms", own), k.within("heartbeat.interval.ms", own)
}

// HoldMax is the group's own setting, or else the broker's.
func (k *imageMetadata) HoldMax(name string) time.Duration {
	return k.layers.GroupMillis("heartbeat.hold.ms", k.image.Config(message.ResourceGroup, name))
}

func (k *imageMetadata) within(name string, own image.Overrides) time.Duration {
	d := k.layers.GroupMillis("consumer."+name, own)
	if _, set := own["consumer."+name]; set {
		d = min(max(d, k.layers.Millis("group.consumer.min."+name)), k.layers.Millis("group.consumer.max."+name))
	}
	return d
}
