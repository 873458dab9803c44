package history

import (
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// replicaSizes returns the sizes of this node's replicas of the wanted topics, and opens no log.
// Deleted topics have their aliases. closed has the sizes that the meter has found for closed logs.
func (s *Sources) replicaSizes(img *image.Image, closed closedSizes, wanted func(topic string) bool) map[string][]vitals.ReplicaSize {
	all, listings := map[string][]vitals.ReplicaSize{}, 0
	for t := range img.StoredTopics() {
		if !wanted(t.Name) {
			continue
		}
		remote := s.topicRemote(img, t.Name)
		for i := range int32(len(t.Partitions)) {
			p, id := &t.Partitions[i], t.PartitionID(i)
			if !p.IsReplica(s.Stage.Node()) {
				continue
			}
			size := vitals.ReplicaSize{Partition: i, Bytes: -1}
			view := s.view(id)
			switch known, isKnown := closed.of(id); {
			case view != nil:
				size.Bytes = view.Bytes()
			case isKnown:
				size.Bytes = known
			case listings < listingsMax:
				listings++
				size.Bytes = segmentBytes(s.Files, id.Dir())
			}
			size.Uploaded = uploadedBytes(&remote, p.Tier, view, size.Bytes)
			all[t.Name] = append(all[t.Name], size)
		}
	}
	return all
}
