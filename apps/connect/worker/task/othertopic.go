package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// readBacklog is the function ReadBacklog of a sink's task.
func (u *run) readBacklog(ctx context.Context, topic, group string, visit func([]byte) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute) // an abandoned transaction ends sooner
	defer cancel()
	spans, err := u.findBacklog(ctx, topic, group)
	if err != nil || len(spans) == 0 {
		return err
	}
	return u.readSpans(ctx, topic, spans, func(r *kgo.Record) error { return visit(r.Value) })
}

// readTopic is the function ReadTopic of a source's task.
func (u *run) readTopic(ctx context.Context, topic string, from int64, visit func([]byte)) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	ends, err := u.env.Cluster.Admin.ListCommittedOffsets(ctx, topic)
	err = cmp.Or(err, ends.Error())
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return 0, connect.ErrNoTopic
	}
	end := ends[topic][0].Offset
	if kerr.IsRetriable(err) {
		return from, nil
	}
	if err != nil || end == from {
		return from, err
	}
	starts, err := u.env.Cluster.Admin.ListStartOffsets(ctx, topic)
	if err := cmp.Or(err, starts.Error()); err != nil {
		return from, err
	}
	if start := starts[topic][0].Offset; from < start || from > end {
		from = start
	}
	if from >= end {
		return from, nil
	}
	return end, u.readSpans(ctx, topic, []logscan.Span{{Start: from, End: end}}, func(r *kgo.Record) error {
		visit(r.Value)
		return nil
	})
}

// lastHeaders is the function LastHeaders of a sink's task. Markers and aborted records can end a
// log, so it reads backwards in growing steps.
func (u *run) lastHeaders(ctx context.Context, since *connect.Record) ([]connect.Header, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	p := since.From
	ends, err := u.env.Cluster.Admin.ListCommittedOffsets(ctx, p.Topic)
	err = cmp.Or(err, ends.Error())
	var last *kgo.Record
	end := ends[p.Topic][p.Number].Offset
	for step := int64(4); err == nil && last == nil && end > since.Offset; step *= 8 {
		span := logscan.Span{Partition: p.Number, Start: max(end-step, since.Offset), End: end}
		err = u.readSpans(ctx, p.Topic, []logscan.Span{span}, func(r *kgo.Record) error {
			last = r
			return nil
		})
		end = span.Start
	}
	if last == nil {
		return since.Headers, err
	}
	return headersOf(last), err
}

func (u *run) readSpans(ctx context.Context, topic string, spans []logscan.Span, visit func(*kgo.Record) error) error {
	consumer, err := u.env.Cluster.NewKafka()
	if err != nil {
		return err
	}
	defer consumer.Close()
	q := logscan.Request{Topic: topic, Spans: spans, Committed: true}
	return logscan.Read(ctx, consumer, q, visit)
}

// findBacklog returns the bounds of the partitions in which a group lags.
func (u *run) findBacklog(ctx context.Context, topic, group string) ([]logscan.Span, error) {
	admin := u.env.Cluster.Admin
	first, startErr := admin.ListStartOffsets(ctx, topic)
	last, err := admin.ListEndOffsets(ctx, topic)
	if err := cmp.Or(startErr, err, first.Error(), last.Error()); errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, connect.ErrNoTopic
	} else if err != nil {
		return nil, err
	}
	committed, err := admin.FetchOffsets(ctx, group)
	if err := cmp.Or(err, committed.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("the group %s: %w", group, err)
	}
	var spans []logscan.Span
	for p, end := range last[topic] {
		next := max(committed[topic][p].At, 0)
		if next < first[topic][p].Offset {
			return nil, fmt.Errorf("records that the group %s has not read are deleted", group)
		}
		if next < end.Offset {
			spans = append(spans, logscan.Span{Partition: p, Start: next, End: end.Offset})
		}
	}
	return spans, nil
}
