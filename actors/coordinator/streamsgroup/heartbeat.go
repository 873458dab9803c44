package streamsgroup

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
)

// waitingInterval is the heartbeat interval of a member that waits for tasks of others.
const waitingInterval = 250 * time.Millisecond

// Refusal returns the answer to a heartbeat with an error.
func Refusal(p message.Problem) *message.StreamsGroupHeartbeatResponse {
	answer := &message.StreamsGroupHeartbeatResponse{}
	answer.Response.ErrorCode = int16(p.Code)
	answer.Response.ErrorMessage = &p.Message
	return answer
}

// Check returns the error for a heartbeat that the group refuses. It changes nothing.
func (g *Group) Check(e membership.Env, ask *message.StreamsGroupHeartbeat) message.Problem {
	q := ask.Request
	m, joins := g.member(q.MemberID), q.MemberEpoch == message.JoinMemberEpoch
	if p := g.checkInstance(e, q); p.Code != message.OK {
		return p
	}
	var was profile
	switch sizeMax := g.settings(e).SizeMax; {
	case m == nil && !joins:
		return membership.UnknownMember(g.name, q.MemberID)
	case m == nil && len(g.members) >= sizeMax && g.holderOf(q) == nil:
		return membership.Refuse(message.GroupMaxSizeReached, "The streams group has reached its maximum capacity of %d members.", sizeMax)
	case leaves(q):
		return message.Problem{}
	case !joins && q.ProcessID != nil && *q.ProcessID != m.process:
		return membership.Refuse(message.InvalidRequest, "ProcessId can only change when (re-)joining.")
	case !joins:
		was = m.profile
	}
	if !e.Fits(membership.MemberKey(profileKey, g.name, q.MemberID), was.with(ask).encode()) {
		return membership.Refuse(message.InvalidRequest, "The member's description is more than a group can keep: see message.max.bytes.")
	}
	if joins {
		return g.checkTopology(e, q)
	}
	return m.checkEpoch(q.MemberEpoch, ownedTasks(q))
}

func leaves(q *kmsg.StreamsGroupHeartbeatRequest) bool {
	return q.MemberEpoch == message.LeaveMemberEpoch || q.MemberEpoch == message.StaticLeaveMemberEpoch
}

// checkTopology refuses the topology of a member that joins. Unlike in Kafka 4.4, a group without
// other members takes any valid one. A member with an older epoch may join, and gets no tasks.
func (g *Group) checkTopology(e membership.Env, q *kmsg.StreamsGroupHeartbeatRequest) message.Problem {
	encoded := encodeTopology(q.Topology)
	switch {
	case !e.Fits(membership.GroupKey(topologyKey, g.name), encoded):
		return membership.Refuse(message.StreamsInvalidTopology, "The topology is more than a group can keep: see message.max.bytes.")
	case !g.hasOthers(q.MemberID):
		t := newTopology(*q.Topology)
		return t.check()
	case q.Topology.Epoch >= g.topology.Epoch && !g.hasTopology(encoded):
		return membership.Refuse(message.InvalidRequest, "Topology updates are not supported yet while the group has members. Stop all instances first.")
	}
	return message.Problem{}
}

// hasOthers reports whether a member with another id is present.
func (g *Group) hasOthers(id string) bool {
	return slices.ContainsFunc(g.members, func(m *member) bool { return m.id != id && !m.isAway() })
}

func (g *Group) hasTopology(encoded []byte) bool {
	return g.topology.readBy != nil && bytes.Equal(encoded, encodeTopology(&g.topology.StreamsGroupHeartbeatRequestTopology))
}

// ownedTasks returns the tasks that a heartbeat reports; nil if it reports nothing.
func ownedTasks(q *kmsg.StreamsGroupHeartbeatRequest) *assignment {
	if q.ActiveTasks == nil {
		return nil
	}
	return &assignment{tasksOf(q.ActiveTasks), tasksOf(q.StandbyTasks), tasksOf(q.WarmupTasks)}
}

