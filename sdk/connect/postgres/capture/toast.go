package capture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// complete reads the unchanged long values of a row that has got a new key, since no consumer has
// them under that key. They are those of now: a later change of them follows in the stream. They
// stay placeholders if the row has been deleted or has yet another key, which also follows.
func (r *stream) complete(ctx context.Context, t *table, row []cell) error {
	var missing []int
	var results, keyNames, keyValues []string
	for i := range row {
		if c := &t.columns[i]; row[i].kind == unchangedCell && c.cast != "" && slices.Contains(t.fields, i) {
			missing = append(missing, i)
			results = append(results, quote(c.name))
		}
	}
	if missing == nil {
		return nil
	}
	key, current := t.ownKey(), r.listing.Load().all[t.oid]
	if key == nil || current == nil || slices.ContainsFunc(key, func(i int) bool { return t.columns[i].cast == "" }) {
		return nil
	}
	for _, i := range key {
		keyNames = append(keyNames, quote(t.columns[i].name))
		keyValues = append(keyValues, row[i].text)
	}
	if err := r.awaitVisible(ctx); err != nil {
		return err
	}
	values, err := r.db.texts(ctx, fmt.Sprintf("SELECT %s FROM %s WHERE (%s) = (%s)", strings.Join(results, ", "), current.from(),
		strings.Join(keyNames, ", "), castParameters(t, key, 1)), keyValues)
	if code(err) == noPrivilege {
		r.task.Report("placeholders", "the user cannot read the long values of rows with a new key: grant SELECT on "+quote(t.schema, t.name))
	} else if err != nil {
		return fmt.Errorf("the long values of a row of %s with a new key cannot be read: %w", t, err)
	}
	for n, value := range values {
		r.copyRow(row[missing[n]:][:1], [][]byte{value})
	}
	return nil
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
