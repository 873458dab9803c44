package controller

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe-broker/troupe/actors/controller/rollback"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// greetTicks is the time between two greetings for a node that has not answered, or has diverged.
const greetTicks = 10

// suspended reports whether raft must neither receive messages nor tick: this node waits for its
// witnesses, is about to start raft anew, is held below the floor, or has to be restarted. Its
// replicas must not be handed recovered metadata while they run, because they would take what it
// lacks for deleted.
func (k *Controller) suspended() bool {
	return k.raft == nil || k.restartDue || k.floor.IsHeld() || !k.guard.Witnessed() ||
		(k.outdated() && k.guard.InService())
}

// outdated reports whether the cluster was recovered without this node's metadata. The old quorum
// must not elect a leader any more, so the node only waits for a snapshot.
func (k *Controller) outdated() bool { return k.image.Index < k.guard.RecoveredAt() }

// mayCampaign reports whether this node may stand for election.
func (k *Controller) mayCampaign() bool {
	return !k.suspended() && !k.outdated() && k.divergedFrom == message.NoNode && !k.behindVoter()
}

// behindVoter reports whether a node that has just started lacks what another voter has applied.
func (k *Controller) behindVoter() bool {
	return !k.guard.InService() && k.leader() == message.NoNode && slices.ContainsFunc(k.conf.GetVoters(), func(id uint64) bool {
		return k.guard.IsBehind(nodeID(id), k.store.nextIndex()-1)
	})
}

// admitRaft reports whether raft may receive a message.
func (k *Controller) admitRaft(c stage.Context, m *raftpb.Message) bool {
	from := nodeID(m.GetFrom())
	switch kind := m.GetType(); {
	case !k.floor.Accepts(k.image, peerAt(c, from)):
		k.floor.ask(c, from, k.sessions.ticks)
		return false
	case !k.guard.Accepts(from):
		if k.guard.LastVerdict(from) == 0 {
			k.greet(c, from, true)
		}
		return false
	case k.suspended():
		return false
	// A leader's heartbeat commits only what this member has acknowledged as durable.
	case kind == raftpb.MsgHeartbeat && int64(m.GetCommit()) >= k.store.nextIndex() && m.GetTerm() >= k.raft.BasicStatus().GetTerm():
		k.wentBack(c, "node", from, "acknowledged_index", m.GetCommit(), "index", k.store.nextIndex()-1)
		return false
	case k.outdated():
		return kind == raftpb.MsgHeartbeat || kind == raftpb.MsgApp || kind == raftpb.MsgSnap
	}
	return true
}

func (k *Controller) greet(c stage.Context, to message.NodeID, wantsGreeting bool) {
	m := k.guard.Greeting(to)
	m.HasLeader = k.leader() != message.NoNode
	m.WantsGreeting = wantsGreeting
	c.Send(message.ControllerAt(to), m)
}

// witnesses returns the nodes that this one greets. Right after a recovery, registered nodes are no
// members yet.
func (k *Controller) witnesses() []message.NodeID {
	all := k.memberNodes()
	for b := range k.image.Brokers() {
		if k.guard.RecoveredAt() > 0 && !slices.Contains(all, b.ID) {
			all = append(all, b.ID)
		}
	}
	return all
}

// greetMissing asks the witnesses for their greetings.
func (k *Controller) greetMissing(c stage.Context) {
	for _, n := range k.witnesses() {
		if k.guard.AwaitsGreeting(n) {
			k.greet(c, n, true)
		}
	}
}

