package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// loadGroups adds the groups with their members and committed offsets, without their lags.
func (s *Survey) loadGroups(ctx context.Context, o SurveyOptions) {
	var groups []*groupFacts
	groups, s.GroupsErr = s.listGroups(ctx)
	groups = slices.DeleteFunc(groups, func(g *groupFacts) bool { return o.Group != "" && g.name != o.Group })
	s.describeGroups(ctx, groups, withRights)
	s.loadCommitted(ctx, groups)
	s.loadShared(ctx, groups, nodeTimeout, nil)
	for _, facts := range groups {
		g := s.groupOf(facts)
		if len(o.Topics) > 0 {
			g.Partitions = slices.DeleteFunc(g.Partitions, func(p PartitionLag) bool { return s.byName[p.Topic] == nil })
		}
		if len(o.Topics) == 0 || len(g.Partitions) > 0 {
			s.Groups = append(s.Groups, g)
		}
	}
}

func groupWithMembers(facts *groupFacts) *Group {
	g := &Group{Name: facts.name, State: facts.state, ProtocolType: facts.protocolType, Protocol: facts.protocol, Coordinator: facts.coordinator,
		Members: []Member{}, Type: facts.kind, Streams: facts.isStreams, Rights: facts.rights, Err: cmp.Or(facts.err, facts.commitsErr)}
	for _, m := range facts.members {
		g.Members = append(g.Members, m.Member)
	}
	return g
}

// groupOf leaves out the offsets in topics that the survey lacks, such as deleted ones.
func (s *Survey) groupOf(facts *groupFacts) *Group {
	g := groupWithMembers(facts)
	if errors.Is(g.Err, kerr.CoordinatorNotAvailable) {
		g.Err = cmp.Or(s.Silent[g.Coordinator], g.Err)
	}
	if facts.kind == shareKind {
		g.addShared(slices.DeleteFunc(facts.shared, func(p QueuePartition) bool { return s.byName[p.Topic] == nil }))
		return g
	}
	g.Partitions = slices.Grow(g.Partitions, len(facts.committed))
	for p, offset := range facts.committed {
		g.addCommitted(p.topic, p.index, offset, nil)
	}
	for p, err := range facts.uncommitted {
		g.addCommitted(p.topic, p.index, -1, err)
	}
	g.Partitions = slices.DeleteFunc(g.Partitions, func(p PartitionLag) bool { return s.byName[p.Topic] == nil })
	g.addAssigned()
	return g
}

// partitionsOfGroups returns the partitions of all topics that groups read.
func (s *Survey) partitionsOfGroups() []partitionRef {
	var topics []string
	for _, g := range s.Groups {
		topics = append(topics, g.Topics()...)
	}
	slices.Sort(topics)
	return s.partitionsOf(slices.Compact(topics)...)
}

func (s *Survey) partitionCount(topic string) int {
	if t := s.byName[topic]; t != nil {
		return len(t.Logs)
	}
	return 0
}

// boundsOf is the boundsFunc of the survey's logs.
func (s *Survey) boundsOf(topic string, partition int32) (start, end int64, err error) {
	if l := s.byName[topic].Log(partition); l != nil {
		return l.Start, l.End, l.Err
	}
	return -1, -1, kerr.UnknownTopicOrPartition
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
