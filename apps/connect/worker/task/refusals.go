package task

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
	"github.com/troupe-broker/troupe/internal/client/txn"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// A broker can refuse a record that the task has found no fault with, as a topic that validates
// schemas does. A refusal fails the whole transaction, and names no record of it.

// refusedRecord is a record of a batch that the brokers refuse alone.
type refusedRecord struct {
	index  int
	reason error
}

// commitAgain writes a batch of a refused transaction alone. Records that the brokers refuse are
// bad records.
func (s *sourceRun) commitAgain(b *encoded) error {
	for {
		err := s.producer.Abort(s.work)
		if err == nil {
			err = s.commitCopy(b)
		}
		if !state.IsRefusal(err) {
			return err
		}
		refused, failure := s.findRefused(b)
		if failure != nil {
			return failure
		}
		if len(refused) == 0 { // they are too large together, or an offset is refused
			return err
		}
		if err := s.leaveOut(b, refused); err != nil {
			return err
		}
	}
}

func (s *sourceRun) commitCopy(b *encoded) error {
	records := b.copies(0, len(b.records))
	return s.producer.Transact(s.work, state.GroupOffsets{}, func(w *txn.Writer) {
		w.Produce(records...)
		w.Produce(b.offsetCopies()...)
	}, func(ctx context.Context) ([]*kgo.Record, error) {
		return s.receipts.recordsFor(ctx, slices.Backward(records))
	})
}

// findRefused searches a batch in transactions that it never commits. It stops at the first record
// unless bad records are skipped or omitted.
func (s *sourceRun) findRefused(b *encoded) (refused []refusedRecord, err error) {
	needsAll := s.skipsBad() || b.omit != nil
	for search := txn.NewSearch(len(b.records)); !search.Done() && (refused == nil || needsAll); {
		if err := s.producer.Abort(s.work); err != nil {
			return nil, err
		}
		from, to := search.Range()
		err := s.producer.Try(s.work, b.copies(from, to))
		if err != nil && !state.IsRefusal(err) {
			return nil, err
		}
		if search.Report(err != nil) {
			refused = append(refused, refusedRecord{from, err})
		}
	}
	return refused, nil
}

// leaveOut removes records from a batch if that is allowed. A source that takes refusals gets one,
// and its batch becomes empty.
func (s *sourceRun) leaveOut(b *encoded, refused []refusedRecord) error {
	if b.refuse != nil {
		b.refuse(errors.New(s.plan.Redact(refused[0].reason.Error())))
		*b = encoded{bytes: b.bytes}
		return nil
	}
	kept := 0
	for i := range b.records {
		if len(refused) == 0 || refused[0].index != i {
			b.records[kept] = b.records[i]
			b.routes[kept] = b.routes[i]
			kept++
			continue
		}
		r, reason := &b.records[i], refused[0].reason
		refused = refused[1:]
		if s.omits(b.omit, &connect.Record{Topic: r.Topic, Headers: headersOf(r)}, reason) {
			continue
		}
		failure := &plan.Failure{Stage: plan.StageProduce, Class: s.plan.Connector.Class, Err: reason}
		if err := s.tolerate(describeWritten(r), failure); err != nil {
			s.refusedTopic = r.Topic
			return err
		}
		b.skipped++
	}
	b.records = b.records[:kept]
	return nil
}

// omitter is the type of [connect.Batch.Omit].
type omitter func(r *connect.Record, reason error) bool

// omits reports whether a source does without a bad record. omit can be nil. The reason has no
// remedy, since only the source knows which settings its user can change.
func (u *run) omits(omit omitter, r *connect.Record, reason error) bool {
	if omit == nil {
		return false
	}
	if size, isSize := errors.AsType[sizeError](reason); isSize {
		reason = fmt.Errorf("its record has %s bytes, and the limit is %s", text.Count(size.bytes), text.Count(size.limit))
	}
	reason = errors.New(u.plan.Redact(reason.Error()))
	if !omit(r, reason) {
		return false
	}
	if unlogged, logs := u.skips.Take(10, time.Second); logs {
		u.log.Warn("the source has left out a bad record", "topic", r.Topic, "err", reason, "unlogged_before", unlogged)
	}
	return true
}

func headersOf(r *kgo.Record) (headers []connect.Header) {
	for _, h := range r.Headers {
		headers = append(headers, connect.Header(h))
	}
	return headers
}

// copies returns a range of the records as they were before the client had them.
func (b *encoded) copies(from, to int) (all []*kgo.Record) {
	for i := from; i < to; i++ {
		all = append(all, b.routes[i].Copy(&b.records[i]))
	}
	return all
}

func (b *encoded) offsetCopies() (all []*kgo.Record) {
	for _, r := range b.offsets {
		all = append(all, partitioner.Route{}.Copy(r))
	}
	return all
}

// describeWritten names a record by its topic and the bytes of its key.
func describeWritten(r *kgo.Record) string {
	if r.Key == nil {
		return fmt.Sprintf("a record for %q", r.Topic)
	}
	return fmt.Sprintf("the record for %q with the key %.200q", r.Topic, r.Key)
}
