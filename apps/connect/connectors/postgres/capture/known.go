package capture

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
)

// known is what the offset keeps of a table, since the catalog can lose it.
type known struct {
	// Name is the one whose topic gets its events. Only [tableState.moveTopic] follows a rename.
	Name string `json:"name"`
	// Key has the columns of the primary key under REPLICA IDENTITY FULL, where the stream lacks
	// it.
	Key        []string `json:"key,omitempty"`
	IsDeferred bool     `json:"deferrable,omitempty"`
	// Files has those of a partitioned table's partitions.
	Files []uint32 `json:"files,omitempty"`
	// Links is a hash of how they were attached; 0 if that is unknown.
	Links uint32 `json:"links,omitempty"`
	// Since is the oldest transaction that was running before Files were listed; 0 if that is
	// unknown. It moves with each listing, which alone is no reason to store an offset.
	Since uint32 `json:"since,omitempty"`
}

// know returns what the offset keeps of a table in a listing.
func (l *listing) know(t *listed) known {
	k := known{Name: t.String(), Key: t.fullKey(), IsDeferred: t.isDeferred(), Files: t.files, Links: t.links}
	if t.files != nil {
		k.Since = l.horizon.oldest
	}
	return k
}

func (k known) equal(other known) bool {
	return k.Name == other.Name && k.IsDeferred == other.IsDeferred &&
		slices.Equal(k.Key, other.Key) && slices.Equal(k.Files, other.Files) && k.Links == other.Links
}

// remember brings the position up to the latest listing, and reports whether that has changed it.
func (s *tableState) remember() bool {
	s.compareLayouts()
	l := s.compared
	if l == s.remembered {
		return false
	}
	s.remembered = l
	s.admit(l)
	all := map[uint32]known{}
	for oid, k := range s.at.Known {
		if s.hasRows(oid) || s.at.IsSnapshot {
			all[oid] = k
		}
	}
	for oid, t := range l.captured {
		old, isKnown := all[oid]
		if t.unsentKey != "" && !slices.Contains(s.at.Stale, t.String()+" ("+unsentCause+")") {
			s.noteStale(t.String(), unsentCause)
		}
		if isKnown && s.hasRows(oid) {
			s.compareParts(old, t, l.recall)
		}
		next := l.know(t)
		next.Name = cmp.Or(old.Name, next.Name)
		all[oid] = next
	}
	isSame := maps.EqualFunc(all, s.at.Known, known.equal) && maps.Equal(l.recall.excluded, s.at.Excluded)
	s.at.Excluded = l.recall.excluded
	s.at.Known = all
	return !isSame || s.failure != nil
}

// hasRows reports whether any of a table has been read.
func (s *tableState) hasRows(oid uint32) bool {
	_, isRead := s.read[oid]
	return isRead || (s.at.ReadUpTo != nil && s.at.ReadUpTo.Table == oid)
}

func (p *position) knownName(oid uint32) string {
	return cmp.Or(p.Known[oid].Name, fmt.Sprint("the table with the OID ", oid))
}

// warnLeft notes that the topic of a table does not continue in a listing.
func (s *tableState) warnLeft(oid uint32, old membership, l *listing) {
	name := s.at.knownName(oid)
	// A new version of a publication seldom hides a delete, so it alone does not empty copies.
	t := l.captured[oid]
	if t == nil || !t.hasKey() || !continues(old, t) || !s.at.Published.isRevised(t.publication, l.published) {
		s.at.Former = withFormer(s.at.Former, formerTable{oid, name}, l)
	}
	switch t := l.all[oid]; {
	case t == nil:
		s.warnStale(name, droppedCause(name, l))
	case l.captured[oid] == nil:
		s.warnStale(name, withRepeats("left the capture", t))
	default:
		s.warnStale(name, "read again after a gap")
	}
}

func droppedCause(name string, l *listing) string {
	for _, successor := range l.captured {
		if !successor.hasKey() && successor.String() == name {
			return "replaced; it has no key, so its copies have the rows of both tables"
		}
	}
	return "dropped"
}

// withRepeats adds to a cause what it means for a table without a key.
func withRepeats(cause string, t *listed) string {
	if t.hasKey() {
		return cause
	}
	return cause + "; it has no key, so empty its copies before its topic gets the rows again"
}

// warnInsertsOnly notes that a table's updates are published from now on, and that it is not read
// again.
func (s *tableState) warnInsertsOnly(old membership, t *listed) {
	if old < 0 && t.membership > 0 {
		s.warnStale(t.String(), "updates and deletes have no events from before the connector saw its replica identity")
	}
}

// warnStale notes that a table's topic may lack deletes.
func (s *tableState) warnStale(table, cause string) {
	s.at.Notes.Warn(s.task, core.Note{Detail: tablestatus.MissingDeletes, Table: table, Cause: cause})
}

func (s *tableState) noteStale(table, cause string) {
	s.at.Notes.Add(s.task, core.Note{Detail: tablestatus.MissingDeletes, Table: table, Cause: cause})
}

// reportNotes puts the position's lists of tables in the status.
func (s *tableState) reportNotes() {
	s.at.Notes.Report(s.task)
	core.ReportNotes(s.task, "failed signals", s.at.Rejected, "")
}

// reportFindings reports those of a table that still exists.
func (s *tableState) reportFindings(t *table) {
	if s.listing.Load().all[t.oid] != nil {
		s.found.Report(s.task, &t.Table)
	}
}
