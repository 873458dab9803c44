package workload

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
)

// worker is a member of a share group (KIP-932). It gets its partitions by ShareGroupHeartbeat, and
// has a session at each node (worker_session.go). Until the faults are over it also releases and
// rejects jobs, and with Mishaps in its Spec it stalls, crashes and closes. A poison job crashes it
// at any time.
type worker struct {
	groupClient
	queue *check.Queue
	rules *check.ShareGroup

	member   string
	epoch    int32
	assigned []message.PartitionID
	sessions []*workerSession
	// subscribed: the coordinator has confirmed the subscription.
	subscribed, healing bool
	// stopping: it closes its sessions, and then leaves the group.
	stopping bool
	// hasHung: it has had its one job that never ends.
	hasHung bool
	// carried are the jobs that wait for a session at their leader.
	carried []*heldJob
}

func newWorker(w World, h *check.History, s Spec) *worker {
	m := &worker{groupClient: newGroupClient(w, h, s), queue: h.Queue, rules: h.Queue.Group(s.Group)}
	m.member = m.newMemberID()
	for i := range w.Nodes() {
		m.sessions = append(m.sessions, &workerSession{worker: m,
			to: &connection{world: w, history: h, name: s.Name, chance: m.chance, node: firstNode + message.NodeID(i)}})
	}
	return m
}

func (m *worker) newMemberID() string { return m.name + "-" + m.memberID() }

// Start is part of Client.
func (m *worker) Start() {
	m.later(m.pace(20), m.heartbeat)
	m.planDeploy()
}

func (m *worker) planDeploy() {
	if m.spec.DeployMillis == 0 || m.healing {
		return
	}
	m.later(m.pace(m.spec.DeployMillis), func() {
		m.stopping = true
		m.planDeploy()
	})
}

// leaveIfClosed ends an orderly stop once no session is left.
func (m *worker) leaveIfClosed() {
	if m.stopping && !slices.ContainsFunc(m.sessions, func(s *workerSession) bool { return s.record != nil }) {
		m.world.Note("%s has stopped", m.member)
		m.leave(nil, true)
	}
}

// Heal is part of Client.
func (m *worker) Heal() { m.healing = true }

// Waiting is part of Client. The end of the run waits for the queue to drain.
func (m *worker) Waiting() string {
	if m.subscribed {
		return ""
	}
	return m.name + " is no member of its share group"
}

// Stop is part of Client.
func (m *worker) Stop() {
	m.connection.Stop()
	for _, s := range m.sessions {
		s.to.Stop()
	}
}

// workerHeartbeatMillis is the average time between two heartbeats.
const workerHeartbeatMillis = 150

// heartbeat sends the next heartbeat, and then lets idle sessions look for work.
func (m *worker) heartbeat() {
	next := func() {
		for _, s := range m.sessions {
			s.wake()
		}
		rest := time.Duration(workerHeartbeatMillis) * time.Millisecond
		if len(m.assigned) == 0 {
			rest /= 3
		}
		if m.isSteady() {
			rest *= 4
		}
		m.later(rest, m.heartbeat)
	}
	m.stopping = m.stopping || (m.rules.Stopped && m.epoch != 0)
	m.leaveIfClosed()
	if m.rules.Stopped && m.epoch == 0 {
		next()
		return
	}
	if !m.singleNode() && m.wantsMetadata() {
		m.findLeaders()
	}
	m.refreshIfOld()
	m.findCoordinator(func(found bool) {
		if !found {
			next()
			return
		}
		req, member, sent := m.heartbeatRequest(), m.member, m.world.Now()
		m.coordinator().call(req, m.requestTimeout(), func(r kmsg.Response, err error) {
			switch {
			case member != m.member:
			case err != nil:
				m.subscribed = false
				m.coordinatorNode = 0
			default:
				m.heartbeatAnswered(r.(*kmsg.ShareGroupHeartbeatResponse), sent)
			}
			next()
		})
	})
}

// wantsMetadata reports whether the worker asks for the leaders although no request has failed.
func (m *worker) wantsMetadata() bool {
	if !m.isSteady() {
		return len(m.routes.leaders) == 0 || m.oneIn(5)
	}
	isUnknown := func(p *check.Partition) bool { return m.routes.leaders[p].node == 0 }
	return slices.ContainsFunc(m.queue.Topic.Partitions, isUnknown)
}

func (m *worker) heartbeatRequest() *kmsg.ShareGroupHeartbeatRequest {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.Version = 1
	req.GroupID = m.rules.Name
	req.MemberID = m.member
	req.MemberEpoch = m.epoch
	if !m.subscribed {
		req.SubscribedTopicNames = []string{m.queue.Topic.Name}
	}
	return req
}

func (m *worker) heartbeatAnswered(r *kmsg.ShareGroupHeartbeatResponse, sent time.Duration) {
	m.subscribed = r.ErrorCode == 0
	switch code := message.Code(r.ErrorCode); code {
	case message.OK:
		m.rules.Heartbeat(m.member, sent)
		m.epoch = r.MemberEpoch
		if r.Assignment != nil {
			m.assigned = nil
			for _, t := range r.Assignment.TopicPartitions {
				for _, index := range t.Partitions {
					m.assigned = append(m.assigned, message.PartitionID{Topic: t.TopicID, Index: index})
				}
			}
		}
	case message.UnknownMemberID, message.FencedMemberEpoch, message.GroupIDNotFound:
		m.epoch = 0
		m.assigned = nil
	case message.NotCoordinator, message.CoordinatorNotAvailable, message.CoordinatorLoadInProgress, message.UnsupportedVersion:
		m.coordinatorNode = 0
	default:
		m.history.Fail(check.MembersGoOn, "%s: ShareGroupHeartbeat was refused with code %d.", m.name, code)
	}
}

// partitionsAt returns the assigned partitions that a node leads, as far as the worker knows.
func (m *worker) partitionsAt(node message.NodeID) (all []int32) {
	for _, p := range m.queue.Topic.Partitions {
		leads := m.singleNode() || m.routes.leaders[p].node == node
		if leads && m.queue.Configured && !m.stopping && slices.Contains(m.assigned, p.ID()) {
			all = append(all, p.Index)
		}
	}
	return all
}

// hasMishap reports whether the worker goes wrong now.
func (m *worker) hasMishap() bool { return !m.healing && m.spec.Mishaps > 0 && m.oneIn(m.spec.Mishaps) }

// crash ends all sessions without a request, and sometimes takes the member out of the group.
func (m *worker) crash() {
	var held []*check.Delivery
	for _, s := range m.sessions {
		s.noticeLoss()
		for _, j := range s.held {
			if s.record.Has(j.Delivery) {
				held = append(held, j.Delivery)
			}
		}
	}
	m.world.Note("%s crashes with %d jobs", m.member, len(held))
	m.leave(held, m.oneIn(2))
}

// leave ends the member with the jobs that it holds. The worker goes on as a new one.
func (m *worker) leave(held []*check.Delivery, notifies bool) {
	m.rules.Left(m.member, held)
	m.stopping = false
	m.carried = nil
	if m.coordinatorNode != 0 && notifies {
		leave := m.heartbeatRequest()
		leave.MemberEpoch = -1
		m.coordinator().call(leave, m.requestTimeout(), func(kmsg.Response, error) {})
	}
	m.member = m.newMemberID()
	m.epoch = 0
	m.assigned = nil
	m.subscribed = false
	for _, s := range m.sessions {
		s.abandon()
	}
}
