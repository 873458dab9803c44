package synced

import (
	"encoding/json"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// These names are stored formats.
const (
	// recordProperty has a [record], and shapeProperty has the shape of its state.
	recordProperty, shapeProperty = "troupe.sync", "troupe.sync.shape"
	// asideBranch has the unpublished generation.
	asideBranch = "troupe_sync_next"
	// fileOwner stands for the connector in the names of files, so a renamed sink still collects them.
	fileOwner = tablesync.SettingName
)

// record ties a state to the rows that it stands for. A new table's record has only a topic.
type record struct {
	State tablesync.State `json:"state"`
	// UUID distinguishes the copy from a table that was created with the copy's properties.
	UUID string `json:"uuid,omitempty"`
	// Commit is the snapshot that has stored the state.
	Commit int64 `json:"commit,omitempty"`
	// Snapshot is the latest snapshot that is known to have the same rows, and Schema is its schema.
	Snapshot int64 `json:"snapshot,omitempty"`
	Schema   int   `json:"schema"`
}

// readRecord reports whether a sync has created the table.
func readRecord(m *spec.Metadata) (r record, isCopy bool) {
	if json.Unmarshal([]byte(m.Properties[recordProperty]), &r) != nil || r.State.Topic == "" {
		return record{}, false
	}
	return r, r.UUID == "" || r.UUID == m.UUID
}

// properties leaves out the shape, which is long and seldom changes.
func (r record) properties() map[string]string {
	r.State.Shape = nil
	return map[string]string{recordProperty: toJSON(r)}
}

func toJSON(value any) string {
	encoded, _ := json.Marshal(value) // plain values
	return string(encoded)
}

// branchOf returns the argument of [table.Table.StepAside] for a state's rows.
func branchOf(s tablesync.State) string {
	if s.Stage == tablesync.Published {
		return ""
	}
	return asideBranch
}

// checkRows returns a [tablesync.Mismatch] unless a table provably has the record's rows.
func (r record) checkRows(t *table.Table) error {
	m := t.Metadata()
	own := m.SchemaByID(r.Schema)
	if own == nil || (own != m.Schema() && !withoutComments(own).Equal(withoutComments(m.Schema()))) {
		return tablesync.Mismatch("another program has changed the columns of its copy")
	}
	for _, s := range table.Ancestors(m, m.Head(t.Branch())) {
		// Other programs would compact the unpublished generation with the published columns.
		keepsRows := s.Summary["operation"] == "replace" && (!t.IsAside() || t.IsOwn(s.ManifestList))
		if s.ID == r.Snapshot || (keepsRows && s.ParentID == r.Snapshot) {
			return nil
		}
		if !keepsRows {
			break
		}
	}
	return tablesync.Mismatch("another program has written to its copy, or has rolled it back")
}

// assertBranches fences other tasks, since each state comes with a snapshot on either branch.
// [table.Table.Commit] asserts the table's own branch.
func assertBranches(t *table.Table) []spec.Requirement {
	m := t.Metadata()
	if t.IsAside() {
		return []spec.Requirement{spec.AssertRef(spec.MainBranch, m.Refs[spec.MainBranch].SnapshotID)}
	}
	return []spec.Requirement{spec.AssertRef(asideBranch, m.Refs[asideBranch].SnapshotID),
		spec.AssertCurrentSchema(m.CurrentSchemaID)}
}
