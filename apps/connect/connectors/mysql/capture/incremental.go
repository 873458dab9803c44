package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/values"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// An incremental snapshot reads a table in chunks, between transactions. A chunk's query sees all
// streamed changes. The chunk is then held, and gets the further changes, until the stream has
// passed all that the query can have seen. So each row is written as it is at the stream's
// position, and nothing is written to the database.

// window is the state of the first incremental request.
type window struct {
	name schema.Name
	// chunk is nil unless one is held.
	chunk   *chunk
	retryAt time.Time
	// limit is 0, or a number of rows below the setting, after long rows have cut a chunk short.
	limit int
	// rows counts those that were written.
	rows int64
}

// chunk has the rows after one key, up to another.
type chunk struct {
	core.Chunk
	keyRange
	// end is the highest key when the snapshot began, so that it ends although its table grows.
	end []string
}

// requestFault is an error in what a signal or a user's query asks for.
type requestFault struct{ error }

func isRequestFault(err error) bool {
	_, is := errors.AsType[requestFault](err)
	return is || (mysql.Code(err) != 0 && !connect.IsUnavailable(err))
}

func (s *snapshots) noteRow(t *table, before, after []core.Cell) {
	isSame := func(a, b *core.Column) bool { return a.Name == b.Name }
	switch w := &s.window; {
	case w.chunk == nil || w.name != t.definition.Name || w.chunk.Len() == 0:
	case slices.EqualFunc(t.Columns, w.chunk.table.Columns, isSame):
		w.chunk.Apply(t.Table, before, after)
	default:
		w.chunk = nil
	}
}

// stepIncremental writes a chunk if one is due.
func (s *snapshots) stepIncremental(ctx context.Context) error {
	q, w := &s.at.Requests, &s.window
	if len(q.Incremental) == 0 || q.IsPaused {
		s.closeView()
		return nil
	}
	if s.at.needsSnapshot() || time.Now().Before(w.retryAt) {
		return nil
	}
	first, c := q.Incremental[0], &chunk{}
	w.name = first.Table
	w.chunk = c
	fault := staleIfBusy(s.readChunk(ctx, c, first))
	if fault != nil && !errors.Is(fault, errStale) && !isRequestFault(fault) {
		return fault
	}
	if err := s.catchUpToEnd(ctx); err != nil || w.chunk == nil { // DDL or a signal has dropped it
		return err
	}
	w.chunk = nil
	switch {
	case errors.Is(fault, errStale):
		w.retryAt = time.Now().Add(idleTick)
		s.reportIncremental("waits for a lock")
		return nil
	case fault != nil:
		s.status.rejectSignal(first.Signal, fmt.Sprintf("%s: %s", first.Table,
			strings.TrimPrefix(fault.Error(), first.Table.String()+" ")))
		s.endIncremental()
	default:
		s.addChunk(c)
	}
	return s.flush(ctx)
}

func (s *snapshots) addChunk(c *chunk) {
	q, w := &s.at.Requests, &s.window
	w.rows += s.events.AddChunk(&c.Chunk, s.snapshotSource(c.table, "incremental"))
	q.ReadUpTo = &border{Key: c.order.key, Last: c.upTo}
	q.End = c.end
	s.reportIncremental(text.Plural(w.rows, "row"))
	if slices.Equal(c.upTo, c.end) {
		s.task.Log.Info("an incremental snapshot has ended", "table", text.Escape(w.name.String()),
			"signal", text.Escape(q.Incremental[0].Signal))
		s.endIncremental()
	}
}

func (s *snapshots) endIncremental() {
	s.at.Requests.EndFirst()
	s.window = window{}
	s.reportIncremental("")
}

func (s *snapshots) reportIncremental(state string) {
	s.at.Requests.Report(s.task, state, schema.Name.String)
}

