package spec

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Update is a change of metadata, with the JSON of the REST catalog.
type Update struct {
	Action       string            `json:"action"`
	Schema       *Schema           `json:"schema,omitempty"`
	LastColumnID int               `json:"last-column-id,omitempty"`
	SchemaID     *int              `json:"schema-id,omitempty"`
	SchemaIDs    []int             `json:"schema-ids,omitzero"`
	Snapshot     *Snapshot         `json:"snapshot,omitempty"`
	SnapshotIDs  []int64           `json:"snapshot-ids,omitzero"`
	Updates      map[string]string `json:"updates,omitzero"`
	Removals     []string          `json:"removals,omitzero"`
	RefName      string            `json:"ref-name,omitempty"`
	*Ref
}

// AddSchema adds a schema. The catalog chooses its ID.
func AddSchema(s *Schema, lastColumnID int) Update {
	return Update{Action: "add-schema", Schema: s, LastColumnID: lastColumnID}
}

// SetCurrentSchema selects a schema. The id -1 stands for the one that the commit has added.
func SetCurrentSchema(id int) Update { return Update{Action: "set-current-schema", SchemaID: &id} }

// RemoveSchemas removes schemas that nothing uses.
func RemoveSchemas(ids []int) Update { return Update{Action: "remove-schemas", SchemaIDs: ids} }

// AddSnapshot adds a snapshot, which belongs to no branch yet.
func AddSnapshot(s *Snapshot) Update { return Update{Action: "add-snapshot", Snapshot: s} }

// SetRef sets a branch or a tag.
func SetRef(name string, ref Ref) Update {
	return Update{Action: "set-snapshot-ref", RefName: name, Ref: &ref}
}

// SetBranch creates or moves a branch, which keeps its retention.
func (m *Metadata) SetBranch(name string, snapshotID int64) Update {
	ref := m.Refs[name]
	ref.Type = "branch"
	ref.SnapshotID = snapshotID
	return SetRef(name, ref)
}

// RemoveRef removes a branch or a tag.
func RemoveRef(name string) Update { return Update{Action: "remove-snapshot-ref", RefName: name} }

// RemoveSnapshots expires snapshots.
func RemoveSnapshots(ids []int64) Update {
	return Update{Action: "remove-snapshots", SnapshotIDs: append([]int64{}, ids...)}
}

// SetProperties sets some properties.
func SetProperties(properties map[string]string) Update {
	return Update{Action: "set-properties", Updates: copyProperties(properties)}
}

// RemoveProperties removes some properties.
func RemoveProperties(names []string) Update {
	return Update{Action: "remove-properties", Removals: append([]string{}, names...)}
}

func copyProperties(properties map[string]string) map[string]string {
	copied := map[string]string{}
	maps.Copy(copied, properties)
	return copied
}

// Apply returns the next version of a table. previousFile is the location of m.
func (m *Metadata) Apply(updates []Update, previousFile string, nowMS int64) (*Metadata, error) {
	next := *m
	next.LastUpdatedMS = max(nowMS, m.LastUpdatedMS)
	next.Properties = copyProperties(m.Properties)
	next.Snapshots = slices.Clone(m.Snapshots)
	next.Refs = map[string]Ref{}
	maps.Copy(next.Refs, m.Refs)
	addedSchema := -1
	for _, u := range updates {
		var err error
		switch u.Action {
		case "add-schema":
			addedSchema, err = next.addSchema(u)
		case "set-current-schema":
			next.CurrentSchemaID = *u.SchemaID
			if *u.SchemaID == -1 {
				next.CurrentSchemaID = addedSchema
			}
			if next.Schema() == nil {
				err = errors.New("the schema does not exist")
			}
		case "remove-schemas":
			next.Schemas = slices.DeleteFunc(slices.Clone(next.Schemas), func(s *Schema) bool {
				return s.ID != next.CurrentSchemaID && slices.Contains(u.SchemaIDs, s.ID)
			})
		case "add-snapshot":
			err = next.addSnapshot(u.Snapshot)
		case "set-snapshot-ref":
			err = next.setRef(u.RefName, *u.Ref)
		case "remove-snapshot-ref":
			delete(next.Refs, u.RefName)
		case "remove-snapshots":
			err = next.removeSnapshots(u.SnapshotIDs)
		case "set-properties":
			maps.Copy(next.Properties, u.Updates)
		case "remove-properties":
			for _, name := range u.Removals {
				delete(next.Properties, name)
			}
		default:
			err = errors.ErrUnsupported
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", u.Action, err)
		}
	}
	kept, err := NumberProperty(next.Properties, "write.metadata.previous-versions-max", 100)
	if previousFile != "" {
		log := append(slices.Clip(m.MetadataLog), MetadataLogEntry{previousFile, m.LastUpdatedMS})
		next.MetadataLog = log[max(0, int64(len(log))-max(kept, 1)):]
	}
	return &next, err
}

func (m *Metadata) addSchema(u Update) (id int, err error) {
	m.LastColumnID = max(m.LastColumnID, u.LastColumnID, u.Schema.LastID())
	for _, s := range m.Schemas {
		if s.Equal(u.Schema) {
			return s.ID, nil
		}
		id = max(id, s.ID+1)
	}
	added := u.Schema.Clone()
	added.ID = id
	m.Schemas = append(slices.Clip(m.Schemas), added)
	return id, added.Check()
}

