package sink

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// rehearse writes a row into a table that the open transaction has created or extended for it, and
// takes it back. If the row is bad, so may be the types that its values have given the new columns,
// and the transaction must be rolled back. Other errors are left to the real write.
func (db *database) rehearse(ctx context.Context, name dbsink.TableName, r *dbsink.Row) error {
	t, err := db.describeExisting(ctx, name)
	if err != nil || dbsink.MissingFields(&t.Table, r) != nil {
		return err
	}
	if _, err := db.exec(ctx, "SAVEPOINT rehearsal"); err != nil {
		return err
	}
	reason := db.findRefusal(ctx, t, r)
	if reason == nil {
		_, err := db.exec(ctx, "ROLLBACK TO rehearsal")
		return err
	}
	return dbsink.BadRecord{Reason: reason}
}

// findRefusal writes a row, and returns the reason if it is bad.
func (db *database) findRefusal(ctx context.Context, t *table, r *dbsink.Row) error {
	sh, err := t.NewShape(r)
	if err != nil {
		return err
	}
	line, _, err := sh.Writer.AppendLine(nil, db.options.NewEncoding(), r)
	if err != nil {
		return fmt.Errorf("the table %s: %w", t.SQL, err)
	}
	st := dbsink.Statement{Shape: sh, Lines: [][]byte{line}, Count: 1, HasUpdates: true}
	if err := db.Apply(ctx, []dbsink.Statement{st}); db.IsBadRow(err) {
		return err
	}
	return nil
}
