package sim

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// clusterChecker checks a cluster from the inside: between two steps it looks into every node, and
// it sees every message between nodes.
type clusterChecker struct {
	trial        *trial
	cluster      *check.Cluster
	metadata     *metadataChecker
	lastImages   map[message.NodeID]*image.Image // the last that each node has published
	quorumLeader message.NodeID                  // the last node that led the metadata quorum
	raftTerm     uint64
	newestImage  *image.Image                     // the newest that any node has published
	fencedSince  map[message.NodeID]time.Duration // since when a node knows that it is fenced
	damagedNode  message.NodeID                   // the node whose disk has damaged something; 0: none
	// repaired holds the damaged copies that are whole again since the faults were over.
	repaired map[partitionCopy]bool
	// committed holds the last high watermark of each replica.
	committed map[partitionCopy]committedOn
	// copiedAgain holds the log of the last leader that had a replica start over.
	copiedAgain map[message.Address]logview.View
}

func newClusterChecker(t *trial) *clusterChecker {
	c := check.NewCluster(t.history, func(n message.NodeID) message.TopicID { return t.hosts[n-1].directory() })
	return &clusterChecker{trial: t, cluster: c, metadata: newMetadataChecker(t, c), lastImages: map[message.NodeID]*image.Image{}, quorumLeader: 1, newestImage: image.Empty(),
		fencedSince: map[message.NodeID]time.Duration{}, committed: map[partitionCopy]committedOn{}, copiedAgain: map[message.Address]logview.View{}}
}

// observeEnvelope is called for every message that a node sends to another.
func (t *trial) observeEnvelope(l stage.Envelope) {
	switch w := l.Message.(type) {
	case *message.Raft:
		t.checker.observeRaft(l.From.Node, l.To.Node, w)
	case *message.RegisterBroker:
		t.checkFloorOfRegistration(t.hosts[l.From.Node-1], t.hosts[l.To.Node-1])
	case *message.ReplicaFetch:
		t.checker.checkReplicaFetch(l, w)
		// A report has no response, so the leader hands over to its longer log without a question.
		if l.Request == 0 && w.LogEnd > t.checker.logEndOf(l.To.Node, l.To.Partition) {
			t.checker.metadata.mayContinue[follower{l.From, w.LeaderEpoch}] = true
		}
	case *message.ReplicaFetched:
		t.checker.cluster.NoteHighWatermark(l.From.Node, l.From.Partition, w.HighWatermark)
		t.checker.noteStartOver(l, w)
		if w.Code == message.OffsetNotAvailable {
			t.checker.metadata.mayContinue[follower{l.To, w.LeaderEpoch}] = true
		}
	case *message.RepairFetched:
		t.checker.checkRelease(l, w)
	case *message.AlterPartition:
		t.nemesis.noteClusterEvent(isrChangeRequested, w.Node)
	}
}

// checkReplicaFetch checks what a follower reports about its log.
func (o *clusterChecker) checkReplicaFetch(l stage.Envelope, p *message.ReplicaFetch) {
	if f, ok := o.trial.hosts[l.From.Node-1].Stage.Actor(l.From).(message.InspectableReplica); ok {
		o.cluster.CheckReportedSync(l.From.Node, l.From.Partition, p.SyncedEnd, f.Durable())
	}
}

// observeRaft notes the leader of the metadata quorum by the messages that only a leader sends.
func (o *clusterChecker) observeRaft(node, to message.NodeID, r *message.Raft) {
	var m raftpb.Message
	if proto.Unmarshal(r.Message, &m) != nil {
		return
	}
	o.metadata.noteEntries(&m)
	o.trial.checkFloorOfRaft(o.trial.hosts[node-1], o.trial.hosts[to-1], &m)
	switch m.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap:
		if m.GetType() == raftpb.MsgSnap {
			o.trial.nemesis.noteClusterEvent(snapshotSent, node)
		}
		o.cluster.CheckRaftLeader(node, m.GetTerm())
		if m.GetTerm() > o.raftTerm {
			o.trial.Note("node %d leads the metadata quorum in term %d", node, m.GetTerm())
			o.raftTerm = m.GetTerm()
			o.quorumLeader = node
		}
	}
}

// compareImages checks the metadata images that nodes have published since the last call.
func (o *clusterChecker) compareImages() {
	for _, h := range o.trial.hosts {
		img := h.Image()
		if img == nil || o.lastImages[h.ID] == img {
			continue
		}
		if last := o.lastImages[h.ID]; last == nil || last.Index != img.Index {
			o.cluster.CheckImage(h.ID, img.Index, xxhash.Sum64(message.EncodeMetadata(img.Records())))
		}
		o.lastImages[h.ID] = img
		if img.Index > o.newestImage.Index {
			o.newestImage = img
			o.metadata.compareImage(img)
		}
		o.noteFenced(h, img)
	}
}

