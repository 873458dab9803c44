package capture

import (
	"slices"
	"unicode/utf8"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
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

// rowChange is a change in the columns of its table's generation. It is valid until the next.
type rowChange struct {
	// table is nil if no generation takes the change.
	table *followed
	// before has the old key, and is nil for an insert. after is nil for a delete.
	before, after []cell
	// needsLookup is set if the new row must be read from the table.
	needsLookup bool
}

func (g *generations) noteDescription(d description) {
	g.bindings[d.RelationID] = &binding{described: d.RelationMessage}
}

// takerOf returns the table whose generation needs a transaction's changes to an OID, or nil.
func (g *generations) takerOf(t *transaction, oid uint32) *followed {
	if f := g.byStore[oid]; f != nil && f.TakesEvents() && !f.border.IsOvertaken && f.facts.needs(t, oid) {
		return f
	}
	return nil
}

// unverified returns the table that must be compared with the catalog before a change is judged, or
// nil. pgoutput describes a table again after any DDL, so that is needed once for each description.
func (g *generations) unverified(t *transaction, c *change) *followed {
	f := g.takerOf(t, c.table)
	if f == nil || g.bindings[c.table].table == f.table || f.verified.has(t.id) {
		return nil
	}
	return f
}

// judgeChange returns the rows that a generation takes, or ends a generation that cannot take them.
func (g *generations) judgeChange(t *transaction, c *change) rowChange {
	for _, oid := range c.truncated {
		if f := g.takerOf(t, oid); f != nil {
			g.sync.Outdate(f.SyncedTable, "it was truncated")
		}
	}
	f, b := g.takerOf(t, c.table), g.bindings[c.table]
	if f == nil {
		return rowChange{}
	}
	if b.table != f.table && !b.bind(f, t.commit) {
		g.sync.Outdate(f.SyncedTable, "it was written while it had other columns")
		return rowChange{}
	}
	before, after := b.arrange(c.before, &g.oldRow), b.arrange(c.after, &g.newRow)
	needsLookup := b.needsLookup || (after != nil && f.table.lacksValues(after))
	isGood := utf8.ValidString
	if g.isUntranslated {
		isGood = isASCII
	}
	switch {
	case c.kind != 'I' && !b.hasOldKey, f.table.Key == nil && needsLookup:
		g.outdateKeyless(f)
	case f.table.lacksKey(before) || f.table.lacksKey(after):
		g.sync.Outdate(f.SyncedTable, "a change has lacked a part of the key")
	case f.table.findBadText(before, isGood) >= 0 || f.table.findBadText(after, isGood) >= 0:
		g.sync.Outdate(f.SyncedTable, "a change has had a text that is not UTF-8")
	case c.kind == 'U' && before == nil: // the key is unchanged
		return rowChange{f, after, after, needsLookup}
	default:
		return rowChange{f, before, after, needsLookup}
	}
	return rowChange{}
}

// bind maps the described columns of a commit to a table's, and reports whether that is certain.
func (b *binding) bind(f *followed, commit pglogrepl.LSN) bool {
	places, isCertain := f.facts.matchColumns(b.described.Columns, commit)
	if !isCertain {
		return false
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
	b.hasOldKey = f.table.Key != nil && !slices.ContainsFunc(f.table.Key, func(i int) bool {
		return b.places[i] < 0 || b.described.Columns[b.places[i]].Flags&1 == 0
	})
	return true
}

// arrange puts a row into a buffer in the columns of the generation. It returns nil for nil.
func (b *binding) arrange(row []cell, buffer *[]cell) []cell {
	if row == nil {
		return nil
	}
	*buffer = append((*buffer)[:0], b.fills...)
	for i, place := range b.places {
		if place >= 0 {
			(*buffer)[i] = row[place]
		}
	}
	return *buffer
}

func (t *table) lacksKey(row []cell) bool {
	return row != nil && slices.ContainsFunc(t.Key, func(i int) bool { return row[i].Kind != core.TextCell })
}
