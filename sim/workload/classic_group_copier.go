package workload

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
)

// classicGroupCopier is a copier that shares the partitions with others as a member of a classic
// group (KIP-447). Each copier has its own transactional id, and the group fences one that has lost
// a partition. A paused copier sends no heartbeats either.
type classicGroupCopier struct {
	*copier
	assigned      []int
	nextPartition int
}

func newClassicGroupCopier(w World, h *check.History, s Spec) *classicGroupCopier {
	c := &classicGroupCopier{copier: newCopier(w, h, s)}
	c.start = func() {
		c.assigned = nil
		c.paused = false
		clear(c.offsets)
		c.locate(map[string]int8{c.id: 1, c.spec.Group: 0}, func() { c.initProducerID(c.join) })
	}
	c.afterTxn = c.copyFromNext
	return c
}

// Start is part of Client.
func (c *classicGroupCopier) Start() { c.later(c.pace(c.spec.PaceMillis), c.start) }

func (c *classicGroupCopier) groupCoordinator() *connection {
	return c.connectionTo(c.coordinators[c.spec.Group])
}

func (c *classicGroupCopier) join() { c.joinWith(c.sync) }

// joinWith joins the group, and then calls sync.
func (c *classicGroupCopier) joinWith(sync func(*kmsg.JoinGroupResponse)) {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Version = 5
	req.Group = c.spec.Group
	req.MemberID = c.member
	req.SessionTimeoutMillis = memberSessionMillis
	req.RebalanceTimeoutMillis = memberRebalanceMillis
	req.ProtocolType = "consumer"
	req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: (&kmsg.ConsumerMemberMetadata{Topics: []string{c.input(0).topic}}).AppendTo(nil)}}
	sendRequestWithin(&c.chainClient, c.groupCoordinator(), req, joinTimeout, func(r *kmsg.JoinGroupResponse) {
		switch message.Code(r.ErrorCode) {
		case message.OK:
			c.member = r.MemberID
			c.generation = r.Generation
			sync(r)
		case message.MemberIDRequired:
			c.member = r.MemberID
			c.joinWith(sync)
		default:
			c.membershipLost(message.Code(r.ErrorCode))
		}
	})
}

// membershipLost starts again, with a new member id if the group does not know the old one.
func (c *classicGroupCopier) membershipLost(code message.Code) {
	if code == message.UnknownMemberID {
		c.member = ""
	}
	c.restart()
}

func (c *classicGroupCopier) sync(j *kmsg.JoinGroupResponse) {
	req := kmsg.NewPtrSyncGroupRequest()
	req.Version = 3
	req.Group = c.spec.Group
	req.MemberID = c.member
	req.Generation = c.generation
	if j.LeaderID == c.member {
		for i, one := range j.Members {
			a := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: c.input(0).topic}}}
			for p := i; p < c.chain.Partitions; p += len(j.Members) {
				a.Topics[0].Partitions = append(a.Topics[0].Partitions, int32(p))
			}
			req.GroupAssignment = append(req.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: one.MemberID, MemberAssignment: a.AppendTo(nil)})
		}
	}
	sendRequestWithin(&c.chainClient, c.groupCoordinator(), req, joinTimeout, func(r *kmsg.SyncGroupResponse) {
		var assignment kmsg.ConsumerMemberAssignment
		if r.ErrorCode != 0 || assignment.ReadFrom(r.MemberAssignment) != nil {
			c.membershipLost(message.Code(r.ErrorCode))
			return
		}
		for _, t := range assignment.Topics {
			for _, p := range t.Partitions {
				c.assigned = append(c.assigned, int(p))
			}
		}
		c.schedule(memberSessionMillis/6, c.sendHeartbeat)
		c.copyFromNext()
	})
}

// copyFromNext copies from another of its partitions.
func (c *classicGroupCopier) copyFromNext() {
	if len(c.assigned) == 0 {
		return
	}
	c.nextPartition++
	c.partition = c.assigned[c.nextPartition%len(c.assigned)]
	if _, known := c.offsets[c.partition]; known {
		c.copyNext()
		return
	}
	c.fetchOffset()
}

func (c *classicGroupCopier) sendHeartbeat() {
	if c.paused {
		c.schedule(memberSessionMillis/6, c.sendHeartbeat)
		return
	}
	req := kmsg.NewPtrHeartbeatRequest()
	req.Version = 3
	req.Group = c.spec.Group
	req.MemberID = c.member
	req.Generation = c.generation
	sendRequest(&c.chainClient, c.groupCoordinator(), req, func(r *kmsg.HeartbeatResponse) {
		if r.ErrorCode != 0 { // the open transaction is aborted when it starts again
			c.membershipLost(message.Code(r.ErrorCode))
			return
		}
		c.schedule(memberSessionMillis/6, c.sendHeartbeat)
	})
}
