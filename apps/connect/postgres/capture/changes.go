package capture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/capture"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

var errMalformed = errors.New("the server has sent a malformed message")

// transaction is one that is being received.
type transaction struct {
	id     uint32
	commit pglogrepl.LSN
	// first is the place of its beginning, and message that of its last logical message in the topics.
	first, message pglogrepl.LSN
	// inherited is zero unless Debezium has written a part of it.
	inherited lastEvent
	// micros is the time of the commit.
	micros int64
	// changes counts those so far. The first of them, up to skip, are in the topics already.
	changes, skip int64
	// source has the values of the field "source".
	source [16]any
	// isVisible is set once other sessions are known to see it.
	isVisible bool
	claims    claims
}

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
}

// apply handles a message of pgoutput.
func (r *stream) apply(ctx context.Context, lsn pglogrepl.LSN, data []byte) (err error) {
	if data[0] == 'R' {
		return r.noteRelation(data)
	}
	m, t := message{rest: r.events.Keep(data[1:])}, &r.transaction
	switch data[0] {
	case 'B':
		err = r.begin(ctx, lsn, &m)
	case 'O':
		t.source[sourceOriginLSN] = int64(m.number(8))
		t.source[sourceOrigin] = strings.TrimSuffix(m.rest, "\x00")
	case 'C':
		m.bytes(9) // flags, and the position of the commit
		end := pglogrepl.LSN(m.number(8))
		r.endTransaction(end)
		err = r.advance(ctx, end)
		t.commit = 0
	case 'I', 'U', 'D', 'T':
		err = r.applyChange(ctx, lsn, data[0], &m)
	case 'M':
		err = r.applyMessage(ctx, &m)
	}
	r.described = 0
	if m.isShort {
		return errMalformed
	}
	return err
}

// applyChange handles an insert, update, delete or truncate, unless the topics have it already.
func (r *stream) applyChange(ctx context.Context, lsn pglogrepl.LSN, kind byte, m *message) (err error) {
	if isPast, err := r.proveChange(ctx); isPast || err != nil {
		return err
	}
	t, from, whole := &r.transaction, len(r.events.Records), *m
	t.changes++
	delivered := t.inherited.pass(lsn)
	if t.changes <= t.skip || delivered == deliveredAll || delivered == deliveredFirst && kind == 'I' {
		return r.replay(ctx, kind, m)
	}
	if kind == 'I' && r.options.SignalTables != nil {
		if err := r.receiveSignal(ctx, *m); err != nil {
			return err
		}
	}
	if kind == 'T' {
		err = r.truncate(ctx, lsn, m)
	} else {
		err = r.change(ctx, lsn, kind, m)
	}
	if delivered == deliveredFirst && len(r.events.Records) > from {
		r.events.Records = slices.Delete(r.events.Records, from, from+1)
	}
	r.numberEvents(from, lsn)
	r.notePlace()
	if err == nil && kind == 'I' && r.at.Early != nil && len(r.events.Records) > from {
		return r.early.noteEarlyInsert(ctx, r, lsn, whole)
	}
	return err
}

// notePlace moves the position to the latest event of the transaction.
func (r *stream) notePlace() {
	r.at.Commit = r.transaction.commit
	r.at.Changes = max(r.transaction.changes, r.transaction.skip)
	r.at.Message = r.transaction.message
}

func (r *stream) begin(ctx context.Context, lsn pglogrepl.LSN, m *message) error {
	commit, micros, id := pglogrepl.LSN(m.number(8)), int64(m.number(8)), uint32(m.number(4))
	if r.until != 0 && commit >= r.until {
		return r.advance(ctx, commit)
	}
	r.transaction = transaction{id: id, commit: commit, first: lsn, micros: micros,
		source: r.sender.sourceValues(r.options.server.Database.Text, time.UnixMicro(micros+epochMicros), int64(id))}
	if commit == r.at.Commit {
		r.transaction.skip = r.at.Changes
		r.transaction.message = r.at.Message
	}
	if id == r.at.Inherited.XID {
		r.transaction.inherited = r.at.Inherited
	} else if commit != r.at.Commit && commit >= r.at.LSN {
		r.at.Events = nil
	}
	return r.provePlace(ctx, commit)
}

