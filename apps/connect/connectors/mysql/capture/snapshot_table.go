package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/values"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

// lockedReadMax is the time after which the writers of a locked table get their turn.
const lockedReadMax = 2 * time.Second

// readTable reads the first unread table from its border on. It returns errStale if another view
// must continue.
func (s *snapshots) readTable(ctx context.Context, name schema.Name, progress *core.Progress) error {
	s.reportSnapshot(name, progress)
	if err := s.pin(ctx, name); err != nil {
		return err
	}
	n, err := s.planScan(ctx, name)
	if err != nil {
		return err
	}
	reading, stop := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	if !s.view.isLocked {
		watcher.Go(func() { stop(s.options.awaitWaiter(reading, name)) })
	}
	rows, err := n.open(reading, s.view.Conn)
	// Without a key, each writer would make it begin again.
	if s.view.isLocked && n.order.key != nil {
		defer time.AfterFunc(lockedReadMax, func() { stop(errStale) }).Stop()
	}
	if err == nil {
		err = s.addScanned(ctx, n, rows, progress)
		rows.Close()
	}
	if errors.Is(err, context.Canceled) {
		err = cmp.Or(context.Cause(reading), err)
	}
	stop(nil)
	watcher.Wait()
	if err != nil || s.view.only == name || s.view.ExecAll(ctx, "ROLLBACK TO SAVEPOINT unlocked") != nil {
		s.closeView()
	}
	return staleIfBusy(err)
}

// staleIfBusy turns the errors that DDL and locks cause into errStale.
func staleIfBusy(err error) error {
	const codeRowLocked = 3572
	switch mysql.Code(err) {
	case mysql.CodeDefinitionChanged, mysql.CodeLockTimeout, mysql.CodeDeadlock, codeRowLocked:
		return errStale
	}
	return err
}

func touchQuery(name schema.Name) string { return "SELECT 1 FROM " + quoteTable(name) + " LIMIT 0" }

// pin takes a table's metadata lock, and makes sure that no DDL has changed it since the view
// began. The server only notices DDL that has rebuilt the table.
func (s *snapshots) pin(ctx context.Context, name schema.Name) error {
	v := s.view
	if hasVersions, err := s.hasVersions(ctx, name); err != nil || (!hasVersions && v.only != name) {
		return cmp.Or(err, errStale)
	}
	refusal := v.ExecAll(ctx, "SAVEPOINT unlocked", touchQuery(name))
	end, err := readEnd(ctx, s.db)
	if err != nil {
		return err
	}
	altered, err := s.tables.findAltered(ctx, cmp.Or(v.scanned, s.at.Place), s.unread())
	v.scanned = end
	for _, other := range altered {
		v.noteChange(other)
	}
	if err == nil && !v.shows(name) {
		return errStale
	}
	return cmp.Or(err, staleIfBusy(refusal))
}

