package registry

import (
	"context"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/actors/stage"
)

// Topics describes the topics whose records a new version could harm. There are none if the node's
// safeguards are off.
type Topics interface {
	subjects.Topics
	// HasRecords reports whether a topic retains a record, or whether that stays unknown.
	HasRecords(ctx context.Context, name string) bool
}

// StageTopics is the Topics of a node. It asks the partitions' leaders, without opening their logs.
type StageTopics struct {
	Stage stage.Stage
	// Static is the node's static configuration.
	Static setting.Values
}

const (
	// recordsTimeout is how long leaders get to answer. Those of a new topic may still be starting.
	recordsTimeout = 3 * time.Second
	recordsBackoff = 20 * time.Millisecond
)

func (s StageTopics) image() *image.Image {
	if img, _ := s.Stage.Published(message.BrokerAt(s.Stage.Node())).(*image.Image); img != nil {
		return img
	}
	return image.Empty()
}

// Find implements Topics.
func (s StageTopics) Find(name string) *subjects.Topic {
	img := s.image()
	t, layers := img.Topic(name), img.Layers(s.Stage.Node(), s.Static)
	if t == nil || !layers.Bool(setting.Safeguards) {
		return nil
	}
	return &subjects.Topic{UsesKeys: len(t.Partitions) > 1 || img.TopicConfig(t, layers).CleanupCompact}
}

// WithRecordNames implements Topics.
func (s StageTopics) WithRecordNames() (names []string) {
	img := s.image()
	layers := img.Layers(s.Stage.Node(), s.Static)
	if !layers.Bool(setting.Safeguards) {
		return nil
	}
	for name, own := range img.Configured(message.ResourceTopic) {
		v := setting.TopicFrom(own, layers).Schemas
		if v.Context == "" && (v.Key.Strategies|v.Value.Strategies)&setting.RecordName != 0 {
			names = append(names, name)
		}
	}
	return names
}

// HasRecords implements Topics.
func (s StageTopics) HasRecords(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, recordsTimeout)
	defer cancel()
	for index := int32(0); ; {
		t := s.image().Topic(name)
		if t == nil || int(index) >= len(t.Partitions) {
			return false
		}
		switch start, end := s.logRange(ctx, t, index); {
		case end == 0, end > 0 && start >= end:
			index++
		case end > 0 && start >= 0, ctx.Err() != nil:
			return true
		default:
			time.Sleep(recordsBackoff)
		}
	}
}

// logRange returns the start and the high watermark of a partition, each -1 if it is unknown.
func (s StageTopics) logRange(ctx context.Context, t *image.Topic, index int32) (start, end int64) {
	start, end = -1, -1
	p := &t.Partitions[index]
	if p.Leader == message.NoNode {
		return start, end
	}
	leader := message.PartitionAt(p.Leader, t.PartitionID(index))
	first := &message.FindEpochStart{Epoch: message.BeforeAllEpochs, LeaderEpoch: message.BeforeAllEpochs}
	requests := []any{first, &message.ReadHighWatermark{}}
	answers := make(chan any, len(requests))
	for _, request := range requests {
		s.Stage.Ask(leader, request, recordsTimeout, func(answer any) { answers <- answer })
	}
	for range requests {
		select {
		case answer := <-answers:
			if m, ok := answer.(*message.EpochStartFound); ok && m.Code == message.OK {
				start = p.Tier.LogStart(m.Offset)
			} else if m, ok := answer.(*message.HighWatermarkRead); ok {
				end = m.Offset
			}
		case <-ctx.Done():
		}
	}
	return start, end
}

// findHazard returns what a proposal that its level accepts would do to retained records; nil if
// nothing. A client that makes up for that itself sends safeguards=false.
func (q *request) findHazard(subject string, p *subjects.Proposal) (*subjects.Hazard, error) {
	topics := q.routes.opts.Topics
	if topics == nil || q.query.Get("safeguards") == "false" {
		return nil, nil
	}
	hazards, err := withRules(q, func(rules subjects.Rules) ([]subjects.Hazard, error) {
		return rules.FindHazards(subject, *p, topics)
	})
	if len(hazards) == 0 {
		return nil, err
	}
	defer pause(q.http.Context())() // the wait is not the user's time
	for _, hazard := range hazards {
		if topics.HasRecords(q.http.Context(), hazard.Topic) {
			return &hazard, nil
		}
	}
	return nil, nil
}
