package polling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// source polls the relations of one task, one after the other.
type source struct {
	task    *connect.SourceTask
	options *options
	db      Database
	// ctx is that of the statements, which outlast a call of Poll.
	ctx    context.Context
	cancel context.CancelFunc

	// committed has the offsets at the start of the task.
	committed map[[3]string]connect.Offset
	// known has every stream so far, and active those of the last listing.
	known   map[string]*stream
	active  []*stream
	listDue time.Time
	// missing is the last report of tables that do not exist.
	missing string
	// scan is nil between two polls.
	scan *scan

	// horizon is from the listing of open transactions at listedAt.
	horizon  horizon
	listedAt time.Time
	// awaited is the session that the status names, or empty.
	awaited string
}

// stream is a relation with its progress.
type stream struct {
	Relation
	topic     string
	partition connect.Fields
	offset    offset
	// isStored is unset while no batch has the offset.
	isStored bool
	// layout is nil before the first poll.
	layout *layout
	due    time.Time
	// pause is the time from the end of the current attempt to the next.
	pause time.Duration
	// mark is nil unless a poll waits for open transactions.
	mark *mark
	// readBefore is the worker's time of the last mark, or part of one, that was read.
	readBefore time.Time
	nullsDue   time.Time
}

// newOffsets returns the offset once after each change.
func (st *stream) newOffsets() ([]connect.Offset, error) {
	if st.isStored {
		return nil, nil
	}
	st.isStored = true
	offsets := []connect.Offset{{Partition: st.partition}}
	return offsets, recode(st.offset, &offsets[0].Position)
}

func (all dialects) open(ctx context.Context, t *connect.SourceTask) (connect.Source, error) {
	o, err := newOptions(&t.Task)
	if err != nil {
		return nil, err
	}
	db, err := all.dial(ctx, &t.Task)
	if err != nil {
		return nil, err
	}
	s := &source{task: t, options: o, db: db, committed: map[[3]string]connect.Offset{}, known: map[string]*stream{}}
	s.ctx, s.cancel = context.WithCancel(ctx)
	for _, offset := range t.Offsets {
		s.committed[partitionKey(offset.Partition)] = offset
	}
	return s, nil
}

func (s *source) Close() error {
	s.cancel()
	s.db.Close()
	return nil
}

func (s *source) Poll(ctx context.Context) (connect.Batch, error) {
	defer context.AfterFunc(ctx, s.cancel)()
	for {
		for s.scan == nil {
			if err := s.startNext(); err != nil {
				return connect.Batch{}, err
			}
		}
		b, err := s.scan.fill(s.ctx, s.options.batchRows)
		if err != nil {
			return b, fmt.Errorf("reading %s: %w", s.scan.stream.Relation, err)
		}
		if s.scan.isDone {
			s.scan.stream.due = time.Now().Add(s.scan.stream.pause)
			s.scan = nil
		}
		if len(b.Records)+len(b.Offsets)+len(b.Skipped) > 0 {
			return b, nil
		}
	}
}

// startNext waits for whatever is due first, and lists the tables or starts a scan.
func (s *source) startNext() error {
	var next *stream
	due := s.listDue
	for _, st := range s.active {
		if st.due.Before(due) {
			next = st
			due = st.due
		}
	}
	if !delay.For(s.ctx, time.Until(due)) {
		return s.ctx.Err()
	}
	if next == nil {
		return s.listTables()
	}
	err := s.startPoll(next)
	if errors.Is(err, ErrNoTable) && next.Table.Schema != "" { // it was dropped after the listing
		next.due = time.Now().Add(s.options.interval)
		next.mark = nil
		return s.db.End(s.ctx)
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", next.Relation, err)
	}
	return nil
}

func (s *source) listTables() error {
	relations, err := s.options.list(s.ctx, s.db)
	if err != nil {
		return err
	}
	s.reportMissing(s.options.missing(relations))
	s.active = s.active[:0]
	for _, r := range relations {
		name := r.Table.String()
		if !s.task.Owns(name) {
			continue
		}
		if s.known[name] == nil {
			s.known[name], err = s.newStream(r)
			if err != nil {
				return err
			}
		}
		s.active = append(s.active, s.known[name])
	}
	s.listDue = time.Now().Add(s.options.listInterval)
	return nil
}

func (s *source) reportMissing(missing string) {
	if missing == s.missing || s.task.Index > 0 {
		return
	}
	s.missing = missing
	s.task.Report("missing tables", text.Clip(missing, 500))
	if missing != "" {
		s.task.Log.Warn("waiting for tables to poll: check their names, table.types and schema.pattern", "tables", missing)
	}
}

// newStream checks a relation before any is read. A task that fails starts again, and in bulk mode
// it would otherwise send the tables before a wrong one each time.
func (s *source) newStream(r Relation) (st *stream, err error) {
	if err := s.options.checkRelation(s.ctx, s.db, r); err != nil {
		return nil, err
	}
	partitions := r.partitions()
	st = &stream{Relation: r, topic: s.options.topic(r.Table), partition: partitions[0], isStored: true}
	for _, p := range partitions {
		if position := s.committed[partitionKey(p)].Position; position != nil {
			st.partition = p
			st.offset, err = parseOffset(position)
			break
		}
	}
	return st, err
}

// startPoll starts a scan, which is idle while no row can be read.
func (s *source) startPoll(st *stream) error {
	st.pause = s.options.interval
	if s.options.isBulk() {
		return s.startScan(st, nil)
	}
	if st.mark == nil {
		if err := s.setMark(st); err != nil {
			return err
		}
	}
	if st.mark != nil {
		m, err := s.settle(st)
		if err != nil {
			return err
		}
		if m != nil {
			st.readBefore = m.at
			return s.startScan(st, m)
		}
	}
	s.scan = idleScan(st)
	return nil
}

// startScan selects the unsent rows up to a mark, which is nil in bulk mode.
func (s *source) startScan(st *stream, m *mark) error {
	o := s.options
	if _, err := s.db.Begin(s.ctx); err != nil {
		return err
	}
	if err := s.updateLayout(st); err != nil {
		return err
	}
	l := st.layout
	sent := l.positionOf(st.offset, o.initial)
	below, isAhead, err := s.boundOf(l, m, sent)
	if err != nil {
		return err
	}
	if !isAhead { // a scan without rows would end the offset's tie
		s.scan = idleScan(st)
		return s.db.End(s.ctx)
	}
	s.scan = &scan{db: s.db, stream: st, layout: l, sent: sent, mayBeCut: o.suffix != ""}
	if st.offset.Tie != nil && !l.isBulk() {
		isExact, err := s.scan.resumeTie(s.ctx, *st.offset.Tie)
		if err != nil {
			return err
		}
		if !isExact {
			s.task.Log.Warn("the rows at a polling offset have changed, so all of them are sent again", "topic", st.topic)
		}
	}
	selection := s.scan.unsent()
	selection.Suffix = o.suffix
	selection.Below = below
	s.scan.rows = s.db.Select(s.ctx, selection)
	return s.scan.advance(s.ctx)
}

// updateLayout keeps the layout while the columns are the same, since converters cache by schema.
func (s *source) updateLayout(st *stream) error {
	columns, err := s.db.Describe(s.ctx, st.Relation)
	if err != nil || st.layout != nil && slices.Equal(columns, st.layout.columns) {
		return err
	}
	st.layout, err = s.options.newLayout(st.Relation, columns)
	return err
}
