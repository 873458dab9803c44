package capture

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Until a new table is in our publication, the stream has only its inserts. Once all of its changes
// are published, each of these early inserts is compared with the present row, and is followed by
// an update or a delete if they differ. The present can be ahead of the stream, but every later
// change follows, so copies end equal. No correction is a create, which an outbox would send again.

// earlyTable is what the offset keeps of a new table until it has been compared.
type earlyTable struct {
	// Next and Running are a [horizon] that has all transactions with unpublished changes.
	Next    uint32   `json:"next"`
	Running []uint32 `json:"running,omitempty"`
	// Until is 0 while such a transaction may be open, and then a place after their commits. With
	// IsCompared, it is a place after all that the comparison has seen.
	Until      pglogrepl.LSN `json:"until"`
	IsCompared bool          `json:"compared,omitempty"`
	// Differs is set if the table may have rows under a key that no insert had.
	Differs bool `json:"differs,omitempty"`
}

// comparison corrects the early inserts of a source. A restart may lose its state.
type comparison struct {
	options *options
	task    *connect.SourceTask
	db      *database
	events  *core.Events
	at      *position
	tables  *tableState

	// inserts has those of the current batch, in its order.
	inserts []earlyInsert
	// writers has the open transactions that each table waits for.
	writers map[uint32][]string
	// keys has hashes of the compared keys. A missing one only costs a needless update.
	keys map[uint64]bool
	// polled is the listing at which the writers were looked up last.
	polled *listing
}

type earlyInsert struct {
	table  *table
	row    []cell
	source *connect.Struct
	// end is the index after its event in the batch.
	end int
}

// setEarly stores a table's entry, or removes it for nil.
func (p *position) setEarly(oid uint32, e *earlyTable) {
	all := map[uint32]earlyTable{}
	maps.Copy(all, p.Early)
	delete(all, oid)
	if e != nil {
		all[oid] = *e
	}
	p.Early = all
	if len(all) == 0 {
		p.Early = nil
	}
}

func (c *comparison) forgetTable(oid uint32) {
	c.at.setEarly(oid, nil)
	if c.at.Early == nil {
		c.keys = nil
	}
}

// isComparable reports whether the early changes of a new table are wanted and can be made up for.
func (t *listed) isComparable(o *options) bool {
	return t.publishesUpdates() && t.hasKey() && !o.Skips("c")
}

// pollWriters sets a table's horizon if the writers that the first call has found have ended. ALTER
// PUBLICATION does not wait for them.
func (c *comparison) pollWriters(ctx context.Context, oid uint32) error {
	var open []string
	err := c.db.scan(ctx, `SELECT array_agg(virtualtransaction) FROM pg_locks
		WHERE mode = 'RowExclusiveLock' AND granted AND (relation = $1 OR pg_partition_root(relation)::oid = $1)
			AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
			AND (pid IS NULL OR coalesce(virtualtransaction = ANY ($2), true))`,
		[]any{oid, c.writers[oid]}, &open)
	if err != nil {
		return err
	}
	if len(open) > 0 {
		c.writers[oid] = open
		return nil
	}
	delete(c.writers, oid)
	h, err := c.db.readHorizon(ctx)
	if err != nil {
		return err
	}
	until, err := c.db.readLogEnd(ctx)
	c.at.setEarly(oid, &earlyTable{Next: h.next, Running: h.running, Until: until, Differs: c.at.Early[oid].Differs})
	return err
}

// noteEarlyInsert keeps the insert of the latest event for the comparison, if it is an early one.
func (c *comparison) noteEarlyInsert(ctx context.Context, r *stream, m *change) error {
	t := r.relations[m.table].table
	e, isEarly := r.at.Early[t.oid]
	if isEarly && e.Until == 0 {
		r.task.Report("new table", "waits for the open transactions that write to "+text.Escape(t.String()))
		defer r.task.Report("new table", "")
	}
	for isEarly && e.Until == 0 {
		if err := c.pollWriters(ctx, t.oid); err != nil {
			return err
		}
		e = r.at.Early[t.oid]
		if e.Until == 0 && !delay.For(ctx, idleTick) {
			return context.Cause(ctx)
		}
	}
	if isEarly && (horizon{next: e.Next, running: e.Running}).has(r.transaction.id) {
		row := m.after // a widened row is a copy, and gets its generated values before the comparison
		if t.unsent == nil {
			row = slices.Clone(row)
		}
		insert := earlyInsert{t, row, r.receiver.sourceAt(t, m.lsn), len(r.events.Records)}
		c.inserts = append(c.inserts, insert)
	}
	return nil
}

