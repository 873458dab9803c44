package capture

import (
	"cmp"
	"context"
	"errors"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
)

var errHarmful = errors.New("PostgreSQL would then refuse its updates or deletes: " +
	"check its generated columns, and the column lists and row filters of its publications")

// alterHarmlessly runs statements within a transaction that has locked a table. It returns
// errHarmful if the table then refuses a kind of write that it took before. After any error, the
// caller must roll back.
func (d *database) alterHarmlessly(ctx context.Context, table, statements string) error {
	// EXPLAIN makes the server check the table against all publications, and fires no trigger.
	probes := []string{"EXPLAIN DELETE FROM ONLY " + table}
	var column string
	err := d.each(ctx, `SELECT attname FROM pg_attribute
		WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped LIMIT 1`, []any{table}, []any{&column},
		func() { probes = append(probes, "EXPLAIN UPDATE ONLY "+table+" SET "+quote(column)+" = DEFAULT") })
	if err != nil {
		return err
	}
	var accepted []string
	for _, probe := range probes {
		isRefused, err := d.refuses(ctx, probe)
		if err != nil {
			return err
		}
		if !isRefused {
			accepted = append(accepted, probe)
		}
	}
	if err := d.exec(ctx, statements); err != nil {
		return err
	}
	for _, probe := range accepted {
		if isRefused, err := d.refuses(ctx, probe); isRefused || err != nil {
			return cmp.Or(err, errHarmful)
		}
	}
	return nil
}

// refuses reports whether a statement fails because of its table's replica identity. A user without
// the right to write learns nothing.
func (d *database) refuses(ctx context.Context, probe string) (bool, error) {
	const lacksIdentity, lacksColumns = "55000", "42P10"
	err := d.exec(ctx, "SAVEPOINT probe; SET LOCAL row_security = on;"+probe)
	state := postgres.SQLState(err)
	if err != nil && (state == "" || state == lockTimeout) {
		return false, err
	}
	return state == lacksIdentity || state == lacksColumns, d.exec(ctx, "ROLLBACK TO probe; RELEASE probe")
}
