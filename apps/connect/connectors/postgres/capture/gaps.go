package capture

import (
	"slices"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
)

// A topic can lack changes if its table joins the capture late, or is not published for a while.
// With snapshot.after.gaps, the table is then read. Without it, a table is read at most once, and
// only if snapshot.mode applies to it, since an outbox would repeat its events. Gaps are reported.

const gapsSetting = "snapshot.after.gaps"

const earlyChanges = "any updates and deletes from before the connector saw the new table"

// formerTable is a table with the name under which it was captured.
type formerTable struct {
	OID  uint32 `json:"oid"`
	Name string `json:"name"`
}

// withFormer returns a new list with one more table. It keeps only the latest that are dropped.
func withFormer(old []formerTable, added formerTable, l *listing) (all []formerTable) {
	const droppedMax = 50
	for i, f := range old {
		if f != added && (l.all[f.OID] != nil || len(old)-i < droppedMax) {
			all = append(all, f)
		}
	}
	return append(all, added)
}

// chooseGapRule sets readsOnce, and notes its default in the position.
func (s *tableState) chooseGapRule() {
	s.readsOnce = !s.options.Bool(gapsSetting)
	if !s.options.Has(gapsSetting) {
		s.at.ReadsOnce = s.readsOnce
	} else if s.at.Tables == nil {
		s.at.ReadsOnce = s.options.behavior.reportsGaps
	}
}

// admit decides on the captured tables that are unread. Each is streamed from now on, or is left
// for a snapshot.
func (s *tableState) admit(l *listing) {
	for oid, t := range l.captured {
		if s.hasRows(oid) {
			continue
		}
		isStreamed, missed := s.admission(t)
		if isStreamed {
			s.setRead(oid, t.membership)
		}
		if s.isNewTable(oid) && s.publication.hasAllInserts && t.isComparable(s.options) && !t.isWhole {
			// An attached partition, or SET LOGGED, brings rows without inserts.
			s.at.setEarly(oid, &earlyTable{Differs: t.File != oid})
		}
		if missed != "" && !t.isWhole && (s.options.behavior.reportsGaps || s.readsOnce) {
			s.warnMissed(t.String(), missed)
		}
	}
	s.noteNewest(l.newest())
}

// admission reports whether an unread table goes without a snapshot, and what its topic then lacks.
func (s *tableState) admission(t *listed) (isStreamed bool, missed string) {
	p, isNew := s.publication, s.isNewTable(t.OID)
	_, isKnown := s.at.Known[t.OID]
	switch {
	case isNew && p.isAllTables:
		return true, ""
	case isNew && p.hasAllInserts && !t.storesRows() && t.isComparable(s.options):
		return true, "the rows of any partition that was gone before the connector saw the new table"
	case isNew && p.hasAllInserts && !t.storesRows():
		return true, earlyChanges + ", and the rows of any partition that was gone by then"
	case isNew && p.hasAllInserts && (t.isComparable(s.options) || !t.isIdentified ||
		(s.options.Skips("u") && s.options.Skips("d"))):
		return true, ""
	case isNew && p.hasAllInserts:
		return true, earlyChanges
	case isNew && (t.membership == 0 || !s.options.extends(p)):
		return true, "any changes from before the new table was published"
	case s.readsOnce && !s.options.isSnapshotted(t):
		return true, "any changes from before it joined the capture, since snapshot.mode does not read it"
	case isKnown && s.at.IsSnapshot:
		return false, ""
	case s.readsOnce && s.wasCaptured(t):
		return true, "any changes from before it returned to the capture, or took another table's place"
	case s.readsOnce && !s.rereadsAll && !s.at.IsSnapshot && slices.Contains(s.at.Added, t.OID):
		return true, "its rows from before it was added to the lists; " + gapsSetting + "=true reads tables added later"
	case isKnown || s.firstTables[t.OID] != nil:
		return false, ""
	}
	return false, "it has joined the capture late, so its snapshot lacks any rows that were deleted by then"
}

// wasCaptured reports whether topics may have the rows of an unread table: from itself, from its
// partitions or their table, or from a table that it replaces.
func (s *tableState) wasCaptured(t *listed) bool {
	for oid, k := range s.at.Known {
		if s.hasRows(oid) && slices.Contains(k.Files, t.File) {
			return true
		}
	}
	return s.isSuccessor(t) || slices.ContainsFunc(t.parts, func(p *catalogTable) bool { return s.hasRows(p.OID) }) ||
		slices.ContainsFunc(s.at.Former, func(f formerTable) bool { return f.OID == t.OID })
}

// isSuccessor reports whether another table has been captured under a table's name.
func (s *tableState) isSuccessor(t *listed) bool {
	name := t.String()
	for oid, k := range s.at.Known {
		if oid != t.OID && k.Name == name && s.hasRows(oid) {
			return true
		}
	}
	return slices.ContainsFunc(s.at.Former, func(f formerTable) bool { return f.OID != t.OID && f.Name == name })
}

// passGaps reports the tables whose changes may have gone unpublished, and has them continue
// without a snapshot.
func (s *tableState) passGaps(l *listing) {
	const unpublished = "only if the publication has left out changes when it was altered"
	if !s.readsOnce {
		// In edition 0.4, too, a publication's options do not override no_data.
		if s.options.behavior.reportsGaps && !s.options.Has(gapsSetting) && !s.options.ReadsRows() {
			for _, t := range l.captured {
				if s.at.Published.isRevised(t.publication, l.published) {
					s.warnMissed(t.String(), unpublished)
				}
			}
			s.at.Published.Revisions = l.published.Revisions
		}
		return
	}
	pass := func(old membership, t *listed) {
		if !t.isWhole {
			s.warnInsertsOnly(old, t)
		}
		if s.isInterrupted(t, l) || (!continues(old, t) && (old < 0) == (t.membership < 0)) {
			s.warnMissed(t.String(), unpublished)
		}
	}
	for oid, t := range l.captured {
		if old, isRead := s.read[oid]; isRead && (old != t.membership || s.isInterrupted(t, l)) {
			pass(old, t)
			s.setRead(oid, t.membership)
		}
		if b := s.at.ReadUpTo; b != nil && b.Table == oid {
			pass(b.Membership, t)
			b.Membership = t.membership
		}
	}
	s.at.Published = l.published
}

// warnMissed notes that a table's topic may lack changes.
func (s *tableState) warnMissed(table, which string) {
	s.at.Notes.Warn(s.task, core.Note{Detail: tablestatus.MissingChanges, Table: table, Cause: which})
}
