package capture

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// A table with an ordered key is read in chunks, each by a short transaction that sees all streamed
// changes. A chunk can also have later changes. Those follow it with whole rows, so the generation
// equals the table once the stream has passed the last chunk.

// The bounds of a chunk.
const chunkRowsMax, chunkBytesMax = 32 << 10, 8 << 20

// chunkProgress is the place in a reading by chunks, a stored format.
type chunkProgress struct {
	border
	// Seen is a place in the log of Server after all changes that the chunks have.
	Seen   binlog.Place `json:"seen"`
	Server string       `json:"server"`
}

// holdsIn reports whether a log still has all changes that the chunks had.
func (p chunkProgress) holdsIn(server string, end binlog.Place) bool {
	return p.Server == server && !end.Before(p.Seen)
}

// progress is zero unless the table is read in chunks.
func (t *syncedTable) progress() (p chunkProgress) {
	if json.Unmarshal(t.ReadUpTo, &p) != nil {
		return chunkProgress{}
	}
	return p
}

func (y *syncer) storeProgress(t *syncedTable, b border, seen binlog.Place) {
	seen.GTIDs = ""
	progress := chunkProgress{b, seen, y.source.log.identity}
	encoded, _ := json.Marshal(progress) // it has only types of JSON
	y.generations.Remember(t.SyncedTable, t.Facts, encoded)
}

// pagingKey returns the columns by which a table is read in chunks, or nil. A sort compares only
// the beginning of longer values.
func pagingKey(t *schema.Table) []int {
	const lengthMax = 1024
	key := uniqueKey(t)
	isLong := func(i int) bool { return t.Columns[i].Length > lengthMax }
	if t.IdentifyingKey() == nil || slices.ContainsFunc(key, isLong) {
		return nil
	}
	return key
}

// streamError is an error of the log while a table is read. It hides the server's code, so it
// does not count as a fault of that table.
type streamError struct{ error }

func asStreamError(err error) error {
	if err == nil || gapOf(err) != "" || !isRequestFault(err) {
		return err
	}
	return streamError{err}
}

// takeTurn reads a part of a table, unless it has left the phase in which it was due. It returns
// only the errors that concern all tables.
func (y *syncer) takeTurn(ctx context.Context, t *syncedTable, phase tablestatus.Phase) error {
	y.generations.AnswerRequests()
	if err := y.streamToEnd(ctx); err != nil || t.Phase != phase || y.synced[t.name] != t || t.conflict != nil {
		return err
	}
	err := staleIfBusy(y.readPart(ctx, t))
	if err == nil {
		t.delays = 0
		return nil
	}
	y.snapshots.closeView()
	return y.failTurn(t, err)
}

func (y *syncer) readPart(ctx context.Context, t *syncedTable) error {
	if t.Phase != tablestatus.Reading {
		if err := y.beginGeneration(ctx, t); err != nil {
			return err
		}
	}
	if t.cursor != nil {
		return y.advanceCursor(ctx, t)
	}
	return y.copyChunk(ctx, t)
}

// beginGeneration takes the definition from the catalog, so no fault of the history outlasts it.
func (y *syncer) beginGeneration(ctx context.Context, t *syncedTable) error {
	t.closeCursor()
	found, err := y.inspectAtPosition(ctx, t)
	if err != nil {
		return err
	}
	definition := withFormerNames(found.definition, y.tables.history.Table(t.name))
	definition.Name = t.name
	y.tables.history.Put(definition)
	clear(y.source.mapped)
	described, shape, err := y.describeShape(t)
	if err != nil {
		return requestFault{err}
	}
	t.facts = syncFacts{Masks: y.options.masksDigest(), Causes: found.causes, LogsCascades: y.logsCascades,
		KeepsCauses: y.logsCascades}
	y.storeFacts(t)
	if pagingKey(definition) == nil || t.needsCursor {
		t.needsCursor = false // chunks may succeed where a cursor gets no lock
		if err := y.openCursor(ctx, t, described); err != nil {
			return err
		}
	}
	t.limit = 0
	y.generations.Begin(t.SyncedTable, shape, found.rows)
	if t.cursor == nil {
		y.storeProgress(t, border{}, y.at.Place)
	}
	return nil
}

func (y *syncer) copyChunk(ctx context.Context, t *syncedTable) error {
	described := y.describeChunks(t)
	if described == nil {
		return nil
	}
	p, end, fault := y.queryPage(ctx, t, described)
	// After later DDL, a name can stand for another type, or for a column that must stay hidden.
	if err := cmp.Or(y.ruleOutDDL(ctx, y.at.Place, []schema.Name{t.name}), fault); err != nil {
		return err
	}
	seen, err := readEnd(ctx, y.db)
	if err != nil {
		return err
	}
	y.storeProgress(t, t.progress().border, seen)
	source := y.snapshots.snapshotSource(described, "true")
	for row := range p.rows() {
		for _, cell := range row {
			y.events.Bytes += len(cell.Text)
		}
		if err := y.addRead(ctx, described, row, source); err != nil || !t.TakesEvents() {
			return err
		}
	}
	if end != nil {
		y.storeProgress(t, *end, seen)
		return nil
	}
	if err := y.source.catchUp(ctx, seen); err != nil {
		return err
	}
	y.endReading(t)
	return nil
}

func (y *syncer) addRead(ctx context.Context, t *table, row []core.Cell, source *connect.Struct) error {
	y.events.Add(t.Table, cdc.Read, nil, row, source)
	if y.events.IsFull() {
		return y.source.flush(ctx)
	}
	return nil
}

// queryPage returns the next rows, and the border after them unless they are the last.
func (y *syncer) queryPage(ctx context.Context, t *syncedTable, described *table) (p page, end *border, err error) {
	r := keyRange{table: described, limit: cmp.Or(t.limit, y.options.ChunkSize())}
	r.order, err = readOrder(ctx, y.db, described.definition, pagingKey(described.definition))
	if err != nil {
		return p, nil, err
	}
	// Under another collation, the rows so far are simply repeated.
	if from := t.progress().border; r.order.continues(&from) {
		r.after = from.Last
	}
	r.locking, err = y.snapshots.beginChunk(ctx)
	if err != nil {
		return p, nil, err
	}
	defer y.snapshots.endChunk(ctx)
	if r.locking != "" {
		r.limit = max(min(r.limit, y.options.ChunkSize())>>t.delays, 1)
	}
	db := y.snapshots.view.Conn
	if err := db.ExecAll(ctx, "SET max_sort_length = 32768, sort_buffer_size = 4194304"); err != nil {
		return p, nil, err
	}
	p, err = r.readPage(ctx, db, chunkBytesMax)
	if err != nil {
		return p, nil, err
	}
	t.limit = max(min(4*r.limit, chunkRowsMax, p.count*(chunkBytesMax/2)/max(p.size, 1)), 1)
	if p.last == nil {
		return p, nil, nil
	}
	return p, &border{Key: r.order.key, Last: p.last}, nil
}