func (s *snapshots) readChunk(ctx context.Context, c *chunk, r core.Request[schema.Name]) (err error) {
	if err := s.describeChunk(ctx, c, r); err != nil {
		return err
	}
	c.locking, err = s.beginChunk(ctx)
	if err != nil {
		return err
	}
	defer s.endChunk(ctx)
	db := s.view.Conn
	if q := s.at.Requests; c.order.continues(q.ReadUpTo) && len(q.End) == len(c.Key) {
		c.after = q.ReadUpTo.Last
		c.end = q.End
	} else if err := c.findEnd(ctx, db, r.Filter); err != nil || c.end == nil {
		return err
	}
	limit := min(cmp.Or(s.window.limit, s.options.ChunkSize()), s.options.ChunkSize())
	c.upTo = c.end
	// The range is found without the filter, so that no query reads many rows.
	switch to, err := c.findKey(ctx, db, "", limit-1); {
	case err != nil:
		return err
	case to != nil:
		c.upTo = to
	}
	c.filter = r.Filter
	p, err := c.readPage(ctx, db, core.BatchBytes+cellBytes*limit*len(c.table.Columns))
	for row := range p.rows() {
		c.Hold(c.table.Table, row)
	}
	s.window.limit = 2 * limit
	if p.last != nil {
		c.upTo = p.last
		s.window.limit = p.count
	}
	return err
}

func (s *snapshots) describeChunk(ctx context.Context, c *chunk, r core.Request[schema.Name]) (err error) {
	if s.tables.history.Table(r.Table) == nil || !s.tables.isCaptured(r.Table) {
		return requestFault{errors.New("it is not captured any more")}
	}
	c.table, err = s.tables.snapshotTable(ctx, r.Table)
	if err != nil {
		return err
	}
	definition := c.table.definition
	c.DecodesKeys = true
	c.Key, err = core.ChunkKey(c.table.Table, uniqueKey(definition), r.SurrogateKey)
	if err != nil {
		return requestFault{err}
	}
	for _, i := range c.Key {
		if column := &definition.Columns[i]; !values.IsOrdered(column) {
			return requestFault{fmt.Errorf("its key has a %s: ask for a blocking snapshot", column.Type)}
		}
	}
	c.order, err = readOrder(ctx, s.db, definition, c.Key)
	return err
}

// beginChunk begins a transaction that sees all streamed changes. If MySQL cannot confirm that, it
// returns a clause with which a query fails at a row whose commit is not visible yet.
func (s *snapshots) beginChunk(ctx context.Context) (locking string, err error) {
	if s.view == nil {
		if err := s.connectView(ctx); err != nil {
			return "", err
		}
	}
	if s.db.Version.IsMariaDB {
		_, err = beginAfter(ctx, s.view.Conn, s.at.Place)
		return "", err
	}
	_, isVisible, err := s.beginAtEnd(ctx, 50*time.Millisecond)
	if !isVisible {
		locking = " FOR SHARE NOWAIT"
	}
	return locking, err
}

// endChunk ends that transaction. A page that was cut short has closed its session.
func (s *snapshots) endChunk(ctx context.Context) {
	if s.view.ExecAll(ctx, "ROLLBACK") != nil {
		s.closeView()
	}
}

// findEnd checks a request before its first chunk, and sets end unless the table is empty.
func (c *chunk) findEnd(ctx context.Context, db *mysql.Conn, filter string) (err error) {
	o := c.order
	// A text that is valid both with and without parentheses around it is just a condition.
	err = checkSyntax(ctx, db, "SELECT 1 FROM "+quoteTable(o.definition.Name)+" WHERE "+cmp.Or(filter, "TRUE"))
	if err == nil && uniqueKey(o.definition) == nil {
		var found mysql.Row
		found, err = db.QueryRow(ctx, fmt.Sprintf("SELECT 1 FROM %s GROUP BY %s HAVING COUNT(*) > 1 OR %s LIMIT 1",
			quoteTable(o.definition.Name), o.list("", ", "), o.list(" IS NULL", " OR ")))
		if found != nil {
			err = requestFault{fmt.Errorf("%s has nulls or equal values: ask for a blocking snapshot",
				o.list("", ", "))}
		}
	}
	if err == nil {
		c.end, err = c.findKey(ctx, db, " DESC", 0)
	}
	return err
}
