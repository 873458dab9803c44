package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// groupFacts is a group of either protocol, as its coordinator describes it.
type groupFacts struct {
	name, state, protocolType, protocol string
	coordinator                         int32
	members                             []memberFacts
	// subscribed has the topics that members name.
	subscribed []string
	committed  map[partitionRef]int64
	// progress is nil if the broker does not report it.
	progress *protocol.GroupProgress
	err      error
}

type memberFacts struct {
	Member
	// away is set for a static member that has left and keeps its partitions (KIP-848).
	away bool
	// behind is set if its epoch is below the assignment's (KIP-848).
	behind bool
}

// progressOf returns zeros if the broker reports no progress.
func (g *groupFacts) progressOf(member string) protocol.MemberProgress {
	if g.progress == nil {
		return protocol.MemberProgress{}
	}
	return g.progress.Members[member]
}

func (g *groupFacts) readProgress(tags *kmsg.Tags) {
	if value, _ := protocol.Field(tags, protocol.ProgressTag); json.Unmarshal(value, &g.progress) != nil {
		g.progress = nil
	}
}

// group describes one group. The error of a coordinator that is not active is in the result.
func (in *inquiry) group(ctx context.Context, name string) (*groupFacts, error) {
	g := &groupFacts{name: name}
	g.coordinator, g.err = in.findCoordinator(ctx, groupCoordinator, name)
	if g.err == nil {
		in.describeGroups(ctx, []*groupFacts{g})
	}
	if g.err != nil && !lacksCoordinator(g.err) {
		return nil, g.err
	}
	return g, nil
}

// listGroups returns the names, states and coordinators of the groups that the user may see.
func (in *inquiry) listGroups(ctx context.Context) (all []*groupFacts) {
	request := func(string) kmsg.Request { return kmsg.NewPtrListGroupsRequest() }
	for node, r := range inquireNodes[*kmsg.ListGroupsResponse](ctx, in, in.addresses, request) {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			in.skip("Node %d does not list its groups: %v", node, err)
		}
		for _, g := range r.Groups {
			all = append(all, &groupFacts{name: g.Group, state: g.GroupState, coordinator: node})
		}
	}
	slices.SortFunc(all, func(a, b *groupFacts) int { return cmp.Compare(a.name, b.name) })
	return slices.CompactFunc(all, func(a, b *groupFacts) bool { return a.name == b.name })
}

// groupsByCoordinator returns groups by name, and their names by coordinator.
func groupsByCoordinator(groups []*groupFacts) (map[string]*groupFacts, map[int32][]string) {
	byName, names := map[string]*groupFacts{}, map[int32][]string{}
	for _, g := range groups {
		byName[g.name] = g
		names[g.coordinator] = append(names[g.coordinator], g.name)
	}
	return byName, names
}

// describeGroups sets the members of groups, or their errors.
func (in *inquiry) describeGroups(ctx context.Context, groups []*groupFacts) {
	byName, names := groupsByCoordinator(groups)
	for _, g := range groups {
		g.err = kerr.CoordinatorNotAvailable
	}
	newer := map[int32][]string{}
	for node, r := range inquireNodes[*kmsg.DescribeGroupsResponse](ctx, in, names, func(names []string) kmsg.Request {
		q := kmsg.NewPtrDescribeGroupsRequest()
		q.Groups = names
		q.UnknownTags.Set(protocol.ProgressTag, nil)
		return q
	}) {
		for i, d := range r.Groups {
			if g := byName[d.Group]; g != nil {
				g.setClassic(&r.Groups[i])
				if errors.Is(g.err, ErrUnknownGroup) {
					newer[node] = append(newer[node], g.name)
				}
			}
		}
	}
	// The older API does not find groups of KIP-848's protocol.
	for _, r := range inquireNodes[*kmsg.ConsumerGroupDescribeResponse](ctx, in, newer, func(names []string) kmsg.Request {
		q := kmsg.NewPtrConsumerGroupDescribeRequest()
		q.Groups = names
		q.UnknownTags.Set(protocol.ProgressTag, nil)
		return q
	}) {
		for i, d := range r.Groups {
			if g := byName[d.Group]; g != nil && d.ErrorCode != kerr.GroupIDNotFound.Code && d.ErrorCode != kerr.UnsupportedVersion.Code {
				g.setConsumer(&r.Groups[i])
			}
		}
	}
}

