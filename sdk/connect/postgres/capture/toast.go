package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/internal/exact"
)

// complete reads the unchanged long values of a row that consumers lack under its key, such as a
// new one. They are those of now: a later change of them follows in the stream. They stay
// placeholders if the row has been deleted or has yet another key, which also follows.
func (r *stream) complete(ctx context.Context, t *table, row []cell) (isGone bool, err error) {
	var missing []int
	var results []string
	for i := range row {
		if c := &t.columns[i]; row[i].kind == unchangedCell && c.cast != "" && slices.Contains(t.fields, i) {
			missing = append(missing, i)
			results = append(results, quote(c.name))
		}
	}
	if missing == nil || r.Text("reselect.unavailable.values") == "false" {
		return false, nil
	}
	values, err := r.lookUp(ctx, t, t.ownKey(), row, strings.Join(results, ", "))
	if code(err) == noPrivilege {
		err = fmt.Errorf("grant SELECT, and BYPASSRLS under row-level security; or accept placeholders with reselect.unavailable.values=false: %w", err)
	}
	if err != nil {
		return false, fmt.Errorf("the unchanged long values of a row of %s cannot be read: %w", t, err)
	}
	for n, value := range values {
		r.copyRow(row[missing[n]:][:1], [][]byte{value})
	}
	return values == nil, nil
}

// addUpdate adds the event of an update that keeps the key. It gets its long values if copies may
// lack the row, or compaction may remove the event that has them. In the first case it becomes a
// create if those are gone, which a copy can apply without the row.
func (r *stream) addUpdate(ctx context.Context, t *table, before, after []cell, source *connect.Struct) (err error) {
	if !t.lacksValues(after) {
		r.add(t, "u", before, after, source)
		return nil
	}
	b := r.borderOf(t.oid)
	mayBeNew := r.at.Layouts[t.oid].IsPartial || b != nil && b.IsVoid
	needsValues, isGone := mayBeNew || r.Text("reselect.unavailable.values") == "always", false
	if !needsValues {
		needsValues, err = r.task.IsCompacted(ctx, t.topic)
	}
	if needsValues {
		isGone, err = r.complete(ctx, t, after)
	}
	switch {
	case err != nil:
		return err
	case mayBeNew && t.lacksValues(after):
		r.markUnchanged(t, after)
		r.add(t, "c", nil, after, source)
		return nil
	case isGone:
		r.addHeader(exact.GoneHeader, "true")
	}
	r.add(t, "u", before, after, source)
	return nil
}

func (t *table) lacksValues(row []cell) bool {
	return slices.ContainsFunc(t.fields, func(i int) bool { return row[i].kind == unchangedCell })
}

// markUnchanged names each placeholder in a header. A create without an old key needs that, since
// consumers expect none there.
func (e *events) markUnchanged(t *table, row []cell) {
	for _, i := range t.fields {
		if row[i].kind == unchangedCell {
			e.addHeader(exact.UnchangedHeader+t.columns[i].name, exact.Unavailable)
		}
	}
}

// lookUp returns some results of the row that has a key now, or nil.
func (r *stream) lookUp(ctx context.Context, t *table, key []int, row []cell, results string) ([][]byte, error) {
	current := r.listing.Load().all[t.oid]
	isMissing := func(i int) bool { return t.columns[i].cast == "" || row[i].kind != textCell }
	if key == nil || current == nil || slices.ContainsFunc(key, isMissing) {
		return nil, nil
	}
	var names, values []string
	for _, i := range key {
		names = append(names, quote(t.columns[i].name))
		values = append(values, row[i].text)
	}
	if err := r.awaitVisible(ctx); err != nil {
		return nil, err
	}
	return r.db.texts(ctx, fmt.Sprintf("SELECT %s FROM %s WHERE (%s) = (%s) AND (%s) LIMIT 1", results, current.from(),
		strings.Join(names, ", "), castParameters(t, key, 1), cmp.Or(current.rowFilter, "true")), values)
}

// awaitVisible waits until other sessions see the transaction. Its commit is in the log before
// that, and for long if it waits for a synchronous standby.
func (r *stream) awaitVisible(ctx context.Context) error {
	for end := time.Now().Add(queryTimeout); ; {
		if !r.transaction.isVisible {
			err := r.db.scan(ctx, `SELECT NOT EXISTS (SELECT FROM pg_locks WHERE transactionid::text = $1 AND mode = 'ExclusiveLock')`,
				[]any{strconv.FormatUint(uint64(r.transaction.id), 10)}, &r.transaction.isVisible)
			if err != nil {
				return err
			}
		}
		if r.transaction.isVisible {
			return nil
		}
		if time.Now().After(end) {
			return errors.New("a committed transaction does not become visible: check the synchronous standbys")
		}
		if err := sleep(ctx, linger); err != nil {
			return err
		}
	}
}
