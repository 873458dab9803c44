package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/coordinator/streamsgroup"
	"github.com/troupe-broker/troupe/actors/message"
)

// streamsGroup returns the delegate of a streams group; nil for another group, or for none.
func (o *Group) streamsGroup() *streamsgroup.Group {
	if o == nil {
		return nil
	}
	s, _ := o.delegate.(*streamsgroup.Group)
	return s
}

// streamsHeartbeat passes a heartbeat on. A member that joins creates the group, or takes over a
// classic one without members, whose offsets stay.
func (g *Groups) streamsHeartbeat(now time.Time, m *message.StreamsGroupHeartbeat) (answer *message.StreamsGroupHeartbeatResponse) {
	name := m.Request.Group
	o := g.byName[name]
	s := o.streamsGroup()
	isFree := o == nil || o.delegate == nil && o.consumerGroup == nil && len(o.members) == 0
	if isFree && m.Request.MemberEpoch == message.JoinMemberEpoch {
		s = streamsgroup.New(name)
	}
	if s == nil {
		return streamsgroup.Refusal(notOfType(o, name, streamsgroup.Type))
	}
	if p := s.Check(g.delegateEnv(now), m); p.Code != message.OK {
		return streamsgroup.Refusal(p)
	}
	if isFree {
		o = g.getOrCreate(now, name)
		if o.generation > 0 {
			g.addRecord(Record{Key: groupKey(name)})
		}
		*o = o.emptyCopy(now)
		o.delegate = s
	}
	g.runDelegate(now, o, func(e membership.Env) { answer = s.Heartbeat(e, m) })
	return answer
}

func setTopologyDescription(e membership.Env, o *Group, m *message.SetTopologyDescription) message.Problem {
	if s := o.streamsGroup(); s != nil {
		return s.SetDescription(e, m)
	}
	return notOfType(o, m.Group, streamsgroup.Type)
}

func describeStreamsGroups(byName map[string]*Group, m *message.DescribeStreamsGroups) *message.StreamsGroupsDescribed {
	answer := &message.StreamsGroupsDescribed{}
	for _, name := range m.Groups {
		if s := byName[name].streamsGroup(); s != nil {
			d := s.Describe()
			if m.WithNodes {
				d.TopologyDescription, d.TopologyDescriptionStatus = s.Description()
			}
			answer.Groups = append(answer.Groups, d)
			continue
		}
		d, p := kmsg.NewStreamsGroupDescribeResponseGroup(), notOfType(byName[name], name, streamsgroup.Type)
		d.Group = name
		d.ErrorCode = int16(p.Code)
		d.ErrorMessage = &p.Message
		answer.Groups = append(answer.Groups, d)
	}
	return answer
}
