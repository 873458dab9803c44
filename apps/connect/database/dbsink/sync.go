package dbsink

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Copies has the SQL in which databases differ for table.sync. It shares its [Database]'s session.
type Copies interface {
	// Begin begins a transaction whose statements can take any time, but wait for a lock only for some
	// seconds.
	Begin(ctx context.Context, lockSeconds int) error
	// Exec has no timeout, since a statement can copy a table. It returns the number of changed rows.
	Exec(ctx context.Context, sql string) (int64, error)
	Query(ctx context.Context, sql string) ([][]string, error)
	Literal(text string) string
	// LineLiteral returns the literal for a line with one value.
	LineLiteral(line []byte) string
	Quote(name TableName) string
	QuoteColumn(name string) string
	// Schema returns the schema of unqualified names.
	Schema() string
	// IgnoresCase reports whether names that differ only in case stand for the same table.
	IgnoresCase(ctx context.Context) (bool, error)
	Classify(err error) Failure
	// IsBadValue reports whether a column's type has refused a value.
	IsBadValue(err error) bool
	// CheckRights returns an error unless the user may alter and drop the tables that it creates.
	CheckRights(ctx context.Context) error

	ColumnType(c *tablesync.Column, shape *tablesync.Shape) string
	// Create creates a table with its schema, unless it exists.
	Create(ctx context.Context, name TableName, columns, comment string) error
	// Comment also reports whether the table still exists.
	Comment(ctx context.Context, t *Table) (comment string, exists bool, err error)
	// Identify shows whether a table was truncated or created anew.
	Identify(ctx context.Context, t *Table) (Identity, error)
	Layout(t *Table) Layout
	// Alter runs DDL that waits only briefly for its lock, since readers queue up after it.
	Alter(ctx context.Context, sql string) error
	// AllowChanges makes a table without a key take updates and deletes, outside any transaction.
	AllowChanges(ctx context.Context, t *Table) error
	// FindDependents returns the statements that remove the views and indexes of a column.
	FindDependents(ctx context.Context, t *Table, column string) ([]string, error)
	// Replace gives the table with a name the columns and rows of another. live is nil if it does not
	// exist. Replace is called within a transaction, and leaves one open. A database whose DDL commits
	// must rename aside.
	Replace(ctx context.Context, name TableName, live, aside *Table) error
}

// Layout is the definition of a table without the user's additions, and without the server's.
type Layout struct {
	Columns []string
	// Types has the type of each column.
	Types map[string]string
	Key   []string
}

// Failure is the kind of a statement's error.
type Failure int

// The kinds of errors.
const (
	// Outage is any error that may concern all tables.
	Outage Failure = iota
	// Missing is for a table or column that is gone.
	Missing
	// Locked is for a lock that another session holds.
	Locked
	// Refused is for a statement that the database would refuse again.
	Refused
	// Outdated is for a value with a label or a field that its type lacks. The stream does not
	// announce new labels or fields, so such a row can precede the marker with the type.
	Outdated
)

// syncTarget is a database as a [tablesync.Target].
type syncTarget struct {
	task    *connect.Task
	options *Options
	db      Database
	sql     Copies
	// ignoresCase is the result of [Copies.IgnoresCase].
	ignoresCase bool
	// row is reused for each record.
	row   Row
	watch watch
}

// OpenTarget connects to the database of a sink with table.sync. It changes nothing.
func (all Dialects) OpenTarget(ctx context.Context, t *connect.Task) (tablesync.Target, error) {
	o, err := all.NewOptions(t)
	if err := errors.Join(err, checkSyncSettings(t.Config)); err != nil {
		return nil, err
	}
	o.IsSync = true
	db, err := o.server.Dial(ctx, o)
	if err != nil {
		return nil, err
	}
	s := &syncTarget{task: t, options: o, db: db, sql: db.Copies()}
	err = s.check(ctx)
	if err == nil {
		s.ignoresCase, err = s.sql.IgnoresCase(ctx)
	}
	if err != nil {
		db.Close()
		return nil, err
	}
	return s, nil
}

func checkSyncSettings(c connect.Config) error {
	err := tablesync.Forbid(c, strings.Fields(`insert.mode pk.mode pk.fields delete.enabled=true change.events=true
		truncate.enabled=true fields.whitelist field.include.list field.exclude.list tables.merge=false
		auto.create=true auto.evolve=true tables.must.exist=false quote.sql.identifiers=always quote.identifiers=true
		db.timezone=UTC round.values=false trust.values=false trust.tables=false replace.null.with.default=false
		timestamp.fields.list binary.handling.mode=bytes column.types=`+OwnTypes+" "+jdbc.CalendarSetting().Name)...)
	if c.Has("table.name.format") && strings.Contains(c.Text("table.name.format"), "${topic}") {
		return errors.Join(err, connect.Invalid("table.name.format", "with table.sync, write ${source.table}"))
	}
	return err
}

