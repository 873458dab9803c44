package capture

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// An incremental snapshot reads a table in chunks, between transactions. A chunk is read
// once all streamed changes of the table are visible to queries. It is then held until the stream
// has reached the place in the log at which it was read, and gets the changes that it has not seen.
// So each row is written as it is at the stream's position, and nothing is written to the database.

// window is the state of the first incremental request in a stream.
type window struct {
	// table is 0 until its changes are watched.
	table uint32
	// earlier has the table's writers from when the watch began, and streamed those since. A commit
	// is in the log before it is visible, and for long if it waits for a synchronous standby.
	earlier, streamed []uint32
	// chunk is nil unless one is held.
	chunk   *chunk
	retryAt time.Time
	// limit is a little above the rows of the last chunk, which long rows can have cut short.
	limit int
	// rows counts those that were written.
	rows int64
}

// note follows a change. Without rows it is a truncate.
func (w *window) note(transaction uint32, t *table, before, after []cell) {
	if t.oid != w.table {
		return
	}
	if len(w.streamed) == 0 || w.streamed[len(w.streamed)-1] != transaction {
		w.streamed = append(w.streamed, transaction)
	}
	if w.chunk != nil && w.chunk.horizon.has(transaction) {
		w.streamed = w.streamed[:len(w.streamed)-1]
	} else if w.chunk != nil && !w.chunk.apply(t, before, after) {
		w.chunk = nil
	}
}

// stepIncremental reads or writes a chunk if one is due. It runs between transactions.
func (r *stream) stepIncremental(ctx context.Context) error {
	q, w := &r.at.Requests, &r.window
	if len(q.Incremental) == 0 || q.IsPaused || r.receiver.until != 0 || !r.receiver.feedback.isProven.Load() ||
		time.Now().Before(w.retryAt) {
		return nil
	}
	if w.chunk == nil {
		if err := r.openWindow(ctx, q.Incremental[0]); err != nil {
			return err
		}
	}
	if w.chunk == nil || r.at.LSN < w.chunk.lsn {
		return nil
	}
	r.addChunk()
	err := r.sender.flush(ctx)
	w.retryAt = time.Now().Add(linger) // the stream's turn
	r.receiver.wait(linger)
	return err
}

// openWindow reads the next chunk, puts it off, or gives the request up.
func (r *stream) openWindow(ctx context.Context, first core.Request[uint32]) error {
	l := r.tables.listing.Load().captured[first.Table]
	if l == nil {
		return r.giveUp(ctx, "its table is not captured")
	}
	isReady, err := r.awaitWriters(ctx, l.OID)
	if _, isRead := r.tables.read[l.OID]; isReady && isRead && !r.tables.isRenamed(l) {
		r.window.chunk, err = r.readChunk(ctx, l, first.Filter)
	}
	if refusal, is := errors.AsType[keyError](err); is {
		return r.giveUp(ctx, refusal.Error())
	}
	if fault := requestFault(err); fault != "" {
		return r.giveUp(ctx, l.String()+": "+fault)
	}
	if err != nil && !errors.Is(err, errStale) && postgres.SQLState(err) != lockTimeout {
		return err
	}
	if r.window.chunk == nil {
		r.window.retryAt = time.Now().Add(time.Second)
		r.tables.reportIncremental("waits for open transactions to end")
	}
	return nil
}

func (r *stream) giveUp(ctx context.Context, cause string) error {
	r.tables.rejectSignal(r.at.Requests.Incremental[0].Signal, cause)
	r.at.Requests.EndFirst()
	r.window = window{}
	r.tables.reportIncremental("")
	return r.sender.flush(ctx)
}

// awaitWriters reports whether queries see all streamed changes of a table. It waits only briefly.
func (r *stream) awaitWriters(ctx context.Context, table uint32) (areVisible bool, err error) {
	const attempts = 20
	w := &r.window
	if w.table != table {
		err = r.db.scan(ctx, `WITH locks AS MATERIALIZED (SELECT * FROM pg_locks) SELECT ARRAY(SELECT transactionid::text::int8 FROM locks
			WHERE locktype = 'transactionid' AND mode = 'ExclusiveLock' AND virtualtransaction IN (SELECT virtualtransaction FROM locks
				WHERE mode = 'RowExclusiveLock' AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
					AND (relation = $1 OR pg_partition_root(relation)::oid = $1)))`, []any{table}, &w.earlier)
		if err != nil {
			return false, err
		}
		w.table = table
	}
	for range attempts {
		seen, err := r.db.readHorizon(ctx)
		if err != nil {
			return false, err
		}
		w.earlier = slices.DeleteFunc(w.earlier, seen.has)
		w.streamed = slices.DeleteFunc(w.streamed, seen.has)
		if len(w.earlier) > 0 || len(w.streamed) == 0 || !delay.For(ctx, linger) {
			break
		}
	}
	return len(w.earlier)+len(w.streamed) == 0, nil
}

// addChunk appends the events of the held chunk, and moves the request past it.
func (r *stream) addChunk() {
	q, w, c := &r.at.Requests, &r.window, r.window.chunk
	values := r.sender.sourceValues(r.options.server.Database.Text, time.Now().Truncate(time.Microsecond), 0)
	values[core.SourceSnapshot] = "incremental"
	values[sourceTransaction] = nil
	values[core.SourceSequence] = r.receiver.sequence(r.at.LSN)
	w.rows += r.events.AddChunk(&c.Chunk, r.sender.newSource(c.table, &values))
	q.ReadUpTo = c.border
	q.End = c.end
	w.chunk = nil
	if c.isLast {
		r.task.Log.Info("an incremental snapshot has ended", "table", c.table.String(), "signal", text.Escape(q.Incremental[0].Signal))
		q.EndFirst()
		*w = window{}
	}
	r.tables.reportIncremental(text.Plural(w.rows, "row"))
}

func (s *tableState) reportIncremental(state string) {
	s.at.Requests.Report(s.task, state, func(oid uint32) string {
		if t := s.listing.Load().all[oid]; t != nil {
			return t.String()
		}
		return ""
	})
}
