package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	core "github.com/troupe-broker/troupe/apps/connect/capture"
	"github.com/troupe-broker/troupe/apps/connect/mysql"
	"github.com/troupe-broker/troupe/apps/connect/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/mysql/schema"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// source has one goroutine that makes the batches, and one that watches the server.
type source struct {
	*options
	*core.Events
	*core.Feed
	task *connect.SourceTask
	db   *mysql.Conn
	log  *serverLog

	// at is the position after the records so far. Its GTIDs are brought up to gtids by a flush.
	at    position
	gtids binlog.GTIDs
	// history has the definitions at that position, and dialect reads the server's DDL.
	history *schema.History
	dialect *schema.Server
	// programs is nil until DML is logged as a statement, and again after DDL.
	programs *schema.Programs
	// isScopeStored is set after the task's first batch.
	isScopeStored bool
	// flushed is the place of the last batch, at flushedAt.
	flushed   binlog.Place
	flushedAt time.Time

	// reader is nil until the stream begins.
	reader      *binlog.Reader
	transaction transaction
	prepared    prepared
	// mapped has the tables of the table maps so far, by their IDs.
	mapped map[uint64]*mappedTable
	window window
	// view is nil unless a snapshot is being read.
	view *view

	sourceSchema *connect.Schema
	// lastRow is source.row of the latest change. Debezium repeats it for statements.
	lastRow int32
	// boundaries and schemaEvents are nil unless their settings are on.
	boundaries   *core.Boundaries
	schemaEvents *schemaEvents
	found        core.Findings
	guards       *guards
}

func open(ctx context.Context, t *connect.SourceTask) (connect.Source, error) {
	o, err := newOptions(&t.Task)
	if err != nil {
		return nil, err
	}
	db, err := o.connect(ctx)
	if err != nil {
		return nil, err
	}
	flavor := cmp.Or(o.behavior.flavor, flavorName(db.Version.IsMariaDB))
	s := &source{options: o, Events: core.NewEvents(o.Options, flavor), Feed: core.NewFeed(ctx), task: t, db: db,
		mapped: map[uint64]*mappedTable{}, sourceSchema: sourceSchema(flavor), boundaries: o.NewBoundaries(),
		found: core.Findings{}, transaction: transaction{rows: map[string]int64{}}}
	s.schemaEvents = o.newSchemaEvents(flavor, s.sourceSchema)
	s.Spawn(func() error { return o.watch(s.Life, t) })
	switch err := s.start(s.Life); {
	case err == io.EOF:
		s.End(err)
	case err != nil:
		err = cmp.Or(context.Cause(s.Life), s.withRemedy(err))
		return nil, errors.Join(err, s.Close())
	default:
		s.Spawn(func() error { return s.withRemedy(s.run(s.Life)) })
	}
	return s, nil
}

func (s *source) Close() error {
	s.Stop()
	s.closeReader()
	s.closeView()
	s.db.Close()
	return nil
}

func (s *source) closeReader() {
	if s.reader != nil {
		s.reader.Close()
	}
	s.reader = nil
}

// run alternates between snapshots and the stream.
func (s *source) run(ctx context.Context) error {
	err := s.flush(ctx)
	if err == nil && s.hasMode("always") && !s.needsSnapshot() {
		err = s.planAgain(ctx)
	}
	for {
		switch {
		case err != nil:
			err = s.bridgeGap(ctx, err)
			if err != nil {
				return err
			}
		case s.needsSnapshot():
			err = s.readSnapshots(ctx)
		case s.hasMode("initial_only"):
			return cmp.Or(s.flush(ctx), io.EOF)
		default:
			err = s.follow(ctx)
		}
	}
}

// flush hands the records so far to Poll, with the position and the definitions after them.
func (s *source) flush(ctx context.Context) error { return s.Send(ctx, s.Events, s.offsets(), nil) }

func (s *source) offsets() []connect.Offset {
	if s.at.GTIDs != "" {
		s.at.GTIDs = s.gtids.String()
	}
	all := append(s.history.Offsets(), s.guards.offsets(s.Prefix)...)
	if len(all) > 0 || !s.isScopeStored {
		stored := scope{binlog.Place{File: s.at.File, Pos: s.at.Pos}, s.at.Server, s.lists()}
		all = append(all, connect.Offset{Partition: s.scopePartition(), Position: toFields(stored)})
		s.reportTables()
	}
	s.isScopeStored = true
	s.flushed = s.at.Place
	s.flushedAt = time.Now()
	return append(all, connect.Offset{Partition: s.partition(), Position: s.at.fields()})
}

// withRemedy adds to an error how an operator gets past it.
func (s *source) withRemedy(err error) error {
	switch name := text.Quote(s.task.Name); {
	case gapOf(err) != "":
		return fmt.Errorf("changes may be missing: %w; to read all tables again, without the deletes since then, "+
			"run: troupe connect set %s snapshot.mode=when_needed", err, name)
	case errors.Is(err, binlog.ErrSameID):
		return fmt.Errorf("%w, %d: give each connector and replica its own database.server.id", err, s.readerID)
	}
	return err
}
