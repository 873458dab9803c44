package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/manifest"
)

// coordinated are the groups of one node, by name.
type coordinated struct {
	survey *Survey
	node   surveyedNode
	groups map[string]*Group
}

// loadGroups adds the groups that a node coordinates, without their lags.
func (s *Survey) loadGroups(ctx context.Context, node int32, o SurveyOptions) {
	c := coordinated{s, surveyedNode{s, node}, map[string]*Group{}}
	listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, c.node)
	if err == nil && listed.ErrorCode != 0 {
		err = fmt.Errorf("the groups of node %d: %w", node, kerr.ErrorForCode(listed.ErrorCode))
	}
	names := map[string][]string{} // by type
	for i := 0; err == nil && i < len(listed.Groups); i++ {
		if l := &listed.Groups[i]; o.Group == "" || o.Group == l.Group {
			g := &Group{Name: l.Group, State: l.GroupState, ProtocolType: l.ProtocolType, Coordinator: node, Members: []Member{},
				Type: strings.ToLower(cmp.Or(l.GroupType, "classic"))}
			c.groups[g.Name] = g
			names[g.Type] = append(names[g.Type], g.Name)
		}
	}
	c.describeClassic(ctx, names["classic"])
	c.describeConsumers(ctx, names["consumer"])
	c.fetchOffsets(ctx, slices.Concat(names["classic"], names["consumer"], names["streams"]))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.GroupsErr = cmp.Or(s.GroupsErr, err)
	for _, g := range c.groups {
		g.addAssigned()
		if len(o.Topics) > 0 {
			g.Partitions = slices.DeleteFunc(g.Partitions, func(p PartitionLag) bool { return s.byName[p.Topic] == nil })
		}
		for _, name := range g.Topics() {
			if t := s.byName[name]; t != nil {
				t.isRead = true
			}
		}
		if len(o.Topics) == 0 || len(g.Partitions) > 0 {
			s.Groups = append(s.Groups, g)
		}
	}
}

// fail sets the error of groups, and reports whether there is one.
func (c coordinated) fail(err error, names ...string) bool {
	for i := 0; err != nil && i < len(names); i++ {
		if g := c.groups[names[i]]; g != nil {
			g.Err = cmp.Or(g.Err, err)
		}
	}
	return err != nil
}

func (c coordinated) describeClassic(ctx context.Context, names []string) {
	if len(names) == 0 {
		return
	}
	r, err := (&kmsg.DescribeGroupsRequest{Groups: names, IncludeAuthorizedOperations: true}).RequestWith(ctx, c.node)
	if c.fail(err, names...) {
		return
	}
	for i := range r.Groups {
		d := &r.Groups[i]
		g := c.groups[d.Group]
		if g == nil || c.fail(kerr.ErrorForCode(d.ErrorCode), d.Group) {
			continue
		}
		g.State = d.State
		g.Protocol = d.Protocol
		g.Rights = rightsOf(d.AuthorizedOperations)
		for _, m := range d.Members {
			member := Member{ID: m.MemberID, Instance: stringOrEmpty(m.InstanceID), Client: m.ClientID, Host: m.ClientHost,
				Assigned: map[string][]int32{}}
			var assigned kmsg.ConsumerMemberAssignment
			if d.ProtocolType == "consumer" && assigned.ReadFrom(m.MemberAssignment) == nil {
				for _, t := range assigned.Topics {
					member.Assigned[t.Topic] = slices.Sorted(slices.Values(t.Partitions))
				}
			}
			g.Members = append(g.Members, member)
		}
	}
}