// openAny opens a task with or without table.sync.
func (all Dialects) openAny(ctx context.Context, t *connect.SinkTask) (connect.Sink, error) {
	if !tablesync.IsOn(t.Config) {
		return all.open(ctx, t)
	}
	target, err := all.OpenTarget(ctx, &t.Task)
	if err != nil {
		return nil, err
	}
	return tablesync.OpenSink(ctx, t, target)
}

// checkAny checks a connector with or without table.sync.
func (all Dialects) checkAny(ctx context.Context, t *connect.Task) error {
	if !tablesync.IsOn(t.Config) {
		return all.check(ctx, t)
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	target, err := all.OpenTarget(ctx, t)
	if err != nil {
		return err
	}
	return target.Close()
}

func (s *syncTarget) check(ctx context.Context) error {
	if err := s.db.CheckServer(ctx); err != nil {
		return err
	}
	remedy, err := s.db.FindMissingRights(ctx, s.stateTable(), true, "SELECT", "INSERT", "UPDATE", "DELETE")
	if err == nil {
		err = s.sql.CheckRights(ctx)
	}
	if err != nil {
		remedy = err.Error()
	}
	if remedy != "" {
		return connect.Invalid("connection.user", "%s", remedy)
	}
	return nil
}

func (s *syncTarget) stateTable() TableName {
	return TableName{s.sql.Schema(), tablesync.OwnPrefix + "state"}
}

func (s *syncTarget) copyName(n tablesync.Name) (name TableName, err error) {
	d := s.options.dialect
	switch {
	case s.task.Config.Has("table.name.format"):
		name, err = s.options.TableName(Origin{Source: cdc.Source{DB: n.Schema, Schema: n.Schema, Table: n.Table}})
	case d.HasSchemas:
		name.Schema, name.Table = n.InPostgres()
	default:
		name.Table = n.InMySQL()
	}
	name.Schema = cmp.Or(name.Schema, s.sql.Schema())
	if d.IsSystemSchema(name.Schema) || tablesync.IsOwn(name.Table) {
		err = fmt.Errorf("the table %s is reserved", name)
	}
	return name, cmp.Or(err, d.CheckName(name.Schema), d.CheckName(name.Table))
}

// Open implements [tablesync.Target].
func (s *syncTarget) Open(ctx context.Context, n tablesync.Name) (tablesync.Table, tablesync.State, error) {
	name, err := s.copyName(n)
	if err != nil {
		return nil, tablesync.State{}, tablesync.Refusal{Reason: err}
	}
	id := sha256.Sum256([]byte(name.String()))
	c := &syncCopy{target: s, product: n.Product, name: name, id: fmt.Sprintf("%x", id[:10]), mayLackKey: true}
	state, err := c.open(ctx)
	if err != nil && s.sql.Classify(err) == Refused {
		err = tablesync.Refusal{Reason: err}
	}
	return c, state, err
}

// Close implements [tablesync.Target].
func (s *syncTarget) Close() error {
	s.db.Close()
	return nil
}

// lockSeconds is how long all tables wait for a lock on one copy. That copy then continues aside.
const lockSeconds = 5

// transact commits the work, or rolls it back after its error.
func (s *syncTarget) transact(ctx context.Context, work func() error) error {
	if err := s.sql.Begin(ctx, lockSeconds); err != nil {
		return err
	}
	err := work()
	if err == nil {
		return s.db.Commit(ctx)
	}
	if failure := s.db.Rollback(ctx); failure != nil {
		return fmt.Errorf("%v; the rollback has failed too: %w", err, failure)
	}
	return err
}

// confine marks an error that concerns only its table.
func (s *syncTarget) confine(err error) error {
	if _, isMisfit := errors.AsType[tablesync.Misfit](err); isMisfit || err == nil {
		return err
	}
	switch s.sql.Classify(err) {
	case Missing:
		return tablesync.Mismatch("its copy was changed in the target: " + err.Error())
	case Locked:
		return tablesync.Mismatch("another session has a lock on its copy")
	case Outdated:
		return tablesync.Mismatch("a type has changed in the source: " + err.Error())
	case Refused:
		return tablesync.Refusal{Reason: err}
	}
	return err
}
