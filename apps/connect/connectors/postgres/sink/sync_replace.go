package sink

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// dependentsSQL returns a statement for each view, index and constraint of a column.
const dependentsSQL = `SELECT DISTINCT coalesce(
	(SELECT format('DROP %sVIEW %s', CASE relkind WHEN 'm' THEN 'MATERIALIZED ' END, ev_class::regclass)
		FROM pg_rewrite w JOIN pg_class c ON c.oid = ev_class
		WHERE classid = w.tableoid AND w.oid = objid AND ev_type = '1'),
	(SELECT format('DROP INDEX %s', objid::regclass) FROM pg_class c
		WHERE classid = c.tableoid AND c.oid = objid AND relkind = 'i'),
	(SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname) FROM pg_constraint k
		WHERE classid = k.tableoid AND k.oid = objid AND contype NOT IN ('p', 'n')))
FROM pg_depend JOIN pg_attribute ON (attrelid, attnum) = (refobjid, refobjsubid)
WHERE refclassid = 'pg_class'::regclass AND refobjid = to_regclass($1) AND attname = $2 ORDER BY 1`

func (c copies) FindDependents(ctx context.Context, t *dbsink.Table, column string) (statements []string, err error) {
	rows, err := c.db.query(ctx, dependentsSQL, t.SQL, column)
	for _, row := range rows {
		if row[0] != "" {
			statements = append(statements, row[0])
		}
	}
	return statements, err
}

// Replace keeps an existing table, since its views, grants and indexes belong to its OID.
func (c copies) Replace(ctx context.Context, name dbsink.TableName, live, aside *dbsink.Table) error {
	if live == nil {
		return c.Alter(ctx, "ALTER TABLE "+aside.SQL+" RENAME TO "+quote(name.Table))
	}
	old, next := live.Columns.(*table), aside.Columns.(*table)
	clauses, err := c.columnClauses(ctx, old, next)
	if err != nil {
		return err
	}
	if !slices.Equal(old.key, next.key) {
		rows, err := c.db.query(ctx, "SELECT 'ADD ' || pg_get_constraintdef(oid) FROM pg_constraint "+
			"WHERE conrelid = to_regclass($1) AND contype = 'p'", aside.SQL)
		if err != nil {
			return err
		}
		clauses = slices.Concat(old.dropKeyClauses(), clauses, slices.Concat(rows...))
	}
	reader, err := dial(ctx, c.db.server, c.db.options)
	if err != nil {
		return err
	}
	defer reader.Close()
	alter := "; ALTER TABLE " + live.SQL + " "
	// FREEZE needs the second TRUNCATE after a rewrite.
	_, err = c.Exec(ctx, briefLock+"TRUNCATE "+old.only+alter+strings.Join(clauses, alter)+"; TRUNCATE "+old.only)
	if err != nil {
		return err
	}
	return c.copyFrozen(ctx, reader.(*database), live, aside)
}

// copyFrozen fills a truncated table with rows that every snapshot sees. After an INSERT, older
// transactions would see it as empty. Only COPY FROM can freeze, so another session reads the rows.
// They pass as text, since some types of extensions have no binary form.
func (c copies) copyFrozen(ctx context.Context, reader *database, to, from *dbsink.Table) error {
	if err := (copies{db: reader}).Begin(ctx, 1); err != nil {
		return err
	}
	columns := " (" + dbsink.JoinColumns(c, c.Layout(from).Columns) + ") "
	rows, pipe := io.Pipe()
	var reading sync.WaitGroup
	defer reading.Wait()
	defer rows.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reading.Go(func() {
		buffer := bufio.NewWriterSize(pipe, 64<<10)
		_, err := reader.conn.CopyTo(ctx, buffer, "COPY "+from.SQL+columns+"TO STDOUT")
		pipe.CloseWithError(cmp.Or(err, buffer.Flush()))
	})
	_, err := c.db.conn.CopyFrom(ctx, rows, "COPY "+to.SQL+columns+"FROM STDIN (FREEZE)")
	return err
}

func (t *table) dropKeyClauses() (clauses []string) {
	if t.keyName != "" {
		clauses = append(clauses, "DROP CONSTRAINT "+quote(t.keyName))
	}
	for _, name := range t.key {
		clauses = append(clauses, "ALTER "+quote(name)+" DROP NOT NULL")
	}
	return clauses
}

// columnClauses gives an empty table the columns of another.
func (c copies) columnClauses(ctx context.Context, old, next *table) (clauses []string, err error) {
	for _, column := range old.columns {
		if !next.Has(column.name) {
			clauses = append(clauses, "DROP "+quote(column.name))
		}
	}
	for _, column := range next.columns {
		switch present := old.byName[column.name]; {
		case present == nil:
			clauses = append(clauses, "ADD "+quote(column.name)+" "+column.declared)
		case present.declared != column.declared:
			if err := c.checkViews(ctx, old, column); err != nil {
				return nil, err
			}
			clauses = append(clauses, "ALTER "+quote(column.name)+" TYPE "+column.declared+" USING NULL")
		}
	}
	return clauses, nil
}

// checkViews returns an obstacle if a view keeps a column from getting its new type.
func (c copies) checkViews(ctx context.Context, t *table, retyped *column) error {
	statements, err := c.FindDependents(ctx, &t.Table, retyped.name)
	statements = slices.DeleteFunc(statements, func(sql string) bool {
		return !strings.HasPrefix(sql, "DROP VIEW") && !strings.HasPrefix(sql, "DROP MATERIALIZED")
	})
	if len(statements) > 0 {
		return dbsink.InTheWay("the column "+retyped.name+" becomes "+retyped.declared, statements)
	}
	return err
}
