package controller

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/controller/voters"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// promotionLagMax is how many entries a learner may lack when it becomes a voter.
const promotionLagMax = 64

// isSoleMember reports whether this node is the only member.
func (k *Controller) isSoleMember() bool {
	v := k.conf.GetVoters()
	return len(v) == 1 && v[0] == k.raftID && len(k.conf.GetLearners()) == 0
}

// isVoter reports whether this node is a voter.
func (k *Controller) isVoter() bool { return slices.Contains(k.conf.GetVoters(), k.raftID) }

// isMember reports whether a raft id is that of a voter or a learner.
func (k *Controller) isMember(id uint64) bool {
	return slices.Contains(k.conf.GetVoters(), id) || slices.Contains(k.conf.GetLearners(), id)
}

// memberNodes returns the nodes of all voters and learners.
func (k *Controller) memberNodes() (nodes []message.NodeID) {
	for _, id := range slices.Concat(k.conf.GetVoters(), k.conf.GetLearners()) {
		nodes = append(nodes, nodeID(id))
	}
	return nodes
}

// highestMember returns the highest id of a node that is a voter or a learner.
func (k *Controller) highestMember() message.NodeID {
	highest := message.NoNode
	for _, list := range [][]uint64{k.conf.GetVoters(), k.conf.GetLearners()} {
		for _, id := range list {
			highest = max(highest, nodeID(id))
		}
	}
	return highest
}

