package tablediff

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"reflect"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
)

const (
	// migrationsMax and failuresMax bound how often the comparison of a table begins again.
	migrationsMax, failuresMax = 20, 4
	pauseMin                   = 100 * time.Millisecond
)

var errDropped = errors.New("it has left the source")

// tableDiff is the comparison of one table. It proceeds in steps, so all tables wait together.
type tableDiff struct {
	*comparison
	names [2]stored.Name
	// report has no result until the comparison has ended.
	report *TableReport
	// layout is nil before the first reading. It was made at describedAt.
	layout      *layout
	describedAt time.Duration
	// suspects has the key and the mismatches of each undecided row, in the order of the keys.
	suspects             spool
	dueAt, pause         time.Duration
	migrations, failures int
}

// step reads the table once, and then sets the result or the time of the next step.
func (t *tableDiff) step(ctx context.Context) {
	began := t.now()
	err := t.read(ctx)
	if t.layout != nil { // a migration explains both errors and differences
		if tables, failure := t.describe(ctx); failure != nil {
			err = cmp.Or(err, failure)
		} else if !reflect.DeepEqual(tables, t.layout.tables) {
			err = stored.ErrMigrated
		}
	}
	if err != nil {
		t.restart(err)
		return
	}
	if t.suspects.size() == 0 && (!t.layout.differs() || t.now()-t.describedAt >= t.Wait) {
		t.report.conclude(t.layout)
		return
	}
	// Slow readings get long pauses. Chance keeps the readings out of step with periodic writes.
	t.pause = min(max(2*t.pause, pauseMin), t.Wait/16)
	t.dueAt = t.now() + max(t.pause/2+rand.N(t.pause+1), min(4*(t.now()-began), t.Wait/readingsMin))
}

func (t *tableDiff) restart(cause error) {
	t.suspects.discard()
	t.layout = nil
	t.pause = 0
	*t.report = TableReport{Table: t.report.Table, Copy: t.report.Copy}
	if errors.Is(cause, stored.ErrMigrated) {
		t.migrations++
	} else {
		t.failures++
	}
	t.dueAt = t.now() + pauseMin<<t.failures
	switch {
	case t.migrations <= migrationsMax && t.failures <= failuresMax:
	case errors.Is(cause, errDropped):
		t.report.Result = Dropped
	default:
		t.report.Result = Failed
		t.report.Error = cause.Error()
	}
}

func (t *tableDiff) describe(ctx context.Context) (tables [2]*stored.Table, err error) {
	err = onBothSides(ctx, func(ctx context.Context, side int) (err error) {
		tables[side], err = t.readers[side].Describe(ctx, t.names[side])
		return err
	})
	return tables, err
}

func (t *tableDiff) read(ctx context.Context) error {
	if t.layout == nil {
		return t.readFirst(ctx)
	}
	if t.suspects.size() == 0 {
		return nil
	}
	wanted, fields, err := t.locateSuspects()
	if err != nil {
		return err
	}
	return t.compareRows(ctx, wanted, fields, (*merge).judgeSuspects)
}

func (t *tableDiff) readFirst(ctx context.Context) error {
	tables, err := t.describe(ctx)
	if err != nil || tables[source] == nil {
		return cmp.Or(err, errDropped)
	}
	t.layout = newLayout(tables, func(column string) bool { return t.isIgnored(t.names[source], column) })
	t.describedAt = t.now()
	t.report.DifferentColumns = map[string]int64{}
	if t.layout.names == nil && t.layout.differs() {
		return nil
	} else if t.layout.names == nil {
		return errors.New("it has no column to compare: leave it out with --exclude")
	}
	differing, err := t.findBuckets(ctx)
	if differing == nil {
		return err
	}
	return t.compareRows(ctx, differing, nil, (*merge).judgeAll)
}

func (t *tableDiff) compareRows(ctx context.Context, wanted *buckets, fields []string, judge func(*merge) error) error {
	m := &merge{tableDiff: t, reading: reading{began: t.now()}}
	defer m.sorted[source].runs.discard()
	defer m.sorted[target].runs.discard()
	if err := t.collect(ctx, wanted, fields, &m.sorted); err != nil {
		return err
	}
	m.reading.ended = t.now()
	err := judge(m)
	t.suspects.discard()
	t.suspects = m.remaining
	return err
}
