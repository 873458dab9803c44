package dbsink

import (
	"context"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// findOffsetsRemedy returns "" if the user can use the table of offsets, or create it.
func (o *Options) findOffsetsRemedy(ctx context.Context, db Database) (string, error) {
	remedy, err := db.FindMissingRights(ctx, o.OffsetsTable, true, "SELECT", "INSERT", "UPDATE", "DELETE")
	if remedy != "" {
		remedy += "; offsets.table.optional=true accepts repeated rows after a crash; " +
			"for the offsets, an administrator can run " + db.OffsetsSQL()
	}
	return remedy, err
}

// startWithoutTable continues at Kafka's offsets if the user may only write rows. A task that has
// used the table never does, since the table can be ahead of them or behind them.
func (o *offsets) startWithoutTable(ctx context.Context, settings *Options) (isStarted bool, err error) {
	remedy, err := settings.findOffsetsRemedy(ctx, o.db)
	if remedy == "" || err != nil {
		return false, err
	}
	hasUsedTable := false
	for p, c := range o.task.Checkpoints {
		hasUsedTable = hasUsedTable || c.State != ""
		o.stored[p] = c.Next
	}
	if hasUsedTable || !settings.mayLackOffsets {
		return false, connect.Invalid("connection.user", "%s", remedy)
	}
	o.task.Log.Warn("the sink has no table of offsets, so a crash can repeat rows", "remedy", remedy)
	o.task.Report("at least once", remedy)
	return true, nil
}

// commitWithoutTable commits to Kafka at once. Otherwise a task that fails at a bad record would
// write the earlier ones again at each restart.
func (o *offsets) commitWithoutTable(ctx context.Context, next map[connect.Partition]mark) error {
	if err := o.db.Commit(ctx); err != nil {
		return err
	}
	advanced := connect.Checkpoints{}
	for p, at := range next {
		if c, isOwn := o.task.Checkpoints[p]; isOwn && at.next > o.stored[p] {
			c.Next = at.next
			c.Checksum = at.checksum
			advanced[p] = c
			o.stored[p] = at.next
		}
	}
	return o.task.Commit(ctx, advanced)
}
