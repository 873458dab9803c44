package group

import (
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/coordinator/sharegroup"
	"github.com/troupe-broker/troupe/actors/message"
)

// shareGroup returns the delegate of a share group; nil for another group, or for none.
func (o *Group) shareGroup() *sharegroup.Group {
	if o == nil {
		return nil
	}
	s, _ := o.delegate.(*sharegroup.Group)
	return s
}

// withShareGroup lets a share group act. If creates is set and the id is free, a new group acts,
// which is kept unless it refuses. No group changes its type to a share group or from it.
func (g *Groups) withShareGroup(now time.Time, name string, creates bool, act func(membership.Env, *sharegroup.Group) message.Problem) (p message.Problem) {
	o := g.byName[name]
	isNew := o == nil && creates
	if isNew {
		o = g.getOrCreate(now, name)
		o.delegate = sharegroup.New(name)
	}
	s := o.shareGroup()
	if s == nil {
		return notOfType(o, name, sharegroup.Type)
	}
	g.runDelegate(now, o, func(e membership.Env) { p = act(e, s) })
	if isNew && p.Code != message.OK {
		g.forget(o)
	}
	return p
}

func (g *Groups) shareHeartbeat(now time.Time, m *message.ShareGroupHeartbeat) (answer *message.ConsumerGroupHeartbeatResponse) {
	p := g.withShareGroup(now, m.Group, m.MemberEpoch == message.JoinMemberEpoch, func(e membership.Env, s *sharegroup.Group) message.Problem {
		answer = s.Heartbeat(e, m)
		return message.Problem{Code: answer.Code, Message: answer.Message}
	})
	if p.Code != message.OK {
		return &message.ConsumerGroupHeartbeatResponse{Code: p.Code, Message: p.Message}
	}
	return answer
}

func (g *Groups) findShareTopics(now time.Time, m *message.FindShareTopics) (answer *message.ShareTopicsFound) {
	creates := m.Purpose.Creates()
	p := g.withShareGroup(now, m.Group, creates, func(e membership.Env, s *sharegroup.Group) message.Problem {
		answer = s.FindTopics(e, m)
		return answer.Problem
	})
	if p.Code != message.OK {
		return &message.ShareTopicsFound{Problem: p}
	}
	return answer
}

func describeShareGroups(byName map[string]*Group, m *message.DescribeShareGroups) *message.ConsumerGroupsDescribed {
	answer := &message.ConsumerGroupsDescribed{Groups: make([]message.DescribedConsumerGroup, len(m.Groups))}
	for i, name := range m.Groups {
		if s := byName[name].shareGroup(); s != nil {
			answer.Groups[i] = s.Describe()
			continue
		}
		p := notOfType(byName[name], name, sharegroup.Type)
		answer.Groups[i] = message.DescribedConsumerGroup{Code: p.Code, Message: p.Message, Group: name}
	}
	return answer
}

func listShareGroups(all []*Group) *message.ShareGroupsListed {
	answer := &message.ShareGroupsListed{}
	for _, o := range all {
		if s := o.shareGroup(); s != nil {
			answer.Groups = append(answer.Groups, message.ListedShareGroup{Group: o.name, Members: s.Size(), Topics: s.Topics()})
		}
	}
	return answer
}
