package history

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/internal/protocol/lag"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// measuredPartition is a group's position at the last measurement. It does not change.
type measuredPartition struct {
	id      message.PartitionID
	place   lag.Position
	tracker progress.Tracker
	// readable is when the first unread record became readable; zero: none is known to wait. Without
	// isExact it may have been earlier.
	readable time.Time
	isExact  bool
	// isHeldBack is set if the first unread record belongs to an open transaction.
	isHeldBack bool
	// isUncommitted is set if place has the position's countedFrom instead of a committed offset.
	isUncommitted bool
	hasUnknownLag bool
}

// track adds the position to its tracker, after update.
func (at *position) track(now time.Time) measuredPartition {
	p := at.partition
	m := measuredPartition{id: p.id, place: at.place(), isExact: p.isCurrent,
		isUncommitted: at.offset < 0, hasUnknownLag: at.hasUnknownLag()}
	switch stable := p.stables.End(); {
	case at.behindSince.IsZero():
	case at.next == stable:
		m.isHeldBack = true
	case at.isAborted, !p.isLocal && at.lag().Records == 1: // that may be a marker
		m.isExact = false
	default:
		m.readable = at.arrived
		m.isExact = m.isExact && at.isExact
		if committed, isKnown := p.stables.Arrival(at.next); isKnown && at.next < stable && committed.After(at.arrived) {
			m.readable = committed
		}
	}
	if p.isCurrent && !m.isUncommitted {
		at.tracker.Observe(now, progress.Sample{Position: m.place, Arrived: m.readable})
	}
	m.tracker = at.tracker
	return m
}

// waits returns what the node has measured of the visible groups among some.
func (s *groupSeries) waits(img *image.Image, names []string, visible kafka.Visible) map[string][]vitals.Waits {
	all, now := map[string][]vitals.Waits{}, time.Now()
	for _, name := range names {
		g := s.all[name]
		if g == nil || !g.isCurrent || all[name] != nil || !g.isVisible(visible) {
			continue
		}
		for i := range g.partitions {
			m := &g.partitions[i]
			if topic := img.TopicByID(m.id.Topic); topic != nil && !m.isUncommitted {
				w := m.tracker.Waits(now)
				w.Topic = topic.Name
				w.Partition = m.id.Index
				if !m.isExact {
					w.Waited = 0
				}
				all[name] = append(all[name], w)
			}
		}
	}
	return all
}

// describedGroup is what a verdict needs of a coordinator's description.
type describedGroup struct {
	reported *protocol.GroupProgress
	// owners has the IDs of members by topic and partition.
	owners map[string]map[int32]string
}

func (d describedGroup) assign(member, topic string, partitions ...int32) {
	if d.owners[topic] == nil {
		d.owners[topic] = map[int32]string{}
	}
	for _, p := range partitions {
		d.owners[topic][p] = member
	}
}

// CurrentProgress judges the groups that this node coordinates, by the last measurement and their
// present members. It returns the worst state in each topic.
func (h *History) CurrentProgress() map[GroupTopic]progress.State {
	var groups []measuredGroup
	h.mu.Lock()
	for _, g := range h.groups.all {
		if g.isCurrent {
			groups = append(groups, g.measuredGroup)
		}
	}
	h.mu.Unlock()
	img := h.sources.image()
	if len(groups) == 0 || img.Topic(message.OffsetsTopic) == nil {
		return nil
	}
	states, described := map[GroupTopic]progress.State{}, h.sources.describeGroups(img, groups)
	limits := retentionLimits{}
	for _, g := range groups {
		d, ok := described[g.name]
		if !ok {
			continue
		}
		facts := progress.Group{Reported: *d.reported, HasMembers: len(d.reported.Members) > 0, Patience: progress.DefaultPatience}
		hasUnknownLag := map[string]bool{}
		for i := range g.partitions {
			m := &g.partitions[i]
			topic := img.TopicByID(m.id.Topic)
			if topic == nil {
				continue
			}
			p := d.facts(topic.Name, m)
			// A consumer without a commit may have skipped the records from before its assignment.
			mayBeSkipped := m.isUncommitted && p.Age > d.reported.Members[p.Owner].Assigned
			// The end may be a follower's, which a recent commit can be ahead of.
			isBeyondEnd := p.Position.Committed > p.Position.End && p.Offset.Unchanged > facts.Patience
			hasUnknownLag[p.Topic] = hasUnknownLag[p.Topic] || m.hasUnknownLag || mayBeSkipped || isBeyondEnd
			if (m.isUncommitted && p.Age == 0) || mayBeSkipped {
				continue
			}
			p.IsCopy = topic.IsMirrored()
			p.Retention, p.HasSizeLimit = limits.of(&h.sources, img, topic)
			facts.Partitions = append(facts.Partitions, p)
		}
		for i, v := range facts.Judge() {
			of := GroupTopic{g.name, facts.Partitions[i].Topic}
			states[of] = progress.Worse(states[of], v.State().Qualified(hasUnknownLag[of.Topic]))
		}
	}
	return states
}

