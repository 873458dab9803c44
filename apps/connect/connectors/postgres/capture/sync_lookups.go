package capture

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

// lookupKeys has the texts of keys, each under its joined text.
type lookupKeys map[string][]string

// planLookup notes a row that a change does not show whole. The row counts towards the batch with
// its likely size, since a few bytes of the stream can stand for megabytes.
func (s *syncer) planLookup(f *followed, row []cell) {
	const firstBytes = core.BatchBytes / 16
	key := keyTexts(f.table.Key, row)
	joined := strings.Join(key, "\x00")
	if s.lookups[f] == nil {
		s.lookups[f] = lookupKeys{}
	}
	if s.lookups[f][joined] == nil {
		s.lookups[f][joined] = key
		s.events.Bytes += cmp.Or(f.rowBytes, firstBytes)
	}
}

// lookUpRows adds the present rows of the planned keys.
func (s *syncer) lookUpRows(ctx context.Context) error {
	if len(s.lookups) == 0 {
		return nil
	}
	began := time.Now()
	for f, keys := range s.lookups {
		for f.TakesEvents() {
			err := s.containFailure(ctx, f, s.inSnapshot(ctx, f, func() error { return s.addRowsOf(ctx, f, keys) }))
			if err == nil {
				break
			}
			if err != errBusy {
				return err
			}
			s.noteLockedLookup(f, time.Since(began))
			delay.For(ctx, linger)
		}
	}
	clear(s.lookups)
	return s.db.awaitFlush(ctx)
}

func (s *syncer) addRowsOf(ctx context.Context, f *followed, keys lookupKeys) error {
	const keysMax = 500
	t := f.table
	source := s.sender.newSource(t, s.readingSource("false"))
	for some := range slices.Chunk(slices.Collect(maps.Values(keys)), keysMax) {
		query := f.query().among(some...)
		rows, bytes, err := s.db.queryRows(ctx, query.sql(), query.args, math.MaxInt)
		if err := cmp.Or(err, t.checkTexts(rows)); err != nil {
			return err
		}
		if len(rows) > 0 {
			f.rowBytes = max(bytes/len(rows), f.rowBytes/2, core.BatchBytes/core.BatchRecords)
		}
		for _, row := range rows {
			s.events.Add(&t.Table, "u", nil, row, source)
		}
	}
	return nil
}

// awaitFlush waits until all visible commits are durable. A lookup can see an asynchronous commit
// ahead of the stream. If a crash then undid that commit, no change would correct the copy.
func (d *database) awaitFlush(ctx context.Context) error {
	seen, err := d.readLogEnd(ctx)
	for end, hasCommitted := time.Now().Add(queryTimeout), false; err == nil; hasCommitted = true {
		var isFlushed bool
		err = d.scan(ctx, "SELECT pg_current_wal_flush_lsn() - '0/0' >= $1::int8", []any{int64(seen)}, &isFlushed)
		switch {
		case isFlushed || err != nil:
			return err
		case !hasCommitted: // the commit makes an idle server write its log past that place
			err = d.exec(ctx, "SELECT txid_current()")
		case time.Now().After(end):
			err = errors.New("the server does not flush its log")
		case !delay.For(ctx, linger/2):
			err = context.Cause(ctx)
		}
	}
	return err
}
