package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// source has one goroutine that makes the batches, and one that watches the server.
type source struct {
	options *options
	events  *core.Events
	feed    *core.Feed
	task    *connect.SourceTask
	db      *mysql.Conn
	log     *serverLog

	tables    *definitions
	snapshots *snapshots
	status    *reporter
	// tracker is nil without table.sync.
	tracker *tracker

	// at is the position after the records so far. Its GTIDs are brought up to gtids by a flush.
	at    position
	gtids binlog.GTIDs
	// programs is nil until DML is logged as a statement, and again after DDL.
	programs *schema.Programs
	// cascades is nil until a write can have cascaded without events, and again after DDL that
	// affects it.
	cascades *cascades
	topics   topicRows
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

	// lastRow is source.row of the latest change. Debezium repeats it for statements.
	lastRow int32
	// boundaries and schemaEvents are nil unless their settings are on.
	boundaries   *core.Boundaries
	schemaEvents *schemaEvents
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
	s := &source{options: o, events: core.NewEvents(o.Options, flavor), feed: core.NewFeed(ctx), task: t, db: db,
		mapped: map[uint64]*mappedTable{}, boundaries: o.NewBoundaries(),
		topics: topicRows{empty: map[schema.Name]schema.Name{}}, transaction: transaction{rows: map[string]int64{}}}
	s.status = &reporter{task: t, at: &s.at, found: core.Findings{}}
	s.tables = &definitions{options: o, task: t, db: db, status: s.status, sourceSchema: sourceSchema(flavor)}
	s.snapshots = &snapshots{options: o, task: t, db: db, events: s.events, at: &s.at, tables: s.tables,
		status: s.status, catchUp: s.catchUp, flush: s.flush}
	s.schemaEvents = o.newSchemaEvents(flavor, s.tables.sourceSchema)
	s.feed.Spawn(func() error { return o.watch(s.feed.Life, t) })
	switch err := s.start(s.feed.Life); {
	case err == io.EOF:
		s.feed.End(err)
	case err != nil:
		err = cmp.Or(context.Cause(s.feed.Life), s.withRemedy(err))
		return nil, errors.Join(err, s.Close())
	case s.tracker != nil:
		s.feed.Spawn(func() error { return s.withRemedy(newSyncer(s).keepEqual(s.feed.Life)) })
	default:
		s.feed.Spawn(func() error { return s.withRemedy(s.run(s.feed.Life)) })
	}
	return s, nil
}

func (s *source) Poll(ctx context.Context) (connect.Batch, error) { return s.feed.Poll(ctx) }

func (s *source) Close() error {
	s.feed.Stop()
	s.closeReader()
	s.snapshots.closeView()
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
	if err == nil && s.options.hasMode("always") && !s.at.needsSnapshot() {
		err = s.planAgain(ctx)
	}
	for {
		switch {
		case err != nil:
			err = s.bridgeGap(ctx, err)
			if err != nil {
				return err
			}
		case s.at.needsSnapshot():
			err = s.snapshots.readSnapshots(ctx)
		case s.options.hasMode("initial_only"):
			return cmp.Or(s.flush(ctx), io.EOF)
		default:
			err = s.follow(ctx)
		}
	}
}

// flush hands the records so far to Poll, with the position and the definitions after them.
func (s *source) flush(ctx context.Context) error {
	return s.feed.Send(ctx, s.events, s.offsets(), nil)
}

func (s *source) offsets() []connect.Offset {
	if s.at.GTIDs != "" {
		s.at.GTIDs = s.gtids.String()
	}
	all := append(s.tables.history.Offsets(), s.tables.guards.offsets(s.options.Prefix)...)
	if len(all) > 0 || !s.isScopeStored {
		stored := scope{binlog.Place{File: s.at.File, Pos: s.at.Pos}, s.at.Server, s.options.lists(),
			s.tables.hasStrictKeys, s.topics.orphaned}
		all = append(all, connect.Offset{Partition: s.options.scopePartition(), Position: toFields(stored)})
		s.tables.reportTables()
	}
	s.isScopeStored = true
	s.flushed = s.at.Place
	s.flushedAt = time.Now()
	return append(all, connect.Offset{Partition: s.options.partition(), Position: s.at.fields()})
}

// withRemedy adds to an error how an operator gets past it.
func (s *source) withRemedy(err error) error {
	switch name := text.Quote(s.task.Name); {
	case gapOf(err) != "":
		return fmt.Errorf("changes may be missing: %w; to read all tables again, without the deletes since then, "+
			"run: troupe connect set %s snapshot.mode=when_needed", err, name)
	case errors.Is(err, binlog.ErrUnreadable):
		return fmt.Errorf("%w; see the server's log, and if the file is lost, run PURGE BINARY LOGS past it", err)
	case errors.Is(err, binlog.ErrSameID):
		return fmt.Errorf("%w, %d: give each connector and replica its own database.server.id", err, s.options.readerID)
	}
	return err
}