// noteFenced notes since when a node's own image shows it as fenced.
func (o *clusterChecker) noteFenced(h *host, img *image.Image) {
	if me := img.Broker(h.ID); me == nil || !me.Fenced {
		delete(o.fencedSince, h.ID)
	} else if _, known := o.fencedSince[h.ID]; !known {
		o.fencedSince[h.ID] = o.trial.Now()
	}
}

// fencedGrace is how long the replicas of a fenced node may still lead: a slow disk delays them.
const fencedGrace = 3 * time.Second

// checkBounds checks the bounds that a replica publishes against the other replicas.
func (o *clusterChecker) checkBounds(h *host, of *check.Partition, b logview.Bounds) {
	o.cluster.CheckReplica(h.ID, of.ID(), of, b)
	o.checkSetAside(h, of, b)
	if !b.IsLeader {
		return
	}
	if since, fenced := o.fencedSince[h.ID]; fenced && h.Up() && o.trial.Now()-since > fencedGrace {
		o.trial.history.Fail(check.FencedIsIdle, "%s: node %d still leads and has known for %v that it is fenced.", of, h.ID, o.trial.Now()-since)
	}
	_, p := o.newestImage.Partition(of.ID())
	if p == nil || p.LeaderEpoch != b.LeaderEpoch {
		return
	}
	for _, n := range p.ISR {
		if !o.sameDisk(o.newestImage.Broker(n)) {
			continue // its old log is lost, and the quorum does not know yet
		}
		if end := o.logEnd(n, of); end >= 0 {
			o.cluster.CheckLogEnd(of, h.ID, n, b.HighWatermark, end)
		}
		o.cluster.CheckReportedEnd(of, h.ID, n, b.HighWatermark)
	}
}

// logEnd returns the end of a node's log of a partition; -1 if it cannot be read now.
func (o *clusterChecker) logEnd(node message.NodeID, of *check.Partition) int64 {
	return o.logEndOf(node, of.ID())
}

func (o *clusterChecker) logEndOf(node message.NodeID, id message.PartitionID) int64 {
	h := o.trial.hosts[node-1]
	if !h.Up() {
		return -1
	}
	if p, ok := h.Stage.Actor(message.PartitionAt(node, id)).(message.InspectableReplica); ok {
		return p.Reach()
	}
	return -1
}

// checkAcked checks that an acknowledged batch is on enough replicas. A replica that cannot be read
// counts as one that has it.
func (o *clusterChecker) checkAcked(b *check.Batch, base int64) {
	of := b.Partition
	o.compareImages() // the replicas may have changed since the last look
	_, p := o.newestImage.Partition(of.ID())
	// acks=1 waits for the commit unless too few replicas are in sync, which needs a change first.
	wasAlwaysWhole := p != nil && p.PartitionEpoch == 0 && len(p.ISR) == len(p.Replicas)
	if wasAlwaysWhole && of.Topic.Fsync && o.trial.scenario.Racks == nil {
		b.LeaderAckOnly = false
	}
	if p == nil || base < 0 || b.LeaderAckOnly || !of.Topic.Fsync || of.Topic.State != check.Exists {
		return
	}
	var holders []message.NodeID
	for _, n := range p.Replicas {
		if end := o.logEnd(n, of); end < 0 || end >= base+int64(b.Count) {
			holders = append(holders, n)
		}
	}
	o.checkAckedRacks(b, base, holders)
	have, replicas := len(holders), len(p.Replicas)
	if base < o.metadata.endsAtGrowth[of.ID()] || o.leaderLacks(of.ID(), p) { // added after the batch
		replicas -= len(p.Adding)
	}
	if want := min(of.Topic.MinInSync, replicas); have < want {
		o.trial.history.Fail(check.AckedByEnough, "%s: %v was acknowledged at offset %d, but only %d of the replicas %v have it, and %d must.", of, b, base, have, p.Replicas, want)
	}
}

// leaderLacks reports whether a partition's leader does not know yet of the replicas being added.
// It may have been fenced since.
func (o *clusterChecker) leaderLacks(id message.PartitionID, p *image.Partition) bool {
	return slices.ContainsFunc(p.ISR, func(n message.NodeID) bool {
		img := o.lastImages[n]
		if img == nil {
			return false
		}
		_, known := img.Partition(id)
		return known != nil && known.Leader == n && len(known.Replicas) < len(p.Replicas)
	})
}

