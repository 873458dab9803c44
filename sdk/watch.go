package sdk

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

const (
	// watchInterval is the time between two looks at a member's topics.
	watchInterval = 5 * time.Second
	// missingInterval is the time between two warnings about a topic that does not exist.
	missingInterval = 30 * time.Second
)

// topicState is a topic as a broker has described it.
type topicState struct {
	id         [16]byte
	partitions int32
}

type clusterState struct {
	id     uint32 // a hash
	topics map[string]topicState
}

// watchLoop looks for what franz-go does not report: topics that are missing or were made again,
// commits past the end of a log, and the growth of partitions that are not fetched.
func (s *session) watchLoop(ctx context.Context) {
	var warned time.Time
	for ; ctx.Err() == nil; s.awaitWatch(ctx) {
		err := s.watch(ctx)
		if ctx.Err() != nil {
			return
		}
		s.setTrouble(&s.troubles.watch, err)
		switch {
		case fault.Incurable(err):
			s.fail(err)
		case errors.Is(err, kerr.UnknownTopicOrPartition) && time.Since(warned) >= missingInterval:
			warned = time.Now()
			s.log.warn("a group waits for its topic", "err", err)
		}
	}
}

func (s *session) awaitWatch(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-s.watchNow:
	case <-time.After(watchInterval):
	}
}

func (s *session) watch(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*watchInterval)
	defer cancel()
	topics := s.topics
	if s.pattern != "" {
		topics = s.kafka.GetConsumeTopics()
	}
	if _, err := s.describe(ctx, topics); err != nil {
		return err
	}
	s.checkStarts(ctx)
	full := s.partitionsWhere(func(p *partition) bool { return p.full })
	// After an error, the next look may succeed.
	ends, _ := s.listOffsets(ctx, slices.Collect(maps.Keys(full)), logEnd, 0)
	s.scheduler.mu.Lock()
	defer s.scheduler.mu.Unlock()
	for name, end := range ends {
		if p := s.scheduler.partitions[name]; p != nil {
			p.end = end
		}
	}
	return nil
}

// partitionsWhere returns the assigned partitions that match.
func (s *session) partitionsWhere(matches func(*partition) bool) map[TopicPartition]*partition {
	s.scheduler.mu.Lock()
	defer s.scheduler.mu.Unlock()
	found := maps.Clone(s.scheduler.partitions)
	maps.DeleteFunc(found, func(_ TopicPartition, p *partition) bool { return !matches(p) })
	return found
}

// describe returns the state of topics. It ends the session if one is not the topic that the
// session has seen before.
func (s *session) describe(ctx context.Context, topics []string) (clusterState, error) {
	s.scheduler.mu.Lock()
	first := s.initial == nil
	s.scheduler.mu.Unlock()
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = s.pattern == ""
	request.Topics = []kmsg.MetadataRequestTopic{}
	wanted := topics
	if first {
		wanted = s.topics
	}
	for _, name := range wanted {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	if first && s.pattern != "" {
		request.Topics = nil // all
	}
	response, err := request.RequestWith(ctx, s.kafka)
	if err != nil {
		return clusterState{}, fmt.Errorf("no broker answers: %w", err)
	}
	cluster := clusterState{topics: map[string]topicState{}}
	if response.ClusterID != nil {
		cluster.id = crc32.ChecksumIEEE([]byte(*response.ClusterID))
	}
	s.scheduler.mu.Lock()
	defer s.scheduler.mu.Unlock()
	first = s.initial == nil
	if first {
		s.initial = map[string]topicState{}
	}
	for _, t := range response.Topics {
		if t.Topic == nil {
			continue
		}
		name, state := *t.Topic, topicState{t.TopicID, int32(len(t.Partitions))}
		if first && t.ErrorCode == 0 {
			s.initial[name] = state
		}
		if !slices.Contains(topics, name) {
			continue
		}
		if problem := s.compareTopic(name, state, kerr.ErrorForCode(t.ErrorCode)); problem != nil && !fault.Incurable(err) {
			err = fault.Explain(name, problem)
		}
		cluster.topics[name] = state
	}
	return cluster, err
}

var errTopicChanged = errors.New("the topic was deleted, or made again")

// compareTopic returns an error if a topic cannot be read by this session. The scheduler's lock is
// held.
func (s *session) compareTopic(name string, state topicState, err error) error {
	before, known := s.seen[name]
	switch {
	case known && (errors.Is(err, kerr.UnknownTopicOrPartition) || err == nil && state.id != before.id):
		s.topicChanged(name)
		return errTopicChanged
	case err != nil:
		return err
	case known && state.partitions > before.partitions:
		s.kafka.ForceMetadataRefresh()
	}
	s.seen[name] = state
	return nil
}

// topicChanged ends the session, because franz-go does not go on with a topic that was made again.
// The scheduler's lock is held.
func (s *session) topicChanged(name string) { s.end(fmt.Errorf("%s: %w", name, errTopicChanged)) }

// The timestamps for which ListOffsets returns the bounds of a log.
const logEnd, logStart = -1, -2

// listOffsets returns the ends or starts of logs, as a reader with an isolation level sees them. It
// sorts the partitions. With an error, some are missing.
func (s *session) listOffsets(ctx context.Context, of []TopicPartition, timestamp int64,
	isolation int8) (map[TopicPartition]int64, error) {
	if len(of) == 0 {
		return nil, nil
	}
	request := kmsg.NewPtrListOffsetsRequest()
	request.IsolationLevel = isolation
	slices.SortFunc(of, TopicPartition.compare)
	for i, name := range of {
		if i == 0 || of[i-1].Topic != name.Topic {
			request.Topics = append(request.Topics, kmsg.ListOffsetsRequestTopic{Topic: name.Topic})
		}
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition = name.Partition
		p.Timestamp = timestamp
		topic := &request.Topics[len(request.Topics)-1]
		topic.Partitions = append(topic.Partitions, p)
	}
	response, err := request.RequestWith(ctx, s.kafka)
	if response == nil {
		return nil, err
	}
	offsets := map[TopicPartition]int64{}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				err = fmt.Errorf("%s/%d: %w", t.Topic, p.Partition, kerr.ErrorForCode(p.ErrorCode))
				continue
			}
			offsets[TopicPartition{t.Topic, p.Partition}] = p.Offset
		}
	}
	return offsets, err
}
