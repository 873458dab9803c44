package group

import "github.com/troupe-broker/troupe/actors/message"

// listCommitted returns the offsets of all groups that have some.
func (g *Groups) listCommitted() *message.CommittedListed {
	answer := &message.CommittedListed{}
	for _, o := range g.sorted() {
		var offsets []message.PartitionCommitted
		for _, topic := range o.offsetTopics() {
			for _, p := range o.offsetPartitions(topic) {
				offsets = append(offsets, message.PartitionCommitted{Topic: topic, Partition: p, Offset: o.offsets[topic][p].offset})
			}
		}
		if len(offsets) > 0 {
			answer.Groups = append(answer.Groups, message.GroupCommitted{Group: o.name, Offsets: offsets})
		}
	}
	return answer
}
