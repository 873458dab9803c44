package table

import (
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/iceberg/spec"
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
	for _, s := range line {
		if s.ID == id || s.ParentID == id {
			return false
		}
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
