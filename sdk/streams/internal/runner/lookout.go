package runner

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

// lookInterval is the pause between two looks.
const lookInterval = 100 * time.Millisecond

// lookout finds out how far the tasks before repartitions have come, on whichever copy they run.
//
// It reads the committed offsets first, and then the ends of all topics. So each record that an
// input had at that time is either behind a committed offset, or its results are below the end of
// the repartition. The outlook of a repartition therefore holds from that end on.
type lookout struct {
	session *session
	gates   map[*graph.Part][]graph.Gate
	// steps has all steps that lead to a gate's repartitions, each after those that it gets records
	// from. topics has their inputs.
	steps  []*graph.Node
	topics []string
	// wanted has a value if a task waits for a look.
	wanted chan struct{}
	// begun is the time of the newest look, which may not be finished. It is never nil.
	begun  atomic.Pointer[time.Time]
	latest atomic.Pointer[look]
	// trails has the looks that each committed offset has yet to reach.
	trails map[topicPartition]*trail
}

type topicPartition struct {
	topic     string
	partition int32
}

// newLookout returns nil if no step needs one.
func newLookout(s *session) *lookout {
	l := &lookout{session: s, gates: map[*graph.Part][]graph.Gate{}, wanted: make(chan struct{}, 1), trails: map[topicPartition]*trail{}}
	for _, part := range s.plan.Parts {
		for _, g := range s.plan.Gates(part, s.layout.partitions) {
			if g.Ordered && s.config.IdleTimeout <= 0 {
				continue
			}
			l.gates[part] = append(l.gates[part], g)
			for _, source := range g.Repartitions {
				l.watch(source)
			}
		}
	}
	if len(l.gates) == 0 {
		return nil
	}
	l.begun.Store(&time.Time{})
	for _, at := range l.partitions(l.topics...) {
		l.trails[at] = &trail{}
	}
	return l
}

func (l *lookout) watch(n *graph.Node) {
	if n == nil || slices.Contains(l.steps, n) {
		return
	}
	for _, parent := range n.Parents {
		l.watch(parent)
	}
	if n.Source != nil {
		l.watch(l.session.plan.Writer(n))
		if topic := n.Topic.In(l.session.plan.App); !slices.Contains(l.topics, topic) {
			l.topics = append(l.topics, topic)
		}
	}
	l.steps = append(l.steps, n)
}

// run looks whenever a task wants it, until ctx ends.
func (l *lookout) run(ctx context.Context) {
	s := l.session
	for ; ctx.Err() == nil; delay.For(ctx, lookInterval) {
		select {
		case <-l.wanted:
		case <-ctx.Done():
			return
		}
		err := s.persist(ctx, "the progress of its tasks", func() error { return l.look(ctx) })
		if err != nil && ctx.Err() == nil {
			s.end(err)
		}
		s.mu.Lock()
		for _, w := range s.workers {
			if len(l.gates[w.part]) > 0 && w.running.Load() {
				w.wake()
			}
		}
		s.mu.Unlock()
	}
}

func (l *lookout) look(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, monitorInterval)
	defer cancel()
	k := &look{at: time.Now(), beyond: map[*graph.Repartition]outlook{}, newest: map[*graph.Repartition]int64{}}
	l.begun.Store(&k.at)
	commits, err := l.fetchCommits(ctx)
	if err != nil {
		return err
	}
	k.ends, err = l.listEnds(ctx)
	if err != nil {
		return err
	}
	if err := l.checkPartitions(ctx); err != nil {
		return err
	}
	for at, t := range l.trails {
		t.add(k)
		t.pass(func(k *look) bool { return commits[at].offset >= k.ends[at] })
	}
	for _, n := range l.steps {
		if n.WritesRepartition() {
			v := survey{lookout: l, look: k, commits: commits, writer: n, known: map[*graph.Node]outlook{}}
			v.run()
		}
	}
	l.latest.Store(k)
	return nil
}

func (l *lookout) partitions(topics ...string) (all []topicPartition) {
	for _, topic := range topics {
		for partition := range l.session.layout.topics[topic].Partitions {
			all = append(all, topicPartition{topic, partition})
		}
	}
	return all
}

// commit is a committed offset. That of a partition without one is 0.
type commit struct {
	offset int64
	mark   bookmark
}

// fetchCommits does not wait for open transactions: offsets that are too old only hold time back.
func (l *lookout) fetchCommits(ctx context.Context) (map[topicPartition]commit, error) {
	s := l.session
	var request kmsg.OffsetFetchRequest
	commits := map[topicPartition]commit{}
	for _, topic := range l.topics {
		t := kmsg.OffsetFetchRequestTopic{Topic: topic}
		for _, at := range l.partitions(topic) {
			t.Partitions = append(t.Partitions, at.partition)
			commits[at] = commit{mark: bookmark{time: state.NoTime}}
		}
		request.Topics = append(request.Topics, t)
	}
	err := s.eachOffset(ctx, s.client.Kafka(), request, func(topic string, p kmsg.OffsetFetchResponseTopicPartition) {
		c := commit{offset: max(p.Offset, 0), mark: bookmark{time: state.NoTime}}
		if p.Metadata != nil {
			c.mark.add(*p.Metadata)
		}
		if _, replaced := c.mark.end(s.layout.topics[topic]); !replaced {
			commits[topicPartition{topic, p.Partition}] = c
		}
	})
	return commits, err
}

// listEnds returns high watermarks, so the records of an open transaction are waited for.
func (l *lookout) listEnds(ctx context.Context) (map[topicPartition]int64, error) {
	listed, err := kadm.NewClient(l.session.client.Kafka()).ListEndOffsets(ctx, l.topics...)
	if err != nil {
		return nil, err
	}
	ends := map[topicPartition]int64{}
	for _, at := range l.partitions(l.topics...) {
		end, ok := listed.Lookup(at.topic, at.partition)
		if !ok {
			end.Err = kerr.UnknownTopicOrPartition
		}
		if end.Err != nil {
			return nil, fmt.Errorf("%s/%d: %w", at.topic, at.partition, end.Err)
		}
		ends[at] = end.Offset
	}
	return ends, nil
}

// checkPartitions ends the session if a topic has more partitions. No task reads those yet, so the
// look would let time pass their records.
func (l *lookout) checkPartitions(ctx context.Context) error {
	request := kmsg.NewPtrMetadataRequest()
	for _, topic := range l.topics {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	response, err := request.RequestWith(ctx, l.session.client.Kafka())
	if err != nil {
		return err
	}
	for _, t := range response.Topics {
		if t.Topic != nil && len(t.Partitions) > int(l.session.layout.topics[*t.Topic].Partitions) {
			err = fmt.Errorf("%w: %s has more partitions", errTopicsChanged, *t.Topic)
			l.session.end(err)
			return err
		}
	}
	return nil
}
