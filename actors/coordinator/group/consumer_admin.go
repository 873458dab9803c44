package group

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

func (g *Groups) describeConsumers(now time.Time, m *message.DescribeConsumerGroups) *message.ConsumerGroupsDescribed {
	answer := &message.ConsumerGroupsDescribed{Groups: make([]message.DescribedConsumerGroup, len(m.Groups))}
	for i, name := range m.Groups {
		answer.Groups[i] = g.describeConsumer(name)
		if m.Progress && answer.Groups[i].Code == message.OK {
			answer.Groups[i].Progress = g.progress(now, g.byName[name])
		}
	}
	return answer
}

func (g *Groups) describeConsumer(name string) message.DescribedConsumerGroup {
	o := g.byName[name]
	switch {
	case o == nil:
		return message.DescribedConsumerGroup{Code: message.GroupIDNotFound, Message: "Group " + name + " not found.", Group: name, State: "Dead"}
	case o.consumerGroup == nil:
		return message.DescribedConsumerGroup{Code: message.GroupIDNotFound, Message: "Group " + name + " is not a consumer group.", Group: name, State: "Dead"}
	}
	k := o.consumerGroup
	d := message.DescribedConsumerGroup{Group: name, State: k.stateName(), Assignor: k.target.assignor, GroupEpoch: k.epoch, AssignmentEpoch: k.target.epoch}
	if d.Assignor == "" {
		d.Assignor = g.preferredAssignor(k)
	}
	for _, c := range k.members {
		d.Members = append(d.Members, message.DescribedConsumerMember{Member: c.id, Instance: c.instance, Rack: c.rack, ClientID: c.clientID, Host: c.host,
			MemberEpoch: c.epoch, Topics: c.topicNames, Pattern: c.pattern, Assignment: c.assigned, TargetAssignment: k.target.byMember[c.id], Classic: c.classic != nil})
	}
	return d
}
