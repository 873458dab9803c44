// Package txn has the steps of a transaction that consumers and stream applications share.
package txn

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OneAttempt gives the requests that commit one attempt, and all others the time of retryTimeout.
//
// An attempt that is given up could arrive within a later transaction, and commit a part of it or
// older offsets. So the caller must learn of it, and take a new producer epoch.
func OneAttempt(retryTimeout func(key int16) time.Duration) kgo.Opt {
	return kgo.RetryTimeoutFn(func(key int16) time.Duration {
		if k := kmsg.Key(key); k == kmsg.TxnOffsetCommit || k == kmsg.EndTxn {
			return time.Nanosecond
		}
		return retryTimeout(key)
	})
}

// Writer produces the records of a transaction until one fails.
type Writer struct {
	kafka   *kgo.Client
	ctx     context.Context
	fail    context.CancelCauseFunc
	promise func(*kgo.Record, error)
	// waiting counts the open promises, and one more until Wait. Flush can return before the last
	// promise has.
	waiting atomic.Int64
	written chan struct{}
}

// NewWriter returns a writer, which must be ended with Wait. explain makes its error from that of
// the first record that fails.
func NewWriter(ctx context.Context, kafka *kgo.Client, explain func(*kgo.Record, error) error) *Writer {
	w := &Writer{kafka: kafka, written: make(chan struct{})}
	w.ctx, w.fail = context.WithCancelCause(ctx)
	w.waiting.Store(1)
	w.promise = func(r *kgo.Record, err error) {
		if err != nil && w.ctx.Err() == nil {
			w.fail(explain(r, err))
		}
		if w.waiting.Add(-1) == 0 {
			close(w.written)
		}
	}
	return w
}

// Produce adds a record, unless one has failed.
func (w *Writer) Produce(r *kgo.Record) {
	if w.ctx.Err() == nil {
		w.waiting.Add(1)
		w.kafka.Produce(w.ctx, r, w.promise)
	}
}

// Flush sends the records so far, so that the next one begins a batch.
func (w *Writer) Flush() {
	_ = w.kafka.Flush(w.ctx) // it fails only when the context has ended, which Wait reports
}

// Wait returns when the brokers have all records, or one has failed.
func (w *Writer) Wait() error {
	defer w.fail(nil)
	w.promise(nil, nil)
	w.Flush()
	select {
	case <-w.written:
	case <-w.ctx.Done():
	}
	return context.Cause(w.ctx)
}

// AddOffsets makes a group's offsets a part of the transaction.
func AddOffsets(ctx context.Context, kafka *kgo.Client, request *kmsg.AddOffsetsToTxnRequest) error {
	response, err := request.RequestWith(ctx, kafka)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.ErrorCode)
}

// CommitOffsets sends offsets, and returns the first error of their partitions.
func CommitOffsets(ctx context.Context, kafka *kgo.Client, request *kmsg.TxnOffsetCommitRequest) error {
	response, err := request.RequestWith(ctx, kafka)
	if err != nil {
		return err
	}
	for _, topic := range response.Topics {
		for _, partition := range topic.Partitions {
			err = cmp.Or(err, kerr.ErrorForCode(partition.ErrorCode))
		}
	}
	return err
}
