package capture

import (
	"cmp"
	"slices"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// A topic can lack changes if its table joins the capture late, or is not published for a while.
// The table is then read, after a truncate if its topic has rows that may be gone. An outbox would
// repeat its events, so it is read at most once, and only if snapshot.mode applies to it. The same
// goes for all tables with snapshot.after.gaps=false. Their gaps are reported.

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

func (o *options) readsOnce(table string) bool {
	if o.Has(gapsSetting) {
		return !o.Bool(gapsSetting)
	}
	return o.IsOutbox(table)
}

// admit decides on the captured tables that are unread. Each is streamed from now on, or is left
// for a snapshot, or both.
func (s *tableState) admit(l *listing) {
	for oid, t := range l.captured {
		if s.hasRows(oid) {
			continue
		}
		readsOnce := s.options.readsOnce(t.String())
		isStreamed, missed := s.admission(t, readsOnce)
		if t.isWhole {
			missed = ""
		}
		needsReading := isStreamed && !readsOnce && (missed != "" || s.isSuccessor(t))
		if needsReading && !t.hasKey() {
			continue // its streamed rows would repeat
		}
		if isStreamed {
			s.setRead(oid, t.membership)
		}
		if s.isNewTable(oid) && s.publication.hasAllInserts && t.isComparable(s.options) && !t.isWhole {
			// An attached partition, or SET LOGGED, brings rows without inserts.
			s.at.setEarly(oid, &earlyTable{Differs: t.File != oid})
		}
		if needsReading {
			s.repair(t, missed)
		} else if missed != "" && (readsOnce || s.options.wantsFirstChanges()) {
			s.warnMissed(t.String(), missed)
		}
	}
	s.noteNewest(l.newest())
}

// admission reports whether an unread table is streamed at once, and what its topic then lacks.
func (s *tableState) admission(t *listed, readsOnce bool) (isStreamed bool, missed string) {
	p, isNew := s.publication, s.isNewTable(t.OID)
	_, isKnown := s.at.Known[t.OID]
	switch {
	case isNew && p.isAllTables:
		return true, ""
	case isNew && p.hasAllInserts && !t.storesRows() && (t.isComparable(s.options) || t.isInsertsOnly):
		return true, "the rows of any partition that was gone before the connector saw the new table"
	case isNew && p.hasAllInserts && !t.storesRows():
		return true, earlyChanges + ", and the rows of any partition that was gone by then"
	case isNew && p.hasAllInserts && (t.isComparable(s.options) || !t.publishesUpdates()):
		return true, ""
	case isNew && p.hasAllInserts:
		return true, earlyChanges
	case isNew && (t.membership == 0 || !s.options.extends(p)):
		return true, "any changes from before the new table was published"
	case readsOnce && !s.options.isSnapshotted(t):
		return true, "any changes from before it joined the capture, since snapshot.mode does not read it"
	case isKnown && s.at.IsSnapshot:
		return false, ""
	case readsOnce && s.wasCaptured(t):
		return true, "any changes from before it returned to the capture, or took another table's place"
	case isKnown || s.firstTables[t.OID] != nil:
		return false, ""
	}
	return false, "it has joined the capture late, so its snapshot lacks any rows that were deleted by then"
}

// repair has a streamed table read, since its topic lacks changes.
func (s *tableState) repair(t *listed, missed string) {
	switch {
	case s.options.readsOnce(t.String()):
		s.warnMissed(t.String(), missed)
	case t.hasKey():
		l := s.at.Layouts[t.OID]
		l.IsAltered = true
		l.IsPartial = true
		s.setLayout(t.OID, l)
	default:
		s.stop(s.options.Losses.Check(connect.Loss{Table: t.String(),
			Cause: "its topic lacks " + missed + ", and it has no key by which to read it again"}))
		s.warnMissed(t.String(), missed)
	}
}

// takeTruncate reports whether the reading of a table begins with a truncate, since its topic has
// rows that may be gone. The table must be locked, or another could take its name first.
func (s *tableState) takeTruncate(t *listed) bool {
	l := s.at.Layouts[t.OID]
	if _, isRead := s.read[t.OID]; (isRead && !l.IsReading) || s.at.ReadUpTo != nil {
		return false
	}
	if !s.refill(t) && !l.BeginsWithTruncate {
		return false
	}
	l.BeginsWithTruncate = false
	l.IsPartial = l.IsReading
	s.setLayout(t.OID, l)
	return true
}

// refill forgets the former tables of a name, and reports whether a truncate can remove their rows.
// If not, "missing deletes" has named them.
func (s *tableState) refill(t *listed) bool {
	name := t.String()
	isEarlier := func(f formerTable) bool { return f.Name == name }
	if !slices.ContainsFunc(s.at.Former, isEarlier) || s.options.readsOnce(name) {
		return false
	}
	s.at.Former = slices.DeleteFunc(slices.Clone(s.at.Former), isEarlier)
	truncates, err := s.options.JudgeGap(core.Migration{Table: name, HasKey: t.hasKey(),
		IsCompacted: s.hasCompactedTopic(t)})
	s.stop(err)
	return truncates
}

func (s *tableState) hasCompactedTopic(t *listed) bool {
	isCompacted, err := s.isCompacted(s.options.TopicName(s.options.Prefix, t.Schema, t.Name))
	s.stop(err)
	return isCompacted
}

// stop keeps the first failure. It ignores nil.
func (s *tableState) stop(err error) { s.failure = cmp.Or(s.failure, err) }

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

// passGaps reports the tables that are read once and whose changes may have gone unpublished. They
// continue without a snapshot.
func (s *tableState) passGaps(l *listing) {
	const unpublished = "only if the publication has left out changes when it was altered"
	pass := func(old membership, t *listed) {
		if !t.isWhole {
			s.warnInsertsOnly(old, t)
		}
		note := core.Note{Detail: tablestatus.MissingChanges, Table: t.String(), Cause: unpublished}
		if (s.isInterrupted(t, l) || (!continues(old, t) && (old < 0) == (t.membership < 0))) && !s.at.Notes.Has(note) {
			s.at.Notes.Warn(s.task, note)
		}
	}
	awaitsReading := false
	for oid, t := range l.captured {
		old, isRead := s.read[oid]
		isPartlyRead := s.at.ReadUpTo != nil && s.at.ReadUpTo.Table == oid
		if !isPartlyRead && (!isRead || (old == t.membership && !s.isInterrupted(t, l))) {
			continue
		}
		if !s.options.readsOnce(t.String()) {
			awaitsReading = awaitsReading || s.isInterrupted(t, l)
			continue
		}
		if isRead {
			pass(old, t)
			s.setRead(oid, t.membership)
		}
		if isPartlyRead {
			pass(s.at.ReadUpTo.Membership, t)
			s.at.ReadUpTo.Membership = t.membership
		}
	}
	if !awaitsReading {
		s.at.Published = l.published
	}
}

// warnMissed notes that a table's topic may lack changes.
func (s *tableState) warnMissed(table, which string) {
	s.at.Notes.Warn(s.task, core.Note{Detail: tablestatus.MissingChanges, Table: table, Cause: which})
}