// receiveGreeting handles a greeting. Its sender repeats one that arrives before the log is read.
func (k *Controller) receiveGreeting(c stage.Context, m *message.Greeting) {
	from := c.Caller().Address.Node
	if k.raft == nil || m.Own.Node != from {
		return
	}
	k.notePeerMessage(c)
	before, stamp := k.guard.LastVerdict(from), k.guard.Stamp()
	verdict, seen := k.guard.HandleGreeting(m, k.leader() != message.NoNode)
	if verdict != rollback.Diverged && k.divergedFrom == from {
		k.divergedFrom = message.NoNode
		k.resumed = false
	}
	switch verdict {
	case rollback.WentBack:
		k.wentBack(c, "node", from, "copy_of", stampText(stamp), "last_seen", stampText(seen))
	case rollback.Unnoticed:
		c.Log().Error("this node has served from an older copy of its data directory: "+
			"other nodes may have set records aside, see 'troupe salvage list' there", "node", from, "last_seen", stampText(seen))
	case rollback.Recovered:
		k.recoveredElsewhere(c, from)
	case rollback.Diverged:
		k.diverged(c, m, before != rollback.Diverged)
	}
	if m.WantsGreeting {
		k.greet(c, from, false)
	}
	k.awaitWitnesses(c)
	k.scheduleTick(c)
}

func stampText(millis int64) string {
	if millis == 0 {
		return "unknown"
	}
	return time.UnixMilli(millis).UTC().Format(time.RFC3339)
}

// receiveStamp remembers another node's stamp.
func (k *Controller) receiveStamp(c stage.Context, m *message.Stamp) {
	if k.raft != nil && m.Node == c.Caller().Address.Node {
		k.notePeerMessage(c)
		k.guard.NoteStamp(*m)
	}
}

// wentBack gives the data directory a new id, with which the node is a new member of the quorum.
func (k *Controller) wentBack(c stage.Context, evidence ...any) {
	c.Log().Error("the data directory is an older copy: this node leads nothing and does not vote until it has caught up", evidence...)
	var id message.TopicID
	binary.BigEndian.PutUint64(id[:], c.Rand().Uint64())
	binary.BigEndian.PutUint64(id[8:], c.Rand().Uint64())
	k.guard.ReplaceDirectory(id)
	k.restartDue = true
}

// recoveredElsewhere leaves the old quorum, if this node was a part of it.
func (k *Controller) recoveredElsewhere(c stage.Context, on message.NodeID) {
	switch {
	case !k.outdated() || k.image.Index == 0:
	case k.guard.InService():
		c.Log().Error("the cluster was recovered while this node ran: restart it, and it joins the recovered cluster", "node", on)
	default:
		c.Log().Warn("the cluster was recovered on another node: its metadata replaces that of this node", "node", on)
		k.restartDue = true
	}
}

// diverged handles a node with another history. If that node's side has a leader and this side has
// none, this node cannot serve. Of two recoveries that start together, that of the lower node
// serves.
func (k *Controller) diverged(c stage.Context, m *message.Greeting, first bool) {
	rival := len(m.Recoveries) > 0 && k.isSoleMember() && m.Own.Node < c.Self().Node
	cannotServe := (m.HasLeader || rival) && k.leader() == message.NoNode
	if first || cannotServe && k.divergedFrom == message.NoNode {
		c.Log().Error("a node is ignored because its metadata contradicts this node's: "+divergedRemedy, "node", m.Own.Node)
	}
	if cannotServe {
		k.divergedFrom = m.Own.Node
		k.retryWaitingForLeader(c)
	}
}

const divergedRemedy = "one side has continued from older copies of its data directories, or was recovered alone. " +
	"Nothing is deleted. Keep the directories of the side that you give up, start its nodes with empty ones, " +
	"and bring their records back with 'troupe salvage produce'"

// handleOwnRequest handles a request of this node's broker before it is decided or forwarded. It
// returns false if the request must not go on.
func (k *Controller) handleOwnRequest(c stage.Context, r *request) bool {
	switch m := r.msg.(type) {
	case *message.BrokerHeartbeat:
		if me := k.image.Broker(m.Node); k.raft != nil && me != nil && me.Epoch == m.BrokerEpoch && me.Directory == k.guard.Directory() {
			k.guard.EnterService()
		}
	case *message.RegisterBroker:
		if k.floor.IsHeld() {
			c.Answer(r.caller, &message.BrokerRegistered{Problem: k.floor.HoldRefusal()})
			return false
		}
		if k.divergedFrom != message.NoNode && k.leader() == message.NoNode {
			text := fmt.Sprintf("the metadata of node %d contradicts this node's: %s", k.divergedFrom, divergedRemedy)
			c.Answer(r.caller, &message.BrokerRegistered{Problem: message.Problem{Code: message.InconsistentVoterSet, Message: text}})
			return false
		}
		if k.suspended() {
			k.waitingForLeader = append(k.waitingForLeader, *r)
			return false
		}
		own := *m
		own.DirectoryID = k.guard.Directory()
		r.msg = &own
	}
	return true
}

