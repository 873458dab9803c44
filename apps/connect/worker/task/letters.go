package task

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// skip returns nil if a bad record may be skipped. Its dead letter is then part of the next commit.
// A letter that does not fit its topic fails the task, since the record would be lost.
func (l *ledger) skip(ctx context.Context, r *kgo.Record, failure *plan.Failure) error {
	l.spans.fail(r, failure)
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
	added := l.contextHeaders(r, failure)
	if !config.Bool("errors.deadletterqueue.context.headers.enable") {
		added = added[:1] // the console's masks follow the topic's name
	}
	letter := &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value, Headers: slices.Concat(r.Headers, added)}
	replicas := int16(config.Int("errors.deadletterqueue.topic.replication.factor"))
	if err := l.addLetter(ctx, letter, connect.NewTopic{Name: topic, Partitions: 1, Replicas: replicas}); err != nil {
		return fmt.Errorf("the dead letter for %s: %w", place, err)
	}
	l.skipped++
	return nil
}

// publish is the function Publish of the sink's task.
func (l *ledger) publish(ctx context.Context, topic connect.NewTopic, key, value []byte, headers []connect.Header) error {
	r := &kgo.Record{Topic: topic.Name, Key: key, Value: value}
	for _, h := range headers {
		r.Headers = append(r.Headers, kgo.RecordHeader(h))
	}
	return l.addLetter(ctx, r, topic)
}

// prepareTopic is the function PrepareTopic of the sink's task.
func (l *ledger) prepareTopic(ctx context.Context, topic connect.NewTopic) error {
	if _, err := l.createOutput(ctx, topic); err != nil {
		return err
	}
	metadata, err := l.env.Cluster.Admin.Metadata(kadm.WithAuthorizedOps(ctx), topic.Name)
	// Brokers that do not report the operations leave the check to the first commit.
	if allowed := metadata.Topics[topic.Name].AuthorizedOperations; len(allowed) > 0 && !slices.Contains(allowed, kadm.OpWrite) {
		err = kerr.TopicAuthorizationFailed
	}
	return fault.ExplainWrite(topic.Name, err)
}

// createOutput creates a topic that the sink writes to if it is missing, and returns its limit.
func (l *ledger) createOutput(ctx context.Context, topic connect.NewTopic) (topicLimit, error) {
	if err := l.plan.CheckTopic(topic.Name); err != nil {
		return topicLimit{}, err
	}
	if l.plan.Reads(topic.Name) {
		return topicLimit{}, fmt.Errorf("the connector would read what it writes to %s", topic.Name)
	}
	return l.limits.prepare(ctx, topic.Name, func(string) sdk.TopicSpec {
		return sdk.TopicSpec{Partitions: max(topic.Partitions, 0), Replicas: max(topic.Replicas, 0)}
	})
}

// addLetter makes a record part of the next commit.
func (l *ledger) addLetter(ctx context.Context, r *kgo.Record, topic connect.NewTopic) error {
	limit, err := l.createOutput(ctx, topic)
	if err != nil {
		return err
	}
	if sizeOf(r) > int(limit.bytes) {
		return tooLarge(r, limit.bytes)
	}
	l.letters = append(l.letters, r)
	return nil
}

// contextHeaders returns those that Kafka Connect adds to a dead letter. The first names the topic.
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
