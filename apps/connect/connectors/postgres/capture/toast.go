package capture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// complete reads the unchanged long values of a row that consumers lack under its key, such as a
// new one. They are those of now: a later change of them follows in the stream. They stay
// placeholders if the row has been deleted or has yet another key, which also follows.
func (r *stream) complete(ctx context.Context, t *table, row []cell) error {
	present, err := r.reselect(ctx, t, row)
	fillUnchanged(row, present)
	return err
}

// reselect returns the present fields of a row that lacks values, or nil. A column that has been
// dropped or altered stays as the row has it.
func (r *stream) reselect(ctx context.Context, t *table, row []cell) ([]cell, error) {
	if !t.lacksValues(row) || r.options.Text("reselect.unavailable.values") == "false" {
		return nil, nil
	}
	values, err := r.lookUp(ctx, t, t.ownKey(), row)
	switch {
	case postgres.SQLState(err) == noPrivilege:
		err = fmt.Errorf("grant SELECT, and BYPASSRLS under row-level security; or accept placeholders with reselect.unavailable.values=false: %w", err)
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("the table may be locked: %w", err)
	}
	if err != nil {
		return nil, fmt.Errorf("the unchanged long values of a row of %s cannot be read: %w", t, err)
	}
	if values == nil {
		return nil, nil
	}
	present := slices.Clone(row)
	for _, i := range t.Fields {
		if t.columns[i].cast != "" && !slices.Contains(t.unsent, i) {
			r.events.CopyRow(present[i:i+1], values[i:])
		}
	}
	return present, nil
}

func fillUnchanged(row, present []cell) {
	for i := range present {
		if row[i].Kind == core.UnchangedCell {
			row[i] = present[i]
		}
	}
}

// addUpdate adds the event of an update that keeps the key. If copies may lack the row, it gets its
// long values. If those are gone, it becomes a create, which a copy can apply without the row.
func (r *stream) addUpdate(ctx context.Context, t *table, before, after []cell, source *connect.Struct) error {
	if r.options.SkipsUnchanged && before != nil && t.identifies(t.Fields) && !core.Differ(t.Fields, before, after) {
		return nil
	}
	if isGone, err := r.early.completeEarly(ctx, r, t, after); isGone || err != nil {
		return err
	}
	if b := r.borderOf(t.oid); r.at.Layouts[t.oid].IsPartial || (b != nil && b.IsUnusable) {
		if err := r.complete(ctx, t, after); err != nil {
			return err
		}
		if t.lacksValues(after) {
			r.events.MarkUnchanged(&t.Table, after)
			r.events.Add(&t.Table, "c", nil, after, source)
			return nil
		}
	}
	if err := r.completeLatest(ctx, t, after); err != nil {
		return err
	}
	r.events.Add(&t.Table, "u", before, after, source)
	return nil
}

// completeLatest gives an update its long values if compaction may remove the event that has them.
// It does so only if the other fields are those of now, so it makes up no row. Otherwise a later
// event of the key follows, which replaces this one.
func (r *stream) completeLatest(ctx context.Context, t *table, row []cell) error {
	if !t.lacksValues(row) {
		return nil
	}
	switch r.options.Text("reselect.unavailable.values") {
	case "false":
		return nil
	case "true":
		if isCompacted, err := r.task.IsCompacted(ctx, t.Topic); !isCompacted {
			return err
		}
	}
	present, err := r.reselect(ctx, t, row)
	if err != nil {
		return err
	}
	if present != nil && !slices.EqualFunc(row, present, func(then, now cell) bool {
		return then.Kind == core.UnchangedCell || then == now
	}) {
		r.events.Marks.Superseded()
		return nil
	}
	fillUnchanged(row, present)
	if t.lacksValues(row) {
		r.events.Marks.Gone()
	}
	return nil
}

func (t *table) lacksValues(row []cell) bool {
	return slices.ContainsFunc(t.Fields, func(i int) bool { return row[i].Kind == core.UnchangedCell })
}

// lookUp returns the row that has a key now, or nil.
func (r *stream) lookUp(ctx context.Context, t *table, key []int, row []cell) ([][]byte, error) {
	current, texts := r.tables.listing.Load().all[t.oid], keyTexts(key, row)
	if texts == nil || current == nil || slices.ContainsFunc(key, func(i int) bool { return t.columns[i].cast == "" }) {
		return nil, nil
	}
	if err := r.db.awaitVisible(ctx, r.transaction); err != nil {
		return nil, err
	}
	query := current.query(t, key).among(texts)
	return r.db.texts(ctx, query.sql(), query.args)
}

// awaitVisible waits until other sessions see a transaction. Its commit is in the log before
// that, and for long if it waits for a synchronous standby.
func (d *database) awaitVisible(ctx context.Context, t *transaction) error {
	for end := time.Now().Add(queryTimeout); ; {
		if !t.isVisible {
			err := d.scan(ctx, `SELECT NOT EXISTS (SELECT FROM pg_locks
				WHERE transactionid::text = $1 AND mode = 'ExclusiveLock')`,
				[]any{strconv.FormatUint(uint64(t.id), 10)}, &t.isVisible)
			if err != nil {
				return err
			}
		}
		if t.isVisible {
			return nil
		}
		if time.Now().After(end) {
			return errors.New("a committed transaction does not become visible: check the synchronous standbys")
		}
		if !delay.For(ctx, linger) {
			return context.Cause(ctx)
		}
	}
}
