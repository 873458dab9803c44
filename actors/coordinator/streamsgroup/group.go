// Package streamsgroup keeps the members of one Kafka Streams application that uses the streams
// protocol (KIP-1071).
//
//	topology, topics ─▶ layout ─▶ target assignment ─▶ each member's assignment, at its heartbeats
//	                 (topology.go)    (assign.go)                 (reconcile.go)
//
// The group epoch rises when the members, the topics or the number of standby replicas change, and
// a target is computed for it. A member first revokes what its target lacks. It then gets the
// target's epoch, and those tasks that others have released. So no task is active at two members,
// and no process has a task twice.
//
// A static member keeps its target while it restarts (static.go). A task with state can wait until
// its next member has copied that state (warmup.go). As in Kafka 4.4, there are no source topics by
// regular expression.
package streamsgroup

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// Type is the type and the protocol type of streams groups in ListGroups.
const Type = "streams"

// Group is a streams group.
type Group struct {
	name string
	// epoch is the group epoch, and inputsHash the hash of the topics and settings for which it began.
	epoch      int32
	inputsHash int64
	// targetEpoch is that of the members' targets. It is below epoch only during the initial delay.
	targetEpoch int32
	topology    topology
	// layout is that of the topology in the metadata with the index layoutIndex. It is nil until the
	// group has had a heartbeat or is loaded.
	layout      *layout
	layoutIndex int64
	// members are sorted by id.
	members []*member
	// delayUntil is when the first members get their tasks; zero: no delay runs.
	delayUntil time.Time
	// endpointsEpoch changes with the tasks of the members that have an endpoint. It is not stored.
	endpointsEpoch int32
	// shutdownBy is the member that has asked all to stop; empty: none. As in Kafka, it is not stored,
	// and holds until no member is present.
	shutdownBy string
	// description is the topology for people, as the present members have sent it. It is not stored.
	description description
}

type member struct {
	id string
	profile
	// hasProfile is false only during a replay, while the log has shown other records of the member.
	hasProfile bool
	// epoch follows the target's. previousEpoch is the one that the member had reported before, which
	// it reports again if a response was lost.
	epoch, previousEpoch int32
	// target are the tasks that it moves to, assigned those that it may run, and revoking those that
	// it was asked to give up and may still run.
	target, assigned, revoking assignment
	// since has the member epoch in which it got each active task of assigned and revoking.
	since map[task]int32
	// deadline is the end of the session.
	deadline time.Time
	// revocationDeadline is zero if there is nothing to revoke.
	revocationDeadline time.Time
	// progress shows how far its copies of state are. It is not stored.
	progress progress
}

// profile is what a member reports about itself.
type profile struct {
	// instance is the id that a static member keeps through restarts; empty for other members.
	instance             string
	rack, clientID, host string
	// rebalanceMillis is how long it may take to revoke tasks.
	rebalanceMillis int32
	topologyEpoch   int32
	// process identifies the instance of the application. Its members share a directory of state.
	process string
	// endpoint serves interactive queries; nil if there is none.
	endpoint *kmsg.StreamsGroupHeartbeatRequestUserEndpoint
	tags     []kmsg.StreamsGroupHeartbeatRequestClientTag
}

var _ membership.Group = (*Group)(nil)

// New returns a group of which the log has no record yet. Its epochs begin at 1, because a member
// that waits for the first target needs another epoch than the one that joins.
func New(name string) *Group { return &Group{name: name, epoch: 1, targetEpoch: 1} }

// Type implements membership.Group.
func (g *Group) Type() string { return Type }

// State implements membership.Group.
func (g *Group) State() string {
	switch {
	case len(g.members) == 0:
		return "Empty"
	case !g.layout.isReady():
		return "NotReady"
	case g.epoch > g.targetEpoch:
		return "Assigning"
	case slices.ContainsFunc(g.members, func(m *member) bool { return m.epoch != g.targetEpoch || m.state() != memberStable }):
		return "Reconciling"
	}
	return "Stable"
}

// Size implements membership.Group.
func (g *Group) Size() int { return len(g.members) }

func (g *Group) settings(e membership.Env) setting.Membership {
	return e.Layers.StreamsMembership(e.Image.Config(message.ResourceGroup, g.name))
}

func (g *Group) memberIndex(id string) (int, bool) {
	return slices.BinarySearchFunc(g.members, id, func(m *member, id string) int { return strings.Compare(m.id, id) })
}

