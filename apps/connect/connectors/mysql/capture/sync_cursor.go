package capture

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/values"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// supersededMax bounds the memory of a cursor.
const supersededMax = 1 << 19

// cursor reads a table with one query, which sees it exactly as it was at the generation's
// beginning. The stream goes on between its rows. A restart or a waiting migration ends it.
type cursor struct {
	table *table
	rows  *mysql.Rows
	// life ends with errStale when DDL waits for the table.
	life context.Context
	// close ends the query and its session.
	close func()
	// superseded has the keys that have had events, so their rows in the query are out of date.
	superseded map[[sha256.Size]byte]bool
	// missed is empty, or the cause for which the table has taken no further events.
	missed string
}

func (t *syncedTable) closeCursor() {
	if c := t.cursor; c != nil {
		t.cursor = nil
		c.close()
	}
}

// startQuery takes over a session that sees the table.
func (c *cursor) startQuery(ctx context.Context, o *options, db *mysql.Conn) (err error) {
	var watcher sync.WaitGroup
	life, end := context.WithCancelCause(ctx)
	c.life = life
	c.rows, err = wholeTable(c.table).open(life, db)
	watcher.Go(func() { end(o.awaitWaiter(life, c.table.name)) })
	c.close = func() {
		if c.rows != nil {
			c.rows.Close()
		}
		db.Close()
		end(nil)
		watcher.Wait()
	}
	return err
}

// openCursor streams up to the place that the table's new cursor sees.
func (y *syncer) openCursor(ctx context.Context, t *syncedTable, described *table) (err error) {
	const cursorsMax = 8
	from, count := y.at.Place, 0
	for _, other := range y.synced {
		if other.cursor != nil {
			count++
		}
	}
	if count >= cursorsMax {
		return errStale
	}
	err = y.openExactView(ctx, t)
	if err != nil && !isRequestFault(err) {
		return err
	}
	if t.conflict != nil || y.synced[t.name] != t {
		return errStale
	}
	if err == nil {
		t.cursor = &cursor{table: described, superseded: map[[sha256.Size]byte]bool{}}
		err = t.cursor.startQuery(ctx, y.options, y.snapshots.view.Conn)
		y.snapshots.view = nil
	}
	return cmp.Or(y.ruleOutDDL(ctx, from, withParents(t.name, t.facts.Causes)), err)
}

// openExactView is like [snapshots.openView], but neither waits long nor accepts an overlap.
func (y *syncer) openExactView(ctx context.Context, t *syncedTable) error {
	s := y.snapshots
	if err := s.connectView(ctx); err != nil {
		return err
	}
	hasVersions, err := s.hasVersions(ctx, t.name)
	var place binlog.Place
	switch {
	case err != nil:
	case !hasVersions:
		place, err = y.lockTable(ctx, s.view.Conn, t, "READ")
	case y.db.Version.IsMariaDB:
		place, err = beginAfter(ctx, s.view.Conn, y.at.Place)
	default:
		if isOpen, err := s.beginBetweenChanges(ctx, t.name); isOpen || err != nil {
			return err
		}
		place, err = y.beginLocked(ctx, t)
	}
	if err != nil {
		return err
	}
	return y.source.catchUp(ctx, place)
}

// beginLocked keeps writers from a table while the view begins. Overlapping writers can starve a
// READ lock, so every fourth attempt takes a WRITE lock.
func (y *syncer) beginLocked(ctx context.Context, t *syncedTable) (binlog.Place, error) {
	locker, err := y.options.connectReader(ctx)
	if err != nil {
		return binlog.Place{}, err
	}
	defer locker.Close()
	mode := "READ"
	if t.delays%4 == 3 {
		mode = "WRITE"
	}
	place, err := y.lockTable(ctx, locker, t, mode)
	if err != nil {
		return place, err
	}
	return place, y.snapshots.view.ExecAll(ctx, beginView)
}

// lockTable returns the end of the log under the lock.
func (y *syncer) lockTable(ctx context.Context, db *mysql.Conn, t *syncedTable, mode string) (binlog.Place, error) {
	const cause, codeReadOnly = "it can be read only under a lock", 1290
	if !y.options.mayLock() {
		return binlog.Place{}, requestFault{errors.New(cause + ": add a primary key, or remove snapshot.locking.mode")}
	}
	switch err := db.ExecAll(ctx, "LOCK TABLES "+quoteTable(t.name)+" "+mode); {
	case mysql.IsDenied(err):
		return binlog.Place{}, fmt.Errorf("%s, so GRANT LOCK TABLES ON %s.*: %w",
			cause, mysql.Quote(t.name.Database), err)
	case mysql.Code(err) == codeReadOnly:
		return binlog.Place{}, errStale
	case err != nil:
		return binlog.Place{}, err
	}
	return readEnd(ctx, y.db)
}

// advanceCursor adds about as many rows as a chunk has.
func (y *syncer) advanceCursor(ctx context.Context, t *syncedTable) error {
	c := t.cursor
	row, source := make([]core.Cell, len(c.table.Columns)), y.snapshots.snapshotSource(c.table, "true")
	for count, size := 0, 0; count < chunkRowsMax/4 && size < chunkBytesMax && t.TakesEvents(); count++ {
		if !c.rows.Next() {
			return y.finishCursor(t)
		}
		size += c.rows.Size()
		y.events.CopyRow(row, c.rows.Cells)
		if len(c.superseded) > 0 && c.superseded[keyDigest(c.table, row)] {
			continue
		}
		if err := y.addRead(ctx, c.table, row, source); err != nil {
			return err
		}
	}
	return nil
}

func (y *syncer) finishCursor(t *syncedTable) error {
	c := t.cursor
	if err := c.rows.Err(); err != nil {
		return cmp.Or(context.Cause(c.life), err)
	}
	y.endReading(t)
	return nil
}

// supersede notes the keys of an event's rows. The query cannot have the key of an insert, unless
// an earlier event has removed that key.
func (c *cursor) supersede(m *mappedTable, e *binlog.Event, kind binlog.Kind) error {
	if kind == binlog.Insert {
		return nil
	}
	if len(c.superseded) >= supersededMax {
		return errors.New("too many of its rows changed while it was read")
	}
	return m.visitRows(e, kind, func(before, _ []core.Cell) { c.superseded[keyDigest(m.table, before)] = true })
}

// keyDigest is the same for a row of the log and of a query.
func keyDigest(t *table, row []core.Cell) [sha256.Size]byte {
	key, _ := values.Key(t.definition, t.logged, t.Key, row) // the event reports a malformed cell
	return sha256.Sum256([]byte(strings.Join(key, ",")))
}