// firstPartitionLeader returns the leader of the first partition of the first topic in the newest
// image; 1 if there is none.
func (o *clusterChecker) firstPartitionLeader() message.NodeID {
	if len(o.trial.topics) == 0 {
		return 1
	}
	if _, p := o.newestImage.Partition(o.trial.topics[0].Partitions[0].ID()); p != nil && p.Leader > 0 {
		return p.Leader
	}
	return 1
}

// settleBound returns how long nodes may take to agree when nothing happens any more. With racks,
// repairs and elections wait on purpose, and so does a probation after a lasting fault.
func (s *Scenario) settleBound() time.Duration {
	if s.Lasting != nil {
		return 5 * time.Minute
	}
	if s.Racks != nil {
		return 90 * time.Second
	}
	return 30 * time.Second
}

// awaitSettled waits until all nodes have the same metadata and all replicas the same records.
func (t *trial) awaitSettled() {
	if t.checker == nil || t.ended() {
		return
	}
	t.history.Settled = false
	t.checker.repaired = map[partitionCopy]bool{}
	what, settleBound := "", t.scenario.settleBound()
	if t.scenario.Broker["node.probation.ms"] == "" { // a default probation may come first
		settleBound += 35 * time.Second
	}
	if !t.runUntil(settleBound, func() bool {
		what = t.noteUnsettled(what, t.checker.unsettled())
		return what == ""
	}) {
		for topic, i := range t.checker.newestImage.Reassigning() {
			t.fail(check.NoReassignmentStuck, "After %v %s/%d is still being reassigned: %+v, and %s.", settleBound, topic.Name, i, topic.Partitions[i], what)
		}
		if short := t.checker.missingReplicas(t.checker.newestImage); short != "" {
			t.fail(check.CoordinatorsTopicsGrow, "After %v %s.", settleBound, short)
		}
		if broken, misplaced := t.checker.misplaced(t.checker.newestImage); misplaced != "" && misplaced == what {
			t.fail(broken, "After %v %s.", settleBound, what)
		}
		t.fail(check.NodesCatchUp, "After %v %s.", settleBound, what)
		return
	}
	t.history.Settled = true
	t.checker.checkDirectories()
	t.checker.compareReplicas()
}

// noteUnsettled writes to the trace what the run waits for, when that changes.
func (t *trial) noteUnsettled(was, what string) string {
	if what != was && what != "" {
		t.Note("not settled: %s", what)
	}
	return what
}

// unsettled returns what still differs; empty if nothing does.
func (o *clusterChecker) unsettled() string {
	first := o.trial.hosts[0].Image()
	for _, h := range o.trial.members() {
		img := h.Image()
		switch {
		case !h.Serving() || img == nil || first == nil:
			return fmt.Sprintf("node %d does not serve", h.ID)
		case img.Index != first.Index:
			return fmt.Sprintf("node %d has metadata up to %d and node 1 up to %d", h.ID, img.Index, first.Index)
		}
	}
	if what := o.missingReplicas(first); what != "" {
		return what
	}
	for _, t := range o.trial.history.Topics {
		for _, p := range t.Partitions {
			if what := o.laggingReplica(first, p); what != "" {
				return what
			}
		}
	}
	_, what := o.misplaced(first)
	return what
}

// laggingReplica returns which replica of a partition is behind its leader; empty if none is.
func (o *clusterChecker) laggingReplica(img *image.Image, of *check.Partition) string {
	_, p := img.Partition(of.ID())
	if p == nil || of.Topic.State != check.Exists {
		return ""
	}
	if p.Leader < 1 {
		return fmt.Sprintf("%s has no leader", of)
	}
	if what := o.unrepaired(p, of); what != "" {
		return what
	}
	if what := o.strayFiles(p, of); what != "" {
		return what
	}
	leader := o.bounds(p.Leader, of)
	for _, node := range p.Replicas {
		b := o.bounds(node, of)
		// Each replica applies retention by itself.
		sameStart := b.LogStart == leader.LogStart || !of.Topic.UnlimitedRetention() || of.MayStartAt(b.LogStart) && of.MayStartAt(leader.LogStart)
		sameStart = sameStart || p.Tier != nil // and local retention
		if b.LogEnd != leader.LogEnd || b.HighWatermark != leader.LogEnd || !sameStart {
			o.openLog(node, of, b)
			o.openLog(p.Leader, of, leader)
			return fmt.Sprintf("%s on node %d goes from %d to %d with a high watermark of %d, and its leader %d has it from %d to %d",
				of, node, b.LogStart, b.LogEnd, b.HighWatermark, p.Leader, leader.LogStart, leader.LogEnd)
		}
	}
	if p.Reassigning() {
		return fmt.Sprintf("%s is being reassigned: adding %v, removing %v", of, p.Adding, p.Removing)
	}
	if len(p.ISR) < len(p.Replicas) {
		return fmt.Sprintf("of %s only %v of %v are in sync", of, p.ISR, p.Replicas)
	}
	return ""
}

