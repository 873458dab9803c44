package capture

import (
	"slices"
	"strings"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgtype"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// syncFacts is the stored proof that a generation still stands for its table.
type syncFacts struct {
	OID uint32 `json:"oid"`
	// Columns keeps the name and type of each column that was dropped within the generation.
	Columns []catalogColumn `json:"columns"`
	Key     syncKey         `json:"key,omitzero"`
	// Parts has the table and its partitions.
	Parts map[uint32]joinedPart `json:"parts"`
	// Masks is a hash of what the masked values depend on.
	Masks uint32   `json:"masks,omitempty"`
	Base  syncBase `json:"base"`
}

// joinedPart is a part whose commits count from a place in the log on. It was empty there.
type joinedPart struct {
	syncPart
	Since pglogrepl.LSN `json:"since,omitempty"`
}

// syncBase is the snapshot in which a generation has begun.
type syncBase struct {
	Next    uint32   `json:"next"`
	Running []uint32 `json:"running,omitempty"`
	// End is after all its commits. Transaction IDs wrap around, so they count only up to there.
	End pglogrepl.LSN `json:"end"`
}

func (o *options) factsOf(t *catalogTable, protected exclusions) syncFacts {
	f := syncFacts{OID: t.OID, Columns: slices.Clone(t.Columns), Key: t.Key, Parts: map[uint32]joinedPart{}}
	for _, p := range t.tree() {
		f.Parts[p.OID] = joinedPart{syncPart: p.syncPart}
	}
	for i, c := range t.Columns {
		f.Columns[i].Missing = ""
		f.Columns[i].Cast = ""
		if e, has := protected[i+1]; has && !o.Columns.Exclude.Match(e.String()) {
			f.Masks = checksum(f.Masks, i, c.Modifier, o.Below("column.mask."), o.Below("column.truncate."))
		}
	}
	return f
}

// needs reports whether the generation needs a transaction's changes to one of its parts.
func (f *syncFacts) needs(t *transaction, oid uint32) bool {
	p, isKnown := f.Parts[oid]
	base := horizon{next: f.Base.Next, running: f.Base.Running}
	return isKnown && t.commit >= p.Since && (t.commit >= f.Base.End || !base.has(t.id))
}

// continueFrom carries the history of old facts over, and returns the harmful changes since. They
// all lie before a place in the log. The caller judges the contents of new columns and partitions.
func (f *syncFacts) continueFrom(old syncFacts, end pglogrepl.LSN) (changes []core.Change) {
	if f.OID != old.OID || len(f.Columns) < len(old.Columns) {
		return []core.Change{core.RowsRemoved.Because("another table has taken its name")}
	}
	f.Base = old.Base
	for i := range f.Columns {
		c := &f.Columns[i]
		if i < len(old.Columns) {
			changes = append(changes, c.continueFrom(old.Columns[i], end))
			continue
		}
		c.Added = end
		c.Altered = end
		if c.IsDropped {
			changes = append(changes, core.ColumnReplaced.Because("a column was added and dropped again"))
		} else if columnNamed(old.Columns, c.Name) >= 0 {
			changes = append(changes, core.ColumnReplaced.OfColumn(c.Name))
		}
	}
	if cause := f.continueParts(old, end); cause != "" {
		changes = append(changes, core.RowsRemoved.Because(cause))
	}
	if f.Key.replaces(old.Key.keyIndex) || f.Key.IsDeferred != old.Key.IsDeferred {
		changes = append(changes, core.KeyChanged.Because("its key was replaced"))
	}
	if f.Masks != old.Masks {
		changes = append(changes, core.ValuesChanged.Because("its masks have changed"))
	}
	return changes
}

// continueParts returns why the old parts may have other rows than their changes show, or "".
func (f *syncFacts) continueParts(old syncFacts, end pglogrepl.LSN) string {
	for oid, p := range f.Parts {
		f.Parts[oid] = joinedPart{p.syncPart, end}
	}
	for oid, was := range old.Parts {
		switch now, exists := f.Parts[oid]; {
		case !exists || now.Link != was.Link:
			return "a partition was detached or dropped"
		case now.File != was.File:
			return "it was rewritten or truncated"
		case now.Member != was.Member:
			return "it has left the publication"
		}
		f.Parts[oid] = was
	}
	return ""
}

func (c *catalogColumn) continueFrom(old catalogColumn, end pglogrepl.LSN) core.Change {
	c.Added = old.Added
	c.Altered = old.Altered
	if c.Version != old.Version {
		c.Altered = end
	}
	switch {
	case c.IsDropped:
		c.Name = old.Name
		c.Type = old.Type
	case c.Name != old.Name || old.IsDropped:
		return core.ColumnRenamed.OfColumn(c.Name)
	case !isSameType(c.Type, old.Type) || c.Fields != old.Fields || c.Generated != old.Generated:
		return core.ValuesChanged.Because(c.Name + " has another type")
	case c.Generated == "v" && c.Version != old.Version: // its values change without a rewrite
		return core.ValuesChanged.Because(c.Name + " is virtual, and was altered")
	case !strings.HasPrefix(c.Labels, old.Labels):
		return core.ValuesChanged.Because(c.Name + " has a renamed label")
	}
	return core.ColumnKept.OfColumn(c.Name)
}

func isSameType(a, b uint32) bool {
	return a == b || (min(a, b) == pgtype.TextOID && max(a, b) == pgtype.VarcharOID)
}

// matchColumns returns each column's place in the changes of a commit, or -1. It fails unless that
// is certain. The stream has only names, and a column that was altered after the commit may have
// had any name then.
func (f *syncFacts) matchColumns(sent []*pglogrepl.RelationMessageColumn, commit pglogrepl.LSN) ([]int, bool) {
	places, matched := make([]int, len(f.Columns)), 0
	var neighbors []int // the altered columns since the last column with a certain name
	for i, c := range f.Columns {
		isAltered := commit < c.Altered
		places[i] = slices.IndexFunc(sent, func(s *pglogrepl.RelationMessageColumn) bool {
			return s.Name == c.Name && isSameType(s.DataType, c.Type)
		})
		isSent := places[i] >= 0
		if (c.IsDropped && !isAltered) || (c.Generated != "" && !isSent) {
			continue
		}
		isMissing := !isSent && !c.IsDropped && commit >= c.Added
		isMoved := isSent && isAltered && places[i] != matched
		if isMissing || isMoved {
			return nil, false
		}
		if isSent {
			matched++
		}
		if !isAltered {
			neighbors = nil
			continue
		}
		if !c.IsDropped && commit < c.Added && slices.ContainsFunc(neighbors, func(n int) bool {
			return f.Columns[n].IsDropped && f.Columns[n].Length == c.Length && (places[n] >= 0) != isSent
		}) {
			return nil, false
		}
		neighbors = append(neighbors, i)
	}
	return places, matched == len(sent)
}