// facts returns those of a partition. A node does not see the fetches at other nodes, so it assumes
// that a member without a history keeps fetching.
func (d describedGroup) facts(topic string, m *measuredPartition) progress.Partition {
	p := progress.Partition{Topic: topic, Owner: d.owners[topic][m.id.Index], Position: m.place, Offset: d.reported.Offsets[topic][m.id.Index],
		IsHeldBack: m.isHeldBack, Measured: m.tracker.Waits(time.Now()), Assumed: progress.FirstInterval}
	if m.isUncommitted {
		p.Position.Committed = -1
		p.Offset.Unchanged = progress.UnknownAge
	}
	if !m.readable.IsZero() {
		p.Age = max(time.Since(m.readable), 1)
	}
	return p
}

// retentionLimits has those of the topics that were asked for.
type retentionLimits map[message.TopicID]retentionLimit

type retentionLimit struct {
	age      time.Duration
	hasBytes bool
}

func (l retentionLimits) of(s *Sources, img *image.Image, t *image.Topic) (age time.Duration, hasBytes bool) {
	limit, ok := l[t.ID]
	if !ok {
		if c := img.TopicConfig(t, img.Layers(s.Stage.Node(), s.Static)); c.CleanupDelete {
			limit = retentionLimit{progress.Retention(c.RetentionMillis), c.RetentionBytes >= 0}
		}
		l[t.ID] = limit
	}
	return limit.age, limit.hasBytes
}

// describeGroups asks the coordinators on this node for the progress of groups of either protocol.
func (s *Sources) describeGroups(img *image.Image, groups []measuredGroup) map[string]describedGroup {
	names, all := map[int32][]string{}, map[string]describedGroup{}
	for _, g := range groups {
		names[g.coordinator] = append(names[g.coordinator], g.name)
	}
	var asks []request
	add := func(answer any) { addDescribed(img, answer, all) }
	for index, groups := range names {
		to := message.CoordinatorAt(s.Stage.Node(), img.Topic(message.OffsetsTopic).PartitionID(index))
		asks = append(asks, request{to, &message.DescribeGroups{Groups: groups, Progress: true}, add},
			request{to, &message.DescribeConsumerGroups{Groups: groups, Progress: true}, add})
	}
	s.askAll(asks, scrapeTimeout)
	return all
}

// addDescribed adds the groups in a coordinator's answer.
func addDescribed(img *image.Image, answer any, to map[string]describedGroup) {
	add := func(name string, reported *protocol.GroupProgress) describedGroup {
		d := describedGroup{reported, map[string]map[int32]string{}}
		if reported != nil {
			to[name] = d
		}
		return d
	}
	switch answer := answer.(type) {
	case *message.GroupsDescribed:
		for _, g := range answer.Groups {
			d := add(g.Group, g.Progress)
			for _, m := range g.Members {
				var assignment kmsg.ConsumerMemberAssignment
				if g.ProtocolType == "consumer" && assignment.ReadFrom(m.Assignment) == nil {
					for _, t := range assignment.Topics {
						d.assign(m.Member, t.Topic, t.Partitions...)
					}
				}
			}
		}
	case *message.ConsumerGroupsDescribed:
		for _, g := range answer.Groups {
			d := add(g.Group, g.Progress)
			for _, m := range g.Members {
				for _, id := range m.Assignment {
					if topic := img.TopicByID(id.Topic); topic != nil {
						d.assign(m.Member, topic.Name, id.Index)
					}
				}
			}
		}
	}
}
