// Package controller is a node's member of the metadata quorum: etcd's raft inside an actor.
//
// The way of a request:
//
//   - metadata.StateMachine decides it on the proposed image: what is committed and what is
//     proposed.
//   - Its records are proposed as one entry and written to the metadata log.
//   - The disk actor makes the entry durable, together with the bytes of all other logs.
//   - Once the entry is committed, it is applied to the image.
//   - Once the node's broker has applied the new image, the request is answered.
//
// Many proposals are in flight at once.
//
// The controller starts no partition and knows no client. A node that does not lead forwards
// requests to the leader.
package controller

import (
	"cmp"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/controller/floor"
	"github.com/troupe-broker/troupe/actors/controller/metadata"
	"github.com/troupe-broker/troupe/actors/controller/rollback"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// Options configure a controller. Zero numbers stand for the defaults.
type Options struct {
	// Directory is the id of the data directory (KIP-853). It stays for as long as the content
	// does; a new disk has another. The controller replaces it if the directory is an older copy.
	Directory message.TopicID
	// Contacts are nodes of the quorum that a node outside of it asks to let it join.
	Contacts []message.NodeID
	// Cluster is the id of the cluster that this node is meant for: a new cluster gets it, and
	// metadata of another is refused. If it is empty, any cluster will do, and a new one draws an
	// id.
	Cluster string
	// Release has the node's feature level and its hold. A level of 0 is the newest.
	Release message.Release
	// Static is the configuration that the node was started with.
	Static setting.Values
	// SnapshotEntries and SnapshotBytes are how much the log may grow before a snapshot is written
	// and the log is trimmed: 8192 entries, 4 MiB.
	SnapshotEntries int
	SnapshotBytes   int64
	// SegmentBytes is the size of the log's segments: 4 MiB.
	SegmentBytes int64
}

func (o Options) withDefaults() Options {
	if o.SnapshotEntries == 0 {
		o.SnapshotEntries = 8192
	}
	if o.SnapshotBytes == 0 {
		o.SnapshotBytes = 4 << 20
	}
	if o.SegmentBytes == 0 {
		o.SegmentBytes = 4 << 20
	}
	return o
}

const (
	tickInterval  = 100 * time.Millisecond
	electionTicks = 10
	// Three heartbeats fit into an election timeout. More would cost every node a dozen wake-ups
	// each.
	heartbeatTicks = 3
	// forwardTimeout bounds how long a forwarded request may take.
	forwardTimeout = 30 * time.Second
	// waitingForLeaderMax bounds the requests that wait for a leader.
	waitingForLeaderMax = 10_000
)

// Controller is a member of the metadata quorum.
//
//	request ─▶ state machine ─▶ raft ─▶ log ─▶ disk ─▶ Synced ─▶ raft
//	  ─▶ image ─▶ broker ─▶ ImageApplied ─▶ answer
type Controller struct {
	opts Options

	// raftID is this member's id in raft: see Voter.RaftID.
	raftID uint64
	// guard finds out whether the data directory is an older copy. It is nil until the log has been
	// read.
	guard *rollback.Guard
	// restartDue is set while raft has to start anew, with another id or after a recovery.
	restartDue bool
	// resumed is set once this instance of raft may campaign.
	resumed bool
	// divergedFrom is a node with another history that has a leader; NoNode if there is none.
	divergedFrom message.NodeID
	// stampsFailed is set while the guard's record cannot be saved.
	stampsFailed bool

	machine metadata.StateMachine
	// raft is nil until the log has been read.
	raft  *raft.RawNode
	store store
	// conf are the members of the quorum as of the last entry applied.
	conf *raftpb.ConfState

	// image has everything that is committed and applied.
	image *image.Image
	// proposedImage has, while this node leads, everything that is proposed as well.
	proposedImage *image.Image
	// leading is set once this node is the raft leader and has applied the entries of all earlier
	// leaders. Only then may it decide.
	leading bool
	// becomingLeader is set when that is so and becomeLeader has yet to run.
	becomingLeader bool
	// proposals are not committed yet, by ascending index.
	proposals []proposal
	// applyWaiters are answers to committed requests whose image the broker has not applied yet, by
	// ascending index.
	applyWaiters []applyWaiter
	// waitingForLeader are requests that wait until there is a leader.
	waitingForLeader []request
	// forwarded are requests in flight to the leader.
	forwarded map[stage.RequestID]forward
	// forwardedReplies are by ascending number.
	forwardedReplies []forwardedReply
	// readIndexWaiters are by ascending number. There are none unless this node leads.
	readIndexWaiters []readIndexWaiter
	// lastReadNumber is the last number given to a forwardedReply or a readIndexWaiter.
	lastReadNumber uint64
	// appliedIndex is the index of the image that the broker has applied.
	appliedIndex int64
	logGrowth    logGrowth

	// sentSnapshots are the snapshots in flight, with the raft ids of their receivers.
	sentSnapshots map[stage.RequestID]uint64
	peers         map[message.NodeID]*peer
	sessions      sessions
	floor         floorWatch
	// ticking is set while the timer for the next tick runs.
	ticking bool
	// campaignsDue counts the timers of campaignSoon that are running.
	campaignsDue int
	leaderless   leaderlessTerms
	// refusedTerm is the last term in which a voter has refused this node its vote.
	refusedTerm uint64
	// tickCredit grows by electionTicks with each tick. A tick of raft costs the election timeout.
	tickCredit uint64
	preference preference
	handovers  handovers
	probations probations
	ownDisk    ownDisk
	// pendingConfIndex is the index of the membership change in flight; 0 if there is none.
	pendingConfIndex uint64
	// unregistering are UnregisterBroker requests whose nodes are still members of the quorum.
	unregistering []request
	// contactIndex selects the contact that a node outside of the quorum asks next.
	contactIndex int
	// leaderSeenAt is the last tick at which a leader was known.
	leaderSeenAt uint64

	// growCheckedIndex is the index of the last image in which no coordinators' topic had to grow.
	growCheckedIndex int64
	repair           rackRepair
	// aging is the message of the timer that runs for the deletion clock; nil if there is none.
	aging     *agingDue
	appraiser appraiser
	young     youngTopics
	budgets   budgets
	// memberSeenAt has, while this node leads, the tick of the last message of each member.
	memberSeenAt map[uint64]uint64
	// requestedDirectories are the data directories with which nodes tried to register while there
	// was no leader.
	requestedDirectories map[message.NodeID]message.TopicID
}

// request is a message to the controller that awaits an answer.
type request struct {
	caller stage.Caller
	msg    any
}

// proposal is an entry that was proposed to raft and is not committed yet.
type proposal struct {
	index, term uint64
	decision    metadata.Effects
	request     request
	reads       []readRequest
}

// readRequest is a request that changed nothing. Its answer rests on a proposal, and may leave only
// once that is committed.
type readRequest struct {
	request
	reply any
}

// applyWaiter is an answer that may leave once the broker has applied the image of an index.
type applyWaiter struct {
	index  int64
	caller stage.Caller
	reply  any
}

// tick is a message to self: raft's clock. A sole member needs none.
type tick struct{}

// New returns a controller that has yet to read its log.
func New(o Options) *Controller {
	level := cmp.Or(o.Release.Level, message.NewestLevel)
	guard := floor.Guard{Floor: min(message.FloorLevel, level), Hold: o.Release.Hold}
	return &Controller{opts: o.withDefaults(), image: image.Empty(), appraiser: newAppraiser(),
		floor:        floorWatch{Guard: guard, questions: map[message.NodeID]floorQuestion{}},
		divergedFrom: message.NoNode, forwarded: map[stage.RequestID]forward{},
		sentSnapshots: map[stage.RequestID]uint64{}, peers: map[message.NodeID]*peer{}, requestedDirectories: map[message.NodeID]message.TopicID{}}
}

// Receive handles one message.
func (k *Controller) Receive(c stage.Context) {
	switch m := c.Message().(type) {
	case *stage.Started:
		k.start(c)
	case *message.Recovered:
		k.load(c, m)
	case *loadResult:
		k.loaded(c, m)
	case *message.Synced:
		k.synced(c, m)
	case *message.SyncFailed:
		k.unsynced(c, m)
	case *stateSaved:
		k.stateSaved(c, m)
	case *retryWrites:
		k.retryWrites(c)
	case *retryLoad:
		k.start(c)
	case *snapshotTaken:
		k.snapshotTaken(c, m)
	case *erasureDue:
		k.eraseLogins(c)
	case *snapshotInstalled:
		k.snapshotInstalled(c, m)
	case *tick:
		k.tick(c)
	case *appraisalDue:
		k.beginAppraisal(c)
	case *message.PartitionSizes, *message.MeasureBudgets, *sumDue:
		k.receiveForBudgets(c)
	case *agingDue:
		k.ageDeleted(c, m)
	case *campaign:
		k.campaignsDue--
		k.campaign(c, m)
	case *message.Raft:
		k.receiveRaft(c, m)
	case *message.Greeting:
		k.receiveGreeting(c, m)
	case *message.Stamp:
		k.receiveStamp(c, m)
	case *stampsSaved:
		k.stampsSaved(c, m)
	case *message.DiskReport:
		k.receiveDiskReport(c, m)
	case *message.LinkDown, *message.PingReport:
		k.receivePeerReport(c)
	case *message.WritesBlock:
		k.setWritesBlock(c, m)
	case *stage.Terminated:
		k.peerDisconnected(c, m)
	case *message.ImageApplied:
		k.imageApplied(c, m)
	case *message.ReadBarrier:
		k.readBarrier(c)
	case *message.DescribeQuorum:
		k.describeQuorum(c)
	case *stage.Stopping:
		k.saveLastStamps(c)
		k.store.close(c)
	default:
		k.receiveRequest(c, m)
	}
}

// receiveRequest handles requests and the answers to forwarded ones.
func (k *Controller) receiveRequest(c stage.Context, m any) {
	if f, found := k.forwarded[c.Answers()]; found {
		delete(k.forwarded, c.Answers())
		if !f.isTakenBack {
			k.handleForwardedReply(c, f.request, m)
		}
		return
	}
	if k.appraiser.receive(c) {
		k.continueAppraisal(c)
		return
	}
	if k.snapshotAnswered(c, m) || k.floor.receive(c, m) {
		return
	}
	if metadata.IsRequest(m) {
		k.handleRequest(c, request{c.Caller(), m})
		return
	}
	switch m.(type) {
	case *stage.TimedOut, *stage.Down:
		if k.raft == nil {
			c.Fail(fmt.Errorf("controller: no answer from %s about the metadata log", message.DiskAt(c.Self().Node)))
		}
	default:
		c.Unhandled()
	}
}

var (
	_ message.Parker            = (*Controller)(nil)
	_ message.InspectableQuorum = (*Controller)(nil)
)

// Voters implements message.InspectableQuorum.
func (k *Controller) Voters() []uint64 { return k.conf.GetVoters() }

// Directory implements message.InspectableQuorum.
func (k *Controller) Directory() (id message.TopicID) {
	if k.guard != nil {
		id = k.guard.Directory()
	}
	return id
}

// Parked returns how many requests wait here for a leader, for a commit, or for the broker to apply
// an image.
func (k *Controller) Parked() int {
	return len(k.proposals) + len(k.applyWaiters) + len(k.waitingForLeader) + len(k.forwarded) + len(k.forwardedReplies) + len(k.readIndexWaiters) + len(k.unregistering)
}
