package sdk

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

// noPosition is the position of a partition for which the group has committed nothing.
var noPosition = position{offset: -1, epoch: -1}

// begin gives new partitions to the scheduler, and returns where their fetches start. offsets has
// what franz-go has found, after all open transactions of the group have ended. With an error the
// member joins again.
func (s *session) begin(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	<-s.made
	if len(offsets) == 0 {
		return offsets, nil
	}
	memberID, _ := s.kafka.GroupMetadata()
	cluster, err := s.describe(ctx, slices.Sorted(maps.Keys(offsets)))
	if err != nil {
		return nil, err
	}
	committed, err := s.fetchPositions(ctx, cluster)
	if err != nil {
		return nil, err
	}
	var added []*partition
	for _, topic := range slices.Sorted(maps.Keys(offsets)) {
		o := originOf(cluster, topic, committed[topic])
		for n, at := range offsets[topic] {
			p := &partition{TopicPartition: TopicPartition{topic, n}, checkpoint: checkpoint{origin: o, newest: -1}, committed: noPosition}
			p.memberID = memberID
			if found, ok := committed[topic][n]; ok {
				p.committed = found
			}
			offsets[topic][n] = s.startOf(p, at)
			added = append(added, p)
		}
	}
	if s.chosen.adjust != nil {
		offsets, err = s.chosen.adjust(ctx, offsets)
		if err != nil {
			return nil, err
		}
	}
	if err := s.resolveEnds(ctx, offsets); err != nil {
		return nil, err
	}
	slices.SortFunc(added, func(a, b *partition) int { return a.compare(b.TopicPartition) })
	for _, p := range added {
		p.counts = s.client.metrics.countsOf(p.Topic, s.group)
	}
	s.scheduler.mu.Lock()
	defer s.scheduler.mu.Unlock()
	for _, p := range added {
		at := offsets[p.Topic][p.Partition].EpochOffset()
		s.settleStart(p, at)
		if at.Offset > 0 && at.Offset == p.committed.offset && at.Epoch < 0 && bounded.Resets(s.chosen.probe) {
			p.start = startUnchecked
			delay.Wake(s.watchNow)
		}
		s.scheduler.assign(p)
	}
	return offsets, nil
}

// originOf returns the origin of a topic's log. The group's earlier commits know how many
// partitions it had at first.
func originOf(cluster clusterState, topic string, committed map[int32]position) origin {
	o := origin{cluster.id, cluster.topics[topic].id, cluster.topics[topic].partitions}
	for _, p := range committed {
		c, ok := p.checkpoint()
		switch {
		case !ok || !c.isAbout(o):
		case c.topicID != o.topicID:
			o.partitions = 0
		default:
			o.partitions = min(o.partitions, c.partitions)
		}
	}
	return o
}

// isAbout reports whether an origin is of the cluster of a log, or of that log itself. A restore
// gives a new cluster the topics with their ids and offsets.
func (o origin) isAbout(log origin) bool {
	return o.cluster == log.cluster || o.topicID == log.topicID && o.topicID != [16]byte{}
}

// startOf sets the progress that a partition's commit has, and returns where to fetch. at is what
// franz-go would choose.
func (s *session) startOf(p *partition, at kgo.Offset) kgo.Offset {
	s.scheduler.mu.Lock()
	defer s.scheduler.mu.Unlock()
	if first := s.initial[p.Topic]; first.id != p.topicID {
		p.partitions = 0 // the topic has been made since the member began
	} else {
		p.partitions = min(p.partitions, first.partitions)
	}
	c, ours := p.committed.checkpoint()
	ours = ours && c.isAbout(p.origin)
	left := s.left[p.TopicPartition]
	delete(s.left, p.TopicPartition)
	switch {
	case ours && c.topicID != p.topicID: // a late commit for an earlier topic of this name
		return kgo.NewOffset().AtStart()
	case left != nil && left.topicID == p.topicID && s.continues(left, p.committed):
		p.done = left.done.clone()
		if s.transactional {
			p.done = left.stored.clone()
		}
		p.newest = left.newest
		p.changes++
		return kgo.NewOffset().At(p.done.offset()).WithEpoch(p.done.spans[0].epoch)
	case ours:
		p.done = c.done
		p.newest = c.newest
	case p.committed.offset < 0 && at == kgo.NewOffset().AtEnd() && p.Partition >= p.partitions:
		return kgo.NewOffset().AtStart() // all of its records are newer than the group
	}
	return at
}

