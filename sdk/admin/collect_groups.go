package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/tagged"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// groupFacts is a group of any type, as its coordinator describes it.
type groupFacts struct {
	name, state, protocolType, protocol string
	// kind is the type with which it was listed. Otherwise only share and streams groups have one.
	kind        string
	coordinator int32
	rights      Rights
	members     []memberFacts
	// subscribed has the topics that members name.
	subscribed []string
	// committed is nil if the offsets were not loaded, or are unknown because of commitsErr.
	committed  map[partitionRef]int64
	commitsErr error
	// shared has the partitions of a share group, which has no committed offsets.
	shared []QueuePartition
	// uncommitted has the partitions that the coordinator lists without an offset, with their errors.
	uncommitted map[partitionRef]error
	// isStreams is set if a stream application has committed the offsets.
	isStreams bool
	// progress is nil if the broker does not report it.
	progress *protocol.GroupProgress
	// err is why it could not be described.
	err error
}

// The kinds of groups whose members can be described.
const (
	classicKind  = "classic"
	consumerKind = "consumer" // KIP-848
	shareKind    = "share"    // KIP-932
	streamsKind  = "streams"  // KIP-1071
)

// groupExtra is what a description of groups has beside their members.
type groupExtra int

const (
	withProgress groupExtra = iota
	withRights
)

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
func (c *collector) group(ctx context.Context, name string) (*groupFacts, error) {
	g := &groupFacts{name: name}
	g.coordinator, g.err = c.findCoordinator(ctx, groupCoordinator, name)
	if g.err == nil {
		c.describeGroups(ctx, []*groupFacts{g}, withProgress)
	}
	if g.err != nil && !lacksCoordinator(g.err) {
		return nil, g.err
	}
	return g, nil
}

// listGroups returns the groups that the user may see, by name, without members and offsets. Two
// nodes can list a group while its coordinator moves. The error is why some may be missing.
func (c *collector) listGroups(ctx context.Context) (all []*groupFacts, failure error) {
	request := func(string) kmsg.Request { return tagged.ListGroups(c.kafka) }
	responses := requestEach[*kmsg.ListGroupsResponse](ctx, c, c.addresses, request)
	for node := range c.addresses {
		r := responses[node]
		if r == nil {
			failure = cmp.Or[error](failure, c.silent[node], kerr.CoordinatorNotAvailable)
			continue
		}
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			c.skip("Node %d does not list its groups: %v", node, err)
			failure = cmp.Or(failure, fmt.Errorf("the groups of node %d: %w", node, err))
		}
		for _, g := range r.Groups {
			all = append(all, &groupFacts{name: g.Group, state: g.GroupState, protocolType: g.ProtocolType, coordinator: node,
				kind: strings.ToLower(cmp.Or(g.GroupType, classicKind))})
		}
	}
	slices.SortFunc(all, func(a, b *groupFacts) int { return cmp.Compare(a.name, b.name) })
	return slices.CompactFunc(all, func(a, b *groupFacts) bool { return a.name == b.name }), failure
}

// mayReportProgress reports whether a group is of a kind whose progress a coordinator reports.
func (g *groupFacts) mayReportProgress() bool {
	return g.kind == "" || g.kind == classicKind || g.kind == consumerKind
}

// groupsByCoordinator returns the chosen groups by name, and their names by coordinator.
func groupsByCoordinator(groups []*groupFacts, isChosen func(*groupFacts) bool) (map[string]*groupFacts, map[int32][]string) {
	byName, names := map[string]*groupFacts{}, map[int32][]string{}
	for _, g := range groups {
		if isChosen(g) {
			byName[g.name] = g
			names[g.coordinator] = append(names[g.coordinator], g.name)
		}
	}
	return byName, names
}

// describeGroups sets the members of groups, or their errors.
func (c *collector) describeGroups(ctx context.Context, groups []*groupFacts, extra groupExtra) {
	var tags kmsg.Tags
	if extra == withProgress {
		tags.Set(protocol.ProgressTag, nil)
	}
	for _, g := range groups {
		if g.hasCommits() || g.kind == shareKind {
			g.err = kerr.CoordinatorNotAvailable
		}
	}
	byName, names := groupsByCoordinator(groups, func(g *groupFacts) bool { return g.kind == "" || g.kind == classicKind })
	for _, r := range requestEach[*kmsg.DescribeGroupsResponse](ctx, c, names, func(names []string) kmsg.Request {
		return &kmsg.DescribeGroupsRequest{Groups: names, IncludeAuthorizedOperations: extra == withRights, UnknownTags: tags}
	}) {
		for i, d := range r.Groups {
			if g := byName[d.Group]; g != nil {
				g.setClassic(&r.Groups[i])
			}
		}
	}
	// The older API does not find groups of KIP-848's protocol.
	byName, names = groupsByCoordinator(groups, mayBeOfKind(consumerKind))
	for _, r := range requestEach[*kmsg.ConsumerGroupDescribeResponse](ctx, c, names, func(names []string) kmsg.Request {
		return &kmsg.ConsumerGroupDescribeRequest{Groups: names, IncludeAuthorizedOperations: extra == withRights, UnknownTags: tags}
	}) {
		for i, d := range r.Groups {
			if g := byName[d.Group]; g != nil {
				g.setConsumer(&r.Groups[i])
			}
		}
	}
	c.describeShareAndStreams(ctx, groups, extra)
}

func (g *groupFacts) setClassic(d *kmsg.DescribeGroupsResponseGroup) {
	g.err = kerr.ErrorForCode(d.ErrorCode)
	if errors.Is(g.err, kerr.GroupIDNotFound) || g.err == nil && dead(d.State) {
		g.err = ErrUnknownGroup
	}
	if g.err != nil {
		return
	}
	g.state = d.State
	g.protocolType = d.ProtocolType
	g.protocol = d.Protocol
	g.rights = rightsOf(d.AuthorizedOperations)
	g.readProgress(&d.UnknownTags)
	for _, m := range d.Members {
		out := newMember(m.MemberID, m.InstanceID, m.ClientID, m.ClientHost)
		var assignment kmsg.ConsumerMemberAssignment
		var subscription kmsg.ConsumerMemberMetadata
		if d.ProtocolType == "consumer" && assignment.ReadFrom(m.MemberAssignment) == nil {
			for _, t := range assignment.Topics {
				out.Assigned[t.Topic] = slices.Sorted(slices.Values(t.Partitions))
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
	g.err = describeError(d.ErrorCode)
	if g.err != nil {
		return
	}
	g.state = d.State
	g.protocolType = "consumer"
	g.protocol = d.AssignorName
	g.rights = rightsOf(d.AuthorizedOperations)
	g.readProgress(&d.UnknownTags)
	for _, m := range d.Members {
		out := newMember(m.MemberID, m.InstanceID, m.ClientID, m.ClientHost)
		for _, t := range m.Assignment.TopicPartitions {
			out.Assigned[t.Topic] = slices.Sorted(slices.Values(t.Partitions))
		}
		g.subscribed = append(g.subscribed, m.SubscribedTopics...)
		g.members = append(g.members, memberFacts{out, m.MemberEpoch == staticLeaveEpoch, m.MemberEpoch < d.AssignmentEpoch})
	}
	g.subscribed = slices.Compact(slices.Sorted(slices.Values(g.subscribed)))
}

// isRebalancing reports whether a group has members whose partitions are not settled. A classic
// group is then described without assignments and subscriptions.
func (g *groupFacts) isRebalancing() bool { return len(g.members) > 0 && g.state != "Stable" }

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