// awaitWitnesses lets raft run once enough nodes have greeted this one.
func (k *Controller) awaitWitnesses(c stage.Context) {
	if !k.guard.Witnessed() {
		k.guard.AwaitWitnesses(k.witnesses(), k.sessions.ticks)
	}
	if !k.resumed && !k.suspended() {
		k.resumed = true
		k.resumeRaft(c)
	}
}

// tickGuard repeats greetings, raises and saves the stamp, and starts raft anew when that is due.
func (k *Controller) tickGuard(c stage.Context) {
	if !k.guard.Witnessed() || k.sessions.ticks%greetTicks == 0 {
		k.greetMissing(c)
	}
	if disk, ok := c.Published(message.DiskAt(c.Self().Node)).(message.CommitCounter); ok {
		k.guard.NoteWrites(disk.CommitCount()+k.store.state.number, c.Now().UnixMilli())
	}
	if k.guard.SaveDue(k.sessions.ticks) {
		record, files := k.guard.BeginSave(k.sessions.ticks), c.FS()
		c.Offload(syncCost, func() any { return &stampsSaved{record, writeStamps(files, record)} })
	}
	if k.restartDue && !k.guard.Replacing() && len(k.store.writes) == 0 {
		k.restartRaft(c)
	}
	k.awaitWitnesses(c)
}

// stampsSaved is the result of saving the guard's record.
type stampsSaved struct {
	record rollback.Record
	err    error
}

// stampsSaved sends a stamp that has become durable to all other members. After an error the next
// save writes a new file.
func (k *Controller) stampsSaved(c stage.Context, m *stampsSaved) {
	if m.err != nil && !k.stampsFailed {
		c.Log().Warn("stamps not saved: an older copy of a data directory may go unnoticed", "file", stampsFile, "err", m.err)
	}
	k.stampsFailed = m.err != nil
	if !k.guard.EndSave(m.record, m.err == nil) {
		return
	}
	stamp := k.guard.SavedStamp()
	for _, n := range k.memberNodes() {
		if n != c.Self().Node {
			c.Send(message.ControllerAt(n), &stamp)
		}
	}
}

// saveLastStamps saves the stamps that arrived in the last moment before a clean stop.
func (k *Controller) saveLastStamps(c stage.Context) {
	if k.guard != nil && k.guard.Unsaved() {
		if err := writeStamps(c.FS(), k.guard.BeginSave(k.sessions.ticks)); err != nil {
			c.Log().Warn("stamps not saved", "file", stampsFile, "err", err)
		}
	}
}

// restartRaft starts raft anew on the same log, as a follower with the directory's present id. The
// log is a valid one of the cluster, only shorter.
func (k *Controller) restartRaft(c stage.Context) {
	k.restartDue = false
	k.resumed = false
	if err := k.store.memory.SetHardState(k.raft.BasicStatus().HardState); err != nil {
		c.Fail(fmt.Errorf("controller: start raft anew: %w", err))
	}
	k.roleChanged(c, &raft.SoftState{RaftState: raft.StateFollower})
	clear(k.sentSnapshots)
	k.newRaft(c)
	c.Send(message.BrokerAt(c.Self().Node), &message.RegisterAgain{})
}

// noteHistory adds an applied entry to the history.
func (k *Controller) noteHistory(e *raftpb.Entry, records []message.MetadataRecord) {
	k.guard.NoteApplied(int64(e.GetIndex()), func() int64 {
		registers := slices.ContainsFunc(records, func(r message.MetadataRecord) bool {
			_, is := r.(*message.BrokerRecord)
			return is
		})
		// Only the entry that begins a term has no data.
		if !registers && (e.GetType() != raftpb.EntryNormal || len(e.GetData()) > 0) {
			return 0
		}
		return int64(xxhash.Sum64(e.GetData())+e.GetTerm()<<1) | 1
	})
}
