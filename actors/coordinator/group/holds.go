package group

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// holdPeriod is how long after its last use a group keeps records from the built-in retention.
const holdPeriod = 7 * 24 * time.Hour

// listHolds returns the lowest offset that a group in use needs, for each partition with a replica
// on a node. A group that has never committed needs none.
func (k *committedOffsets) listHolds(now time.Time, m *message.ListGroupHolds) *message.GroupHoldsListed {
	answer := &message.GroupHoldsListed{}
	places := map[message.PartitionID]int{}
	for _, o := range k.sorted() {
		if o.isOfRedrive() || !o.hasCommits() {
			continue
		}
		for _, topic := range o.offsetTopics() {
			for _, hold := range k.holdsOf(now, o, topic, m.Node) {
				at, isKnown := places[hold.Partition]
				switch {
				case !isKnown:
					places[hold.Partition] = len(answer.Holds)
					answer.Holds = append(answer.Holds, hold)
				case hold.Offset < answer.Holds[at].Offset:
					answer.Holds[at] = hold
				}
			}
		}
	}
	return answer
}

// holdsOf returns a group's holds in one topic. All its offsets there count as long as one is in
// use, because a consumer without a membership commits only the partitions in which it has moved.
func (k *committedOffsets) holdsOf(now time.Time, o *Group, topic string, on message.NodeID) []message.GroupHold {
	t := k.image.TopicOrAlias(topic)
	if t == nil {
		return nil
	}
	var holds []message.GroupHold
	isUsed := false
	for _, p := range o.offsetPartitions(topic) {
		is := o.offsets[topic][p]
		if !isUsed {
			since, isInUse := o.unusedSince(topic, is)
			isUsed = isInUse || now.Sub(since) < holdPeriod
		}
		if is.offset >= 0 && p >= 0 && int(p) < len(t.Partitions) && t.Partitions[p].IsReplica(on) {
			holds = append(holds, message.GroupHold{Partition: t.PartitionID(p), Offset: is.offset, Group: o.name})
		}
	}
	if !isUsed {
		return nil
	}
	return holds
}