// openLog has an idle log opened, as a reader would. Some logs are closed while others are open,
// since each replica compacts by itself.
func (o *clusterChecker) openLog(node message.NodeID, of *check.Partition, b logview.Bounds) {
	if h := o.trial.hosts[node-1]; b.LogEnd < 0 && h.Up() {
		h.Stage.Send(message.PartitionAt(node, of.ID()), &message.WatchLog{HighWatermark: -1})
	}
}

// strayFiles returns which node has files of a replica that was moved away; empty if none has.
func (o *clusterChecker) strayFiles(p *image.Partition, of *check.Partition) string {
	id := of.ID()
	for _, h := range o.trial.members() {
		if _, err := h.Disk.Stat(fmt.Sprintf("topics/%s/%d", id.Topic, id.Index)); err == nil && !p.IsReplica(h.ID) {
			return fmt.Sprintf("%s is on the nodes %v, and node %d has files of it", of, p.Replicas, h.ID)
		}
	}
	return ""
}

// bounds returns the bounds of a replica; all of them are -1 if it publishes none.
func (o *clusterChecker) bounds(node message.NodeID, of *check.Partition) logview.Bounds {
	if view := o.trial.hosts[node-1].View(of.ID()); view != nil {
		return view.Bounds()
	}
	return logview.Bounds{LogStart: -1, LogEnd: -1, HighWatermark: -1}
}

// compareReplicas reads every replica of every partition and compares them.
func (o *clusterChecker) compareReplicas() {
	img := o.trial.hosts[0].Image()
	for _, t := range o.trial.history.Topics {
		for _, of := range t.Partitions {
			_, p := img.Partition(of.ID())
			if p == nil || len(p.Replicas) < 2 || t.State != check.Exists {
				continue
			}
			o.cluster.CheckCopies(of, o.readReplicas(p.Replicas, of))
		}
	}
}

// readReplicas reads the range that all replicas of a partition have.
func (o *clusterChecker) readReplicas(nodes []message.NodeID, of *check.Partition) (all []check.Copy) {
	start := int64(0)
	for _, node := range nodes {
		start = max(start, o.bounds(node, of).LogStart)
	}
	for _, node := range nodes {
		if c, whole := o.readReplica(node, of, start); whole {
			all = append(all, c)
		}
	}
	return all
}

// readReplica reads a replica's log without its actor. whole is false if the log cannot be read,
// which other checks report.
func (o *clusterChecker) readReplica(node message.NodeID, of *check.Partition, start int64) (c check.Copy, whole bool) {
	view := o.trial.hosts[node-1].View(of.ID())
	if view == nil {
		return c, false
	}
	b := view.Bounds()
	c = check.Copy{Node: node, LogStart: start, HighWatermark: b.HighWatermark}
	for at := start; at < b.HighWatermark; {
		s, err := view.Read(at, b.HighWatermark, 1<<30, true)
		if err != nil || s.Bytes == 0 {
			return c, false
		}
		chunk := make([]byte, s.Bytes)
		if _, err := s.File.ReadAt(chunk, s.Position); err != nil && err != io.EOF {
			return c, false
		}
		o.checkEpochs(of, node, view, record.Batch(chunk))
		c.Bytes = append(c.Bytes, chunk...)
		at = s.Next
	}
	return c, true
}

// checkEpochs checks for every batch that the replica's epoch cache ends its leader epoch after it.
// No checksum covers a batch's leader epoch, so a damaged log may hold a wrong one and is not
// compared.
func (o *clusterChecker) checkEpochs(of *check.Partition, node message.NodeID, view logview.View, bytes record.Batch) {
	for len(bytes) >= record.HeaderSize && bytes.Size() > 0 && bytes.Size() <= len(bytes) {
		b := bytes[:bytes.Size()]
		bytes = bytes[len(b):]
		if of.HasDamage() {
			b.SetLeaderEpoch(0)
			continue
		}
		if epoch, end := view.EpochEnd(b.LeaderEpoch()); epoch != b.LeaderEpoch() || end < b.NextOffset() {
			o.trial.history.Fail(check.EpochCacheIsTheLog, "%s on node %d: the batch from %d to %d has leader epoch %d, but the epoch cache returns %d, which ends at %d.",
				of, node, b.BaseOffset(), b.NextOffset()-1, b.LeaderEpoch(), epoch, end)
		}
	}
}
