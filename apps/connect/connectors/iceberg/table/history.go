package table

import (
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

// Ancestors returns a snapshot and those before it, the newest first, until one has expired.
func Ancestors(m *spec.Metadata, head *spec.Snapshot) (all []*spec.Snapshot) {
	byID := make(map[int64]*spec.Snapshot, len(m.Snapshots))
	for _, s := range m.Snapshots {
		byID[s.ID] = s
	}
	for s := head; s != nil; s = byID[s.ParentID] {
		all = append(all, s)
		delete(byID, s.ID) // damaged metadata can have a cycle
	}
	return all
}

// IsUndone reports whether a snapshot is proven to be no ancestor of a head, as after a rollback.
// A missing parent is no proof, since some catalogs remove it when it expires.
func IsUndone(m *spec.Metadata, head *spec.Snapshot, id, sequenceNumber int64) bool {
	line := Ancestors(m, head)
	if len(line) == 0 {
		return true
	}
	if Descends(m, head, id) {
		return false
	}
	oldest, own := line[len(line)-1], m.Snapshot(id)
	if oldest.SequenceNumber < sequenceNumber {
		return true
	}
	// Its parent is an earlier one.
	if oldest.SequenceNumber == sequenceNumber+1 && oldest.ParentID != 0 {
		return true
	}
	// A tag keeps a snapshot while later ones expire.
	for _, ref := range m.Refs {
		if ref.SnapshotID == id {
			return false
		}
	}
	return own != nil && (oldest.ParentID == 0 || slices.Contains(Ancestors(m, own), oldest))
}

// Descends reports whether a snapshot is known to be a head or one of its ancestors.
func Descends(m *spec.Metadata, head *spec.Snapshot, id int64) bool {
	return id != 0 &&
		slices.ContainsFunc(Ancestors(m, head), func(s *spec.Snapshot) bool { return s.ID == id || s.ParentID == id })
}

// SharesFirst reports whether a line of ancestors reaches the table's very first snapshot, and
// another snapshot descends from that too.
func SharesFirst(m *spec.Metadata, line []*spec.Snapshot, id int64) bool {
	if len(line) == 0 {
		return false
	}
	oldest := line[len(line)-1]
	return oldest.ParentID == 0 && oldest.SequenceNumber <= 1 && Descends(m, m.Snapshot(id), oldest.ID)
}
