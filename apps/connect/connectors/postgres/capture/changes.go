package capture

import (
	"cmp"
	"context"
	"reflect"
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// relation is a table as the stream has described it last.
type relation struct {
	described *pglogrepl.RelationMessage
	// isExcluded is set once its changes are known to have no topic.
	isExcluded bool
	// isAwaited is set from its first change on.
	isAwaited bool
	// hasSignals is set for the signal table.
	hasSignals bool
	// table is nil until a change needs it.
	table *table
	// earlier is the table of an equal description before this one, or nil.
	earlier *table
}

// noteDescription replaces a relation, since the catalog may have changed even if its columns have
// not.
func (r *stream) noteDescription(m *pglogrepl.RelationMessage) {
	next := &relation{described: m, hasSignals: r.options.IsSignalTable(m.Namespace, m.RelationName)}
	if old := r.relations[m.RelationID]; old != nil && reflect.DeepEqual(old.described, m) {
		next.earlier = cmp.Or(old.table, old.earlier)
	}
	r.relations[m.RelationID] = next
}

// applyChange adds the events of a change, unless the topics have them already.
func (r *stream) applyChange(ctx context.Context, c *change) (err error) {
	from, delivered := len(r.events.Records), r.transaction.inherited.pass(c.lsn)
	if c.isDelivered || delivered == deliveredAll || (delivered == deliveredFirst && c.kind == 'I') {
		return r.replay(ctx, c)
	}
	if c.kind == 'I' && r.options.SignalTables != nil {
		if err := r.receiveSignal(ctx, c); err != nil {
			return err
		}
	}
	if c.kind == 'T' {
		err = r.truncate(ctx, c)
	} else {
		err = r.change(ctx, c)
	}
	if delivered == deliveredFirst && len(r.events.Records) > from {
		r.events.Records = slices.Delete(r.events.Records, from, from+1)
	}
	r.numberEvents(from, c.lsn)
	r.at.notePlace(r.transaction)
	if err == nil && c.kind == 'I' && r.at.Early != nil && len(r.events.Records) > from {
		return r.early.noteEarlyInsert(ctx, r, c)
	}
	return err
}

// table returns the one of a change, or nil if it is not captured or none of it has been read.
func (r *stream) table(ctx context.Context, oid uint32) (_ *table, err error) {
	found := r.relations[oid]
	if found == nil {
		return nil, errMalformed
	}
	if !found.isAwaited {
		found.isAwaited = true
		if err := r.awaitNewTable(ctx, found); err != nil {
			return nil, err
		}
		r.followRoot(found.described)
	}
	hasRows := r.tables.hasRows(found.described.RelationID)
	if found.isExcluded || (!hasRows && !r.isGoneUnseen(found.described)) {
		return nil, nil
	}
	if found.table == nil {
		found.table, err = r.describe(ctx, *found.described)
		if found.table == nil || err != nil {
			found.isExcluded = true
			return nil, err
		}
		if err := r.keepClaims(ctx, found.earlier, found.table); err != nil {
			return nil, err
		}
		r.tables.reportFindings(found.table)
		if !hasRows && r.tables.publication.hasAllInserts && !r.options.wantsOnlyInserts(found.table.String()) {
			r.tables.warnMissed(found.table.String(), earlyChanges)
		}
	}
	return found.table, nil
}

// borderOf returns nil unless a table has been read only in part.
func (r *stream) borderOf(oid uint32) *border {
	if b := r.at.ReadUpTo; b != nil && b.Table == oid {
		if _, isRead := r.tables.read[oid]; !isRead {
			return b
		}
	}
	return nil
}

func (r *stream) truncate(ctx context.Context, c *change) error {
	for _, oid := range c.truncated {
		t, err := r.table(ctx, oid)
		if err != nil {
			return err
		}
		if t == nil {
			continue
		}
		r.window.note(r.transaction.id, t, nil, nil)
		if b := r.borderOf(t.oid); b != nil {
			b.Ties = 0
		}
		if !r.options.Skips("t") {
			if err := r.events.AddTruncate(ctx, r.task, &t.Table, r.receiver.sourceAt(t, c.lsn)); err != nil {
				return err
			}
			continue
		}
		r.tables.noteStale(t.String(), "a truncate was skipped")
	}
	return nil
}

// change adds the events of an insert, update or delete. A row that moves across a border appears
// or disappears.
func (r *stream) change(ctx context.Context, c *change) error {
	t, err := r.table(ctx, c.table)
	if t == nil {
		return err
	}
	if err := r.followPart(ctx, t, c.described); err != nil {
		return err
	}
	t.widen(c)
	kind, before, after := c.kind, c.before, c.after
	r.window.note(r.transaction.id, t, before, after)
	holder := r.transaction.claims.note(t, before, after)
	old := before
	if old == nil {
		old = after // the identity has not changed
	}
	hasOld, hasNew := kind != 'I', kind != 'D'
	if r.at.OnlyDeletes && hasNew && r.options.isSnapshotted(t) {
		hasOld, hasNew = before != nil && t.changesKey(before, after), false
	}
	if b := r.borderOf(t.oid); b != nil {
		if hasOld {
			hasOld, err = b.covers(ctx, r.db, t, old, true)
		}
		if hasNew && err == nil {
			hasNew, err = b.covers(ctx, r.db, t, after, false)
		}
	}
	isSkipped := (kind == 'I' && r.options.Skips("c")) || (kind == 'U' && r.options.Skips("u")) ||
		(kind == 'D' && r.options.Skips("d"))
	if err != nil || (!hasOld && !hasNew) || isSkipped {
		return err
	}
	source := r.receiver.sourceAt(t, c.lsn)
	r.events.IsPostponing = t.unsent != nil
	switch {
	case !hasNew:
		err, after = r.release(ctx, t, old, holder, source), nil
	case hasOld && (before == nil || !t.changesKey(before, after)):
		err = r.addUpdate(ctx, t, before, after, source)
	case hasOld:
		err = r.addCreate(ctx, t, before, after, holder, source)
	default:
		err = r.addCreate(ctx, t, nil, after, holder, source)
	}
	r.events.IsPostponing = false
	if err != nil || t.unsent == nil {
		return err
	}
	return r.sender.generated.note(ctx, r.transaction, t, before, after)
}

// addCreate adds the events of a row that appears under a key. before is nil unless it leaves
// another.
func (r *stream) addCreate(ctx context.Context, t *table, before, after []cell, holder holder,
	source *connect.Struct) (err error) {
	hasOld := before != nil
	if err := r.complete(ctx, t, after); err != nil {
		return err
	}
	if hasOld && t.uniqueness == uniqueAtCommit { // without the headers, as the new key may be taken
		err = r.release(ctx, t, before, holder, source)
	} else if hasOld {
		return r.events.AddKeyChange(ctx, r.task, &t.Table, before, after, source)
	} else {
		r.events.MarkUnchanged(&t.Table, after)
	}
	r.events.Add(&t.Table, "c", nil, after, source)
	return err
}

func (t *table) changesKey(before, after []cell) bool {
	return slices.ContainsFunc(t.Key, func(i int) bool { return t.columns[i].isIdentity && before[i] != after[i] })
}
