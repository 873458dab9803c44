package controller

import (
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// leader returns the leader as far as this node knows; NoNode if there is none.
func (k *Controller) leader() message.NodeID {
	if k.raft == nil {
		return message.NoNode
	}
	return nodeID(k.raft.BasicStatus().Lead)
}

// processReady carries out what raft's Ready asks for until there is none left. No other place does
// so.
func (k *Controller) processReady(c stage.Context) {
	for k.raft.HasReady() {
		ready := k.raft.Ready()
		if ready.SoftState != nil {
			k.roleChanged(c, ready.SoftState)
		}
		for _, m := range ready.Messages {
			k.deliver(c, m)
		}
		for _, s := range ready.ReadStates {
			k.readIndexConfirmed(c, s)
		}
	}
	switch {
	case k.becomingLeader:
		k.becomingLeader = false
		k.becomeLeader(c)
	case len(k.waitingForLeader) > 0 && (k.leading || k.followsOther(c)):
		k.retryWaitingForLeader(c)
	}
	if k.leading {
		k.reconcileMembers(c)
	}
}

// followsOther reports whether another node leads.
func (k *Controller) followsOther(c stage.Context) bool {
	leader := k.leader()
	return leader != message.NoNode && leader != c.Self().Node
}

// deliver routes a message of raft to its storage, to its state machine, to itself or to another
// member.
func (k *Controller) deliver(c stage.Context, m *raftpb.Message) {
	switch m.GetTo() {
	case raft.LocalAppendThread:
		k.writeStorage(c, m)
	case raft.LocalApplyThread:
		k.applyCommitted(c, m)
	case k.raftID:
		k.stepLocal(c, m)
	default:
		k.sendRaft(c, m)
	}
}

func (k *Controller) stepLocal(c stage.Context, m *raftpb.Message) {
	if err := k.raft.Step(m); err != nil {
		c.Fail(fmt.Errorf("controller: raft refuses its own message %s: %w", m.GetType(), err))
	}
}

// sendRaft sends a raft message to another member. Raft repeats lost ones, except for snapshots:
// after one it waits for a report of the outcome.
func (k *Controller) sendRaft(c stage.Context, m *raftpb.Message) {
	if !k.maySendRaft(c, m) {
		if m.GetType() == raftpb.MsgSnap {
			k.raft.ReportSnapshot(m.GetTo(), raft.SnapshotFailure)
		}
		return
	}
	b, err := proto.Marshal(m)
	if err != nil {
		c.Fail(fmt.Errorf("controller: encode a raft message: %w", err))
	}
	to := message.ControllerAt(nodeID(m.GetTo()))
	if m.GetType() == raftpb.MsgSnap {
		k.sentSnapshots[c.Ask(to, &message.Raft{Message: b}, snapshotTimeout)] = m.GetTo()
		return
	}
	c.Send(to, &message.Raft{Message: b})
}

// receiveRaft handles a raft message from another member. A snapshot awaits an answer and gets an
// empty one.
func (k *Controller) receiveRaft(c stage.Context, m *message.Raft) {
	if k.snapshotAnswered(c, m) {
		return
	}
	k.notePeerMessage(c)
	if k.raft != nil {
		k.step(c, m)
	}
	c.Answer(c.Caller(), &message.Raft{})
}

func (k *Controller) step(c stage.Context, m *message.Raft) {
	var msg raftpb.Message
	if err := proto.Unmarshal(m.Message, &msg); err != nil {
		c.Log().Warn("unreadable raft message dropped", "from", c.Caller().Address, "err", err)
		return
	}
	// A message for this node's earlier data directory is dropped: its votes are not known here.
	if msg.GetTo() != k.raftID || !k.admitRaft(c, &msg) {
		return
	}
	k.noteMemberSeen(msg.GetFrom())
	if err := k.raft.Step(&msg); err != nil {
		c.Log().Warn("raft message refused", "from", c.Caller().Address, "type", msg.GetType(), "err", err)
	}
	k.retrySplitVote(c, &msg)
	whole := msg.GetType() == raftpb.MsgAppResp && !msg.GetReject() && int64(msg.GetIndex())+1 >= k.store.nextIndex()
	if p := k.peers[nodeID(msg.GetFrom())]; p != nil && whole {
		p.caughtUpAt = p.lastMessageAt
	}
	k.processReady(c)
}

// snapshotAnswered reports to raft the outcome of a snapshot, if this is the answer to one. Whether
// the member has installed it, raft learns from the next append.
func (k *Controller) snapshotAnswered(c stage.Context, answer any) bool {
	to, found := k.sentSnapshots[c.Answers()]
	if !found {
		return false
	}
	delete(k.sentSnapshots, c.Answers())
	status := raft.SnapshotFinish
	if _, taken := answer.(*message.Raft); !taken {
		status = raft.SnapshotFailure
	}
	k.raft.ReportSnapshot(to, status)
	k.processReady(c)
	return true
}

// roleChanged handles a change of leader or role. A new leader decides only once it has applied
// everything of its predecessors (see applyCommitted). A node that no longer leads drops its leader
// state.
func (k *Controller) roleChanged(c stage.Context, s *raft.SoftState) {
	if s.RaftState != raft.StateLeader {
		k.leading = false
		k.becomingLeader = false
		k.proposedImage = nil
		k.pendingConfIndex = 0
		k.preference = preference{}
		k.probations = probations{}
		k.waitingForLeader = append(k.waitingForLeader, k.unregistering...)
		k.unregistering = nil
		for _, u := range k.readIndexWaiters {
			k.waitingForLeader = append(k.waitingForLeader, u.request)
		}
		k.readIndexWaiters = nil
	}
	if s.Lead != raft.None {
		k.leaderless = 0
		k.takeBackForwarded(nodeID(s.Lead))
	}
	k.image = k.image.WithLeader(nodeID(s.Lead))
	k.sendImage(c, []image.Change{})
}

func (k *Controller) tick(c stage.Context) {
	k.ticking = false
	k.sessions.ticks++
	k.tickGuard(c)
	k.tickRaft(c)
	k.applyUnsynced(c)
	k.processReady(c)
	k.requestReadIndex()
	if k.leader() != message.NoNode {
		k.leaderSeenAt = k.sessions.ticks
	}
	if k.leading {
		k.startMemberTimeouts()
		k.fenceExpired(c)
		k.judgeNodes(c)
		k.rebalanceLeaders(c)
		k.growStateTopics(c)
		k.repairRacks(c)
		k.raiseLevel(c)
		k.electInPreferredRacks(c)
		k.handOverToPreferredRack(c)
	} else if !k.isMember(k.raftID) || k.maybeRemoved() {
		k.retryWaitingForLeader(c)
	}
	k.processReady(c)
	k.scheduleTick(c)
}

// scheduleTick keeps raft's clock running while there are other members. A sole member has no
// timeouts, so an idle node does not wake up.
func (k *Controller) scheduleTick(c stage.Context) {
	if !k.ticking && k.raft != nil && (!k.isSoleMember() || k.suspended()) {
		k.ticking = true
		c.After(tickInterval, &tick{})
	}
}

// describeQuorum has the leader answer, because only the leader knows the progress of the others.
// Without a leader this node answers itself.
func (k *Controller) describeQuorum(c stage.Context) {
	if k.followsOther(c) {
		k.handleRequest(c, request{c.Caller(), c.Message()})
		return
	}
	c.Answer(c.Caller(), k.quorumDescription(c))
}

// quorumDescription returns the state of the quorum. Offsets are those of the metadata log, which
// are raft's indexes.
func (k *Controller) quorumDescription(c stage.Context) *message.QuorumDescribed {
	if k.raft == nil {
		return &message.QuorumDescribed{Leader: message.NoNode}
	}
	s := k.raft.Status()
	d := &message.QuorumDescribed{Leader: nodeID(s.Lead), Term: int64(s.GetTerm()), HighWatermark: int64(s.GetCommit()) + 1}
	for _, id := range k.conf.GetVoters() {
		d.Voters = append(d.Voters, k.quorumMember(c, s, id))
	}
	for _, id := range k.conf.GetLearners() {
		d.Observers = append(d.Observers, k.quorumMember(c, s, id))
	}
	return d
}

func (k *Controller) quorumMember(c stage.Context, s raft.Status, id uint64) message.QuorumMember {
	m := message.QuorumMember{Node: nodeID(id), LogEnd: -1, LastFetch: -1, LastCaughtUp: -1}
	if p, known := s.Progress[id]; known {
		m.LogEnd = int64(p.Match) + 1
	}
	if p := k.peers[m.Node]; p != nil && m.LogEnd >= 0 {
		m.LastFetch = p.lastMessageAt
		if m.LogEnd >= k.store.nextIndex() {
			p.caughtUpAt = p.lastMessageAt
		}
		if p.caughtUpAt > 0 {
			m.LastCaughtUp = p.caughtUpAt
		}
	}
	if b := k.image.Broker(m.Node); b != nil && raftIDOf(b) == id {
		m.DirectoryID = b.Directory
	}
	if id == k.raftID {
		m.DirectoryID = k.guard.Directory()
		m.LogEnd = k.store.nextIndex()
		m.LastFetch = c.Now().UnixMilli()
		m.LastCaughtUp = c.Now().UnixMilli()
	}
	return m
}
