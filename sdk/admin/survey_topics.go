package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/offsets"
)

// Topic is a topic in a [Survey].
type Topic struct {
	Name     string
	ID       [16]byte
	Internal bool
	Rights   Rights
	Logs     []Log // by partition number
	// Settings has those from [Survey.LoadSettings].
	Settings map[string]string
	// Err is why it could not be described: a topic that was named may be missing or forbidden.
	Err error

	isRead bool // by a group of the survey
}

// Log is a partition with its offsets and sizes. A number that is unknown is -1.
type Log struct {
	Partition
	Start, End int64
	// Size is the bytes of the largest replica, and DiskSize those of all that have answered.
	Size, DiskSize int64
	Err            error // why an offset is unknown
	// Tiers is nil unless the topic is tiered and a replica has reported them.
	Tiers *Tiers
}

// Records returns the number of offsets, -1 if it is unknown. Compacted records and the markers of
// transactions count too.
func (l *Log) Records() int64 {
	if l.Start < 0 || l.End < 0 {
		return -1
	}
	return max(l.End-l.Start, 0)
}

// Log returns a partition, nil if there is none. t may be nil.
func (t *Topic) Log(partition int32) *Log {
	if t == nil || partition < 0 || int(partition) >= len(t.Logs) {
		return nil
	}
	return &t.Logs[partition]
}

func (s *Survey) loadTopics(ctx context.Context, names []string) error {
	q := kmsg.NewMetadataRequest()
	q.IncludeTopicAuthorizedOperations = true
	for _, name := range names {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	r, err := s.requestMetadata(ctx, q)
	if err != nil {
		return err
	}
	for _, b := range r.Brokers {
		s.Nodes = append(s.Nodes, b.NodeID)
	}
	slices.Sort(s.Nodes)
	s.byName = make(map[string]*Topic, len(r.Topics))
	s.byID = make(map[[16]byte]*Topic, len(r.Topics))
	for i := range r.Topics {
		t := topicOf(&r.Topics[i])
		s.Topics = append(s.Topics, t)
		s.byName[t.Name] = t
		s.byID[t.ID] = t
	}
	slices.SortFunc(s.Topics, func(a, b *Topic) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}

func topicOf(m *kmsg.MetadataResponseTopic) *Topic {
	t := &Topic{Name: stringOrEmpty(m.Topic), ID: m.TopicID, Internal: m.IsInternal, Rights: rightsOf(m.AuthorizedOperations),
		Logs: make([]Log, len(m.Partitions)), Err: kerr.ErrorForCode(m.ErrorCode)}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if l := t.Log(p.Partition); l != nil {
			*l = Log{Start: -1, End: -1, Size: -1, DiskSize: -1,
				Partition: Partition{Topic: t.Name, Partition: p.Partition, Leader: p.Leader, Epoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR}}
		}
	}
	return t
}

// Timestamps that stand for the two ends of a partition in ListOffsets.
const (
	latestTimestamp   = -1
	earliestTimestamp = -2
)

// loadOffsets loads the offsets of all topics, or else of those that groups read.
func (s *Survey) loadOffsets(ctx context.Context, all bool) {
	asked := map[int32][]kmsg.ListOffsetsRequestTopic{}
	for _, t := range s.Topics {
		for i := 0; i < len(t.Logs) && (all || t.isRead); i++ {
			l := &t.Logs[i]
			if !slices.Contains(s.Nodes, l.Leader) {
				l.Err = kerr.LeaderNotAvailable
				continue
			}
			topics := asked[l.Leader]
			if len(topics) == 0 || topics[len(topics)-1].Topic != t.Name {
				topics = append(topics, kmsg.ListOffsetsRequestTopic{Topic: t.Name})
				asked[l.Leader] = topics
			}
			last := &topics[len(topics)-1]
			last.Partitions = append(last.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: int32(i), CurrentLeaderEpoch: -1})
		}
	}
	s.eachNode(func(node int32) {
		if topics := asked[node]; len(topics) > 0 {
			s.listOffsets(ctx, node, topics, earliestTimestamp, func(l *Log) *int64 { return &l.Start })
			s.listOffsets(ctx, node, topics, latestTimestamp, func(l *Log) *int64 { return &l.End })
		}
	})
}

