package capture

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

const (
	// A chunk grows up to the rows or the bytes.
	chunkRowsFirst, chunkRowsMax, chunkBytes = 128, 8 * core.BatchRecords, 2 * core.BatchBytes
	// readTimeout bounds a statement that reads rows.
	readTimeout = time.Hour
)

// errBusy ends an attempt to read a table that is locked, or whose changes are not visible yet.
var errBusy = errors.New("the table cannot be read now")

// readNext ends the readings that the stream has passed, and reads a chunk of the next table.
func (s *syncer) readNext(ctx context.Context) (hasRead bool, err error) {
	if err := s.closeCursors(ctx); err != nil {
		return false, err
	}
	switch f, isComplete := s.nextReading(s.at.LSN, time.Now()); {
	case f == nil:
		return false, nil
	case isComplete:
		if err := s.verify(ctx, f); err != nil {
			return true, err
		}
		s.endReading(f)
	default:
		if err := s.containFailure(ctx, f, s.addChunk(ctx, f)); err != errBusy {
			return true, err
		}
		f.turnAt = time.Now().Add(idleTick)
	}
	return true, nil
}

// containFailure stops a table whose rows cannot be read. It returns errBusy if another attempt
// may succeed soon.
func (s *syncer) containFailure(ctx context.Context, f *followed, err error) error {
	const deadlock = "40P01"
	state, entry := postgres.SQLState(err), f.entry
	switch _, isRefusal := errors.AsType[tablesync.Refusal](err); {
	case state == lockTimeout || state == deadlock:
		return errBusy
	case (state == "" && err != errStale && !isRefusal) || s.db.conn.IsClosed():
		return err
	}
	if err := s.survey(ctx); err != nil {
		return err
	}
	if !s.stopUnreadable(f, entry, err) {
		return errBusy
	}
	return nil
}

// inSnapshot calls read while the table is as the last survey has found it. The lock comes before
// the snapshot, in which a table that is rewritten later would look empty.
func (s *syncer) inSnapshot(ctx context.Context, f *followed, read func() error) (err error) {
	defer func() {
		if s.db.conn.PgConn().TxStatus() == 'I' {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		_, ofCommit := s.db.conn.Exec(ctx, "COMMIT")
		err = cmp.Or(ofCommit, err)
	}()
	err = s.db.exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; LOCK "+f.entry.from()+" IN ACCESS SHARE MODE")
	if err != nil {
		return err
	}
	seen, err := s.readVisible(ctx)
	if err != nil || len(s.at.Sync.Unseen) > 0 {
		return cmp.Or(err, errBusy)
	}
	if isSame, err := s.db.isUnchanged(ctx, f.entry); err != nil || !isSame {
		return cmp.Or(err, errStale)
	}
	f.verified = seen
	return read()
}

// beginGeneration runs within a snapshot.
func (s *syncer) beginGeneration(ctx context.Context, f *followed) error {
	end, err := s.db.readLogEnd(ctx)
	if err != nil {
		return err
	}
	var plans []struct {
		Plan struct {
			Rows float64 `json:"Plan Rows"`
		}
	}
	plan, err := s.db.texts(ctx, "EXPLAIN (FORMAT JSON) SELECT FROM "+f.entry.from(), nil)
	if err != nil || len(plan) != 1 || json.Unmarshal(plan[0], &plans) != nil || len(plans) != 1 {
		return cmp.Or(err, errMalformed)
	}
	if f.table.Key == nil {
		if err := s.openCursor(ctx, f, int64(plans[0].Plan.Rows)); err != nil {
			return err
		}
	}
	s.beginReading(f, end, int64(plans[0].Plan.Rows))
	return nil
}

func (f *followed) query() rowQuery { return f.table.queryBy(f.entry, f.table.Key) }

// queryRows discards the rows after some bytes.
func (d *database) queryRows(ctx context.Context, query string, args []string, bytesMax int) (
	rows [][]cell, bytes int, err error) {
	const cellBytes, slabRows = 24, 64
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	var buffer core.Events
	var slab []cell
	result := d.conn.PgConn().ExecParams(ctx, query, parameters(args), nil, nil, nil)
	for buffer.Bytes < bytesMax && result.NextRow() {
		width := len(result.Values())
		if len(slab) < width {
			slab = make([]cell, slabRows*width)
		}
		buffer.CopyRow(slab[:width], result.Values())
		buffer.Bytes += cellBytes * width
		rows, slab = append(rows, slab[:width]), slab[width:]
	}
	_, err = result.Close()
	return rows, buffer.Bytes, err
}

// queryChunk returns the rows after the border.
func (s *syncer) queryChunk(ctx context.Context, f *followed) (rows [][]cell, isLast bool, err error) {
	t, limit := f.table, cmp.Or(f.limit, chunkRowsFirst)
	next := f.query().after(f.border.Last).first(limit)
	session, query, bytesMax := s.db, next.sql(), 2*chunkBytes
	if c := s.cursors[f]; c != nil {
		query, bytesMax = fmt.Sprintf("FETCH %d FROM %s", limit, c.name), math.MaxInt
		session, err = c.session(s.db)
		if err != nil {
			return nil, false, err
		}
	}
	rows, bytes, err := session.queryRows(ctx, query, next.args, bytesMax)
	f.limit = min(16*limit, chunkRowsMax, chunkBytes/(bytes/(len(rows)+1)+1)+1)
	return rows, len(rows) < limit && bytes < bytesMax, cmp.Or(err, t.checkTexts(rows))
}

// addChunk sends rows only after their transaction, so backpressure holds no lock.
func (s *syncer) addChunk(ctx context.Context, f *followed) (err error) {
	var rows [][]cell
	var isLast bool
	if s.cursors[f] == nil {
		err = s.inSnapshot(ctx, f, func() (err error) {
			if f.Phase == tablestatus.Waiting {
				err = s.beginGeneration(ctx, f)
			}
			if err == nil && f.table.Key != nil {
				rows, isLast, err = s.queryChunk(ctx, f)
			}
			return err
		})
	}
	if err == nil && f.table.Key == nil {
		rows, isLast, err = s.queryChunk(ctx, f)
	}
	if err != nil {
		return err
	}
	source := s.readingSource("true")
	shared := s.sender.newSource(f.table, source)
	for _, row := range rows {
		if s.events.IsFull() {
			if err := s.sendBatch(ctx); err != nil {
				return err
			}
			shared = s.sender.newSource(f.table, source)
		}
		s.events.Add(&f.table.Table, "r", nil, row, shared)
		for _, c := range row {
			s.events.Bytes += len(c.Text)
		}
	}
	if isLast {
		f.border.End, err = s.db.readLogEnd(ctx)
		// The commit makes an idle server write its log past that place.
		err = cmp.Or(err, s.db.exec(ctx, "SELECT txid_current()"))
	} else {
		f.border.Last = keyTexts(f.table.Key, rows[len(rows)-1])
	}
	s.sync.Remember(f.SyncedTable, f.Facts, encodeState(f.border))
	return err
}

// readingSource returns the values of the field "source" for rows that were read just now.
func (s *syncer) readingSource(snapshot string) *[16]any {
	values := s.sender.sourceValues(s.options.server.Database.Text, time.Now().Truncate(time.Microsecond), 0)
	values[core.SourceSnapshot] = snapshot
	values[sourceTransaction] = nil
	values[sourceLSN] = int64(s.at.LSN)
	return &values
}
