package capture

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	core "github.com/troupe-broker/troupe/apps/connect/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

var nullCell = cell{Kind: core.NullCell}

func textCell(text string) cell { return cell{Kind: core.TextCell, Text: text} }

// binding maps the changes of a table or partition to the columns of its generation.
type binding struct {
	described *pglogrepl.RelationMessage
	// table is the description that the other fields are for, or nil.
	table *table
	// places has each column's place in a change, or -1 if it gets its cell from fills.
	places []int
	fills  []cell
	// needsLookup is set if a change does not show which row its key has afterwards.
	needsLookup bool
	// hasOldKey is set if the replica identity has the whole key. Only then does each delete have
	// the key, and each update that changes it.
	hasOldKey bool
}

// isIdentity reports whether old rows have a value at a place. They have NULL at the others.
func (b *binding) isIdentity(place int) bool {
	return place >= 0 && b.described.Columns[place].Flags&1 != 0
}

// streamTurn sends the changes that arrive for a while. A busy stream gets more time than the work
// before it took, and an idle stream does not hold up a reading.
func (s *syncer) streamTurn(ctx context.Context, isReading bool, took time.Duration) error {
	patience := idleTick
	if isReading {
		patience = linger / 3
	}
	for end := time.Now().Add(max(2*took, idleTick/2)); ; {
		isBusy, err := s.receiveBatch(ctx, patience)
		hasMoved := s.at.LSN != s.flushed && time.Since(s.flushedAt) >= statusInterval
		if err == nil && (len(s.events.Records)+len(s.lookups) > 0 || s.sync.HasChanges() || hasMoved) {
			err = s.sendBatch(ctx)
		}
		if err != nil || !isBusy || time.Now().After(end) {
			return err
		}
	}
}

// receiveBatch reports whether a message of pgoutput has arrived in time.
func (s *syncer) receiveBatch(ctx context.Context, patience time.Duration) (isBusy bool, err error) {
	const keepaliveBytes, headerBytes = 18, 25
	if len(s.events.Records) == 0 {
		s.events.Bytes = 0
	}
	for s.wait(patience); err == nil && !(isBusy && s.events.IsFull()); {
		var received pgproto3.BackendMessage
		received, err = s.session.conn.ReceiveMessage(context.Background())
		switch m := received.(type) {
		case *pgproto3.CopyData:
			s.silence = 0
			switch {
			case len(m.Data) > headerBytes && m.Data[0] == 'w':
				if !isBusy {
					s.wait(linger)
				}
				isBusy = true
				err = s.applyOutput(ctx, pglogrepl.LSN(binary.BigEndian.Uint64(m.Data[1:])), m.Data[headerBytes:])
			case len(m.Data) != keepaliveBytes || m.Data[0] != 'k':
				err = errMalformed
			case s.transaction.commit == 0:
				err = s.advance(ctx, pglogrepl.LSN(binary.BigEndian.Uint64(m.Data[1:])))
			}
		case *pgproto3.ErrorResponse:
			err = pgconn.ErrorResponseToPgError(m)
		case *pgproto3.CopyDone, *pgproto3.CommandComplete:
			err = errors.New("the server shuts down")
		case nil:
			s.silence += patience
			if s.silence > silenceMax {
				err = fmt.Errorf("the server has sent nothing for %v", silenceMax)
			} else if pgconn.Timeout(err) {
				return isBusy, nil
			}
		}
	}
	return isBusy, err
}

// applyOutput handles a message of pgoutput.
func (s *syncer) applyOutput(ctx context.Context, lsn pglogrepl.LSN, data []byte) error {
	switch data[0] {
	case 'B', 'O', 'C':
		return s.apply(ctx, lsn, data)
	case 'R':
		parsed, err := pglogrepl.Parse(data)
		described, ok := parsed.(*pglogrepl.RelationMessage)
		if err != nil || !ok {
			return errMalformed
		}
		s.bindings[described.RelationID] = &binding{described: described}
	case 'I', 'U', 'D', 'T':
		if isPast, err := s.proveChange(ctx); isPast || err != nil {
			return err
		}
		t := &s.transaction
		t.changes++
		if t.changes <= t.skip {
			return nil
		}
		if t.changes == 1 {
			s.at.Sync.Unseen = append(s.at.Sync.Unseen, t.id)
		}
		s.notePlace()
		m := message{rest: s.events.Keep(data[1:])}
		if data[0] == 'T' {
			return s.applyTruncate(&m)
		}
		return s.applyRows(ctx, lsn, data[0], &m)
	}
	return nil
}

// receiverOf returns the table whose generation needs the transaction's changes to an OID, or nil.
func (s *syncer) receiverOf(oid uint32) *followed {
	if f := s.byStore[oid]; f != nil && f.TakesEvents() && !f.border.IsOvertaken && f.facts.needs(&s.transaction, oid) {
		return f
	}
	return nil
}

