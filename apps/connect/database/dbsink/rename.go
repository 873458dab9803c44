package dbsink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// A renamed connector starts without offsets, and the old name can come back. So a task compares
// its inserts with the offsets and the [trail] that its workers have stored under other names.

// NamedRow is a row of another connector in the table of offsets.
type NamedRow struct {
	Connector string
	OffsetRow
}

func (r NamedRow) claims(table string) bool { return strings.Contains(r.Last, claimed+table) }

func (o *offsets) loadOthers(ctx context.Context) error {
	if o.task.Config.Text("rename.check") == "false" {
		return nil
	}
	rows, err := o.table.Others(ctx)
	o.others = map[connect.Partition][]NamedRow{}
	for _, row := range rows {
		if stored, isOwn := o.stored[row.partition()]; isOwn && row.Stored > stored {
			o.others[row.partition()] = append(o.others[row.partition()], row)
		}
	}
	return err
}

// findWriter returns the row of the connector that has written furthest past a record, or zero. A
// row that names no single table counts only before this connector's first write.
func (o *offsets) findWriter(table string, r *connect.Record) (found NamedRow) {
	for _, row := range o.others[r.From] {
		switch isUnknown := trailIn(row.Last).table == "" || row.claims(several); {
		case row.Stored <= r.Offset:
		case row.claims(table) && (!found.claims(table) || row.Stored > found.Stored),
			isUnknown && !o.hasWritten[r.From] && found.Stored == 0:
			found = row
		}
	}
	return found
}

// checkRenamed fails if a record would be inserted a second time, and reports a mere suspicion.
func (s *Sink) checkRenamed(ctx context.Context, t *Table, r *connect.Record) error {
	o, table := s.offsets, digest(t.SQL)
	if t.isCompared || o.findWriter(table, r).Stored == 0 {
		return nil
	}
	if err := s.Drain(ctx); err != nil {
		return err
	}
	if err := s.endTransaction(ctx); err != nil {
		return err
	}
	isEmpty, err := o.table.IsEmpty(ctx, t)
	if err != nil {
		return err
	}
	if isEmpty { // later tasks must not take this task's rows for those of another name
		t.isCompared = true
		return o.table.ReplaceInOthers(ctx, claimed+table, unclaimed+table)
	}
	if err := o.loadOthers(ctx); err != nil { // another task may have found the table empty
		return err
	}
	switch other := o.findWriter(table, r); {
	case other.claims(table):
		return fmt.Errorf("the table %s: %w", t.SQL, state.RepeatError(s.task, other.Connector, o.endsOf(other)))
	case other.Stored > 0:
		state.ReportRepeated(s.task, t.SQL, other.Connector)
	}
	return nil
}

// endsOf returns the offsets of a row's connector that are ahead of this task.
func (o *offsets) endsOf(other NamedRow) map[connect.Partition]int64 {
	ends := map[connect.Partition]int64{}
	for p, rows := range o.others {
		if i := slices.IndexFunc(rows, func(r NamedRow) bool { return r.Connector == other.Connector }); i >= 0 {
			ends[p] = rows[i].Stored
		}
	}
	return ends
}