func (g *groupFacts) setClassic(d *kmsg.DescribeGroupsResponseGroup) {
	g.err = kerr.ErrorForCode(d.ErrorCode)
	if errors.Is(g.err, kerr.GroupIDNotFound) || g.err == nil && dead(d.State) {
		g.err = ErrUnknownGroup
	}
	g.state = d.State
	g.protocolType = d.ProtocolType
	g.protocol = d.Protocol
	g.readProgress(&d.UnknownTags)
	for _, m := range d.Members {
		out := Member{ID: m.MemberID, Instance: stringOrEmpty(m.InstanceID), Client: m.ClientID, Host: m.ClientHost,
			Assigned: map[string][]int32{}}
		var assignment kmsg.ConsumerMemberAssignment
		var subscription kmsg.ConsumerMemberMetadata
		if d.ProtocolType == "consumer" && assignment.ReadFrom(m.MemberAssignment) == nil {
			for _, t := range assignment.Topics {
				out.Assigned[t.Topic] = t.Partitions
			}
		}
		if d.ProtocolType == "consumer" && subscription.ReadFrom(m.ProtocolMetadata) == nil {
			g.subscribed = append(g.subscribed, subscription.Topics...)
		}
		g.members = append(g.members, memberFacts{Member: out})
	}
	g.subscribed = slices.Compact(slices.Sorted(slices.Values(g.subscribed)))
}

// staticLeaveEpoch is the epoch of a static member that has left for a while.
const staticLeaveEpoch = -2

func (g *groupFacts) setConsumer(d *kmsg.ConsumerGroupDescribeResponseGroup) {
	g.err = kerr.ErrorForCode(d.ErrorCode)
	g.state = d.State
	g.protocolType = "consumer"
	g.protocol = d.AssignorName
	g.readProgress(&d.UnknownTags)
	for _, m := range d.Members {
		out := Member{ID: m.MemberID, Instance: stringOrEmpty(m.InstanceID), Client: m.ClientID, Host: m.ClientHost,
			Assigned: map[string][]int32{}}
		for _, t := range m.Assignment.TopicPartitions {
			out.Assigned[t.Topic] = t.Partitions
		}
		g.subscribed = append(g.subscribed, m.SubscribedTopics...)
		g.members = append(g.members, memberFacts{out, m.MemberEpoch == staticLeaveEpoch, m.MemberEpoch < d.AssignmentEpoch})
	}
	g.subscribed = slices.Compact(slices.Sorted(slices.Values(g.subscribed)))
}

// loadCommitted sets the committed offsets of groups. They stay nil if they are unknown.
func (in *inquiry) loadCommitted(ctx context.Context, groups []*groupFacts) {
	byName, names := groupsByCoordinator(groups)
	for node, r := range inquireNodes[*kmsg.OffsetFetchResponse](ctx, in, names, func(names []string) kmsg.Request {
		q := kmsg.NewPtrOffsetFetchRequest()
		for _, name := range names {
			g := kmsg.NewOffsetFetchRequestGroup()
			g.Group = name
			q.Groups = append(q.Groups, g)
		}
		return q
	}) {
		if len(r.Groups) == 0 {
			in.skip("Committed offsets are unknown: node %d is older than Kafka 3.0.", node)
		}
		for _, fetched := range r.Groups {
			g := byName[fetched.Group]
			if err := kerr.ErrorForCode(fetched.ErrorCode); err != nil || g == nil {
				in.skip("Committed offsets are unknown: %v", err)
				continue
			}
			g.committed = map[partitionRef]int64{}
			for _, t := range fetched.Topics {
				for _, p := range t.Partitions {
					if p.ErrorCode == 0 && p.Offset >= 0 {
						g.committed[partitionRef{in.topicName(t.Topic, t.TopicID), p.Partition}] = p.Offset
					}
				}
			}
		}
	}
}

// owners returns the member of each assigned partition.
func (g *groupFacts) owners() map[partitionRef]*memberFacts {
	owners := map[partitionRef]*memberFacts{}
	for i := range g.members {
		for _, p := range partitionsIn(g.members[i].Assigned) {
			owners[p] = &g.members[i]
		}
	}
	return owners
}

// partitionsRead returns the partitions that a group has to read, sorted. Offsets of topics that
// its members have given up do not count.
func (in *inquiry) partitionsRead(g *groupFacts) []partitionRef {
	if g.committed == nil {
		return nil
	}
	all := slices.Collect(maps.Keys(g.owners()))
	if len(g.members) == 0 {
		all = slices.Collect(maps.Keys(g.committed))
	}
	all = append(all, in.partitionsOf(g.subscribed...)...)
	slices.SortFunc(all, partitionRef.compare)
	return slices.DeleteFunc(slices.Compact(all), func(p partitionRef) bool { return p.index >= in.counts[p.topic] })
}
