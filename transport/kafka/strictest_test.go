package kafka

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

func TestOnePartitionWithFewReplicasLowersNoDescribedMinimum(t *testing.T) {
	topic := &image.Topic{Partitions: make([]image.Partition, 2)}
	topic.Partitions[0].Replicas = []message.NodeID{1, 2}
	topic.Partitions[1].Replicas = []message.NodeID{1, 2, 3}
	if got := strictestPartition(topic).ReplicationFactor(); got != 3 {
		t.Errorf("the settings are described for %d replicas", got)
	}
}
