package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/tracing"
)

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
	parts, err := t.encodeBatch(ctx, records)
	if err != nil {
		for i := range records {
			records[i].Offset = -1
		}
		return err
	}
	t.outlet.sendBatch(parts)
	defer t.client.sender.skipLinger(t.outlet.client(), len(records))()
	var failures []error
	end := len(records)
	for _, part := range slices.Backward(parts) { // after the last, few others need a wait
		errs := part.wait()
		start := end - int(part.ticket.records)
		for i := range end - start {
			r := &records[start+i]
			if errs == nil || errs[i] == nil {
				r.Partition = part.records[i].Partition
				r.Offset = part.records[i].Offset
				r.Time = part.records[i].Timestamp
			} else {
				r.Partition = -1
				r.Offset = -1
			}
		}
		if errs != nil {
			if failures == nil {
				failures = make([]error, len(records))
			}
			copy(failures[start:], errs)
		}
		end = start
	}
	if failures != nil {
		return &BatchError{Errors: failures}
	}
	return nil
}

// addBatch puts records into a transaction.
func (t *Topic[V]) addBatch(ctx context.Context, sink recordSink, records []Record[V]) error {
	trace := tracing.Headers(ctx)
	for i := range records {
		r := new(kgo.Record)
		if err := t.encodeFor(ctx, sink, &records[i], r, trace); err != nil {
			return err
		}
		if err := sink.add(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// partRecordsMax is how many records of a batch share an allocation and a ticket. Larger
// allocations cost more, because Go gives their memory back to the system.
const partRecordsMax = 128

// batchPart is consecutive records of a batch. It keeps its place in the buffer until all of them
// have a result.
type batchPart struct {
	ticket  ticket
	records []kgo.Record
	// refusal is the error of a part that was not admitted.
	refusal error
	// stalled is shared by the parts of a batch. It is set when no broker has answered for one.
	stalled *atomic.Bool

	// results has the results in the order of their arrival. The first known of them can be read.
	// franz-go calls one promise at a time.
	results []kgo.ProduceResult
	known   atomic.Int32
	failed  bool
	// again has the records that need a new client.
	again []*kgo.Record
}

// encodeBatch returns the records in parts. A part has one record, or fits an eighth of the buffer.
func (t *Topic[V]) encodeBatch(ctx context.Context, records []Record[V]) (parts []*batchPart, err error) {
	trace := tracing.Headers(ctx)
	buffer := t.client.config.buffer
	limit := volume{buffer.records / 8, min(buffer.bytes/8, 1<<20)}
	stalled := new(atomic.Bool)
	values := context.WithoutCancel(ctx) // for hooks
	now := time.Now()
	for chunk := range slices.Chunk(records, partRecordsMax) {
		memory := make([]kgo.Record, len(chunk))
		var part *batchPart
		for i := range chunk {
			r := &memory[i]
			if err := t.encode(ctx, &chunk[i], r, trace); err != nil {
				return nil, err
			}
			r.Context = values
			if r.Timestamp.IsZero() {
				r.Timestamp = now
			}
			size := payloadSize(r)
			if part == nil || !part.ticket.volume().fits(volume{1, size}, limit) {
				part = &batchPart{ticket: ticket{caller: ctx}, records: memory[i:i], stalled: stalled}
				parts = append(parts, part)
			}
			part.records = part.records[:len(part.records)+1]
			part.ticket.records++
			part.ticket.bytes += size
		}
	}
	return parts, nil
}

// sendBatch sends parts in order, until one is refused or no broker has answered for one.
func (o *outlet) sendBatch(parts []*batchPart) {
	var skipped error
	for _, part := range parts {
		if skipped == nil && !part.stalled.Load() {
			part.send(o)
			if part.refusal == nil {
				continue
			}
		}
		if skipped == nil {
			skipped = notWritten(o.topic, errors.New("an earlier record of the batch has failed"))
		}
		part.refusal = cmp.Or(part.refusal, skipped)
		clear(part.records) // parts that were sent can share their allocation
	}
}

func (p *batchPart) send(o *outlet) {
	var client *kgo.Client
	client, p.refusal = o.admit(&p.ticket, time.Now())
	if p.refusal != nil {
		return
	}
	p.results = make([]kgo.ProduceResult, len(p.records))
	promise := p.complete
	for i := range p.records {
		client.Produce(p.ticket.window.Context, &p.records[i], promise)
	}
}

// complete is the promise of the part's records.
func (p *batchPart) complete(r *kgo.Record, err error) {
	known := int(p.known.Load())
	if err != nil && p.ticket.needsNewClient(err) {
		p.again = append(p.again, r)
	} else {
		if err != nil {
			err = p.ticket.failure(p.ticket.window.outlet.sender.refusals.Explain(r, err))
			p.failed = true
			p.stalled.CompareAndSwap(false, errors.Is(err, ErrOutcomeUnknown))
		}
		p.results[known] = kgo.ProduceResult{Record: r, Err: err}
		known = int(p.known.Add(1))
	}
	switch o := p.ticket.window.outlet; len(p.records) {
	case known:
		p.ticket.finish()
		o.release(&p.ticket)
	case known + len(p.again):
		again := p.again
		p.again = nil
		o.giveBack(&p.ticket, func(client *kgo.Client) {
			for _, r := range again {
				client.Produce(p.ticket.window.Context, r, p.complete)
			}
		})
	}
}

// wait returns an error or nil for each record, or nil if all are written.
func (p *batchPart) wait() []error {
	missing := p.refusal
	if missing == nil {
		missing = p.ticket.wait()
	}
	if missing == nil && !p.failed {
		return nil
	}
	results := map[*kgo.Record]error{}
	for _, result := range p.results[:p.known.Load()] {
		results[result.Record] = result.Err
	}
	errs := make([]error, len(p.records))
	for i := range errs {
		err, known := results[&p.records[i]]
		if !known {
			err = missing
		}
		errs[i] = err
	}
	if errors.Join(errs...) == nil { // the last result has arrived meanwhile
		return nil
	}
	return errs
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
