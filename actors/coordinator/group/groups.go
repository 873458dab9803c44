// Package group keeps the groups of one coordinator: their members, generations, assignments and
// committed offsets. A request and the time go in; records to write and replies to send come out.
//
//	      JoinGroup          all have joined, or timeout           SyncGroup of the leader
//	Empty ─────────▶ Preparing ─────────────────────▶ Completing ───────────────────▶ Stable
//	  ▲               │    ▲                              │ a member joins, changes or leaves │
//	  └ no members ───┘    └──────────────────────────────┴───────────────────────────────────┘
//
// State changes at once, and replies leave when the records are committed. If they cannot be
// written the coordinator discards this state and replays the log. Sessions and a rebalance under
// way are not in the log: members join again, as after a restart.
//
// Groups by KIP-848 have members of another type (consumer.go, reconcile.go), to which the
// coordinator assigns partitions (assign.go). A group has one type at a time and may change it
// (change_type.go, upgrade.go). Groups checks who may commit (commit.go), and committedOffsets
// keeps the offsets (offsets.go), also those of open transactions (txn.go), and where the group has
// begun in partitions without a commit (starts.go, offset_reader.go).
// The members of share groups and streams groups are kept by other packages (delegate.go).
//
// The rules are Kafka's (S53-S84 and S96 in docs/design/protocol.md, GroupMetadataManager and
// OffsetMetadataManager).
//
// This package knows no clients, disks or clocks.
package group

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// Types of the interface between a state machine and its actor.
type (
	Caller  = brain.Caller
	Record  = brain.Record
	Reply   = brain.Reply
	Effects = brain.Effects
)

// Settings are the limits of groups.
type Settings struct {
	// InitialDelay is how long a new group's first rebalance waits for further members.
	InitialDelay time.Duration
	// SessionMin and SessionMax limit the session timeouts of classic members.
	SessionMin, SessionMax time.Duration
	// SizeMax limits the members of a classic group.
	SizeMax int
	// MembersBytesMax limits their memory; 0: no limit.
	MembersBytesMax int64
	// MetadataMax limits the bytes of metadata with a committed offset.
	MetadataMax int
	// BatchBytesMax limits the bytes of one request's records to a batch of the internal topic.
	BatchBytesMax int
	// Retention is how long an unused offset is kept, unless its commit sets another value.
	Retention time.Duration
	// RetentionCheckInterval is the time between two searches for expired offsets.
	RetentionCheckInterval time.Duration
	// KeepsOverdue reports whether offsets may outlast Retention for their records; nil: never.
	KeepsOverdue func() bool
	// KeepsStarts is set if groups remember where they have begun, and in which topic.
	KeepsStarts bool
	Consumer    ConsumerSettings
}

// environment is what a coordinator knows of itself and of the cluster.
type environment struct {
	settings Settings
	env      brain.Env
	cluster  ClusterMetadata
	// image and layers are what cluster is a view of, for delegates.
	image  *image.Image
	layers setting.Layers
}

// outbox collects effects until the current request has been handled.
type outbox struct{ effects Effects }

// Groups are the groups of one coordinator.
type Groups struct {
	environment
	directory
	outbox
	offsets committedOffsets
	timers  timers
	// retentionChecked is the time of the last search for expired offsets.
	retentionChecked time.Time
	// changed are groups with held heartbeats for which there may be news. It is empty between two
	// requests.
	changed []*Group
	// heldCount is the number of held heartbeats of all groups.
	heldCount int
	recent    recentTopics
}

// New returns a state machine without groups.
func New(s Settings, c ClusterMetadata, at brain.Env) *Groups {
	g := &Groups{environment: environment{settings: s, cluster: c, env: at}, directory: newDirectory()}
	g.offsets = committedOffsets{environment: &g.environment, directory: &g.directory, outbox: &g.outbox,
		txns: newTxns()}
	return g
}