func (r *stream) noteRelation(data []byte) error {
	parsed, err := pglogrepl.Parse(data)
	described, ok := parsed.(*pglogrepl.RelationMessage)
	if err != nil || !ok {
		return errMalformed
	}
	r.relations[described.RelationID] = &relation{described: described,
		hasSignals: r.options.IsSignalTable(described.Namespace, described.RelationName)}
	r.described = described.RelationID
	return nil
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
		r.tables.reportFindings(found.table)
		if !hasRows && r.tables.publication.hasAllInserts {
			r.tables.warnMissed(found.table.String(), earlyChanges)
		}
	}
	return found.table, nil
}

// borderOf returns nil unless a table has been read only in part.
func (r *stream) borderOf(oid uint32) *border {
	if b := r.at.Border; b != nil && b.Table == oid {
		if _, isRead := r.tables.read[oid]; !isRead {
			return b
		}
	}
	return nil
}

func (r *stream) sequence(lsn pglogrepl.LSN) string {
	var buffer [64]byte
	sequence := strconv.AppendUint(append(buffer[:0], `["`...), uint64(r.at.LSN), 10)
	return r.events.Keep(append(strconv.AppendUint(append(sequence, `","`...), uint64(lsn), 10), `"]`...))
}

func (r *stream) sourceAt(t *table, lsn pglogrepl.LSN) *connect.Struct {
	source := r.sender.newSource(t, &r.transaction.source)
	source.Values[core.SourceSequence] = r.sequence(lsn)
	source.Values[sourceLSN] = int64(lsn)
	return source
}

func (r *stream) truncate(ctx context.Context, lsn pglogrepl.LSN, m *message) error {
	count := m.number(4)
	m.bytes(1) // options
	for ; count > 0 && !m.isShort; count-- {
		t, err := r.table(ctx, uint32(m.number(4)))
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
			r.events.Add(&t.Table, "t", nil, nil, r.sourceAt(t, lsn))
			continue
		}
		r.tables.truncates++
		r.tables.noteStale(t.String(), "a truncate was skipped")
		r.task.Log.Warn("a truncate is skipped: set skipped.operations=none to capture it", "table", t.String())
		r.task.Report("skipped truncates",
			fmt.Sprintf("%d, the last of %s: skipped.operations=none captures them", r.tables.truncates,
				text.Escape(t.String())))
	}
	return nil
}

// readRows returns the rows of a change. Either can be nil. An unchanged long value of the new row
// comes from the old one, if that has it.
func (r *stream) readRows(t *table, m *message) (before, after []cell, err error) {
	for m.rest != "" && !m.isShort {
		if m.number(1) == 'N' {
			r.newRow = m.row(r.newRow)
			after = r.newRow
		} else {
			r.oldRow = m.row(r.oldRow)
			before = r.oldRow
		}
	}
	if m.isShort || before != nil && len(before) != len(t.columns) || after != nil && len(after) != len(t.columns) {
		return nil, nil, errMalformed
	}
	for i := range min(len(before), len(after)) {
		if after[i].Kind == core.UnchangedCell && before[i].Kind == core.TextCell {
			after[i] = before[i]
		}
	}
	return before, after, nil
}

// change adds the events of an insert, update or delete. A row that moves across a border appears
// or disappears.
func (r *stream) change(ctx context.Context, lsn pglogrepl.LSN, kind byte, m *message) error {
	t, err := r.table(ctx, uint32(m.number(4)))
	if t == nil {
		return err
	}
	if err := r.followPart(ctx, t); err != nil {
		return err
	}
	before, after, err := r.readRows(t, m)
	if err != nil {
		return err
	}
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
	source := r.sourceAt(t, lsn)
	switch {
	case !hasNew:
		return r.release(ctx, t, old, holder, source)
	case hasOld && (before == nil || !t.changesKey(before, after)):
		return r.addUpdate(ctx, t, before, after, source)
	}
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
