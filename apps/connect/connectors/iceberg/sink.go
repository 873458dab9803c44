package iceberg

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// tablesMax bounds the tables that a task keeps open.
const tablesMax = 1000

// misfit is the error of a record that can never be written.
type misfit struct{ error }

func (m misfit) Unwrap() error { return m.error }

type sink struct {
	session  *session
	router   router
	targets  map[string]*target
	schedule schedule
	// bytes is at least the memory of all targets.
	bytes int
	// change and chosen are reused for each record.
	change change
	chosen []*target
	// hasSharedKeys is set once a key was found in the table of another route.
	hasSharedKeys bool
}

// schedule decides when the tables commit.
type schedule struct {
	interval time.Duration
	// began is when the first record since the last commit came, or zero.
	began, committed time.Time
	// isBusy is set if records have come since the last flush.
	isBusy, isFinishing bool
}

// isDue lets records that follow a quiet interval commit as soon as no more come.
func (s *schedule) isDue(now time.Time) bool {
	return s.isFinishing || now.Sub(s.began) >= s.interval || (!s.isBusy && now.Sub(s.committed) >= s.interval)
}

func open(ctx context.Context, t *connect.SinkTask) (connect.Sink, error) {
	shared, err := newSession(ctx, t)
	if err != nil {
		return nil, err
	}
	s := &sink{session: shared, router: router{shared.options, map[string][]string{}}, targets: map[string]*target{},
		schedule: schedule{interval: shared.options.interval(shared.catalog.IsDirectory())}}
	shared.status.targets = s.targets
	if err := catalog.LockWriter(shared.catalog, t.Name, shared.workers); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if err := s.resume(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// resume opens the known tables, and lowers the checkpoints to what they have.
func (s *sink) resume(ctx context.Context) error {
	o, task := s.session.options, s.session.task
	names := slices.Clone(o.tables)
	for _, at := range s.session.places {
		for noted := range at.note.Tables {
			name, _, _ := strings.Cut(noted, "\n")
			if o.noteName(name) != noted || (o.tables != nil && !slices.Contains(o.tables, name)) {
				at.forget(noted)
			} else if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	for _, name := range names {
		s.targets[name] = newTarget(s.session, name) // the status lists all during an outage
	}
	for _, name := range names {
		t := s.targets[name]
		if err := t.load(ctx); err != nil {
			return inTable(name, err)
		}
		for p, at := range s.session.places {
			if t.table == nil && o.isDynamic { // such tables are dropped to expire their rows
				at.forget(o.noteName(name))
			} else if from, hasLost := at.goBack(o.noteName(name), t.stored[p].Next); hasLost {
				task.Log.Warn("an Iceberg table lacks committed records: reading them again", "table", name,
					"topic", p.Topic, "partition", p.Number, "from", from)
			}
		}
	}
	if err := s.checkPredecessor(ctx); err != nil {
		return err
	}
	maps.Copy(task.Checkpoints, s.session.places.checkpoints())
	if err := s.commit(ctx); err != nil { // offsets that a failover has lowered
		return err
	}
	return s.maintain(ctx) // a short run commits only as it stops, with no time for this
}

func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	s.schedule.isBusy = true
	bufferBytes := s.session.buffer.Bytes()
	for i := range records {
		r := &records[i]
		at := s.session.places[r.From]
		err := s.add(ctx, r, records[i+1:])
		_, isMisfit := errors.AsType[misfit](err)
		_, isLoss := errors.AsType[*connect.LossError](err)
		switch {
		case isMisfit && !(isLoss && s.session.options.behavior.stopsAtLosses):
			err = s.reject(ctx, r, at, err)
		case isLoss:
			err = connect.Stop(r, err)
		}
		if err != nil {
			return err
		}
		at.read = r.Offset + 1
		if s.bytes > bufferBytes || len(s.targets) > tablesMax {
			if err := s.freeMemory(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *sink) reject(ctx context.Context, r *connect.Record, at *place, reason error) error {
	if at.wasRejected(r) {
		return nil
	}
	err := s.session.task.Reject(ctx, r, reason)
	if err == nil {
		at.noteRejected(r)
	}
	return err
}

// add gives a record to all its tables, or as a misfit to none. later has the records after it.
func (s *sink) add(ctx context.Context, r *connect.Record, later []connect.Record) error {
	c := &s.change
	if err := s.session.options.readChange(c, r); err != nil {
		return misfit{err}
	}
	s.session.options.followTransforms(c)
	names, err := s.route(c)
	switch {
	case err != nil:
		return err
	case c.op == opSkip:
		return s.session.status.noteSkipped(r)
	case names == nil:
		return s.session.skipUnrouted(c)
	}
	s.chosen = s.chosen[:0]
	for _, name := range names {
		t := s.targets[name]
		if t == nil {
			t = newTarget(s.session, name)
			s.targets[name] = t
		}
		isWanted, err := t.prepare(ctx, c, later)
		if err != nil {
			return inTable(name, err)
		}
		if isWanted {
			s.chosen = append(s.chosen, t)
		}
	}
	for _, t := range s.chosen {
		if err := cmp.Or(t.checkLosses(c), s.checkMove(t, c, names)); err != nil {
			return inTable(t.name, err)
		}
	}
	for _, t := range s.chosen {
		if err := s.apply(ctx, t, c); err != nil {
			return inTable(t.name, err)
		}
	}
	return s.leaveOthers(ctx, c, names)
}

func (s *sink) apply(ctx context.Context, t *target, c *change) error {
	before := t.writer.Bytes()
	err := t.apply(ctx, c)
	s.bytes += max(t.writer.Bytes()-before, 0)
	if s.schedule.began.IsZero() {
		s.schedule.began = time.Now()
	}
	return err
}

// freeMemory stores the largest open files. It commits if that is not enough.
func (s *sink) freeMemory(ctx context.Context) (err error) {
	var writers []*delta.Writer
	for _, t := range s.targets {
		if t.table != nil {
			writers = append(writers, t.writer)
		}
	}
	limit := s.session.buffer.Bytes() / 4 * 3
	s.bytes, err = delta.Shrink(ctx, writers, limit)
	if err != nil || (s.bytes <= limit && len(s.targets) <= tablesMax) {
		return err
	}
	if err := s.commit(ctx); err != nil {
		return err
	}
	if len(s.targets) > tablesMax {
		return s.closeTargets()
	}
	return s.maintain(ctx)
}

func (s *sink) Flush(ctx context.Context, checkpoints connect.Checkpoints) error {
	for p, c := range checkpoints {
		s.session.places[p].read = c.Next
	}
	if s.schedule.isDue(time.Now()) {
		if err := s.commit(ctx); err != nil {
			return err
		}
		if err := s.maintain(ctx); err != nil {
			return errors.Join(err, s.session.task.Commit(ctx, s.session.places.checkpoints()))
		}
	}
	s.schedule.isBusy = false
	s.session.status.showTables()
	maps.Copy(checkpoints, s.session.places.checkpoints())
	return nil
}

// commit commits each table that has changes. The checkpoints advance only after all have.
func (s *sink) commit(ctx context.Context) error {
	s.session.status.showTables()
	if err := s.checkTables(ctx); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(s.targets)) {
		if err := s.targets[name].commit(ctx); err != nil {
			return inTable(name, err)
		}
	}
	for _, at := range s.session.places {
		at.advance()
	}
	if !s.schedule.began.IsZero() {
		s.schedule.committed = time.Now()
	}
	s.schedule.began = time.Time{}
	s.bytes = 0
	return nil
}

// checkTables finds a replaced table before another table of the same topics commits. Setting the
// offsets would otherwise repeat the rows of that commit.
func (s *sink) checkTables(ctx context.Context) error {
	if len(s.targets) < 2 || s.session.options.followsTopics() {
		return nil
	}
	fenced := time.Now()
	for name, t := range s.targets {
		if maps.Equal(t.stored, t.next) {
			continue
		}
		err := t.checkUnchanged(ctx)
		if err == nil && time.Since(fenced) > time.Second { // a stopped task gets time while it commits
			err = s.session.checkFence(ctx)
			fenced = time.Now()
		}
		if err != nil {
			return inTable(name, err)
		}
		t.isChecked = true
	}
	return nil
}

// maintain follows a commit, so that no table has changes. Each table gets one turn, and further
// ones within half an interval.
func (s *sink) maintain(ctx context.Context) error {
	const timeMax = 30 * time.Second
	end := time.Now().Add(min(s.schedule.interval/2, timeMax))
	for name, t := range s.targets {
		if t.table == nil || s.schedule.isFinishing {
			continue
		}
		for hasTurn := true; hasTurn; hasTurn = !t.isMaintained && time.Now().Before(end) {
			if err := t.maintain(ctx, max(s.schedule.interval, time.Second)); err != nil {
				return inTable(name, err)
			}
		}
	}
	return nil
}

func (s *sink) Finish(context.Context) error {
	s.schedule.isFinishing = true
	return nil
}

func (s *sink) closeTargets() (err error) {
	for _, t := range s.targets {
		if t.writer != nil {
			err = errors.Join(err, t.writer.Close(), t.order.reset())
		}
	}
	clear(s.targets)
	clear(s.session.names)
	return err
}

func (s *sink) Close() error {
	err := s.closeTargets()
	s.session.status.showTables()
	return errors.Join(err, s.session.catalog.Close())
}