func (s *syncer) applyTruncate(m *message) error {
	count := m.number(4)
	for m.bytes(1); count > 0 && !m.isShort; count-- {
		if f := s.receiverOf(uint32(m.number(4))); f != nil {
			s.sync.Outdate(f.SyncedTable, "it was truncated")
		}
	}
	if m.isShort {
		return errMalformed
	}
	return nil
}

// bind returns the table that takes a change, or nil. pgoutput describes a table again after any
// DDL, so the catalog is verified before the first change of each description.
func (s *syncer) bind(ctx context.Context, b *binding) (*followed, error) {
	f := s.receiverOf(b.described.RelationID)
	if f == nil || b.table == f.table {
		return f, nil
	}
	if !f.verified.has(s.transaction.id) {
		if err := s.awaitVisible(ctx); err != nil {
			return nil, err
		}
		if err := s.verify(ctx, f); err != nil || s.receiverOf(b.described.RelationID) != f {
			return nil, err
		}
	}
	places, isCertain := f.facts.matchColumns(b.described.Columns, s.transaction.commit)
	if !isCertain {
		s.sync.Outdate(f.SyncedTable, "it was written while it had other columns")
		return nil, nil
	}
	*b = binding{described: b.described, table: f.table, needsLookup: f.facts.Key.IsDeferred && f.table.Key != nil}
	for i, c := range f.table.columns {
		place, fill := places[c.number-1], nullCell
		if place < 0 && slices.Contains(f.table.Fields, i) {
			var isUniform bool
			fill, isUniform = f.entry.fill(c.Name)
			b.needsLookup = b.needsLookup || c.isGenerated || !isUniform
		}
		b.places = append(b.places, place)
		b.fills = append(b.fills, fill)
	}
	b.hasOldKey = f.table.Key != nil &&
		!slices.ContainsFunc(f.table.Key, func(i int) bool { return !b.isIdentity(b.places[i]) })
	return f, nil
}

// readImages returns the rows of a change in the columns of the generation. Either can be nil.
func (s *syncer) readImages(b *binding, m *message) (before, after []cell, err error) {
	for m.rest != "" {
		isNew := m.number(1) == 'N'
		s.row = m.row(s.row)
		if m.isShort || len(s.row) != len(b.described.Columns) {
			return nil, nil, errMalformed
		}
		var image []cell
		if isNew {
			s.newRow = append(s.newRow[:0], b.fills...)
			image, after = s.newRow, s.newRow
		} else {
			s.oldRow = append(s.oldRow[:0], b.fills...)
			image, before = s.oldRow, s.oldRow
		}
		for i, place := range b.places {
			if place >= 0 {
				image[i] = s.row[place]
			}
		}
	}
	for i := range min(len(before), len(after)) {
		if after[i].Kind == core.UnchangedCell && b.isIdentity(b.places[i]) {
			after[i] = before[i]
		}
	}
	return before, after, nil
}

// applyRows handles a message of the kind I, U or D.
func (s *syncer) applyRows(ctx context.Context, lsn pglogrepl.LSN, kind byte, m *message) error {
	b := s.bindings[uint32(m.number(4))]
	if b == nil {
		return errMalformed
	}
	f, err := s.bind(ctx, b)
	if f == nil {
		return err
	}
	before, after, err := s.readImages(b, m)
	if err != nil {
		return err
	}
	t := f.table
	needsLookup := b.needsLookup || (after != nil && t.lacksValues(after))
	switch {
	case kind != 'I' && !b.hasOldKey, t.Key == nil && needsLookup:
		s.outdateKeyless(f)
	case t.lacksKey(before) || t.lacksKey(after):
		s.sync.Outdate(f.SyncedTable, "a change has lacked a part of the key")
	default:
		if kind == 'U' && before == nil { // the key is unchanged
			before = after
		}
		return s.addChange(ctx, f, before, after, needsLookup, s.sourceAt(t, lsn))
	}
	return nil
}

func (t *table) lacksKey(row []cell) bool {
	return row != nil && slices.ContainsFunc(t.Key, func(i int) bool { return row[i].Kind != core.TextCell })
}

// addChange leaves out the old row of an update, which no target needs.
func (s *syncer) addChange(ctx context.Context, f *followed, before, after []cell, needsLookup bool,
	source *connect.Struct) (err error) {
	t := &f.table.Table
	isRemoved := before != nil && (after == nil || core.Differ(t.Key, before, after))
	if isRemoved {
		err = s.events.AddDelete(ctx, s.task, t, before, source)
		if f.facts.Key.IsDeferred { // another row may have taken the key already
			s.planLookup(f, before)
		}
	}
	switch {
	case after == nil:
	case needsLookup:
		s.planLookup(f, after)
	case before == nil || isRemoved:
		s.events.Add(t, "c", nil, after, source)
	default:
		s.events.Add(t, "u", nil, after, source)
	}
	return err
}
