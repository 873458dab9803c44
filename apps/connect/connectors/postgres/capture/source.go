package capture

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// source has one goroutine that makes the batches, and one that watches the tables.
type source struct {
	options *options
	task    *connect.SourceTask
	db      *database
	events  *core.Events
	feed    *core.Feed
	// at is the position after the records so far.
	at *position

	tables   *tableState
	early    *comparison
	sender   *sender
	feedback feedback
	// keeper belongs to the goroutine that watches the tables, once that runs.
	keeper keeper
	// inherited is nil unless the task has begun with an offset of Debezium.
	inherited connect.Fields
}

func open(ctx context.Context, t *connect.SourceTask) (connect.Source, error) {
	o, err := newOptions(&t.Task)
	if err != nil {
		return nil, err
	}
	if tablesync.IsOn(t.Config) {
		return openSync(ctx, t, o)
	}
	s := &source{options: o, events: core.NewEvents(o.Options, "postgresql"), task: t, at: &position{}}
	s.tables = &tableState{options: o, task: t, at: s.at, read: map[uint32]membership{}, found: core.Findings{}}
	if stored := t.Position(o.partition()); stored != nil {
		*s.at, s.tables.read, err = parsePosition(stored)
		if err != nil {
			return nil, err
		}
		if s.at.Sync.Revision != "" {
			*s.at = s.at.leaveSync()
			s.tables.warnStale("all tables", "table.sync was switched off, and "+keylessRepeat)
		}
		if isDebeziumOffset(stored) {
			s.inherited = stored
		}
	} else if len(t.Offsets) > 0 {
		s.tables.warnStale("all tables", "a new topic.prefix begins without the offset, and "+keylessRepeat)
	}
	s.keeper.failures = map[uint32]identityFailure{}
	s.tables.isCompacted = func(topic string) (bool, error) { return t.IsCompacted(s.feed.Life, topic) }
	s.db, err = o.connect(ctx, o.application())
	if err != nil {
		return nil, err
	}
	s.feed = core.NewFeed(ctx)
	s.early = &comparison{options: o, task: t, db: s.db, events: s.events, at: s.at, tables: s.tables,
		writers: map[uint32][]string{}}
	s.sender = &sender{options: o, events: s.events, feed: s.feed, at: s.at, tables: s.tables, early: s.early,
		generated: &generatedValues{db: s.db, events: s.events, tables: s.tables}}
	if o.Text("snapshot.mode") == "initial_only" && s.at.LSN != 0 && !s.at.IsSnapshot {
		s.tables.publication, err = s.db.findPublication(ctx)
		s.sender.isFinal.Store(s.at.IsFinal && err == nil)
		s.feed.End(io.EOF)
		return s, nil
	}
	s.tables.reportNotes()
	begin, err := s.prepare(ctx)
	if err != nil {
		s.feed.End(err)
		s.db.close()
		return nil, err
	}
	s.launch(begin)
	return s, nil
}

func (o *options) partition() connect.Fields { return connect.Fields{"server": o.Prefix} }

func (s *source) Poll(ctx context.Context) (connect.Batch, error) { return s.feed.Poll(ctx) }

// run alternates between snapshots and the stream.
func (s *source) run(ctx context.Context, next *snapshot) error {
	const patienceMin, patienceMax = 2 * time.Second, 10 * time.Minute
	for patience := patienceMin; ; next = nil {
		var err error
		if l := s.tables.listing.Load(); next == nil && !s.tables.isCurrent(l) {
			if s.tables.failure != nil {
				return s.tables.failure
			}
			next, err = s.beginSnapshot(ctx, l, true, patience)
		}
		var pause time.Duration
		switch {
		case postgres.SQLState(err) == lockTimeout: // the stream should not wait for a long transaction
			s.task.Report("snapshot", "waits for open transactions to end")
			pause, patience = 2*patience, min(2*patience, patienceMax)
			if len(s.tables.read) == 0 {
				continue
			}
		case next != nil:
			err = s.readSnapshot(ctx, next)
			next.close()
			if errors.Is(err, errStale) {
				delay.For(ctx, time.Second)
				err = context.Cause(ctx)
			}
			if err != nil {
				return err
			}
			if s.at.IsFinal {
				return io.EOF
			}
			patience = patienceMin
			continue
		case err != nil:
			return err
		}
		if err := s.follow(ctx, pause); err != nil {
			return err
		}
	}
}

func (s *source) Close() error {
	s.feed.Stop()
	defer s.db.close()
	if s.sender.isFinal.Load() && s.tables.publication.isOurs {
		return s.db.dropOwn(context.Background())
	}
	return nil
}
