package sdk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/deadletter"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/txn"
)

const (
	// transactionResultsMax is how many handled records one transaction can have.
	transactionResultsMax = 50_000
	// missingTimeout is how long Transact waits for the topic of an output to exist.
	missingTimeout = time.Minute
)

// commitTransaction commits the first results of the outbox with the offsets of their records.
//
// Results stay in memory until then, so a transaction that was aborted is repeated without calling
// the handlers again. If its outcome is unknown, the session ends instead.
func (s *session) commitTransaction(ctx context.Context) error {
	scheduler, t := s.scheduler, s.transactor
	scheduler.mu.Lock()
	results := scheduler.outbox.take(t.nextSize())
	updates := scheduler.updatesWith(results)
	scheduler.mu.Unlock()

	var known bool
	var err error
	if slices.ContainsFunc(results, func(r result) bool { return len(r.outputs) > 0 }) {
		known, err = t.commit(ctx, results, func(ctx context.Context) error { return s.sendOffsets(ctx, updates) })
	} else {
		known, err = s.commitWithoutOutputs(ctx, updates)
	}
	if !known {
		s.abandon(fmt.Errorf("whether a transaction was committed is unknown: %w", err))
	}
	refusal, refused := errors.AsType[*txn.RecordError](err)
	refused = refused && isRecordsFault(refusal)

	scheduler.mu.Lock()
	defer scheduler.mu.Unlock()
	switch {
	case err == nil:
		scheduler.committed(results, updates)
		t.limit = min(2*t.limit, transactionResultsMax)
		t.singly = false
		if !t.search.Done() {
			t.search.Report(false)
		}
	case refused && len(results) == 1 && len(results[0].outputs) > 1 && fault.TooLarge(refusal) && !t.singly:
		t.singly = true
	case refused && len(results) == 1:
		scheduler.outbox.count(results, -1)
		s.replaceOutputs(&results[0], refusal)
		scheduler.outbox.count(results, 1)
	case refused:
		if t.search.Done() || len(results) != t.nextSize() {
			t.search = txn.NewSearch(len(results))
		}
		t.search.Report(true)
	case errors.Is(err, context.DeadlineExceeded):
		t.limit = max(1, len(results)/2)
	}
	scheduler.outbox.settle(results, err == nil, scheduler.owns)
	scheduler.wake()
	if refused {
		return nil
	}
	return s.checkMissing(err)
}

// isRecordsFault reports whether a broker refuses a record and would take others. A topic that
// refuses all, as under a full budget, is no reason to give up on one record after the other.
func isRecordsFault(err error) bool {
	return fault.Refused(err) && !errors.Is(err, kerr.PolicyViolation)
}

// nextSize returns how many results the next transaction takes. The search only sets sizes: the
// outbox keeps the order, also if it loses the results of a partition meanwhile.
func (t *transactor) nextSize() int {
	if t.search.Done() {
		return t.limit
	}
	from, to := t.search.Range()
	return min(to-from, t.limit)
}

// commitWithoutOutputs commits offsets that need no transaction.
func (s *session) commitWithoutOutputs(ctx context.Context, updates []update) (known bool, err error) {
	if err := s.transactor.abortOpen(ctx); err != nil {
		return true, err
	}
	return s.commitOffsets(ctx, updates)
}

// checkMissing ends the member if the topic of an output has not existed for missingTimeout.
func (s *session) checkMissing(err error) error {
	t := s.transactor
	_, ofOutput := errors.AsType[*txn.RecordError](err)
	switch {
	case !ofOutput || !errors.Is(err, kerr.UnknownTopicOrPartition):
		t.missingSince = time.Time{}
	case t.missingSince.IsZero():
		t.missingSince = time.Now()
	case time.Since(t.missingSince) > missingTimeout:
		s.fail(fmt.Errorf("group %s: %w", s.group, err))
	}
	return err
}

// updatesWith returns the positions that the partitions have when results are committed. mu is
// held.
func (s *scheduler) updatesWith(results []result) (updates []update) {
	after := map[*partition]*progress{}
	for len(results) > 0 {
		p, handled := results[0].partition, results[0].span()
		n := 1
		for ; n < len(results) && results[n].partition == p && results[n].from == handled.to; n++ {
			handled.to = results[n].record.Offset + 1
		}
		handled.epoch = results[n-1].record.LeaderEpoch
		if after[p] == nil {
			after[p] = new(p.stored.clone())
		}
		after[p].add(handled)
		results = results[n:]
	}
	for _, p := range s.all() {
		if after[p] != nil {
			updates = append(updates, s.newUpdate(p, *after[p]))
		} else if p.changes != p.saved {
			updates = append(updates, s.newUpdate(p, p.stored.clone()))
		}
	}
	return updates
}

// committed notes that a transaction is committed. mu is held.
func (s *scheduler) committed(results []result, updates []update) {
	saved(updates)
	for _, u := range updates {
		for _, handled := range u.done.spans {
			u.partition.stored.add(handled)
		}
	}
	for i := range results {
		r := &results[i]
		r.partition.counts.handled.Add(1)
		if r.reason != nil {
			s.countLetter(r.partition.counts, r.record, r.outputs[0], r.reason)
		}
	}
}

// replaceOutputs gives a record whose output the broker refuses a dead letter instead, or a shorter
// one. The scheduler's lock is held.
func (s *session) replaceOutputs(r *result, refusal *txn.RecordError) {
	if r.reason == nil {
		r.partition.counts.errors.Add(1)
		r.reason = refusal
		r.outputs = []*kgo.Record{s.letter(r.record, refusal)}
		return
	}
	if !fault.TooLarge(refusal) || !deadletter.Shorten(r.outputs[0], r.record) {
		s.fail(letterError(r.record, r.reason, refusal))
		s.scheduler.remove(r.partition)
	}
}

// letterAsOutput is the handler's giveUp for Transact.
func (m *member) letterAsOutput(_ context.Context, r *kgo.Record, reason error) ([]*kgo.Record, error) {
	return []*kgo.Record{m.letter(r, reason)}, nil
}
