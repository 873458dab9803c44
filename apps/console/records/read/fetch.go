package read

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fetch"
)

// span is a range of a partition's offsets that is being read, from low to high.
type span struct {
	*Partition
	// The offsets from first until before next have been read. It is done when next reaches end.
	first, next, end int64
	// widens lets first move down to the start of its batch, which is fetched anyway.
	widens bool
	// ask is the number of bytes to fetch, and fetched counts those of the batches that were used.
	ask, fetched int64
	// large is set if the batch at next needs more than the usual memory. pins keeps that memory until
	// the topic is closed.
	large, pins bool
	// failures counts the fetches in a row without progress.
	failures int
	// waits counts the responses in a row without any records.
	waits int

	// visit gets each record, and returns false to pause after it. The bytes are valid until the call
	// of flush that follows each batch.
	visit func(*Record) (bool, error)
	flush func()
}

const (
	// failuresMax is the number of failed fetches after which a partition is given up.
	failuresMax = 3
	// waitsMax is the same for responses without records. A broker sends one every half second while
	// it waits for its object store.
	waitsMax = 12
)

func (s *span) isDone() bool { return s.next >= s.end || s.Err != nil }

// isolation returns the level for the next fetch. Only read_committed reports aborted transactions.
func (s *span) isolation() int8 {
	if s.next < s.Stable {
		return readCommitted
	}
	return readUncommitted
}

// advance sends one fetch for spans with the same leader and isolation, and visits its records.
func (t *Topic) advance(ctx context.Context, spans ...*span) error {
	first, memory := spans[0], usualMemory
	if first.large {
		spans, memory = spans[:1], largeMemory
	}
	release, err := t.limits.acquire(ctx, t.user, memory)
	if err != nil {
		return err
	}
	pinned := first.large && first.pins
	if pinned {
		t.pinned = release
		t.isPinned = true
	} else {
		defer release()
	}
	response, err := t.fetch(ctx, spans)
	if err != nil {
		release()
		return t.fetchFailed(ctx, first, err)
	}
	var stale bool
	err = t.Work(ctx, func() (err error) {
		stale, err = t.readResponse(ctx, response, spans)
		return err
	})
	if !pinned || !first.isDone() {
		release()
	}
	if err == nil && stale {
		err = t.recover(ctx)
	}
	if err != nil {
		return err
	}
	delay.For(ctx, response.Throttle)
	return ctx.Err()
}

func (t *Topic) fetch(ctx context.Context, spans []*span) (fetch.Response, error) {
	broker, err := t.broker(spans[0].Leader, spans[0].large)
	if err != nil {
		return fetch.Response{}, err
	}
	request := fetch.Request{Wait: 500 * time.Millisecond, MaxBytes: fetchBytes, Isolation: spans[0].isolation()}
	for _, s := range spans {
		request.Partitions = append(request.Partitions,
			fetch.Partition{Topic: t.Topic, TopicID: t.id, Number: s.ID, Offset: s.next, MaxBytes: int32(min(s.ask, fetchBytes))})
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	return request.Send(ctx, broker)
}

// fetchFailed handles a fetch without a response. franz-go reports a large one only by its text.
func (t *Topic) fetchFailed(ctx context.Context, s *span, err error) error {
	switch isTooLarge := strings.Contains(err.Error(), "large response size"); {
	case ctx.Err() != nil:
		return ctx.Err()
	case isTooLarge && !s.large:
		s.large = true
		return nil
	case isTooLarge:
		s.Err = fmt.Errorf("offset %d: %w", s.next, t.limits.tooLarge())
		return nil
	}
	s.fail(nodeError(s.Leader, err))
	return t.recover(ctx)
}

func (s *span) fail(err error) {
	s.failures++
	if s.failures >= failuresMax {
		s.Err = err
	}
}

// recover finds out what a failed fetch means: another leader, a dead node, or deleted records.
func (t *Topic) recover(ctx context.Context) error {
	if !delay.For(ctx, 100*time.Millisecond) {
		return ctx.Err()
	}
	return t.refresh(ctx, false)
}

// readResponse visits the records of a response for one time slice. It reports whether the topic's
// leaders or offsets are stale.
func (t *Topic) readResponse(ctx context.Context, response fetch.Response, spans []*span) (stale bool, err error) {
	parts := make([]kmsg.FetchResponseTopicPartition, len(spans))
	hasData := false
	for _, p := range response.Parts {
		parts[p.Index] = *p.FetchResponseTopicPartition
		hasData = hasData || len(p.RecordBatches) > 0
	}
	deadline := time.Now().Add(timeSlice)
	for i, s := range spans {
		part := &parts[i]
		before := s.next
		switch refusal := kerr.ErrorForCode(part.ErrorCode); {
		case errors.Is(refusal, kerr.TopicAuthorizationFailed):
			return false, fmt.Errorf("topic %s: %w", t.Topic, refusal)
		case refusal != nil:
			s.fail(refusal)
			stale = true
		case i == 0 || time.Now().Before(deadline):
			b := batches{topic: t, span: s, deadline: deadline, aborted: fetch.AbortedIn(part)}
			if err := b.read(ctx, part.RecordBatches); err != nil {
				return false, err
			}
		}
		switch {
		case s.next != before:
			s.failures = 0
			s.waits = 0
		case part.ErrorCode != 0 || response.Throttle != 0:
		case !hasData:
			s.waits++
			if s.waits >= waitsMax {
				s.Err = fmt.Errorf("node %d sends no records from offset %d; if the topic is tiered, its object store is slow or down",
					s.Leader, s.next)
			}
		case i == 0 && len(part.RecordBatches) > 0 && !s.large:
			// Only the first partition with records is sure to get a whole batch.
			s.fail(fmt.Errorf("node %d sends no records from offset %d", s.Leader, s.next))
		}
	}
	return stale, nil
}

// trim leaves out the offsets that the partition has lost since the span began.
func (s *span) trim() {
	s.next = max(s.next, min(s.Start, s.end))
	if s.next >= s.End {
		s.next = max(s.next, s.end)
	}
}
