package task

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
	"github.com/troupe-broker/troupe/internal/client/tracing"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// recordMemory is about what the client needs for a record beyond sizeOf.
const recordMemory = 160

// encoded is a batch of a source as Kafka's records.
type encoded struct {
	records []kgo.Record
	// routes has that of each record.
	routes  []partitioner.Route
	offsets []*kgo.Record
	// spans are those of the traced records. They end with the commit.
	spans []trace.Span
	// bytes is about the memory of both.
	bytes int
	// weight is the batch's share of the queue. A batch that is larger than the queue passes alone.
	weight    int64
	skipped   int
	isAwaited bool
	done      func(skipped int, err error)
	// refuse is nil unless the source takes refusals, and later batches do not rest on this one.
	refuse func(reason error)
	// omit is [connect.Batch.Omit].
	omit omitter
}

func (b *encoded) finish(err error) {
	tracing.End(err, b.spans...)
	if b.done != nil {
		b.done(b.skipped, err)
	}
}

// encoder converts the batches of a source, and creates their topics.
type encoder struct {
	*run
	offsets *state.SourceWriter
	// topic is that of the batch's last record, and limit that topic's.
	topic string
	limit topicLimit
	// confirmed has the topics whose limits were read again for this batch.
	confirmed map[string]bool
	// hashesBytes is set for key.partitioning=bytes. key is a buffer for the other way.
	hashesBytes bool
	key         []byte
}

func newEncoder(u *run) *encoder {
	return &encoder{run: u, offsets: u.env.Offsets.SourceWriter(u.id.Connector),
		confirmed: map[string]bool{}, hashesBytes: u.plan.Config.Text("key.partitioning") == "bytes"}
}

// encode returns a batch also with an error, so that it can be finished.
func (e *encoder) encode(ctx context.Context, batch connect.Batch) (*encoded, error) {
	b := &encoded{records: make([]kgo.Record, 0, len(batch.Records)), routes: make([]partitioner.Route, 0, len(batch.Records)),
		isAwaited: batch.IsAwaited, done: batch.Done, omit: batch.Omit}
	e.topic = ""
	clear(e.confirmed)
	for _, reason := range batch.Skipped {
		b.skipped++
		if err := e.tolerate("a record", &plan.Failure{Stage: plan.StagePoll, Class: e.plan.Connector.Class, Err: reason}); err != nil {
			return b, err
		}
	}
	for i := range batch.Records {
		r, out := &batch.Records[i], &b.records[:len(b.records)+1][len(b.records)]
		keep, failure, err := e.encodeRecord(ctx, r, out)
		if failure != nil && batch.Refuse != nil && ctx.Err() == nil && !failure.StopsTask() {
			batch.Refuse(errors.New(e.plan.Redact(failure.Error())))
			tracing.End(failure, b.spans...)
			return &encoded{}, nil
		}
		if failure != nil && ctx.Err() == nil && !failure.StopsTask() && e.omits(b.omit, r, failure.Err) {
			continue
		}
		if failure != nil && ctx.Err() == nil {
			b.skipped++
			err = e.tolerate(describeSourceRecord(r, e.plan.MayHideKey(failure)), failure)
			if err != nil {
				e.failure.topic = r.Topic
			}
		} else if failure != nil {
			err = ctx.Err()
		}
		if err != nil {
			return b, err
		}
		if keep {
			if e.tracer != nil {
				e.trace(b, out)
			}
			b.records = b.records[:len(b.records)+1]
			b.routes = append(b.routes, partitioner.RouteOf(out))
			b.bytes += sizeOf(out) + recordMemory
		}
	}
	for _, offset := range batch.Offsets {
		var err error
		b.offsets, err = e.offsets.Append(b.offsets, offset)
		if err != nil {
			return b, fmt.Errorf("an offset cannot be stored: %w", err)
		}
	}
	for _, r := range b.offsets {
		b.bytes += sizeOf(r)
	}
	if len(b.offsets) == len(batch.Offsets) { // no long field has changed
		b.refuse = batch.Refuse
	}
	return b, nil
}

// encodeRecord returns a failure for a bad record, and an error if the brokers do not answer.
func (e *encoder) encodeRecord(ctx context.Context, r *connect.Record, out *kgo.Record) (keep bool, failure *plan.Failure, err error) {
	keep, failure = e.plan.Encode(ctx, r, out)
	if !keep {
		return false, failure, nil
	}
	refuse := func(err error) (bool, *plan.Failure, error) {
		return false, &plan.Failure{Stage: plan.StageProduce, Class: e.plan.Connector.Class, Err: err}, nil
	}
	if r.Topic != e.topic || r.Topic == "" {
		if err := e.plan.CheckTopic(r.Topic); err != nil {
			return refuse(err)
		}
		e.limit, err = e.limits.prepare(ctx, r.Topic, e.plan.TopicSpec)
		if err != nil {
			return false, nil, err
		}
		e.topic = r.Topic
		e.report.useTopic(r.Topic)
	}
	if reason := e.limit.check(out); reason != nil {
		if err := e.confirmLimit(ctx); err != nil {
			return false, nil, err
		}
		return refuse(reason)
	}
	e.choosePartition(r, out)
	return true, nil, nil
}

// trace begins the span of a record. One that has no room for the headers goes without them.
func (e *encoder) trace(b *encoded, r *kgo.Record) {
	span := e.tracer.Send(r)
	if span == nil {
		return
	}
	b.spans = append(b.spans, span)
	untraced := r.Headers
	r.Headers = tracing.WithParent(untraced, span)
	if e.limit.check(r) != nil {
		r.Headers = untraced
	}
}

// confirmLimit makes sure that no record is refused by settings that are older than its batch.
func (e *encoder) confirmLimit(ctx context.Context) error {
	if e.confirmed[e.topic] {
		return nil
	}
	e.confirmed[e.topic] = true
	return e.limits.confirm(ctx, e.topic, e.limit)
}

// choosePartition hashes a key without its schema, which its bytes can include. So a key keeps its
// partition, and its order, when the schema changes.
func (e *encoder) choosePartition(r *connect.Record, out *kgo.Record) {
	if r.Partition != nil {
		partitioner.Choose(out, *r.Partition)
		return
	}
	if _, isStruct := r.Key.Value.(*connect.Struct); !isStruct || e.hashesBytes {
		return
	}
	if key, err := convert.AppendJSON(e.key[:0], r.Key); err == nil {
		e.key = key
		partitioner.HashAs(out, key)
	}
}

// describeSourceRecord names a record by its topic and key.
func describeSourceRecord(r *connect.Record, hidesKey bool) string {
	if r.Key.Value == nil || hidesKey {
		return fmt.Sprintf("a record for %.300q", r.Topic)
	}
	key, _ := convert.AppendReadableJSON(nil, r.Key) // a key that cannot be shown is left out
	return fmt.Sprintf("the record for %.300q with the key %s", r.Topic, text.Clip(string(key), 200))
}
