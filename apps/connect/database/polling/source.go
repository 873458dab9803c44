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
	o, err := newOptions(t.Config)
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
			s.scan.stream.due = time.Now().Add(s.options.interval)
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
	err := s.startScan(next)
	if errors.Is(err, ErrNoTable) && next.Table.Schema != "" { // it was dropped after the listing
		next.due = time.Now().Add(s.options.interval)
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

func (s *source) startScan(st *stream) error {
	o := s.options
	now, err := s.db.Begin(s.ctx)
	if err != nil {
		return err
	}
	if err := s.updateLayout(st); err != nil {
		return err
	}
	if o.startsNow && st.offset.Millis == nil { // a restart must not choose a later time
		st.offset = st.layout.startAt(now)
		st.isStored = false
	}
	l := st.layout
	s.scan = &scan{db: s.db, stream: st, layout: l, sent: l.positionOf(st.offset, o.initial), mayBeCut: o.suffix != ""}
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
	if o.usesTime {
		bound, err := s.settledBound(l, now)
		if err != nil {
			return err
		}
		selection.Below = []any{bound}
	}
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
	if err == nil && len(st.layout.skipped) > 0 {
		s.task.Log.Warn("columns without a Connect type are left out: set other.columns=text to include them",
			"topic", st.topic, "columns", st.layout.skipped)
	}
	return err
}
