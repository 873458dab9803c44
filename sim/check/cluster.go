package check

import (
	"bytes"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// Cluster is what is known of a cluster by looking into every node.
type Cluster struct {
	history        *History
	leaders        map[leaderEpochKey]message.NodeID
	highWatermarks map[leaderEpochKey]int64
	raftLeaders    map[uint64]message.NodeID // of the metadata quorum, by term
	images         map[int64]seenImage
	// disk returns the id of the disk that a node has now.
	disk func(message.NodeID) message.TopicID
	// reportedSynced is the largest synced end that each replica has reported to another node.
	reportedSynced map[diskReplica]int64
}

// replica is one replica of a partition.
type replica struct {
	node      message.NodeID
	partition message.PartitionID
}

// diskReplica is a replica on one disk.
type diskReplica struct {
	replica
	disk message.TopicID
}

// leaderEpochKey is a leader epoch of a partition.
type leaderEpochKey struct {
	partition message.PartitionID
	epoch     int32
}

// seenImage is the fingerprint of a metadata image, and the node that first published it.
type seenImage struct {
	print uint64
	node  message.NodeID
}

// NewCluster returns an empty Cluster that reports violations to the history. disk returns the id
// of the disk that a node has now. A node's reports hold for the disk that it had then, which may
// come back.
func NewCluster(h *History, disk func(message.NodeID) message.TopicID) *Cluster {
	return &Cluster{history: h, leaders: map[leaderEpochKey]message.NodeID{}, highWatermarks: map[leaderEpochKey]int64{}, raftLeaders: map[uint64]message.NodeID{}, images: map[int64]seenImage{},
		disk: disk, reportedSynced: map[diskReplica]int64{}}
}

// CheckReplica checks the bounds that a node's replica publishes.
func (c *Cluster) CheckReplica(node message.NodeID, id message.PartitionID, of *Partition, b logview.Bounds) {
	if b.HighWatermark > b.LogEnd {
		c.history.Fail(HighWatermarkWithinLog, "%s on node %d: its high watermark is %d and its log ends at %d.", of, node, b.HighWatermark, b.LogEnd)
	}
	if !b.IsLeader {
		return
	}
	t := leaderEpochKey{id, b.LeaderEpoch}
	if other, led := c.leaders[t]; led && other != node {
		c.history.Fail(OneLeaderPerEpoch, "%s: nodes %d and %d both lead in epoch %d.", of, other, node, b.LeaderEpoch)
	}
	if high := c.highWatermarks[t]; b.HighWatermark < high && of.Topic.Fsync {
		c.history.Fail(HighWatermarkPerEpoch, "%s on node %d: in epoch %d its high watermark was %d and is %d.", of, node, b.LeaderEpoch, high, b.HighWatermark)
	}
	c.leaders[t], c.highWatermarks[t] = node, b.HighWatermark
}

// CheckRaftLeader checks that a term of the metadata quorum has one leader. node has sent a message
// as the leader.
func (c *Cluster) CheckRaftLeader(node message.NodeID, term uint64) {
	if other, led := c.raftLeaders[term]; led && other != node {
		c.history.Fail(OneRaftLeaderPerTerm, "Nodes %d and %d both lead in term %d.", other, node, term)
	}
	c.raftLeaders[term] = node
}

// CheckImage checks the fingerprint of the metadata image that a node publishes for an index.
func (c *Cluster) CheckImage(node message.NodeID, index int64, print uint64) {
	seen, known := c.images[index]
	if known && seen.print != print {
		c.history.Fail(ImagesAgree, "Nodes %d and %d have different images at index %d.", seen.node, node, index)
	}
	if !known {
		c.images[index] = seenImage{print, node}
	}
}

// CheckReplayedImage checks the fingerprint of the image that results from applying the log's
// entries one by one.
func (c *Cluster) CheckReplayedImage(index int64, print uint64) {
	if seen, known := c.images[index]; known && seen.print != print {
		c.history.Fail(ImageIsTheLog, "Node %d has an image at index %d that differs from the replayed log.", seen.node, index)
	}
}

// CheckLogEnd checks a leader's high watermark against the log end of an in-sync replica.
func (c *Cluster) CheckLogEnd(of *Partition, leader, node message.NodeID, high, end int64) {
	if end < high && of.Topic.Fsync {
		c.history.Fail(HighWatermarkWithinInSync, "%s: the high watermark of its leader, node %d, is %d, and the log of node %d, which is in sync, ends at %d.", of, leader, high, node, end)
	}
}

func (c *Cluster) replicaOnDisk(node message.NodeID, id message.PartitionID) diskReplica {
	return diskReplica{replica{node, id}, c.disk(node)}
}

// CheckReportedSync checks the synced end that a follower reports against what its disk has synced.
func (c *Cluster) CheckReportedSync(node message.NodeID, id message.PartitionID, synced, durable int64) {
	if synced > durable {
		c.history.Fail(ClaimIsSynced, "%s on node %d: it has reported %d as synced, and its disk has synced up to %d.", id, node, synced, durable)
	}
	at := c.replicaOnDisk(node, id)
	c.reportedSynced[at] = max(c.reportedSynced[at], synced)
}

// NoteHighWatermark records the high watermark that a leader sends. The leader itself has
// everything below it, so a later leader that knows this value need not receive it again.
func (c *Cluster) NoteHighWatermark(node message.NodeID, id message.PartitionID, high int64) {
	at := c.replicaOnDisk(node, id)
	c.reportedSynced[at] = max(c.reportedSynced[at], high)
}

// CheckReportedEnd checks a leader's high watermark against the synced end that an in-sync follower
// has reported.
func (c *Cluster) CheckReportedEnd(of *Partition, leader, node message.NodeID, high int64) {
	if claimed := c.reportedSynced[c.replicaOnDisk(node, of.ID())]; claimed < high && node != leader && of.Topic.Fsync {
		c.history.Fail(HighWatermarkIsClaimed, "%s: the high watermark of its leader, node %d, is %d, and node %d, which is in sync, has reported only %d as synced.", of, leader, high, node, claimed)
	}
}

// Copy is one replica's log from LogStart, which is the same for all copies, to its high watermark.
type Copy struct {
	Node                    message.NodeID
	LogStart, HighWatermark int64
	Bytes                   []byte
}

// CheckCopies checks that the replicas of a partition are equal once nothing changes any more.
func (c *Cluster) CheckCopies(of *Partition, copies []Copy) {
	if of.Topic.Compacted {
		c.history.compareCompacted(of, copies)
		return
	}
	for _, one := range copies[min(1, len(copies)):] {
		first := copies[0]
		if one.HighWatermark != first.HighWatermark || !bytes.Equal(one.Bytes, first.Bytes) {
			c.history.Fail(ReplicasAgree, "%s: node %d has %d bytes from %d to %d, and node %d has %d bytes from %d to %d.", of,
				first.Node, len(first.Bytes), first.LogStart, first.HighWatermark, one.Node, len(one.Bytes), one.LogStart, one.HighWatermark)
		}
	}
}

// mayBeStale reports whether a node may answer from old state: there are several, and they have not
// settled.
func (h *History) mayBeStale() bool { return h.Nodes > 1 && !h.Settled }

// topicMayBeStale is mayBeStale for a topic's records. With a single replica no other node answers.
func (h *History) topicMayBeStale(t *Topic) bool { return h.mayBeStale() && !t.SingleReplica() }
