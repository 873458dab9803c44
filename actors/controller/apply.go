package controller

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/controller/metadata"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// applyCommitted applies committed entries to the image and sends it to the broker.
func (k *Controller) applyCommitted(c stage.Context, m *raftpb.Message) {
	changes := make([]image.Change, 0, len(m.GetEntries()))
	for _, e := range m.GetEntries() {
		if len(k.proposals) > 0 {
			k.proposals[0].logRetention(c, e, k.image, k.opts.Static)
			k.proposals[0].logPurges(c, e)
		}
		before := k.image
		change, err := k.applyEntry(e)
		if err != nil {
			c.Fail(fmt.Errorf("controller: %w", err))
		}
		changes = append(changes, change)
		k.appraiser.noteChange(before, k.image, change)
		if k.leading {
			k.young.noteCreations(c.Now(), before, change)
		}
		k.logGrowth.add(len(e.GetData()))
		k.becomingLeader = k.becomingLeader || k.isOwnFirstEntry(c, e)
	}
	k.checkClusterID(c)
	k.sendImage(c, changes)
	for _, r := range m.GetResponses() {
		k.deliver(c, r)
	}
	k.snapshotIfDue(c)
	k.store.erasure.schedule(c, k.image)
	k.saveState(c)
	k.scheduleTick(c)
	k.scheduleAging(c)
	k.appraiser.schedule(c, k.image, k.opts.Static, k.leading)
}

// isOwnFirstEntry reports whether an entry is the empty one that begins this node's term as leader.
// Once it is applied, so is everything that earlier leaders may have acknowledged.
func (k *Controller) isOwnFirstEntry(c stage.Context, e *raftpb.Entry) bool {
	s := k.raft.BasicStatus()
	return !k.leading && nodeID(s.Lead) == c.Self().Node && e.GetTerm() == s.GetTerm()
}

// becomeLeader begins to decide requests. The first leader ever creates the cluster, and the
// first one with this release migrates metadata that is below the floor.
func (k *Controller) becomeLeader(c stage.Context) {
	k.leading = true
	k.proposedImage = k.image
	k.repair = rackRepair{}
	k.memberSeenAt = map[uint64]uint64{}
	k.sessions.reset(k.image.Layers(c.Self().Node, k.opts.Static))
	for _, p := range k.peers {
		// Followers exchange no messages with each other, so the connection may be back.
		p.disconnectedAt = k.sessions.ticks
	}
	if k.image.Cluster == "" {
		k.propose(c, k.bootstrapCluster(c), request{})
	} else {
		k.raiseLevel(c) // the migrations precede every decision
	}
	k.retryWaitingForLeader(c)
	k.scheduleAging(c)
	k.appraiser.schedule(c, k.image, k.opts.Static, k.leading)
}

// bootstrapCluster returns the records that create the cluster.
func (k *Controller) bootstrapCluster(c stage.Context) metadata.Effects {
	d := k.machine.Bootstrap(k.proposedImage, k.store.nextIndex())
	if k.opts.Cluster == "" {
		return d
	}
	for i, r := range d.Records {
		if _, names := r.(*message.ClusterRecord); names {
			d.Records[i] = &message.ClusterRecord{ID: k.opts.Cluster}
		}
	}
	var err error
	d.Image, d.Change, err = k.proposedImage.Apply(k.store.nextIndex(), d.Records...)
	if err != nil {
		c.Fail(fmt.Errorf("controller: found the cluster: %w", err))
	}
	return d
}

// checkClusterID fails on a data directory, or a quorum, of another cluster than the one that the
// node is meant for.
func (k *Controller) checkClusterID(c stage.Context) {
	if is, want := k.image.Cluster, k.opts.Cluster; want != "" && is != "" && is != want {
		c.Fail(fmt.Errorf("controller: the metadata here is of the cluster %s, and this node is meant for the cluster %s: "+
			"start it with another data directory, or join it to its own cluster", is, want))
	}
}

