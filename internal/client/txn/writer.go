package txn

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

// Writer produces the records of a transaction until one fails.
type Writer struct {
	kafka   *kgo.Client
	ctx     context.Context
	promise func(*kgo.Record, error)
	// waiting counts the open promises, and one more while records are added. Flush can return
	// before the last promise has.
	waiting atomic.Int64
}

// RecordError is the error of the first record that has failed. A broker fails whole batches, so
// another record can be at fault.
type RecordError struct {
	Record *kgo.Record
	Err    error
}

func (e *RecordError) Error() string { return fault.ExplainWrite(e.Record.Topic, e.Err).Error() }

func (e *RecordError) Unwrap() error { return e.Err }

// Write returns when the brokers have all records that produce has added to the open transaction.
// An error is a *RecordError, or the cause of the context's end.
func (p *Producer) Write(ctx context.Context, produce func(*Writer)) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	written := make(chan struct{})
	w := &Writer{kafka: p.kafka, ctx: ctx}
	w.waiting.Store(1)
	w.promise = func(r *kgo.Record, err error) {
		if err != nil && ctx.Err() == nil {
			fail(&RecordError{r, p.config.WithReason(r, err)})
		}
		if w.waiting.Add(-1) == 0 {
			close(written)
		}
	}
	produce(w)
	w.promise(nil, nil)
	w.Flush()
	select {
	case <-written:
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

// Produce adds records, unless one has failed.
func (w *Writer) Produce(records ...*kgo.Record) {
	for i := 0; i < len(records) && w.ctx.Err() == nil; i++ {
		w.waiting.Add(1)
		w.kafka.Produce(w.ctx, records[i], w.promise)
	}
}

// Flush sends the records so far, so that the next one begins a batch.
func (w *Writer) Flush() {
	_ = w.kafka.Flush(w.ctx) // it fails only when the context has ended, which Write reports
}
