package dbsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// ownMark is in the comment of each table that the sink may replace. Unlike an ID, it survives a
// dump.
const ownMark = "Kept by Troupe table sync"

func ownComment(generation int64) string { return fmt.Sprintf("%s (%d).", ownMark, generation) }

// isPrepared reports whether the user has given a table to the sync: its mark has no generation.
func isPrepared(comment string) bool { return !strings.Contains(comment, ownMark+" (") }

// syncCopy is the copy of a table. Each generation is built in a table of its own.
type syncCopy struct {
	target  *syncTarget
	product tablesync.Product
	name    TableName
	// id stands for the name in the state, and in the names of the tables aside.
	id     string
	stored syncState
	// rows is nil until the next change.
	rows *syncRows
	// isRenamed is set if a generation was published, and a crash has kept that from its state.
	isRenamed bool
	// mayLackKey is cleared once the generation is known to have its key.
	mayLackKey bool
	// version is the published table's version before its last check, or empty.
	version string
}

func (c *syncCopy) asidePrefix() string { return tablesync.OwnPrefix + c.id + "_" }

func (c *syncCopy) asideName(generation int64) TableName {
	return TableName{c.name.Schema, fmt.Sprint(c.asidePrefix(), generation)}
}

// describeLive returns the table that readers see, or nil, with its comment.
func (c *syncCopy) describeLive(ctx context.Context) (*Table, string, error) {
	t, err := c.target.db.Describe(ctx, c.name)
	if t == nil || err != nil {
		return nil, "", err
	}
	comment, exists, err := c.target.sql.Comment(ctx, t)
	if !exists || err != nil {
		return nil, "", err
	}
	if !strings.Contains(comment, ownMark) {
		return nil, "", tablesync.Refuse("the target has a table %s that the sync has not created, or whose comment "+
			"was replaced: rename or drop it, or give it to the sync by adding %q to its comment", t.SQL, ownMark)
	}
	if refusal := cmp.Or(t.Refusal, t.CaptureRefusal); refusal != nil {
		return nil, "", tablesync.Refusal{Reason: refusal}
	}
	if report := c.target.task.Report; report != nil {
		report("table "+t.SQL, t.Effects)
	}
	return t, comment, nil
}

// describeCurrent returns the table with the stored generation.
func (c *syncCopy) describeCurrent(ctx context.Context) (t *Table, err error) {
	if c.stored.Stage == tablesync.Published || c.isRenamed {
		t, _, err = c.describeLive(ctx)
	} else {
		t, err = c.target.db.Describe(ctx, c.asideName(c.stored.Generation))
	}
	if t == nil && err == nil {
		err = tablesync.Mismatch("its copy was dropped")
	}
	switch {
	case err != nil, c.isRenamed:
	case c.stored.Stage == tablesync.Published:
		err = c.checkIdentity(ctx, t, &c.stored.Live)
	default:
		err = c.checkIdentity(ctx, t, &c.stored.Aside)
	}
	return t, err
}

func (c *syncCopy) open(ctx context.Context) (none tablesync.State, err error) {
	c.id, err = c.resolveID(ctx)
	if err != nil {
		return none, err
	}
	c.stored, err = c.target.loadState(ctx, c.id)
	if err != nil {
		return none, err
	}
	if err := c.noteVersion(ctx); err != nil {
		return none, err
	}
	current, comment, err := c.describeLive(ctx)
	if err == nil && current == nil {
		err = c.checkCreation(ctx)
	}
	c.isRenamed = c.stored.Stage == tablesync.Complete && strings.Contains(comment, ownComment(c.stored.Generation))
	if err == nil {
		_, err = c.describeCurrent(ctx)
	}
	if err == nil && c.stored.Stage == tablesync.Published {
		err = c.dropAside(ctx, c.stored.Generation, false)
	}
	_, isGone := errors.AsType[tablesync.Mismatch](err)
	if current == nil || (isGone && isPrepared(comment)) { // the sink's own table is gone
		c.stored.Owned = nil
	}
	switch {
	case isGone:
		return none, nil
	case c.hasOtherTypes():
		return tablesync.State{Topic: c.stored.Topic}, err
	}
	return c.stored.State, err
}