// listOffsets sets one offset of the logs that a node leads, or else their error.
func (s *Survey) listOffsets(ctx context.Context, node int32, topics []kmsg.ListOffsetsRequestTopic, timestamp int64,
	offsetOf func(*Log) *int64) {
	q := kmsg.NewPtrListOffsetsRequest()
	for _, t := range topics {
		t.Partitions = slices.Clone(t.Partitions) // a request that has timed out may still be read
		for i := range t.Partitions {
			t.Partitions[i].Timestamp = timestamp
		}
		q.Topics = append(q.Topics, t)
	}
	r, err := q.RequestWith(ctx, surveyedNode{s, node})
	for i := 0; err == nil && i < len(r.Topics); i++ {
		t := s.byName[r.Topics[i].Topic]
		for _, p := range r.Topics[i].Partitions {
			switch l := t.Log(p.Partition); {
			case l == nil || l.Leader != node:
			case p.ErrorCode != 0:
				l.Err = kerr.ErrorForCode(p.ErrorCode)
			default:
				*offsetOf(l) = p.Offset
			}
		}
	}
	for _, asked := range topics {
		t := s.byName[asked.Topic]
		for _, p := range asked.Partitions {
			if l := t.Log(p.Partition); *offsetOf(l) < 0 {
				l.Err = cmp.Or(l.Err, err, offsets.ErrNotListed)
			}
		}
	}
}

// loadSizes adds the sizes of a node's replicas. all is set if the survey has all topics.
func (s *Survey) loadSizes(ctx context.Context, node int32, all bool) {
	q := kmsg.NewPtrDescribeLogDirsRequest()
	for i := 0; i < len(s.Topics) && !all; i++ {
		asked := kmsg.DescribeLogDirsRequestTopic{Topic: s.Topics[i].Name}
		for p := range s.Topics[i].Logs {
			asked.Partitions = append(asked.Partitions, int32(p))
		}
		q.Topics = append(q.Topics, asked)
	}
	r, err := q.RequestWith(ctx, surveyedNode{s, node})
	if err != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, dir := range r.Dirs {
		for _, sized := range dir.Topics {
			t := s.byName[sized.Topic]
			for _, p := range sized.Partitions {
				if l := t.Log(p.Partition); l != nil {
					l.Size = max(l.Size, p.Size)
					l.DiskSize = max(l.DiskSize, 0) + p.Size
				}
			}
		}
	}
}

// loadMoves leaves the moves out if the cluster does not report them.
func (s *Survey) loadMoves(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	r, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, s.from)
	if err != nil {
		return
	}
	for _, t := range r.Topics {
		for _, m := range t.Partitions {
			if l := s.byName[t.Topic].Log(m.Partition); l != nil {
				l.Adding = m.AddingReplicas
				l.Removing = m.RemovingReplicas
			}
		}
	}
}

// Request sends a request that any node can answer to one that has answered the survey.
func (s *Survey) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	return s.from.Request(ctx, q)
}

// Source returns the node that [Survey.Request] asks, without a limit of time.
func (s *Survey) Source() kmsg.Requestor { return s.from }

// Node returns the way to a node for further requests. Each takes two seconds at most, and fails at
// once if the node is silent.
func (s *Survey) Node(id int32) kmsg.Requestor { return surveyedNode{s, id} }

// LoadSettings sets the named settings of those topics whose settings the user may see.
func (s *Survey) LoadSettings(ctx context.Context, topics []*Topic, names ...string) error {
	q := kmsg.NewPtrDescribeConfigsRequest()
	for _, t := range topics {
		if t.Err == nil && t.Rights.Allow(kmsg.ACLOperationDescribeConfigs) {
			q.Resources = append(q.Resources,
				kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.Name, ConfigNames: names})
		}
	}
	if len(q.Resources) == 0 {
		return nil
	}
	r, err := q.RequestWith(ctx, s)
	if err != nil {
		return err
	}
	for _, described := range r.Resources {
		if t := s.byName[described.ResourceName]; t != nil && described.ErrorCode == 0 {
			t.Settings = make(map[string]string, len(described.Configs))
			for i := range described.Configs {
				t.Settings[described.Configs[i].Name] = stringOrEmpty(described.Configs[i].Value)
			}
		}
	}
	return nil
}