func (g *Group) member(id string) *member {
	if i, found := g.memberIndex(id); found {
		return g.members[i]
	}
	return nil
}

func (g *Group) getOrAdd(id string) *member {
	i, found := g.memberIndex(id)
	if !found {
		g.members = slices.Insert(g.members, i, &member{id: id})
	}
	return g.members[i]
}

// refresh brings the layout up to date, and begins a new epoch if its inputs have changed.
func (g *Group) refresh(e membership.Env) {
	if g.layout != nil && g.layoutIndex == e.Image.Index {
		return
	}
	g.layoutIndex = e.Image.Index
	hash := membership.HashTopics(g.topology.topics, e.Topic) + int64(g.settings(e).Standbys)
	if g.layout == nil || hash != g.inputsHash {
		g.layout = g.topology.layOut(func(name string) int32 {
			_, partitions := e.Topic(name)
			return partitions
		}, e.RecordBytesMax-len(g.name))
	}
	if hash != g.inputsHash {
		g.inputsHash = hash
		g.endpointsEpoch++
		g.bumpEpoch(e)
	}
}

// bumpEpoch begins a new epoch. Its record precedes those of the change, and that of the target's
// epoch follows them. So the next coordinator computes a target if only some were written.
func (g *Group) bumpEpoch(e membership.Env) {
	g.epoch++
	g.writeEpoch(e)
}

// updateTarget computes the target of the group epoch, unless it exists or is delayed.
func (g *Group) updateTarget(e membership.Env) {
	if g.targetEpoch >= g.epoch || !g.delayUntil.IsZero() {
		return
	}
	var current []*member
	for _, m := range g.members {
		if g.layout.isReady() && m.topologyEpoch == g.topology.Epoch {
			current = append(current, m)
		}
	}
	targets := assign(g.layout, current, g.settings(e).Standbys)
	g.deferMoves(e, current, targets)
	for _, m := range g.members {
		if next := targets[m]; !next.equal(m.target) {
			m.target = next
			g.writeTarget(e, m)
		}
	}
	g.targetEpoch = g.epoch
	g.writeTargetEpoch(e)
}

func (g *Group) removeMembers(e membership.Env, isGone func(*member) bool) {
	if !slices.ContainsFunc(g.members, isGone) {
		return
	}
	g.bumpEpoch(e)
	for _, m := range g.members {
		if isGone(m) {
			g.removeMemberRecords(e, m)
		}
	}
	g.members = slices.DeleteFunc(g.members, isGone)
	g.endpointsEpoch++
	if len(g.members) == 0 {
		g.delayUntil = time.Time{}
	}
	g.forgetStoppedApplication()
}

// forgetStoppedApplication drops what holds only while a member is present.
func (g *Group) forgetStoppedApplication() {
	if !g.hasOthers("") {
		g.shutdownBy = ""
		g.description = description{}
	}
}

func (m *member) due() time.Time { return membership.Earliest(m.deadline, m.revocationDeadline) }

// Due implements membership.Group.
func (g *Group) Due() time.Time {
	due := g.delayUntil
	for _, m := range g.members {
		due = membership.Earliest(due, m.due())
	}
	return due
}

// Expire ends the initial delay, and removes members whose session is over or that have not revoked
// tasks in time.
func (g *Group) Expire(e membership.Env) {
	if !g.delayUntil.After(e.Now) {
		g.delayUntil = time.Time{}
	}
	g.removeMembers(e, func(m *member) bool { return !m.due().After(e.Now) })
	g.TopicsChanged(e)
}

// TopicsChanged implements membership.Group.
func (g *Group) TopicsChanged(e membership.Env) {
	g.refresh(e)
	g.updateTarget(e)
}

// FollowedTopics implements membership.Group.
func (g *Group) FollowedTopics() []string { return g.topology.topics }

// Loaded implements membership.Group.
func (g *Group) Loaded(e membership.Env) {
	// Members still report the previous coordinator's number, which must not be taken for this one's.
	id := e.NewUUID()
	g.endpointsEpoch = int32(binary.BigEndian.Uint32(id[12:]) >> 2)
	g.removeMembers(e, func(m *member) bool { return !m.hasProfile })
	deadline := e.Now.Add(g.settings(e).Session)
	for _, m := range g.members {
		m.deadline = deadline
		m.setRevocationDeadline(e.Now)
		m.progress.since = e.Now
	}
	g.TopicsChanged(e)
}