func (c *syncCopy) checkCreation(ctx context.Context) error {
	remedy, err := c.target.db.FindMissingRights(ctx, c.name, true, "INSERT")
	if remedy != "" {
		return tablesync.Refuse("%s", remedy)
	}
	return err
}

// Begin implements [tablesync.Table].
func (c *syncCopy) Begin(ctx context.Context, state tablesync.State) error {
	s := c.target
	c.rows = nil
	if c.stored.version == 0 {
		if err := s.createStateTable(ctx); err != nil {
			return err
		}
		id, err := c.resolveID(ctx) // another table may have begun since this one was opened
		if err != nil {
			return err
		}
		if id != c.id {
			return tablesync.Refuse("its copy %s belongs to a table whose name differs only in case: "+
				"leave one of them out", c.name)
		}
	}
	if err := c.fence(ctx); err != nil {
		return err
	}
	if err := c.dropAside(ctx, state.Generation, true); err != nil {
		return err
	}
	if err := c.createAside(ctx, state); err != nil {
		return s.confine(err)
	}
	aside := c.asideName(state.Generation)
	c.stored.Aside = Identity{}
	if err := c.checkIdentity(ctx, &Table{Name: aside, SQL: s.sql.Quote(aside)}, &c.stored.Aside); err != nil {
		return s.confine(err)
	}
	owned := c.stored.Owned
	if c.isRenamed {
		owned = columnNames(c.stored.Shape)
		c.isRenamed = false
	}
	return c.store(ctx, state, owned, nil)
}

func (c *syncCopy) createAside(ctx context.Context, state tablesync.State) (err error) {
	s, shape := c.target, state.Shape
	c.stored.KeepsTypes, err = c.keepsTypes(ctx, state.Topic)
	if err == nil {
		err = c.chooseTypes(ctx, shape)
	}
	if err != nil {
		return err
	}
	definitions, err := s.define(shape.Columns, shape)
	if err != nil {
		return err
	}
	c.mayLackKey = c.defersKey(state)
	if len(shape.Key) > 0 && !c.mayLackKey {
		definitions = append(definitions, "PRIMARY KEY ("+JoinColumns(s.sql, shape.Key)+")")
	}
	return s.sql.Create(ctx, c.asideName(state.Generation), strings.Join(definitions, ", "),
		ownComment(state.Generation))
}

func (s *syncTarget) define(columns []tablesync.Column, shape *tablesync.Shape) (definitions []string, err error) {
	for _, column := range columns {
		if err := s.options.dialect.CheckColumn(column.Name); err != nil {
			return nil, tablesync.Refusal{Reason: err}
		}
		definitions = append(definitions, s.sql.QuoteColumn(column.Name)+" "+s.columnType(&column, shape))
	}
	return definitions, nil
}

// JoinColumns returns a list of columns for a statement.
func JoinColumns(sql Copies, names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = sql.QuoteColumn(name)
	}
	return strings.Join(quoted, ", ")
}

// copySQL returns the statement that adds the rows of one table to another.
func copySQL(sql Copies, to, from *Table) string {
	return fmt.Sprintf("INSERT INTO %s (%s) SELECT %[2]s FROM %s", to.SQL, JoinColumns(sql, sql.Layout(from).Columns),
		from.SQL)
}

func columnNames(shape *tablesync.Shape) (names []string) {
	for _, column := range shape.Columns {
		names = append(names, column.Name)
	}
	return names
}

// dropAside drops the tables of the generations up to one. A locked table stays for the next idle
// check, unless the caller needs the last one's name.
func (c *syncCopy) dropAside(ctx context.Context, last int64, needsName bool) error {
	sql := c.target.sql
	// A pattern with a fixed beginning can use an index.
	pattern := strings.ReplaceAll(c.asidePrefix(), "_", "!_") + "%"
	rows, err := sql.Query(ctx, "SELECT table_name FROM information_schema.tables WHERE table_schema = "+
		sql.Literal(c.name.Schema)+" AND table_name LIKE '"+pattern+"' ESCAPE '!'")
	for _, row := range rows {
		number, _, _ := strings.Cut(strings.TrimPrefix(row[0], c.asidePrefix()), "_")
		generation, err := strconv.ParseInt(number, 10, 64)
		if err != nil || generation > last {
			continue
		}
		err = sql.Alter(ctx, "DROP TABLE IF EXISTS "+sql.Quote(TableName{c.name.Schema, row[0]}))
		if err == nil {
			continue
		}
		if (needsName && generation == last) || sql.Classify(err) == Outage {
			return err
		}
		c.version = ""
	}
	return err
}