func (c coordinated) describeConsumers(ctx context.Context, names []string) {
	if len(names) == 0 {
		return
	}
	r, err := (&kmsg.ConsumerGroupDescribeRequest{Groups: names, IncludeAuthorizedOperations: true}).RequestWith(ctx, c.node)
	if c.fail(err, names...) {
		return
	}
	for i := range r.Groups {
		d := &r.Groups[i]
		g := c.groups[d.Group]
		if g == nil || c.fail(kerr.ErrorForCode(d.ErrorCode), d.Group) {
			continue
		}
		g.State = d.State
		g.Protocol = d.AssignorName
		g.Rights = rightsOf(d.AuthorizedOperations)
		for j := range d.Members {
			m := &d.Members[j]
			member := Member{ID: m.MemberID, Instance: stringOrEmpty(m.InstanceID), Client: m.ClientID, Host: m.ClientHost,
				Assigned: map[string][]int32{}}
			for _, t := range m.Assignment.TopicPartitions {
				member.Assigned[t.Topic] = slices.Sorted(slices.Values(t.Partitions))
			}
			g.Members = append(g.Members, member)
		}
	}
}

// batchedOffsetFetch is the first version of OffsetFetch with several groups.
const batchedOffsetFetch = 8

// fetchOffsets needs a request for each group before Kafka 3.0.
func (c coordinated) fetchOffsets(ctx context.Context, names []string) {
	for size := len(names); len(names) > 0; names = names[size:] {
		q := kmsg.NewPtrOffsetFetchRequest()
		q.Group = names[0]
		for _, name := range names[:size] {
			q.Groups = append(q.Groups, kmsg.OffsetFetchRequestGroup{Group: name, MemberEpoch: -1})
		}
		r, err := q.RequestWith(ctx, c.node)
		if c.fail(err, names...) {
			return
		}
		if r.Version < batchedOffsetFetch {
			size = 1
			r.Groups = []kmsg.OffsetFetchResponseGroup{singleGroup(q.Group, r)}
		}
		for i := range r.Groups {
			c.addCommitted(&r.Groups[i])
		}
	}
}

func singleGroup(name string, r *kmsg.OffsetFetchResponse) kmsg.OffsetFetchResponseGroup {
	g := kmsg.OffsetFetchResponseGroup{Group: name, ErrorCode: r.ErrorCode}
	for _, t := range r.Topics {
		converted := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			converted.Partitions = append(converted.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
		}
		g.Topics = append(g.Topics, converted)
	}
	return g
}

// addCommitted leaves out the topics that the survey lacks, such as deleted ones.
func (c coordinated) addCommitted(r *kmsg.OffsetFetchResponseGroup) {
	g := c.groups[r.Group]
	if g == nil || c.fail(kerr.ErrorForCode(r.ErrorCode), r.Group) {
		return
	}
	for _, fetched := range r.Topics {
		t := c.survey.byName[fetched.Topic]
		if fetched.Topic == "" {
			t = c.survey.byID[fetched.TopicID]
		}
		if t == nil {
			continue
		}
		g.Partitions = slices.Grow(g.Partitions, len(fetched.Partitions))
		for _, p := range fetched.Partitions {
			g.addCommitted(t.Name, p.Partition, p.Offset, kerr.ErrorForCode(p.ErrorCode))
			g.Streams = g.Streams || strings.HasPrefix(stringOrEmpty(p.Metadata), manifest.BookmarkPrefix)
		}
	}
}

// finishGroups sorts the groups and sets their lags. Two nodes can list a group while its
// coordinator moves.
func (s *Survey) finishGroups() {
	slices.SortFunc(s.Groups, func(a, b *Group) int { return cmp.Compare(a.Name, b.Name) })
	s.Groups = slices.CompactFunc(s.Groups, func(a, b *Group) bool { return a.Name == b.Name })
	for _, g := range s.Groups {
		g.setLags(func(topic string, partition int32) (start, end int64, err error) {
			if l := s.byName[topic].Log(partition); l != nil {
				return l.Start, l.End, l.Err
			}
			return -1, -1, kerr.UnknownTopicOrPartition
		})
	}
}

// ListGroups returns all groups that the user may see, by name, with their lags in records. If a
// node has not listed its groups, it returns the others with an error.
func (c *Client) ListGroups(ctx context.Context) ([]*Group, error) {
	s, err := c.Survey(ctx, SurveyOptions{Groups: true})
	if err != nil {
		return nil, err
	}
	return s.Groups, s.GroupsErr
}
