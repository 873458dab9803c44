package sink

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// BuildKey implements [dbsink.KeyBuilder]. A publication of the target forbids a delete without a
// replica identity.
func (c copies) BuildKey(ctx context.Context, t *dbsink.Table, key []string) error {
	const uniqueViolation = "23505"
	columns := dbsink.JoinColumns(c, key)
	add := "ALTER TABLE " + t.SQL + " ADD PRIMARY KEY (" + columns + ")"
	if _, err := c.Exec(ctx, "SAVEPOINT keyless; "+add); postgres.SQLState(err) != uniqueViolation {
		return err
	}
	_, err := c.Exec(ctx, fmt.Sprintf(`ROLLBACK TO keyless; ALTER TABLE %[1]s REPLICA IDENTITY FULL;
		DELETE FROM %[1]s WHERE ctid = ANY (ARRAY(SELECT place FROM
			(SELECT ctid, row_number() OVER (PARTITION BY %[2]s) FROM %[1]s) numbered(place, n) WHERE n > 1));
		%[3]s, REPLICA IDENTITY DEFAULT`, t.SQL, columns, add))
	return err
}