func (m *Metadata) addSnapshot(s *Snapshot) error {
	if m.Snapshot(s.ID) != nil {
		return &RequirementError{"the snapshot exists"}
	}
	if m.FormatVersion > 1 && s.SequenceNumber <= m.LastSequenceNumber {
		return &RequirementError{"another snapshot has the sequence number"}
	}
	m.Snapshots = append(m.Snapshots, s)
	m.LastSequenceNumber = s.SequenceNumber
	m.LastUpdatedMS = max(m.LastUpdatedMS, s.TimestampMS)
	return nil
}

func (m *Metadata) setRef(name string, ref Ref) error {
	s := m.Snapshot(ref.SnapshotID)
	if s == nil {
		return errors.New("the snapshot does not exist")
	}
	if name == MainBranch && m.Refs[name].SnapshotID != s.ID {
		at := s.TimestampMS
		if n := len(m.SnapshotLog); n > 0 && at < m.SnapshotLog[n-1].TimestampMS { // the log is sorted
			at = m.LastUpdatedMS
		}
		m.SnapshotLog = append(slices.Clip(m.SnapshotLog), SnapshotLogEntry{s.ID, at})
	}
	m.Refs[name] = ref
	return nil
}

func (m *Metadata) removeSnapshots(ids []int64) error {
	removed := map[int64]bool{}
	for _, id := range ids {
		removed[id] = true
	}
	for name, ref := range m.Refs {
		if removed[ref.SnapshotID] {
			return &RequirementError{fmt.Sprintf("%q refers to the snapshot", name)}
		}
	}
	m.Snapshots = slices.DeleteFunc(m.Snapshots, func(s *Snapshot) bool { return removed[s.ID] })
	log := m.SnapshotLog
	for i, e := range log {
		if removed[e.SnapshotID] { // with a gap, time travel would find a wrong snapshot
			m.SnapshotLog = log[i+1:]
		}
	}
	m.removeStatistics(removed)
	return nil
}

// removeStatistics removes the entries that other programs have stored for some snapshots.
func (m *Metadata) removeStatistics(snapshots map[int64]bool) {
	m.other = maps.Clone(m.other)
	for _, name := range []string{"statistics", "partition-statistics"} {
		var entries []map[string]json.RawMessage
		if json.Unmarshal(m.other[name], &entries) != nil {
			continue
		}
		m.other[name], _ = json.Marshal(slices.DeleteFunc(entries, func(e map[string]json.RawMessage) bool {
			var id int64
			return json.Unmarshal(e["snapshot-id"], &id) == nil && snapshots[id]
		}))
	}
}

// Requirement is a condition of a commit, with the JSON of the REST catalog.
type Requirement struct {
	Type string
	// field is the name in JSON of the expected value, and actual reads that value from a table.
	field    string
	expected any
	actual   func(*Metadata) any
	ref      string
}

// MarshalJSON implements json.Marshaler.
func (r Requirement) MarshalJSON() ([]byte, error) {
	o := object{"type": r.Type, r.field: r.expected}
	if r.ref != "" {
		o["ref"] = r.ref
		if r.expected == int64(0) {
			o[r.field] = nil
		}
	}
	return json.Marshal(o)
}

// AssertUUID requires that the table was not created again.
func AssertUUID(uuid string) Requirement {
	return Requirement{"assert-table-uuid", "uuid", uuid, func(m *Metadata) any { return m.UUID }, ""}
}

// AssertRef requires the snapshot of a branch or tag. With the id 0, the name must not exist.
func AssertRef(name string, snapshotID int64) Requirement {
	return Requirement{"assert-ref-snapshot-id", "snapshot-id", snapshotID,
		func(m *Metadata) any { return m.Refs[name].SnapshotID }, name}
}

// AssertCurrentSchema requires the current schema.
func AssertCurrentSchema(id int) Requirement {
	return Requirement{"assert-current-schema-id", "current-schema-id", id,
		func(m *Metadata) any { return m.CurrentSchemaID }, ""}
}

// AssertLastColumnID requires that no column was added.
func AssertLastColumnID(id int) Requirement {
	return Requirement{"assert-last-assigned-field-id", "last-assigned-field-id", id,
		func(m *Metadata) any { return m.LastColumnID }, ""}
}

// AssertDefaultSpec requires the partition spec for new rows.
func AssertDefaultSpec(id int) Requirement {
	return Requirement{"assert-default-spec-id", "default-spec-id", id,
		func(m *Metadata) any { return m.DefaultSpecID }, ""}
}

// RequirementError reports that a table has changed since a commit was prepared. Check and Apply
// return it.
type RequirementError struct{ Reason string }

func (e *RequirementError) Error() string { return "the table has changed: " + e.Reason }

// Check returns a *RequirementError unless the table meets all requirements.
func (m *Metadata) Check(requirements []Requirement) error {
	for _, r := range requirements {
		if actual := r.actual(m); actual != r.expected {
			return &RequirementError{fmt.Sprintf("%s is %v, not %v", cmp.Or(r.ref, r.field), actual, r.expected)}
		}
	}
	return nil
}