func (k *Controller) applyEntry(e *raftpb.Entry) (image.Change, error) {
	mine := k.takeProposal(e)
	switch {
	case mine != nil:
		k.image = mine.decision.Image.WithLeader(k.image.Leader)
		if !mine.request.caller.IsZero() {
			k.addApplyWaiter(applyWaiter{index: int64(e.GetIndex()), caller: mine.request.caller, reply: mine.decision.Reply})
		}
		k.awaitReadIndexes(mine.reads)
		k.noteHistory(e, mine.decision.Records)
		return mine.decision.Change, nil
	case e.GetType() != raftpb.EntryNormal:
		k.noteHistory(e, nil)
		return k.applyConfChange(e)
	}
	records, err := recordsOf(e)
	if err != nil {
		return image.Change{}, err
	}
	k.noteHistory(e, records)
	next, change, err := k.image.Apply(int64(e.GetIndex()), records...)
	if err == nil {
		k.image = next
	}
	return change, err
}

// recordsOf returns the records in an entry. Raft's own entries have none.
func recordsOf(e *raftpb.Entry) ([]message.MetadataRecord, error) {
	if e.GetType() != raftpb.EntryNormal || len(e.GetData()) == 0 {
		return nil, nil
	}
	records, err := message.DecodeMetadata(e.GetData())
	if err != nil {
		return nil, fmt.Errorf("entry %d of the metadata log: %w", e.GetIndex(), err)
	}
	return records, nil
}

// takeProposal returns this node's own proposal for an entry; nil if another leader proposed the
// entry.
func (k *Controller) takeProposal(e *raftpb.Entry) *proposal {
	if len(k.proposals) == 0 {
		return nil
	}
	var mine *proposal
	if p := k.proposals[0]; p.index == e.GetIndex() && p.term == e.GetTerm() {
		mine, k.proposals = &p, k.proposals[1:]
	}
	k.retryLostProposals(e.GetIndex(), e.GetTerm())
	return mine
}

// retryLostProposals retries the requests whose proposals can no longer be committed, because an
// entry of the given term is at the given index.
//
// These are the proposals whose place another leader's entry has taken and, since terms never
// decrease, all of earlier terms.
func (k *Controller) retryLostProposals(index, term uint64) {
	for len(k.proposals) > 0 && (k.proposals[0].index <= index || k.proposals[0].term < term) {
		p := k.proposals[0]
		k.proposals = k.proposals[1:]
		if !p.request.caller.IsZero() {
			k.waitingForLeader = append(k.waitingForLeader, p.request)
		}
		for _, r := range p.reads {
			k.waitingForLeader = append(k.waitingForLeader, r.request)
		}
	}
}

// applyConfChange changes the members of the quorum.
func (k *Controller) applyConfChange(e *raftpb.Entry) (change image.Change, err error) {
	var v2 raftpb.ConfChangeV2
	if e.GetType() == raftpb.EntryConfChange {
		var v1 raftpb.ConfChange
		err = proto.Unmarshal(e.GetData(), &v1)
		if err == nil {
			k.conf = k.raft.ApplyConfChange(&v1)
		}
	} else {
		err = proto.Unmarshal(e.GetData(), &v2)
		if err == nil {
			k.conf = k.raft.ApplyConfChange(&v2)
		}
	}
	if err != nil {
		return change, fmt.Errorf("entry %d of the metadata log, a change of members: %w", e.GetIndex(), err)
	}
	if s := &k.store.state; s.confIndex < e.GetIndex() {
		s.number++
		s.confIndex = e.GetIndex()
	}
	k.image, change, err = k.image.Apply(int64(e.GetIndex()))
	return change, err
}

// sendImage sends the image to this node's broker. If changes is nil, the broker compares
// everything.
func (k *Controller) sendImage(c stage.Context, changes []image.Change) {
	m := &message.ImageChanged{Index: k.image.Index, Image: k.image}
	if changes != nil {
		m.Changes = changes
	}
	c.Send(message.BrokerAt(c.Self().Node), m)
}
