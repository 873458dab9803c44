package kafka

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// followerFetchVersion is the first version of Fetch whose clients may read from a follower
// (KIP-392).
const followerFetchVersion = 11

// closestReplica returns an in-sync replica in the client's rack. It returns NoNode if there is
// none, or if the leader, which is this node, is in that rack too (S40). With several such replicas
// a client's partitions are spread over all of them. An in-sync replica has everything up to the
// high watermark, unless it is damaged.
func (f *fetch) closestReplica(id message.PartitionID, damaged logview.NodeMask) message.NodeID {
	if self := f.image.Broker(f.r.Node()); self == nil || self.Rack == f.rack {
		return message.NoNode
	}
	_, at := f.image.Partition(id)
	if at == nil {
		return message.NoNode
	}
	var inRack []message.NodeID
	for _, n := range at.ISR {
		b := f.image.Broker(n)
		if b == nil || b.Fenced || b.Rack != f.rack || damaged.Has(n) {
			continue
		}
		if _, _, ok := f.r.Endpoint(b); ok {
			inRack = append(inRack, n)
		}
	}
	if len(inRack) == 0 {
		return message.NoNode
	}
	return inRack[int(id.Index)%len(inRack)]
}