// Publish implements [tablesync.Table].
func (c *syncCopy) Publish(ctx context.Context, state tablesync.State) error {
	if err := c.fence(ctx); err != nil {
		return err
	}
	err := c.buildKey(ctx)
	if err != nil && c.target.sql.Classify(err) != Locked {
		return c.target.confine(err)
	}
	if err == nil {
		err = c.allowChanges(ctx)
	}
	if err == nil {
		err = c.store(ctx, state, columnNames(state.Shape), func() error { return c.replace(ctx) })
	}
	_, isRefusal := errors.AsType[tablesync.Refusal](err)
	switch failure := c.target.sql.Classify(err); {
	case failure == Locked:
		return tablesync.Obstacle("another session has a lock on " + c.name.String() + ": end its transaction")
	case isRefusal, failure == Refused:
		return tablesync.Obstacle("the target refuses the new rows or columns: " + err.Error())
	case err != nil:
		return c.target.confine(err)
	}
	c.isRenamed = false
	if err := c.noteVersion(ctx); err != nil {
		return err
	}
	if _, err := c.describeCurrent(ctx); err != nil {
		return err
	}
	if err := c.fence(ctx); err != nil { // it stores the identity
		return err
	}
	return c.dropAside(ctx, state.Generation, false)
}

// allowChanges prepares the published table for the deletion of its rows.
func (c *syncCopy) allowChanges(ctx context.Context) error {
	if len(c.stored.Shape.Key) > 0 {
		return nil
	}
	live, _, err := c.describeLive(ctx)
	if live == nil {
		return err
	}
	return c.target.sql.AllowChanges(ctx, live)
}

func (c *syncCopy) replace(ctx context.Context) error {
	sql := c.target.sql
	aside, err := c.describeCurrent(ctx)
	if err != nil || c.isRenamed {
		return err
	}
	live, comment, err := c.describeLive(ctx)
	if err != nil {
		return err
	}
	if live == nil {
		return sql.Replace(ctx, c.name, nil, aside)
	}
	old, next := sql.Layout(live), sql.Layout(aside)
	if !maps.Equal(old.Types, next.Types) || !slices.Equal(old.Key, next.Key) {
		if err := c.checkPrepared(live, old, next); err != nil && isPrepared(comment) {
			return err
		}
		if err := c.checkDrops(ctx, live, slices.DeleteFunc(old.Columns, aside.Columns.Has)); err != nil {
			return err
		}
		return sql.Replace(ctx, c.name, live, aside)
	}
	if _, err := sql.Exec(ctx, "DELETE FROM "+live.SQL); err != nil { // TRUNCATE would block readers
		return err
	}
	_, err = sql.Exec(ctx, copySQL(sql, live, aside))
	return err
}

// checkDrops returns an obstacle if something of the user's would go with some columns.
func (c *syncCopy) checkDrops(ctx context.Context, live *Table, columns []string) error {
	sql := c.target.sql
	for _, name := range columns {
		statements, err := sql.FindDependents(ctx, live, name)
		if err != nil {
			return err
		}
		if !slices.Contains(c.stored.Owned, name) {
			statements = append(statements, "ALTER TABLE "+live.SQL+" DROP COLUMN "+sql.QuoteColumn(name))
		}
		if statements != nil {
			return InTheWay("the source has no column "+name, statements)
		}
	}
	return nil
}

// InTheWay returns the obstacle that some statements remove.
func InTheWay(cause string, statements []string) error {
	return tablesync.Obstacle(cause + ", so run in the target: " + strings.Join(statements, "; "))
}

// Close implements [tablesync.Table].
func (c *syncCopy) Close() { c.rows = nil }
