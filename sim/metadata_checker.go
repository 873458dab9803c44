package sim

import (
	"slices"

	"github.com/cespare/xxhash/v2"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
)

// metadataChecker replays the metadata log. It takes the entries that the quorum's leaders send,
// applies them one by one, and checks whether each may follow from the image before it. Nodes that
// apply several entries at once, or start from a snapshot, must end with the same image.
type metadataChecker struct {
	trial   *trial
	cluster *check.Cluster
	entries map[int64]sentEntry // not applied yet
	image   *image.Image
	// endsAtGrowth has the end of each leader's log when replicas were last added.
	endsAtGrowth map[message.PartitionID]int64
	// mayContinue are the followers whose logs may continue their leader's: the leader has asked
	// them, or they have reported a longer log.
	mayContinue map[follower]bool
}

// follower is a replica in one leader epoch.
type follower struct {
	at          message.Address
	leaderEpoch int32
}

// sentEntry is an entry as the leader of the latest term sent it. Once it is committed, later
// leaders have the same.
type sentEntry struct {
	term uint64
	data []byte // nil: no records
}

func newMetadataChecker(t *trial, c *check.Cluster) *metadataChecker {
	return &metadataChecker{trial: t, cluster: c, entries: map[int64]sentEntry{}, image: image.Empty(),
		endsAtGrowth: map[message.PartitionID]int64{}, mayContinue: map[follower]bool{}}
}

// noteEntries takes the entries of a message from a leader.
func (a *metadataChecker) noteEntries(m *raftpb.Message) {
	for _, e := range m.GetEntries() {
		at := int64(e.GetIndex())
		if known, ok := a.entries[at]; at <= a.image.Index || ok && known.term > m.GetTerm() {
			continue
		}
		s := sentEntry{term: m.GetTerm()}
		if e.GetType() == raftpb.EntryNormal {
			s.data = e.GetData()
		}
		a.entries[at] = s
	}
}

// compareImage applies entries up to the index of an image that a node has published. Everything in
// that image is committed, and both images must be equal.
func (a *metadataChecker) compareImage(img *image.Image) {
	for a.image.Index < img.Index {
		at := a.image.Index + 1
		e, known := a.entries[at]
		next, ok := a.apply(at, e.data)
		if !known || !ok {
			a.image = img
			return
		}
		delete(a.entries, at)
		a.checkEntry(a.image, next)
		a.image = next
	}
	if a.image.Index == img.Index {
		a.cluster.CheckReplayedImage(a.image.Index, xxhash.Sum64(message.EncodeMetadata(a.image.Records())))
	}
}

func (a *metadataChecker) apply(at int64, data []byte) (*image.Image, bool) {
	var records []message.MetadataRecord
	if len(data) > 0 {
		var err error
		records, err = message.DecodeMetadata(data)
		if err != nil {
			return nil, false
		}
	}
	a.checkLevels(at, records)
	next, _, err := a.image.Apply(at, records...)
	return next, err == nil
}

// checkEntry checks every partition that an entry has changed.
func (a *metadataChecker) checkEntry(before, after *image.Image) {
	for t := range after.StoredTopics() {
		old := before.StoredTopic(t.ID)
		if old == t {
			continue
		}
		for i := range t.Partitions {
			p, was := &t.Partitions[i], &image.Partition{Leader: message.NoNode, LeaderEpoch: -1, PartitionEpoch: -1}
			if old != nil && old.Partition(int32(i)) != nil {
				was = old.Partition(int32(i))
			}
			if p.PartitionEpoch != was.PartitionEpoch || p.LeaderEpoch != was.LeaderEpoch {
				a.trial.Note("%s/%d at %d: %+v", t.Name, i, after.Index, *p)
				a.checkPartition(before, after, t, i, was, p)
				a.checkPlacement(before, t, i, was, p)
				a.trial.lasting.checkChange(t, i, was, p)
				a.trial.checker.checkExplicitPlacement(t, i, p)
			}
		}
	}
}

// diskChanged reports whether a node has registered with another data directory.
func diskChanged(was, is *image.Broker) bool {
	return was != nil && is != nil && was.Directory != is.Directory
}

// checkPlacement checks that cordoned nodes get no new replicas.
func (a *metadataChecker) checkPlacement(before *image.Image, t *image.Topic, index int, was, p *image.Partition) {
	for _, n := range p.Replicas {
		if before.Cordoned(n) && !was.IsReplica(n) {
			a.trial.history.Fail(check.CordonHolds, "%s/%d at index %d: node %d gets a replica.", t.Name, index, before.Index+1, n)
		}
	}
}

// checkPartition checks the change of one partition. A node that registers with another disk in the
// same entry has lost what it had in sync.
func (a *metadataChecker) checkPartition(before, img *image.Image, t *image.Topic, index int, was, p *image.Partition) {
	h := a.trial.history
	outside := func(n message.NodeID) bool { return !p.IsReplica(n) }
	led := p.Leader != message.NoNode
	switch {
	case slices.ContainsFunc(p.ISR, outside), slices.ContainsFunc(p.ELR, outside), slices.ContainsFunc(p.ELR, p.InSync), led && !p.InSync(p.Leader):
		h.Fail(check.InSyncAreReplicas, "%s/%d at index %d: replicas %v, in sync %v, eligible %v, leader %d.", t.Name, index, img.Index, p.Replicas, p.ISR, p.ELR, p.Leader)
	case p.PartitionEpoch <= was.PartitionEpoch, p.LeaderEpoch < was.LeaderEpoch, led && p.Leader != was.Leader && p.LeaderEpoch == was.LeaderEpoch:
		h.Fail(check.MetadataEpochsRise, "%s/%d at index %d: node %d led in epoch %d/%d, now node %d leads in %d/%d.", t.Name, index, img.Index,
			was.Leader, was.LeaderEpoch, was.PartitionEpoch, p.Leader, p.LeaderEpoch, p.PartitionEpoch)
	case led && p.Leader != was.Leader && !img.Active(p.Leader):
		h.Fail(check.FencedIsIdle, "%s/%d at index %d: node %d was elected while it is fenced or shuts down.", t.Name, index, img.Index, p.Leader)
	case led && p.Leader != was.Leader && was.LeaderEpoch >= 0 && !slices.ContainsFunc(p.ISR, func(n message.NodeID) bool {
		// The leader has reported the new replica in sync, which ends the move.
		moved := !p.Reassigning() && slices.Contains(was.Adding, n)
		// The leader has handed over to a longer log. No loss is allowed for that.
		succeeds := a.mayContinue[follower{message.PartitionAt(n, t.PartitionID(int32(index))), was.LeaderEpoch}]
		return (was.InSync(n) || slices.Contains(was.ELR, n) || moved || succeeds) && !diskChanged(before.Broker(n), img.Broker(n))
	}):
		a.trial.Note("%s/%d: an unclean election makes node %d the leader", t.Name, index, p.Leader)
		h.UncleanElection(t.ID, index)
		if p.Unclean.Last().LeaderEpoch <= was.LeaderEpoch {
			h.Fail(check.CommittedIsSetAside, "%s/%d at index %d: the unclean election of node %d is not recorded.", t.Name, index, img.Index, p.Leader)
		}
	}
	if len(p.Adding) > len(was.Adding) {
		a.trial.nemesis.noteClusterEvent(replicaAdded, p.Leader)
		if id := t.PartitionID(int32(index)); led {
			a.endsAtGrowth[id] = a.trial.checker.logEndOf(p.Leader, id)
		}
	}
	if led && p.Leader != was.Leader {
		a.trial.nemesis.noteClusterEvent(leaderElected, p.Leader)
	}
}