// with returns the profile after a heartbeat.
func (p profile) with(ask *message.StreamsGroupHeartbeat) profile {
	q := ask.Request
	p.clientID = ask.ClientID
	p.host = ask.Host
	if q.InstanceID != nil {
		p.instance = *q.InstanceID
	}
	if q.RackID != nil {
		p.rack = *q.RackID
	}
	if q.RebalanceTimeoutMillis >= 0 {
		p.rebalanceMillis = q.RebalanceTimeoutMillis
	}
	if q.Topology != nil {
		p.topologyEpoch = q.Topology.Epoch
	}
	if q.ProcessID != nil {
		p.process = *q.ProcessID
	}
	// Tagged fields are left out, because they are parts of the request's frame.
	if q.UserEndpoint != nil {
		p.endpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: q.UserEndpoint.Host, Port: q.UserEndpoint.Port}
	}
	if q.ClientTags != nil {
		p.tags = nil
		for _, t := range q.ClientTags {
			p.tags = append(p.tags, kmsg.StreamsGroupHeartbeatRequestClientTag{Key: t.Key, Value: t.Value})
		}
	}
	return p
}

// Heartbeat lets a member join, stay or leave. Check must have accepted the request.
func (g *Group) Heartbeat(e membership.Env, ask *message.StreamsGroupHeartbeat) *message.StreamsGroupHeartbeatResponse {
	q := ask.Request
	if q.ShutdownApplication && g.shutdownBy == "" {
		g.shutdownBy = q.MemberID
	}
	if leaves(q) {
		if holder := g.holderOf(q); holder != nil && q.MemberEpoch == message.StaticLeaveMemberEpoch {
			g.leaveForNow(e, holder)
		} else {
			g.removeMembers(e, func(m *member) bool { return m.id == q.MemberID })
		}
		g.TopicsChanged(e)
		return &message.StreamsGroupHeartbeatResponse{
			Response: kmsg.StreamsGroupHeartbeatResponse{MemberID: q.MemberID, MemberEpoch: q.MemberEpoch, Status: []status{}}}
	}
	if q.MemberEpoch == message.JoinMemberEpoch {
		g.join(e, ask)
	}
	m := g.member(q.MemberID)
	if next := m.with(ask); !m.hasProfile || !bytes.Equal(next.encode(), m.encode()) {
		m.profile = next
		m.hasProfile = true
		g.endpointsEpoch++
		e.Write(membership.MemberKey(profileKey, g.name, m.id), m.encode())
	}
	m.deadline = e.Now.Add(g.settings(e).Session)
	g.refresh(e)
	m.progress.update(q, g.layout.stateful)
	g.updateTarget(e)
	g.endWarmups(e, m)
	was, owned := *m, ownedTasks(q)
	g.reconcile(e.Now, m, owned)
	if len(m.assigned.warmup.minus(was.assigned.warmup)) > 0 {
		m.progress.since = e.Now
	}
	changed := !was.assigned.equal(m.assigned)
	if was.epoch != m.epoch {
		m.previousEpoch = q.MemberEpoch
	}
	if changed || was.epoch != m.epoch || !was.revoking.equal(m.revoking) {
		g.writeAssignment(e, m)
	}
	if changed && m.endpoint != nil {
		g.endpointsEpoch++
	}
	// A member that reports another epoch or other tasks may have missed a response.
	return g.respond(e, m, q, changed || q.MemberEpoch != was.epoch || was.epoch == 0 || owned != nil && !owned.equal(m.assigned))
}