var (
	_ brain.StateMachine     = (*Groups)(nil)
	_ brain.HeartbeatHolder  = (*Groups)(nil)
	_ brain.CreationFollower = (*Groups)(nil)
	_ brain.RenameFollower   = (*Groups)(nil)
	_ brain.DamageFollower   = (*Groups)(nil)
)

// Count is the number of groups.
func (g *Groups) Count() int { return len(g.byName) }

// Decide handles a request, whose reply may follow later. ok is false if it is not one for groups.
func (g *Groups) Decide(now time.Time, from Caller, ask any) (out Effects, ok bool) {
	switch m := ask.(type) {
	case *message.JoinGroup:
		g.joinGroup(now, from, m)
	case *message.SyncGroup:
		g.syncGroup(now, from, m)
	case *message.GroupHeartbeat:
		g.handleHeartbeat(now, from, m)
	case *message.LeaveGroup:
		g.reply(from, g.leaveGroup(now, m))
	case *message.ConsumerGroupHeartbeat:
		g.handleConsumerHeartbeat(now, from, m)
	case *message.ReleaseHeartbeat:
		g.releaseHeartbeat(now, m)
	case *message.DescribeConsumerGroups:
		g.reply(from, g.describeConsumers(now, m))
	case *message.CommitOffsets:
		g.reply(from, g.commitOffsets(now, m))
	case *message.CommitTxnOffsets:
		g.commitTxnOffsets(now, from, m, false)
	case *message.WriteTxnMarker:
		g.offsets.writeTxnMarker(from, m)
	case *message.FetchOffsets:
		g.offsets.startLost(now, m)
		g.offsets.checkAndFetchOffsets(&heldFetch{from: from, request: m})
	case *message.GroupStarted:
		g.offsets.storeFirstFetches(now, m)
	case *message.DeleteOffsets:
		g.reply(from, g.offsets.deleteOffsets(m))
	case *message.DeleteGroups:
		g.reply(from, g.deleteGroups(now, m))
	case *message.ListGroups:
		g.reply(from, g.listGroups(m))
	case *message.ListCommitted:
		g.reply(from, g.offsets.listCommitted(now, m))
	case *message.ListGroupHolds:
		g.reply(from, g.offsets.listHolds(now, m))
	case *message.DescribeGroups:
		g.reply(from, g.describeGroups(now, m))
	default:
		answer := g.decideDelegated(now, ask)
		if answer == nil {
			return Effects{}, false
		}
		g.reply(from, answer)
	}
	return g.takeEffects(now), true
}

// ReplayMarker is part of brain.StateMachine.
func (g *Groups) ReplayMarker(now time.Time, m brain.Marker) { g.offsets.txnEnded(now, m) }

// HandleAnswer is part of brain.StateMachine.
func (g *Groups) HandleAnswer(now time.Time, ref, answer any) Effects {
	switch ref := ref.(type) {
	case pendingMarker:
		g.offsets.txnMarkerWritten(now, ref, answer)
	case verificationID:
		if w := g.offsets.txnVerified(now, ref, answer); w != nil {
			g.commitTxnOffsets(now, w.from, w.request, true)
		}
	case offsetCheck:
		g.offsets.epochStartFound(ref, answer)
	case firstFetchWatch:
		g.offsets.continueFetch(ref.fetch)
	case logStartAsk:
		g.offsets.logStartFound(ref, answer)
	case rangeAsk:
		if g.offsets.rangeAnswered(ref, answer) {
			g.applyRetention(now)
		}
	}
	return g.takeEffects(now)
}

// takeEffects answers held heartbeats for which there is news, and returns all effects so far.
func (g *Groups) takeEffects(now time.Time) Effects {
	g.notifyHeld(now)
	out := g.effects
	g.effects = Effects{}
	return out
}

func (b *outbox) reply(to Caller, answer any) {
	if to != 0 {
		b.effects.Replies = append(b.effects.Replies, Reply{To: to, Message: answer})
	}
}

func (b *outbox) addRecord(r Record) { b.effects.Records = append(b.effects.Records, r) }
