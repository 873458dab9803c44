package capture

import (
	"context"
	"errors"
	"io"
	"maps"
	"sync/atomic"
	"time"

	core "github.com/troupe-broker/troupe/apps/connect/capture"
	"github.com/troupe-broker/troupe/apps/connect/postgres"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// source has one goroutine that makes the batches, and one that watches the tables.
type source struct {
	*options
	*core.Events
	*core.Feed
	task        *connect.SourceTask
	db          *database
	publication *publication

	// at is the position after the records so far. read has its tables: [source.setRead] changes it.
	at   position
	read map[uint32]membership
	// rereadsAll is set until snapshot.mode=always has begun its snapshot.
	rereadsAll bool
	// readsOnce is set without snapshot.after.gaps.
	readsOnce bool
	// firstTables has those that the position has begun with, if this task has begun it.
	firstTables map[uint32]*listed
	early       comparison
	// truncates counts those that were skipped.
	truncates int
	// found has the subjects of the findings so far, by detail.
	found core.Findings
	// inherited is nil unless the task has begun with an offset of Debezium.
	inherited connect.Fields
	// renamedExclusions is the detail "still excluded".
	renamedExclusions string

	listing atomic.Pointer[listing]
	// remembered is the listing that the position knows.
	remembered *listing
	// compared is the listing that the position's layouts know.
	compared *listing
	// followed is the listing that [source.followPublished] has seen last.
	followed *listing
	// confirmed is the LSN of the last offset that is durable. The slot never gets a later one.
	confirmed atomic.Uint64
	// holdback belongs to the goroutine that sends the current stream's status.
	holdback holdback
	// isProven is set once the server's log is known to have the position's [history].
	isProven atomic.Bool
	// isFinal is set when the last offset of snapshot.mode=initial_only is durable.
	isFinal atomic.Bool
}

func open(ctx context.Context, t *connect.SourceTask) (connect.Source, error) {
	o, err := newOptions(&t.Task)
	if err != nil {
		return nil, err
	}
	s := &source{options: o, Events: core.NewEvents(o.Options, "postgresql"), task: t, read: map[uint32]membership{},
		found: core.Findings{}}
	s.early = comparison{source: s, writers: map[uint32][]string{}}
	if stored := t.Position(s.partition()); stored != nil {
		s.at, s.read, err = parsePosition(stored)
		if err != nil {
			return nil, err
		}
		if isDebeziumOffset(stored) {
			s.inherited = stored
		}
	} else if len(t.Offsets) > 0 {
		s.warnStale("all tables", "a new topic.prefix begins without the offset, and "+keylessRepeat)
	}
	s.chooseGapRule()
	s.db, err = o.connect(ctx, o.application())
	if err != nil {
		return nil, err
	}
	s.Feed = core.NewFeed(ctx)
	if o.Text("snapshot.mode") == "initial_only" && s.at.LSN != 0 && !s.at.IsSnapshot {
		s.publication, err = s.db.findPublication(ctx)
		s.isFinal.Store(s.at.IsFinal && err == nil)
		s.End(io.EOF)
		return s, nil
	}
	s.reportNotes()
	begin, err := s.prepare(ctx)
	if err != nil {
		s.End(err)
		s.db.close()
		return nil, err
	}
	s.launch(begin)
	return s, nil
}

func (s *source) partition() connect.Fields { return connect.Fields{"server": s.Prefix} }

func (s *source) setRead(table uint32, m membership) {
	s.read[table] = m
	s.at.Tables = nil
}

// isCurrent reports whether just the captured tables have been read.
func (s *source) isCurrent(l *listing) bool {
	s.compareLayouts()
	s.followPublished(l)
	s.passGaps(l)
	s.admit(s.compared)
	return !s.at.IsSnapshot && !s.rereadsAll && len(s.at.Requests.Blocking) == 0 &&
		maps.EqualFunc(s.read, l.captured, func(m membership, t *listed) bool {
			return m == t.membership && !s.isRenamed(t) && !s.isInterrupted(t, l) && !s.at.Layouts[t.oid].IsAltered
		})
}

// run alternates between snapshots and the stream.
func (s *source) run(ctx context.Context, next *snapshot) error {
	const patienceMin, patienceMax = 2 * time.Second, 10 * time.Minute
	for patience := patienceMin; ; next = nil {
		var err error
		if l := s.listing.Load(); next == nil && !s.isCurrent(l) {
			next, err = s.beginSnapshot(ctx, l, true, patience)
		}
		var pause time.Duration
		switch {
		case postgres.SQLState(err) == lockTimeout: // the stream should not wait for a long transaction
			s.task.Report("snapshot", "waits for open transactions to end")
			pause, patience = 2*patience, min(2*patience, patienceMax)
			if len(s.read) == 0 {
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

// flush hands the records so far to Poll, with the position after them.
func (s *source) flush(ctx context.Context) error {
	s.remember()
	if err := s.early.correctEarlyInserts(ctx); err != nil {
		return err
	}
	lsn, isFinal := uint64(s.at.LSN), s.at.IsFinal
	offsets := []connect.Offset{{Partition: s.partition(), Position: s.at.fields(s.read)}}
	return s.Send(ctx, s.Events, offsets, func() {
		s.confirmed.Store(lsn)
		s.isFinal.Store(isFinal)
	})
}

func (s *source) Close() error {
	s.Stop()
	defer s.db.close()
	if s.isFinal.Load() && s.publication.isOurs {
		return s.db.dropOwn(context.Background())
	}
	return nil
}