// membersOf returns the raft ids of a node: more than one while it has a new data directory and the
// old member is not removed yet.
func (k *Controller) membersOf(n message.NodeID) (ids []uint64) {
	for _, list := range [][]uint64{k.conf.GetVoters(), k.conf.GetLearners()} {
		for _, id := range list {
			if nodeID(id) == n {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// reconcileMembers brings the members in line with the registered brokers, one change at a time.
//
// A node that leaves the cluster first leaves the quorum. A new node, or a known one with a new
// data directory, becomes a learner. Package voters decides which members vote.
func (k *Controller) reconcileMembers(c stage.Context) {
	if k.pendingConfIndex > uint64(k.image.Index) {
		return
	}
	k.pendingConfIndex = 0
	k.finishUnregistering(c)
	if !k.isQuorumActive() {
		return
	}
	if change, id := k.nextConfChange(); id != raft.None {
		k.proposeConfChange(c, change, id)
	}
}

// finishUnregistering decides the requests whose nodes are no longer members.
func (k *Controller) finishUnregistering(c stage.Context) {
	for len(k.unregistering) > 0 && len(k.membersOf(unregisteredNode(k.unregistering[0]))) == 0 {
		r := k.unregistering[0]
		k.unregistering = k.unregistering[1:]
		k.decide(c, r)
	}
}

func unregisteredNode(r request) message.NodeID { return r.msg.(*message.UnregisterBroker).Node }

// nextConfChange returns the next membership change and its member; raft.None if there is nothing
// to change.
func (k *Controller) nextConfChange() (change raftpb.ConfChangeType, id uint64) {
	if len(k.unregistering) > 0 {
		return raftpb.ConfChangeRemoveNode, k.membersOf(unregisteredNode(k.unregistering[0]))[0]
	}
	id = k.replacedMember()
	if id != raft.None {
		return raftpb.ConfChangeRemoveNode, id
	}
	for b := range k.proposedImage.Brokers() {
		id = raftIDOf(b)
		if !k.isMember(id) {
			return raftpb.ConfChangeAddLearnerNode, id
		}
	}
	next := voters.Next(k.members())
	if next.Voter {
		return raftpb.ConfChangeAddNode, next.ID
	}
	return raftpb.ConfChangeAddLearnerNode, next.ID
}

func raftIDOf(b *image.Broker) uint64 { return Voter{b.ID, b.Directory}.RaftID() }

// replacedMember returns a member whose node has registered with another data directory. The disk
// with its votes and entries is lost, so the member cannot return, and without it a majority is no
// harder to reach.
func (k *Controller) replacedMember() uint64 {
	for _, list := range [][]uint64{k.conf.GetVoters(), k.conf.GetLearners()} {
		for _, id := range list {
			if b := k.proposedImage.Broker(nodeID(id)); b != nil && raftIDOf(b) != id {
				return id
			}
		}
	}
	return raft.None
}

// members returns the members by ascending raft id, as this node sees them while it leads.
func (k *Controller) members() []voters.Member {
	var all []voters.Member
	commit, preferred := k.raft.BasicStatus().GetCommit(), k.preferredRacks(k.image)
	k.raft.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		m := voters.Member{ID: id, Voter: !p.IsLearner, Leader: id == k.raftID, Unregistered: true}
		m.Rank = k.proposedImage.RackRank(preferred, nodeID(id))
		m.Serving = k.proposedImage.Fit(nodeID(id))
		m.CaughtUp = m.Leader || p.State == tracker.StateReplicate && p.Match+promotionLagMax >= commit
		m.Active = m.Leader || p.RecentActive && k.isMemberActive(id)
		m.TimedOut = k.isMemberTimedOut(id)
		if b := k.proposedImage.Broker(nodeID(id)); b != nil {
			m.Unregistered = false
			m.Rack = b.Rack
		}
		all = append(all, m)
	})
	return all
}

// noteMemberSeen records, on the leader, a message from a member.
func (k *Controller) noteMemberSeen(id uint64) {
	if k.leading {
		k.memberSeenAt[id] = k.sessions.ticks
	}
}

// startMemberTimeouts starts the timeouts of members that have sent nothing yet. A majority of them
// has just voted for this node.
func (k *Controller) startMemberTimeouts() {
	k.raft.WithProgress(func(id uint64, _ raft.ProgressType, _ tracker.Progress) {
		if _, known := k.memberSeenAt[id]; !known {
			k.memberSeenAt[id] = k.sessions.ticks
		}
	})
}

// isQuorumActive reports whether a majority of the voters has sent something just now. Members are
// changed only then.
//
// A leader that is cut off takes active members for inactive ones, and its proposals stay in its
// log. When it is back, such a change would be committed, although the voters that it demotes are
// those that are needed now.
func (k *Controller) isQuorumActive() bool {
	active := 0
	for _, id := range k.conf.GetVoters() {
		if k.isMemberActive(id) {
			active++
		}
	}
	return active >= voters.Majority(len(k.conf.GetVoters()))
}

// isMemberActive reports whether a member has sent something just now.
func (k *Controller) isMemberActive(id uint64) bool {
	at, known := k.memberSeenAt[id]
	return id == k.raftID || known && k.sessions.ticks-at <= graceTicks
}

// isMemberTimedOut reports whether a member has been inactive for so long that it may lose its
// vote.
func (k *Controller) isMemberTimedOut(id uint64) bool {
	at, known := k.memberSeenAt[id]
	return known && id != k.raftID && k.sessions.ticks-at >= k.sessions.voterTimeout
}

// proposeConfChange proposes a membership change. If raft drops it, the next tick proposes it
// again.
func (k *Controller) proposeConfChange(c stage.Context, change raftpb.ConfChangeType, id uint64) {
	index := uint64(k.store.nextIndex())
	err := k.raft.ProposeConfChange(&raftpb.ConfChange{Type: change.Enum(), NodeId: new(id)})
	if errors.Is(err, raft.ErrProposalDropped) {
		return
	}
	if err != nil {
		c.Fail(fmt.Errorf("controller: propose a change of members: %w", err))
	}
	c.Log().Info("changing members of the metadata quorum", "change", confChangeNames[change], "node", nodeID(id))
	k.pendingConfIndex = index
	k.processReady(c)
}

var confChangeNames = map[raftpb.ConfChangeType]string{raftpb.ConfChangeAddNode: "votes", raftpb.ConfChangeAddLearnerNode: "learns", raftpb.ConfChangeRemoveNode: "is removed"}

// lostMajorityRefusal refuses a registration if there can never be a leader again: so many voters
// have returned with empty disks that their votes and committed entries may be lost. It returns nil
// if that is not so, or not known.
func (k *Controller) lostMajorityRefusal(m *message.RegisterBroker) *message.BrokerRegistered {
	if k.raft == nil || k.leader() != message.NoNode || !k.isVoter() {
		return nil
	}
	k.requestedDirectories[m.Node] = m.DirectoryID
	var lost []message.NodeID
	for _, id := range k.conf.GetVoters() {
		n := nodeID(id)
		if d, known := k.requestedDirectories[n]; known && (Voter{n, d}).RaftID() != id {
			lost = append(lost, n)
		}
	}
	if n := len(k.conf.GetVoters()); n-len(lost) >= voters.Majority(n) {
		return nil
	}
	return &message.BrokerRegistered{Problem: message.Problem{Code: message.InconsistentVoterSet, Message: fmt.Sprintf(
		"the metadata quorum has lost its majority: of its %d voters the nodes %d have come back with empty disks or older copies, "+
			"and what was decided may be nowhere else: stop all nodes, and run 'troupe cluster recover' on the data directories that survive",
		len(k.conf.GetVoters()), lost)}}
}