// continues reports whether a member knows more of a partition that it had than the commit: that
// has expired, or nobody has worked on the partition since.
func (m *member) continues(left *partition, committed position) bool {
	return committed.offset < 0 || !m.transactional && left.unsaved() && (left.committed == committed || left.sent == committed)
}

// settleStart makes a partition's progress fit the offset at which its fetches start. If that is no
// number, the first record decides.
func (s *session) settleStart(p *partition, at kgo.EpochOffset) {
	if p.done.known() && p.done.offset() == at.Offset {
		return
	}
	p.done = progress{}
	p.changes = 0
	if at.Offset >= 0 {
		p.done = newProgress(at.Offset, at.Epoch)
	}
	if at.Offset >= 0 && at.Offset != p.committed.offset {
		p.changes++ // so that a restart goes on here
	}
}

// resolveEnds replaces "at the end" by the offsets of the ends, which can be committed.
func (s *session) resolveEnds(ctx context.Context, offsets map[string]map[int32]kgo.Offset) error {
	var wanted []TopicPartition
	for topic, partitions := range offsets {
		for n, at := range partitions {
			if at == kgo.NewOffset().AtEnd() {
				wanted = append(wanted, TopicPartition{topic, n})
			}
		}
	}
	ends, err := s.listOffsets(ctx, wanted, logEnd, s.chosen.isolation)
	for name, end := range ends {
		offsets[name.Topic][name.Partition] = kgo.NewOffset().At(end)
	}
	return err
}

// startState reports whether a partition may have begun past the end of its log. franz-go validates
// a commit with a leader epoch. Without one, it silently moves such a commit to the end.
type startState int8

const (
	// startTrusted: the commit has an epoch, or a record at or after it has arrived.
	startTrusted startState = iota
	// startUnchecked: the commit has not been compared with the end of the log.
	startUnchecked
	// startListed: the log has reached the commit, but may have been shorter at the first fetch.
	startListed
)

// checkStarts rewinds to the oldest record the partitions whose commit is past the end. It is not
// part of begin, where a partition without a leader would hold up all others.
func (s *session) checkStarts(ctx context.Context) {
	unchecked := s.partitionsWhere(func(p *partition) bool { return p.start == startUnchecked })
	names := slices.Collect(maps.Keys(unchecked))
	ends, _ := s.listOffsets(ctx, names, logEnd, 0) // the next look may succeed
	starts, _ := s.listOffsets(ctx, slices.Collect(maps.Keys(ends)), logStart, 0)
	s.scheduler.mu.Lock()
	defer s.scheduler.mu.Unlock()
	for _, name := range names {
		p := unchecked[name]
		start, isListed := starts[name]
		switch {
		case !isListed || p.revoked || p.start != startUnchecked || s.scheduler.partitions[name] != p:
		case ends[name] < p.next:
			s.rewind(p, start)
		default:
			p.start = startListed
		}
	}
}

// fetchPositions returns the group's commits for all partitions of some topics.
func (s *session) fetchPositions(ctx context.Context, cluster clusterState) (map[string]map[int32]position, error) {
	group := kmsg.NewOffsetFetchRequestGroup()
	group.Group = s.group
	names := map[[16]byte]string{}
	for name, state := range cluster.topics {
		topic := kmsg.OffsetFetchRequestGroupTopic{Topic: name, TopicID: state.id}
		for n := range state.partitions {
			topic.Partitions = append(topic.Partitions, n)
		}
		group.Topics = append(group.Topics, topic)
		names[state.id] = name
	}
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Groups = append(request.Groups, group)
	response, err := request.RequestWith(ctx, s.kafka)
	if err != nil {
		return nil, err
	}
	all := map[string]map[int32]position{}
	for _, g := range response.Groups {
		if err := kerr.ErrorForCode(g.ErrorCode); err != nil {
			return nil, err
		}
		for _, t := range g.Topics {
			if t.Topic == "" {
				t.Topic = names[t.TopicID]
			}
			all[t.Topic] = map[int32]position{}
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return nil, fmt.Errorf("%s/%d: %w", t.Topic, p.Partition, err)
				}
				if p.Offset < 0 {
					continue
				}
				found := position{offset: p.Offset, epoch: p.LeaderEpoch}
				if p.Metadata != nil {
					found.metadata = *p.Metadata
				}
				all[t.Topic][p.Partition] = found
			}
		}
	}
	return all, nil
}
