package sdk

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

// syncInterval is how long Sync waits before it asks for the ends again.
const syncInterval = time.Second

// Sync waits until the table has everything that was written before the call. It waits for the end
// of open transactions and outages. It fails if ctx ends, if the table or its client is closed, or
// with an error that no wait can cure, such as a missing right.
func (t *Table[V]) Sync(ctx context.Context) error {
	ctx, cancel := t.reader.within(ctx)
	defer cancel()
	s := &tableSync[V]{table: t, began: time.Now()}
	for {
		if done, err := s.try(ctx); err != nil {
			if cause := context.Cause(t.reader.life); fault.VerdictOf(cause).Stop {
				err = cause // the codec has ended the table, and with it the request
			}
			return t.reader.readError(fmt.Errorf("the table is not complete: %w", err))
		} else if done {
			return nil
		}
	}
}

// tableSync is one call of Sync.
type tableSync[V any] struct {
	table *Table[V]
	began time.Time
	// ends are what rows must cover. They were asked for after rows was begun, so that rows which
	// cover them are not older than those they replace.
	rows *tableRows[V]
	ends topicOffsets
}

// try asks for the ends, and waits for the table until they may be out of date.
func (s *tableSync[V]) try(ctx context.Context) (done bool, err error) {
	t := s.table
	t.mu.RLock()
	rows := t.latest
	t.mu.RUnlock()
	ends, err := t.reader.awaitOffsets(ctx, logEndQuery, nil)
	if err != nil {
		return false, err
	}
	s.setEnds(rows, ends)
	timer := time.NewTimer(syncInterval)
	defer timer.Stop()
	for hurried := false; ; hurried = true {
		t.mu.Lock()
		replaced, failure, news := t.latest != rows, t.failure, t.news
		done = !replaced && rows != nil && rows.covers(s.ends)
		if done {
			t.publish()
		}
		t.mu.Unlock()
		if done || replaced {
			return done, nil
		}
		if failure.needsUser() && !failure.sent.Before(s.began) { // an earlier one may be cured
			return false, failure.err
		}
		if !hurried {
			t.reader.hurry()
		}
		select {
		case <-news:
		case <-timer.C:
			return false, nil
		case <-ctx.Done():
			return false, endedWhile(ctx, failure.err)
		}
	}
}

// setEnds installs new ends. The ends of the same logs can only fall, as after a truncation.
func (s *tableSync[V]) setEnds(rows *tableRows[V], ends topicOffsets) {
	if rows == s.rows && s.ends.layout != nil && ends.layout.continues(s.ends.layout) {
		for partition, end := range ends.offsets {
			ends.offsets[partition] = min(end, s.ends.offsets[partition])
		}
	}
	s.rows = rows
	s.ends = ends
}

// completeReloads makes the rows of each new reading visible when they are complete.
func (t *Table[V]) completeReloads() {
	life := t.reader.life
	var retry <-chan time.Time
	for {
		select {
		case <-t.reloaded:
		case <-retry:
		case <-life.Done():
			return
		}
		t.mu.RLock()
		complete := t.visible == t.latest
		t.mu.RUnlock()
		if !complete && t.Sync(life) != nil {
			retry = time.After(readBackoff.Max)
		}
	}
}
