package task

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/connect/plan"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk"
)

// skip returns nil if a bad record may be skipped. Its dead letter is then part of the next commit.
// A letter that does not fit its topic fails the task, since the record would be lost.
func (l *ledger) skip(ctx context.Context, r *kgo.Record, failure *plan.Failure) error {
	place := fmt.Sprintf("offset %d of %s/%d", r.Offset, r.Topic, r.Partition)
	if err := l.tolerate(place, failure); err != nil {
		return err
	}
	config := l.plan.Config
	topic := config.Text("errors.deadletterqueue.topic.name")
	if topic == "" {
		l.skipped++
		return nil
	}
	replicas := int16(max(config.Int("errors.deadletterqueue.topic.replication.factor"), 0))
	limit, err := l.limits.prepare(ctx, topic, sdk.TopicSpec{Partitions: 1, Replicas: replicas})
	if err != nil {
		return err
	}
	letter := &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value, Headers: r.Headers}
	if config.Bool("errors.deadletterqueue.context.headers.enable") {
		letter.Headers = slices.Concat(r.Headers, l.contextHeaders(r, failure))
	}
	if sizeOf(letter) > int(limit.bytes) {
		return fmt.Errorf("the dead letter for %s: %w", place, tooLarge(letter, limit.bytes))
	}
	l.letters = append(l.letters, letter)
	l.skipped++
	return nil
}

// contextHeaders returns those that Kafka Connect adds to a dead letter.
func (l *ledger) contextHeaders(r *kgo.Record, failure *plan.Failure) (headers []kgo.RecordHeader) {
	message := text.Clip(l.plan.Redact(failure.Err.Error()), detailBytesMax)
	for _, h := range [][2]string{{"topic", r.Topic}, {"partition", strconv.Itoa(int(r.Partition))},
		{"offset", strconv.FormatInt(r.Offset, 10)}, {"connector.name", l.id.Connector}, {"task.id", strconv.Itoa(l.id.Task)},
		{"stage", failure.Stage}, {"class.name", failure.Class}, {"exception.class.name", "org.apache.kafka.connect.errors.DataException"},
		{"exception.message", message}, {"exception.stacktrace", message}} {
		headers = append(headers, kgo.RecordHeader{Key: "__connect.errors." + h[0], Value: []byte(h[1])})
	}
	return headers
}