// join adds a member without tasks. One that joins again has given up its tasks, and keeps its
// target.
func (g *Group) join(e membership.Env, ask *message.StreamsGroupHeartbeat) {
	q := ask.Request
	if delay := g.settings(e).InitialDelay; len(g.members) == 0 && delay > 0 {
		g.delayUntil = e.Now.Add(delay)
	}
	encoded := encodeTopology(q.Topology)
	isNewTopology := !g.hasOthers(q.MemberID) && !g.hasTopology(encoded)
	if holder := g.holderOf(q); holder != nil && holder.id != q.MemberID && !isNewTopology {
		g.replace(e, holder, q)
		return
	}
	g.bumpEpoch(e)
	if isNewTopology {
		g.removeMembers(e, (*member).isAway)
		g.description = description{}
		e.Write(membership.GroupKey(topologyKey, g.name), encoded)
		// The copy has no part of the request's frame.
		g.topology = newTopology(readTopology(membership.NewDecoder(encoded[len(membership.NewValue()):])))
		g.layout = nil
	}
	m := g.getOrAdd(q.MemberID)
	if !m.assigned.isEmpty() || !m.revoking.isEmpty() {
		// It precedes the profile, which may name another process.
		e.Write(membership.MemberKey(assignmentKey, g.name, m.id), nil)
	}
	*m = member{id: m.id, target: m.target}
}

func (g *Group) respond(e membership.Env, m *member, q *kmsg.StreamsGroupHeartbeatRequest, withTasks bool) *message.StreamsGroupHeartbeatResponse {
	answer := &message.StreamsGroupHeartbeatResponse{}
	resp := &answer.Response
	resp.MemberID = m.id
	resp.MemberEpoch = m.epoch
	resp.HeartbeatIntervalMillis = int32(g.interval(e, m).Milliseconds())
	resp.Status = g.statuses(m)
	warmups := g.warmups(e)
	resp.AcceptableRecoveryLag = warmups.AcceptableLag
	if m.progress.isReported {
		resp.TaskOffsetIntervalMillis = int32(warmups.ReportInterval.Milliseconds())
	}
	if withTasks {
		resp.ActiveTasks = m.assigned.active.ids()
		resp.StandbyTasks = m.assigned.standby.ids()
		resp.WarmupTasks = m.assigned.warmup.ids()
	}
	resp.EndpointInformationEpoch = g.endpointsEpoch
	if q.EndpointInformationEpoch != g.endpointsEpoch || q.MemberEpoch == message.JoinMemberEpoch {
		resp.PartitionsByUserEndpoint = g.endpoints()
	}
	// A client's rights create only the topics that it has named.
	if m.topologyEpoch == g.topology.Epoch {
		answer.Missing = g.layout.missing
		resp.TopologyDescriptionRequired = g.description.isWanted()
	}
	return answer
}

// interval returns when a member sends its next heartbeat, which is sooner if tasks are about to
// arrive. Kafka Streams waits two intervals for missing source topics, so those shorten nothing.
func (g *Group) interval(e membership.Env, m *member) time.Duration {
	usual := g.settings(e).Heartbeat
	switch {
	case !g.layout.isReady():
		return usual
	case !g.delayUntil.IsZero():
		return min(usual, max(g.delayUntil.Sub(e.Now), waitingInterval))
	case m.state() == memberUnreleased:
		return min(usual, waitingInterval)
	case g.hasWarmups():
		return min(usual, warmingInterval)
	}
	return usual
}

// statuses is never nil, which would mean no change.
func (g *Group) statuses(m *member) []status {
	all := []status{}
	if m.topologyEpoch != g.topology.Epoch {
		all = append(all, status{StatusCode: statusStaleTopology,
			StatusDetail: fmt.Sprintf("The member's topology epoch %d is behind the group's topology epoch %d.", m.topologyEpoch, g.topology.Epoch)})
	}
	if !g.delayUntil.IsZero() {
		all = append(all, status{StatusCode: statusAssignmentDelayed, StatusDetail: "Assignment delayed due to the configured initial rebalance delay."})
	}
	if !g.layout.isReady() {
		all = append(all, *g.layout.obstacle)
	}
	if g.shutdownBy != "" {
		all = append(all, status{StatusCode: statusShutdownApplication,
			StatusDetail: fmt.Sprintf("Streams group member %s encountered a fatal error and requested a shutdown for the entire application.", g.shutdownBy)})
	}
	return all
}
