package group

import (
	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Groups by KIP-848 are kept in Kafka's records too, in the encoding of package membership:
//
//	3  group            group epoch; tag 0: hash of the topics
//	5  group, member    instance, rack, client, host, topics, pattern, rebalance timeout,
//	                    assignor; tag 0: metadata of a classic protocol member, or a zero
//	6  group            epoch of the target assignment; tag 0: when it was computed
//	7  group, member    target assignment: topic ids with partitions
//	8  group, member    member epoch, the previous one, state, assigned partitions, partitions
//	                    to revoke; tag 0 of each topic: epochs in which they were assigned
//	16 group, pattern   topics, version of the metadata, time
//
// Key 4 (partition metadata) was written before Kafka 4.1. The hash of the topics has replaced it.
const (
	epochKey                 = 3
	partitionMetadataKey     = 4
	subscriptionKey          = 5
	targetAssignmentEpochKey = 6
	targetAssignmentKey      = 7
	currentAssignmentKey     = 8
	patternKey               = 16
)

func groupEpochRecord(group string, k *consumerGroup) Record {
	v := kbin.AppendInt32(membership.NewValue(), k.epoch)
	return Record{Key: membership.GroupKey(epochKey, group), Value: membership.AppendTag(v, membership.EncodeInt64(k.topicsHash))}
}

func targetAssignmentEpochRecord(group string, k *consumerGroup) Record {
	v := kbin.AppendInt32(membership.NewValue(), k.target.epoch)
	return Record{Key: membership.GroupKey(targetAssignmentEpochKey, group), Value: membership.AppendTag(v, membership.EncodeInt64(k.target.time))}
}

func (c *consumerMember) subscriptionRecord(group string) Record {
	v := membership.NewValue()
	v = membership.AppendNullable(v, c.instance)
	v = membership.AppendNullable(v, c.rack)
	v = protocol.AppendCompactString(v, c.clientID)
	v = protocol.AppendCompactString(v, c.host)
	v = membership.AppendStrings(v, c.topicNames)
	v = membership.AppendNullable(v, c.pattern)
	v = kbin.AppendInt32(v, int32(c.rebalanceTimeout.Milliseconds()))
	v = membership.AppendNullable(v, c.assignor)
	return Record{Key: membership.MemberKey(subscriptionKey, group, c.id), Value: membership.AppendTag(v, c.classic.encode())}
}

func targetAssignmentRecord(group, member string, is partitionSet) Record {
	v := membership.AppendPartitions(membership.NewValue(), is, nil)
	return Record{Key: membership.MemberKey(targetAssignmentKey, group, member), Value: membership.AppendTag(v, nil)}
}

func (c *consumerMember) currentAssignmentRecord(group string) Record {
	v := kbin.AppendInt32(membership.NewValue(), c.epoch)
	v = kbin.AppendInt32(v, c.previousEpoch)
	v = kbin.AppendInt8(v, int8(c.state))
	v = membership.AppendPartitions(v, c.assigned, c.assignedEpochs)
	v = membership.AppendPartitions(v, c.pendingRevocation, c.assignedEpochs)
	return Record{Key: membership.MemberKey(currentAssignmentKey, group, c.id), Value: membership.AppendTag(v, nil)}
}

func patternRecord(group, text string, p *pattern) Record {
	r := Record{Key: membership.MemberKey(patternKey, group, text)}
	if p != nil {
		v := membership.AppendStrings(membership.NewValue(), p.topics)
		v = kbin.AppendInt64(v, p.metadataVersion)
		v = kbin.AppendInt64(v, p.resolvedAt)
		r.Value = membership.AppendTag(v, nil)
	}
	return r
}
