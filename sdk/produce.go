package sdk

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Produce writes a record and returns when all in-sync replicas have it. Calls from many goroutines
// share batches. While too many records are waiting for the broker, Produce waits too.
//
// Within a transaction it returns at once, and Transact returns the error.
func (t *Topic[V]) Produce(ctx context.Context, key string, value V) error {
	return t.start(ctx, &Record[V]{Key: key, Value: value}, false).Wait()
}

// Delete writes a tombstone: a record that deletes the key from a compacted topic.
func (t *Topic[V]) Delete(ctx context.Context, key string) error {
	return t.start(ctx, &Record[V]{Key: key, Tombstone: true}, false).Wait()
}

// ProduceAsync is Produce without the wait for the broker.
func (t *Topic[V]) ProduceAsync(ctx context.Context, key string, value V) *Future {
	return t.start(ctx, &Record[V]{Key: key, Value: value}, true)
}

// ProduceBatch writes records together and returns when all in-sync replicas have all of them. It
// sets their Partition, Offset and Time.
func (t *Topic[V]) ProduceBatch(ctx context.Context, records []Record[V]) error {
	sink, err := t.client.sinkOf(ctx)
	if err != nil || len(records) == 0 {
		return err
	}
	trace := traceHeaders(ctx)
	var memory []kgo.Record
	encoded := make([]*kgo.Record, len(records))
	for i := range records {
		if len(memory) == 0 {
			memory = make([]kgo.Record, min(allocatedTogether, len(records)-i))
		}
		encoded[i] = &memory[0]
		memory = memory[1:]
		if err := t.encode(&records[i], encoded[i], trace); err != nil {
			if sink != nil {
				sink.fail(err)
			}
			return err
		}
	}
	if sink != nil {
		for _, r := range encoded {
			if err := sink.add(ctx, r); err != nil {
				return err
			}
		}
		return nil
	}
	// ProduceSync sends when it has buffered all. It can outlast ctx.
	done := make(chan error, 1)
	go func() { done <- t.client.producer.ProduceSync(context.WithoutCancel(ctx), encoded...).FirstErr() }()
	select {
	case err = <-done:
	case <-ctx.Done():
		return explain(t.name, ctx.Err())
	}
	for i, r := range encoded {
		records[i].Partition = r.Partition
		records[i].Offset = r.Offset
		records[i].Time = r.Timestamp
	}
	return explain(t.name, err)
}

// allocatedTogether is how many records of a batch share an allocation. Larger ones cost more,
// because Go gives their memory back to the system.
const allocatedTogether = 128

// Future is the result of ProduceAsync.
type Future struct {
	record  kgo.Record
	context recordContext
	client  *Client
	err     error
	// async marks a record of ProduceAsync. Its error is for Close until a caller has seen it.
	async bool
	seen  atomic.Bool
	// ready is finished when err is set. Before, it is nil or the channel of those who wait.
	ready atomic.Pointer[chan struct{}]
}

// finished marks the futures that have a result.
var finished = new(chan struct{})

// recordContext is the context of a record. It ends with the caller's until the record is in a
// batch, and then no more. Otherwise franz-go would fail the records of other callers in the batch.
type recordContext struct {
	context.Context
	future   *Future
	buffered atomic.Bool
}

// Done implements context.Context.
func (c *recordContext) Done() <-chan struct{} {
	if c.buffered.Load() {
		return nil
	}
	return c.Context.Done()
}

// start sends a record without waiting for the broker.
func (t *Topic[V]) start(ctx context.Context, r *Record[V], async bool) *Future {
	f := &Future{context: recordContext{Context: ctx}, client: t.client, async: async}
	sink, err := t.client.sinkOf(ctx)
	if err == nil {
		err = t.encode(r, &f.record, traceHeaders(ctx))
	}
	switch {
	case err != nil:
		if sink != nil {
			sink.fail(err)
		}
		f.finish(err)
	case sink != nil:
		f.finish(sink.add(ctx, &f.record))
	default:
		f.context.future = f
		t.client.producer.Produce(&f.context, &f.record, finishFuture)
		f.context.buffered.Store(true)
	}
	return f
}

// finishFuture is the promise of all futures. franz-go sets the Context of records.
func finishFuture(r *kgo.Record, err error) { r.Context.(*recordContext).future.finish(err) }

// finish sets the result.
func (f *Future) finish(err error) {
	f.err = err
	if err != nil && f.async {
		f.client.addUnseen(1, err)
	}
	if waiting := f.ready.Swap(finished); waiting != nil {
		close(*waiting)
	}
}

// Wait returns when all in-sync replicas have the record, or the context of ProduceAsync has ended.
func (f *Future) Wait() error {
	ready := f.ready.Load()
	if ready == nil {
		channel := make(chan struct{})
		if f.ready.CompareAndSwap(nil, &channel) {
			ready = &channel
		} else {
			ready = f.ready.Load()
		}
	}
	if ready != finished {
		select {
		case <-*ready:
		case <-f.context.Context.Done():
			return explain(f.record.Topic, f.context.Err())
		}
	}
	if f.err == nil {
		return nil
	}
	if f.async && f.seen.CompareAndSwap(false, true) {
		f.client.addUnseen(-1, nil)
	}
	return explain(f.record.Topic, f.err)
}

// write writes one record outside transactions, as Produce does.
func (c *Client) write(ctx context.Context, r *kgo.Record) error {
	return explain(r.Topic, c.producer.ProduceSync(ctx, r).FirstErr())
}