// awaitWaiter returns errStale when DDL waits for a table. All its other users then wait too.
func (o *options) awaitWaiter(ctx context.Context, name schema.Name) error {
	const pause = 500 * time.Millisecond
	if !delay.For(ctx, pause) {
		return nil
	}
	conn, err := o.connectReader(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	for ; err == nil; delay.For(ctx, pause) {
		err = conn.ExecAll(ctx, touchQuery(name))
		if errors.Is(staleIfBusy(err), errStale) {
			return errStale
		}
	}
	return err
}

// snapshotTable describes a table for the rows of a query. If its definition is unknown, the caller
// must make sure that the catalog's holds at the position.
func (s *definitions) snapshotTable(ctx context.Context, name schema.Name) (*table, error) {
	definition := s.history.Table(name)
	if definition.Unknown != "" {
		current, err := s.dialect.ReadTable(schema.On(ctx, s.db), name)
		if err != nil {
			return nil, err
		}
		if current == nil || current.Unknown != "" {
			return nil, requestFault{fmt.Errorf("its definition is unknown: %s", definition.Unknown)}
		}
		definition = withFormerNames(current, definition)
	}
	return s.newTable(definition, nil)
}

// scan is the rest of a table. Without an order, it has the rows before the border again.
type scan struct {
	keyRange
	from border
}

func (s *snapshots) planScan(ctx context.Context, name schema.Name) (*scan, error) {
	t, err := s.tables.snapshotTable(ctx, name)
	if err != nil {
		return nil, err
	}
	s.tables.history.Put(t.definition)
	n, own := &scan{keyRange: wholeTable(t)}, s.options.Overrides[name.String()]
	if len(s.at.Snapshot.Tables) == 0 {
		own = cmp.Or(s.at.Requests.Blocking[0].Filter, own)
	}
	if own == "" {
		n.order, err = readOrder(ctx, s.db, t.definition, uniqueKey(t.definition))
	} else {
		n.ownQuery, err = selectFromQuery(ctx, s.view.Conn, t.Table, t.definition, own)
	}
	if err != nil {
		return nil, err
	}
	if b := s.at.Snapshot.ReadUpTo; b != nil && !n.order.continues(b) {
		s.repeatTable(name, "its key was altered")
	}
	n.from = *cmp.Or(s.at.Snapshot.ReadUpTo, &border{})
	n.after = n.from.Last
	return n, nil
}

// selectFromQuery returns a query with a result for each column, from a user's query that has some.
func selectFromQuery(ctx context.Context, db *mysql.Conn, t *core.Table, definition *schema.Table, query string,
) (string, error) {
	query = strings.TrimRight(query, "; \t\r\n")
	// A text that is valid both with and without parentheses around it is just a query.
	if err := checkSyntax(ctx, db, query); err != nil {
		return "", err
	}
	// The order of a derived table counts only with a limit.
	limited := query + "\nLIMIT 18446744073709551614"
	if strings.Contains(strings.Join(strings.Fields(strings.ToLower(query)), " "), "order by") &&
		db.Version.IsMariaDB && checkSyntax(ctx, db, limited) == nil {
		query = limited
	}
	from := " FROM (" + query + "\n) selected"
	described, err := db.Stream(ctx, "SELECT *"+from+" LIMIT 0")
	if err != nil {
		return "", err
	}
	defer described.Close()
	described.Next()
	results := slices.Repeat([]string{"NULL"}, len(definition.Columns))
	for _, result := range described.Columns {
		if i := definition.Position(result.Name); isSelected(t, i) && err == nil {
			results[i], err = values.SelectFromQuery(&definition.Columns[i], &result)
		}
	}
	for _, i := range t.Key {
		if results[i] == "NULL" && err == nil {
			err = fmt.Errorf("the query lacks the key's column %s", mysql.Quote(t.Columns[i].Name))
		}
	}
	if err != nil {
		return "", requestFault{err}
	}
	return "SELECT " + strings.Join(results, ", ") + from, described.Err()
}

// checkSyntax also checks a query's names and privileges. It runs nothing.
func checkSyntax(ctx context.Context, db *mysql.Conn, query string) error {
	statement, err := db.Prepare(ctx, query)
	if err == nil {
		statement.Close()
	}
	return err
}

// addScanned appends the events of a scan, and keeps the border up with each batch.
func (s *snapshots) addScanned(ctx context.Context, n *scan, rows *mysql.Rows, progress *core.Progress) error {
	t, name, at := n.table, n.table.definition.Name, border{Key: n.order.key, Repeats: n.from.Repeats}
	for at.Rows < n.from.Rows && rows.Next() {
		at.count(rows.Cells)
	}
	if rows.Err() == nil && at.Sum != n.from.Sum {
		s.repeatTable(name, "it is read without a key, and has changed")
		return errStale
	}
	row, source, hasRows := make([]core.Cell, len(t.Columns)), s.snapshotSource(t, "true"), false
	setBorder := func() (err error) {
		if hasRows {
			at.Last, err = n.keyOf(row)
			s.at.Snapshot.ReadUpTo = new(at)
		}
		return err
	}
	for ; rows.Next(); hasRows = true {
		isFirst := !hasRows && s.at.Snapshot.ReadUpTo == nil
		if isFirst {
			progress.MarkTableEnd()
		}
		if s.events.IsFull() {
			if err := setBorder(); err != nil {
				return err
			}
			if err := s.flush(ctx); err != nil {
				return err
			}
			s.reportSnapshot(name, progress)
		}
		if at.Key == nil {
			at.count(rows.Cells)
		}
		s.events.CopyRow(row, rows.Cells)
		progress.NoteRow(s.events.Add(t.Table, cdc.Read, nil, row, source), isFirst)
	}
	return cmp.Or(setBorder(), rows.Err())
}

// count moves a border without a key past a row. A new column of nulls leaves the checksum as it
// is.
func (b *border) count(cells [][]byte) {
	const prime = 1099511628211
	b.Rows++
	b.Sum = b.Sum*prime + 1
	for i, cell := range cells {
		if cell != nil {
			b.Sum = b.Sum*prime + xxhash.Sum64(cell) + uint64(i)
		}
	}
}
