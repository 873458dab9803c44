package group

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// consumerProtocol is the only protocol type whose metadata the coordinator reads.
const consumerProtocol = "consumer"

// subscribes reports whether a member may be reading a topic. A member whose subscription cannot be
// parsed may read every topic.
func (o *Group) subscribes(topic string) bool {
	if o.consumerGroup != nil {
		return o.consumerGroup.subscribes(topic)
	}
	if s := o.streamsGroup(); s != nil {
		return s.Reads(topic)
	}
	if o.protocolType != consumerProtocol {
		return false
	}
	return slices.ContainsFunc(o.members, func(m *member) bool {
		var subscription kmsg.ConsumerMemberMetadata
		return subscription.ReadFrom(m.metadata(o.protocol)) != nil || slices.Contains(subscription.Topics, topic)
	})
}

// deleteGroups is S76.
func (g *Groups) deleteGroups(now time.Time, m *message.DeleteGroups) *message.GroupsDeleted {
	answer := &message.GroupsDeleted{Codes: make([]message.Code, len(m.Groups))}
	for i, name := range m.Groups {
		switch o := g.byName[name]; {
		case o == nil:
			answer.Codes[i] = message.GroupIDNotFound
		case o.hasMembers():
			answer.Codes[i] = message.NonEmptyGroup
		case g.settings.KeepsStarts && o.isOfRedrive() && len(o.offsetTopics()) > 0:
			answer.Codes[i] = message.PolicyViolation // its dead letters would be redriven again
		case o.shareGroup() != nil && len(o.shareGroup().Topics()) > 0:
			answer.Codes[i] = message.OperationNotAttempted
		default:
			for _, topic := range o.offsetTopics() {
				for _, p := range o.offsetPartitions(topic) {
					g.offsets.dropOffset(o, topic, p)
				}
			}
			g.offsets.dropPending(g.offsets.txns.partitionsOf(name))
			g.removeGroup(now, o)
		}
	}
	return answer
}

// Types of groups (KIP-848).
const (
	classicType  = "classic"
	consumerType = "consumer"
)

// typeAndState returns a group's type, protocol type and state as clients see them.
func (o *Group) typeAndState() (kind, protocolType, state string) {
	if o.delegate != nil {
		return o.delegate.Type(), o.delegate.Type(), o.delegate.State()
	}
	if o.consumerGroup != nil {
		return consumerType, consumerProtocol, o.consumerGroup.stateName()
	}
	return classicType, o.protocolType, o.state.String()
}

// listGroups is S68.
func (g *Groups) listGroups(m *message.ListGroups) *message.GroupsListed {
	answer := &message.GroupsListed{}
	for _, o := range g.sorted() {
		kind, protocolType, state := o.typeAndState()
		isBare := !o.hasMetadataRecord() && !o.hasMembers() && len(o.visibleTopics()) == 0
		if isBare || !matchesFilter(m.States, state) || !matchesFilter(m.Types, kind) {
			continue
		}
		answer.Groups = append(answer.Groups, message.ListedGroup{Group: o.name, ProtocolType: protocolType, State: state, Type: kind})
	}
	return answer
}

func matchesFilter(filter []string, name string) bool {
	return len(filter) == 0 || slices.ContainsFunc(filter, func(f string) bool { return strings.EqualFold(f, name) })
}

func (g *Groups) describeGroups(now time.Time, m *message.DescribeGroups) *message.GroupsDescribed {
	answer := &message.GroupsDescribed{Groups: make([]message.DescribedGroup, len(m.Groups))}
	for i, name := range m.Groups {
		answer.Groups[i] = g.describeGroup(name)
		if m.Progress && answer.Groups[i].Code == message.OK {
			answer.Groups[i].Progress = g.progress(now, g.byName[name])
		}
	}
	return answer
}

func (g *Groups) describeGroup(name string) message.DescribedGroup {
	o := g.byName[name]
	if o == nil || o.consumerGroup != nil || o.delegate != nil {
		return message.DescribedGroup{Code: message.GroupIDNotFound, Group: name, State: "Dead"}
	}
	d := message.DescribedGroup{Group: name, State: o.state.String(), ProtocolType: o.protocolType}
	if o.state == stable {
		d.Protocol = o.protocol
	}
	for _, m := range o.members {
		one := message.DescribedMember{Member: m.id, Instance: m.instance, ClientID: m.clientID, Host: m.host}
		if o.state == stable {
			one.Metadata = m.metadata(o.protocol)
			one.Assignment = m.assignment
		}
		d.Members = append(d.Members, one)
	}
	return d
}

// removeGroup deletes a group, and writes tombstones for it.
func (g *Groups) removeGroup(now time.Time, o *Group) {
	g.forget(o)
	if o.delegate != nil {
		o.delegate.Remove(g.delegateEnv(now))
		return
	}
	if o.consumerGroup != nil {
		g.removeConsumerGroup(o)
		return
	}
	g.addRecord(Record{Key: groupKey(o.name)})
}