// stepEarly moves the comparisons on. It is called between transactions.
func (c *comparison) stepEarly(ctx context.Context, r *stream) (err error) {
	l := r.tables.listing.Load()
	for oid, e := range r.at.Early {
		switch {
		case e.Until == 0 && l != c.polled:
			err = c.pollWriters(ctx, oid)
		case e.Until == 0 || r.at.LSN < e.Until:
		case e.IsCompared:
			c.forgetTable(oid)
		default:
			err = c.endComparison(ctx, r, oid)
		}
		if err != nil {
			return err
		}
	}
	c.polled = l
	return nil
}

// endComparison follows the last early insert of a table.
func (c *comparison) endComparison(ctx context.Context, r *stream, oid uint32) error {
	if err := r.sender.flush(ctx); err != nil {
		return err
	}
	e := r.at.Early[oid]
	if !e.Differs || r.options.Skips("u") {
		c.forgetTable(oid)
		return nil
	}
	if err := r.db.awaitVisible(ctx, r.transaction); err != nil {
		return err
	}
	err := c.readPresent(ctx, oid, func(now *table, query rowQuery) error { return c.addMoved(ctx, r, now, query, e) })
	if err != nil {
		return err
	}
	e.IsCompared = true
	e.Until, err = c.db.readLogEnd(ctx)
	c.at.setEarly(oid, &e)
	return err
}

var errOtherKey = errors.New("its key has changed")

// readPresent calls read with a table as it is now, and a query for its rows. A table that cannot
// be compared any more is read instead.
func (c *comparison) readPresent(ctx context.Context, oid uint32, read func(now *table, query rowQuery) error) error {
	const undefinedColumn = "42703"
	for {
		l := c.tables.listing.Load().captured[oid]
		if l == nil || !l.hasKey() {
			break
		}
		now, _, err := c.db.lock(ctx, l, c.at.Layouts[oid].Excluded, l.hasGenerated)
		if err == nil && now.ownKey() == nil {
			break
		}
		if err == nil {
			err = read(now, l.query(now, now.ownKey()))
		}
		if err == nil {
			return nil
		}
		code := postgres.SQLState(err)
		if errors.Is(err, errOtherKey) || code == noPrivilege {
			break
		}
		if !errors.Is(err, errStale) && code != undefinedTable && code != undefinedColumn {
			return fmt.Errorf("the new table %s cannot be read: %w", l, withRemedy(err))
		}
		if !delay.For(ctx, idleTick) { // for a listing that has the migration
			return context.Cause(ctx)
		}
	}
	if t := c.tables.compared.captured[oid]; t != nil {
		c.tables.repair(t, earlyChanges)
	} else {
		c.tables.warnMissed(c.at.knownName(oid), earlyChanges)
	}
	c.forgetTable(oid)
	return nil
}

// completeEarly gives an update its long values while copies may lack its row. If the row is gone,
// a correction may have deleted it already, and a change that removes its key follows.
func (c *comparison) completeEarly(ctx context.Context, r *stream, t *table, row []cell) (isGone bool, err error) {
	_, isEarly := r.at.Early[t.oid]
	if !isEarly || !t.lacksValues(row) || r.options.Text("reselect.unavailable.values") == "false" {
		return false, nil
	}
	present, err := r.reselect(ctx, t, row)
	fillUnchanged(row, present)
	key := t.ownKey()
	canLookUp := key != nil && !slices.ContainsFunc(key, func(i int) bool { return t.columns[i].cast == "" })
	return present == nil && canLookUp, err
}
