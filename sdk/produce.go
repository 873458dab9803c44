package sdk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Produce writes a record and returns when all in-sync replicas have it. Calls from many goroutines
// share batches. While too many records are waiting for the broker, Produce waits too.
//
// It gives up when ctx ends, or after delivery.timeout.ms. If the record may be in the topic all
// the same, the error wraps ErrOutcomeUnknown.
//
// Within a transaction it returns at once, and Transact returns the error.
func (t *Topic[V]) Produce(ctx context.Context, key string, value V) error {
	return t.start(ctx, &Record[V]{Key: key, Value: value}, &Future{}).Wait()
}

// Delete writes a tombstone: a record that deletes the key from a compacted topic.
func (t *Topic[V]) Delete(ctx context.Context, key string) error {
	return t.start(ctx, &Record[V]{Key: key, Tombstone: true}, &Future{}).Wait()
}

// ProduceAsync is Produce without the wait for the broker.
func (t *Topic[V]) ProduceAsync(ctx context.Context, key string, value V) *Future {
	return t.start(ctx, &Record[V]{Key: key, Value: value}, &Future{unseen: &t.client.unseen})
}

// ProduceRecord is Produce for a record with Headers or a Time. It sets the record's Partition,
// Offset and Time. After an error and within a transaction, Partition and Offset are -1.
func (t *Topic[V]) ProduceRecord(ctx context.Context, r *Record[V]) error {
	return r.await(t.start(ctx, r, &Future{}))
}

// ProduceTo is ProduceRecord to a partition of the caller's choice, whatever the key.
func (t *Topic[V]) ProduceTo(ctx context.Context, partition int32, r *Record[V]) error {
	const attempts = 5 // for a partition that is newer than the client's metadata
	for failures := 1; ; failures++ {
		err := r.await(t.start(ctx, r, &Future{partition: partition, chosen: true}))
		if !isMissingPartition(err) || partition < 0 || failures == attempts {
			return err
		}
		t.outlet.client().ForceMetadataRefresh()
		if !pauseBeforeRetry(ctx, failures) {
			return err
		}
	}
}

// await waits for the future of a record and sets the record's place.
func (r *Record[V]) await(f *Future) (err error) {
	r.Partition, r.Offset, err = f.Result()
	if r.Partition >= 0 {
		r.Time = f.record.Timestamp
	}
	return err
}

// start sends a record without waiting for the broker. It returns f.
func (t *Topic[V]) start(ctx context.Context, r *Record[V], f *Future) *Future {
	f.context.caller = ctx
	sink, err := t.client.sinkOf(ctx)
	if err != nil {
		f.finish(err)
		return f
	}
	if sink == nil {
		if err := t.encode(r, &f.record, traceHeaders(ctx)); err != nil {
			f.finish(err)
		} else {
			t.outlet.start(f)
		}
		return f
	}
	f.unseen = nil // Transact returns the error
	err = t.encodeFor(sink, r, &f.record, traceHeaders(ctx))
	if err == nil {
		if f.chosen {
			choosePartition(&f.record, f.partition)
		}
		err = sink.add(ctx, &f.record)
	}
	if errors.Is(err, errTransactionEnded) {
		f.unseen = &t.client.unseen // it is too late for Transact
	}
	f.finish(err)
	return f
}

// encodeFor is encode for a record of a transaction, which fails if the codec fails or panics.
func (t *Topic[V]) encodeFor(sink recordSink, r *Record[V], to *kgo.Record, trace []kgo.RecordHeader) error {
	return within(sink, func() error { return t.encode(r, to, trace) })
}

// start sends the record of f. It returns false, and f has the error, if the record is refused.
func (o *outlet) start(f *Future) bool {
	err := o.send(f)
	if err != nil {
		f.finish(notWritten(o.topic, err))
	}
	return err == nil
}

// write writes one record outside transactions, as Produce does. It does not change the record.
func (c *Client) write(ctx context.Context, r *kgo.Record) error {
	f := &Future{record: *r, context: recordContext{caller: ctx}}
	c.sender.outlet(r.Topic).start(f)
	return f.Wait()
}

// ProduceBatch writes records together and returns when all in-sync replicas have all of them. It
// sets their Partition, Offset and Time. If the codec refuses a record, none is written. Otherwise
// some can be written while others fail: the error is then a *BatchError, and the failed ones have
// the Offset -1. For all or none, use a transaction.
func (t *Topic[V]) ProduceBatch(ctx context.Context, records []Record[V]) error {
	sink, err := t.client.sinkOf(ctx)
	if err != nil || len(records) == 0 {
		return err
	}
	if sink != nil {
		return t.addBatch(ctx, sink, records)
	}
	futures, err := t.encodeBatch(ctx, records)
	if err != nil {
		for i := range records {
			records[i].Offset = -1
		}
		return err
	}
	t.outlet.startBatch(futures)
	defer t.client.sender.skipLinger(t.outlet.client())()
	var failures []error
	for i, f := range slices.Backward(futures) { // after the last, few others need a wait
		if err := records[i].await(f); err != nil {
			if failures == nil {
				failures = make([]error, len(records))
			}
			failures[i] = err
		}
	}
	if failures != nil {
		return &BatchError{Errors: failures}
	}
	return nil
}

// addBatch puts records into a transaction.
func (t *Topic[V]) addBatch(ctx context.Context, sink recordSink, records []Record[V]) error {
	trace := traceHeaders(ctx)
	for i := range records {
		r := new(kgo.Record)
		if err := t.encodeFor(sink, &records[i], r, trace); err != nil {
			return err
		}
		if err := sink.add(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// allocatedTogether is how many records of a batch share an allocation. Larger ones cost more,
// because Go gives their memory back to the system.
const allocatedTogether = 96

// encodeBatch returns a future for each record. None is started.
func (t *Topic[V]) encodeBatch(ctx context.Context, records []Record[V]) ([]*Future, error) {
	trace := traceHeaders(ctx)
	stalled := new(atomic.Bool)
	var memory []Future
	futures := make([]*Future, len(records))
	for i := range records {
		if len(memory) == 0 {
			memory = make([]Future, min(allocatedTogether, len(records)-i))
		}
		f := &memory[0]
		memory = memory[1:]
		f.context.caller = ctx
		f.stalled = stalled
		if err := t.encode(&records[i], &f.record, trace); err != nil {
			return nil, err
		}
		futures[i] = f
	}
	return futures, nil
}

// startBatch sends records in order, until one is refused or no broker has answered for one.
func (o *outlet) startBatch(futures []*Future) {
	for len(futures) > 0 && !futures[0].stalled.Load() {
		sent := o.start(futures[0])
		futures = futures[1:]
		if !sent {
			break
		}
	}
	if len(futures) > 0 {
		skipped := notWritten(o.topic, errors.New("an earlier record of the batch has failed"))
		for _, f := range futures {
			f.record = kgo.Record{}
			f.finish(skipped)
		}
	}
}

// BatchError is the error of a ProduceBatch in which not all records are known to be written.
type BatchError struct {
	// Errors has an entry for each record: nil if it was written, or the error that Produce would
	// have returned.
	Errors []error
}

// Error implements error.
func (e *BatchError) Error() string {
	failed := e.Unwrap()
	if len(failed) == 0 {
		return "no record has failed"
	}
	return fmt.Sprintf("%d of %d records have failed, the first because: %v", len(failed), len(e.Errors), failed[0])
}

// Unwrap returns the errors of the records that have failed.
func (e *BatchError) Unwrap() []error {
	return slices.DeleteFunc(slices.Clone(e.Errors), func(err error) bool { return err == nil })
}
