package spec

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// MainBranch is the branch that readers see by default.
const MainBranch = "main"

// Metadata is a version of a table. It never changes: Apply returns the next one.
type Metadata struct {
	FormatVersion      int                `json:"format-version"`
	UUID               string             `json:"table-uuid"`
	Location           string             `json:"location"`
	LastSequenceNumber int64              `json:"last-sequence-number"`
	LastUpdatedMS      int64              `json:"last-updated-ms"`
	LastColumnID       int                `json:"last-column-id"`
	Schemas            []*Schema          `json:"schemas"`
	CurrentSchemaID    int                `json:"current-schema-id"`
	Specs              []*PartitionSpec   `json:"partition-specs"`
	DefaultSpecID      int                `json:"default-spec-id"`
	LastPartitionID    int                `json:"last-partition-id"`
	Properties         map[string]string  `json:"properties,omitempty"`
	Snapshots          []*Snapshot        `json:"snapshots,omitzero"`
	Refs               map[string]Ref     `json:"refs,omitempty"`
	SnapshotLog        []SnapshotLogEntry `json:"snapshot-log,omitempty"`
	MetadataLog        []MetadataLogEntry `json:"metadata-log,omitempty"`
	// other has the fields that are only passed on, such as sort orders and statistics.
	other map[string]json.RawMessage
}

// Ref is a branch or a tag. A limit of 0 stands for that of the table.
type Ref struct {
	SnapshotID int64 `json:"snapshot-id"`
	// Type is "branch" or "tag".
	Type               string `json:"type"`
	MinSnapshotsToKeep int    `json:"min-snapshots-to-keep,omitempty"`
	MaxSnapshotAgeMS   int64  `json:"max-snapshot-age-ms,omitempty"`
	MaxRefAgeMS        int64  `json:"max-ref-age-ms,omitempty"`
}

// SnapshotLogEntry records when a snapshot became the head of the main branch.
type SnapshotLogEntry struct {
	SnapshotID  int64 `json:"snapshot-id"`
	TimestampMS int64 `json:"timestamp-ms"`
}

// MetadataLogEntry is an earlier version of the table.
type MetadataLogEntry struct {
	File        string `json:"metadata-file"`
	TimestampMS int64  `json:"timestamp-ms"`
}

// NewMetadata returns an empty table. The property format-version selects its format, by default 2.
func NewMetadata(uuid, location string, schema *Schema, partitions *PartitionSpec, properties map[string]string,
	nowMS int64) (*Metadata, error) {
	version, err := strconv.Atoi(cmp.Or(properties["format-version"], "2"))
	if err != nil {
		return nil, errors.New("the table property format-version must be 1 or 2")
	}
	partitions = cmp.Or(partitions, &PartitionSpec{})
	m := &Metadata{FormatVersion: version, UUID: uuid, Location: location, LastUpdatedMS: nowMS,
		LastColumnID: schema.LastID(), Schemas: []*Schema{schema}, CurrentSchemaID: schema.ID,
		Specs: []*PartitionSpec{partitions}, DefaultSpecID: partitions.ID, LastPartitionID: firstPartitionID - 1,
		Properties: maps.Clone(properties), Snapshots: []*Snapshot{},
		other: map[string]json.RawMessage{
			"default-sort-order-id": []byte("0"),
			"sort-orders":           []byte(`[{"order-id":0,"fields":[]}]`),
		}}
	delete(m.Properties, "format-version")
	for _, f := range partitions.Fields {
		m.LastPartitionID = max(m.LastPartitionID, f.FieldID)
	}
	return m, m.CheckWritable()
}

// known has the fields of Metadata without its methods.
type known Metadata

// storedMetadata adds the fields that repeat others, and stand alone in old files.
type storedMetadata struct {
	known
	Current int64            `json:"current-snapshot-id"`
	Schema  *Schema          `json:"schema,omitempty"`
	Spec    []PartitionField `json:"partition-spec,omitzero"`
}

// MarshalJSON implements json.Marshaler.
func (m *Metadata) MarshalJSON() ([]byte, error) {
	stored := storedMetadata{known: known(*m), Current: cmp.Or(m.Refs[MainBranch].SnapshotID, -1)}
	if m.FormatVersion == 1 {
		stored.Schema = m.Schema()
		stored.Spec = append([]PartitionField{}, m.Spec().Fields...)
	}
	data, err := json.Marshal(stored)
	if err != nil || len(m.other) == 0 {
		return data, err
	}
	other, err := json.Marshal(m.other)
	if err != nil {
		return nil, err
	}
	data[len(data)-1] = ','
	return append(data, other[1:]...), nil
}

// UnmarshalJSON implements json.Unmarshaler. It checks that the parts refer to each other.
func (m *Metadata) UnmarshalJSON(data []byte) error {
	var stored storedMetadata
	if err := cmp.Or(json.Unmarshal(data, &stored), json.Unmarshal(data, &stored.other)); err != nil {
		return err
	}
	*m = Metadata(stored.known)
	for _, f := range reflect.VisibleFields(reflect.TypeOf(stored)) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		delete(m.other, name)
	}
	if m.Schemas == nil && stored.Schema != nil {
		m.Schemas = []*Schema{stored.Schema}
		m.CurrentSchemaID = stored.Schema.ID
	}
	if m.Specs == nil && stored.Spec != nil {
		m.Specs = []*PartitionSpec{{Fields: stored.Spec}}
	}
	if slices.Contains(m.Schemas, nil) || slices.Contains(m.Specs, nil) || slices.Contains(m.Snapshots, nil) ||
		m.Schema() == nil || m.Spec() == nil {
		return errors.New("the table's metadata lacks a schema, a partition spec or a snapshot")
	}
	for _, s := range m.Specs {
		for i := range s.Fields {
			s.Fields[i].FieldID = cmp.Or(s.Fields[i].FieldID, firstPartitionID+i)
			m.LastPartitionID = max(m.LastPartitionID, s.Fields[i].FieldID)
		}
	}
	if m.Refs == nil {
		m.Refs = map[string]Ref{}
	}
	if _, ok := m.Refs[MainBranch]; !ok && stored.Current != 0 && stored.Current != -1 {
		m.Refs[MainBranch] = Ref{SnapshotID: stored.Current, Type: "branch"}
	}
	for name := range m.Refs {
		if m.Head(name) == nil {
			return fmt.Errorf("the table's metadata lacks the snapshot of %q", name)
		}
	}
	return nil
}

// Schema returns the current schema.
func (m *Metadata) Schema() *Schema { return m.SchemaByID(m.CurrentSchemaID) }

// SchemaByID returns a schema, or nil.
func (m *Metadata) SchemaByID(id int) *Schema {
	for _, s := range m.Schemas {
		if s.ID == id {
			return s
		}
	}
	return nil
}

// WithSchemaOf returns a view in which a snapshot's schema is current, if the table has both.
func (m *Metadata) WithSchemaOf(s *Snapshot) *Metadata {
	if s == nil || s.SchemaID == nil || m.SchemaByID(*s.SchemaID) == nil {
		return m
	}
	view := *m
	view.CurrentSchemaID = *s.SchemaID
	return &view
}

// LayoutColumns returns the IDs of the columns by which new rows are partitioned or sorted.
func (m *Metadata) LayoutColumns() (ids []int) {
	var orders []struct {
		ID     json.Number `json:"order-id"`
		Fields []PartitionField
	}
	_ = json.Unmarshal(m.other["sort-orders"], &orders) // a table need not have any
	fields := m.Spec().Fields
	for _, order := range orders {
		if string(order.ID) == string(m.other["default-sort-order-id"]) {
			fields = slices.Concat(fields, order.Fields)
		}
	}
	for _, f := range fields {
		ids = append(ids, f.SourceID)
	}
	return ids
}

// Spec returns the partition spec for new rows.
func (m *Metadata) Spec() *PartitionSpec { return m.SpecByID(m.DefaultSpecID) }

// SpecByID returns a partition spec, or nil.
func (m *Metadata) SpecByID(id int) *PartitionSpec {
	for _, s := range m.Specs {
		if s.ID == id {
			return s
		}
	}
	return nil
}

// Snapshot returns a snapshot, or nil.
func (m *Metadata) Snapshot(id int64) *Snapshot {
	for i := len(m.Snapshots) - 1; i >= 0; i-- {
		if m.Snapshots[i].ID == id {
			return m.Snapshots[i]
		}
	}
	return nil
}

// Head returns the snapshot of a branch or tag, or nil.
func (m *Metadata) Head(ref string) *Snapshot {
	if r, ok := m.Refs[ref]; ok {
		return m.Snapshot(r.SnapshotID)
	}
	return nil
}

// partitioner has the types of any spec's partitions, also if their columns were dropped.
func (m *Metadata) partitioner(specID int) (*Partitioner, error) {
	s := m.SpecByID(specID)
	if s == nil {
		return nil, fmt.Errorf("the table has no partition spec %d", specID)
	}
	return bind(s, append(slices.Clip(m.Schemas), m.Schema()))
}

// Constants returns, by field id, the values that a file's rows have through its partition. Files
// that were imported from Hive lack these columns.
func (m *Metadata) Constants(file *DataFile) map[int]any {
	constants := map[int]any{}
	for i, f := range cmp.Or(m.SpecByID(file.SpecID), &PartitionSpec{}).Fields {
		if f.Transform == "identity" && i < len(file.Partition) {
			constants[f.SourceID] = file.Partition[i]
		}
	}
	return constants
}

// CheckWritable returns an error that names a feature of the table which cannot be written.
func (m *Metadata) CheckWritable() error {
	if m.FormatVersion != 1 && m.FormatVersion != 2 {
		return fmt.Errorf("the table has format version %d, and versions 1 and 2 are supported: "+
			"create it with the property format-version=2", m.FormatVersion)
	}
	if m.Properties["encryption.key-id"] != "" {
		return errors.New("the table is encrypted (encryption.key-id), which is not supported")
	}
	if format := cmp.Or(m.Properties["write.format.default"], Parquet); !strings.EqualFold(format, Parquet) {
		return fmt.Errorf("the table's write.format.default is %.40q, and only parquet is supported", format)
	}
	for name := range m.Refs {
		if m.Head(name).ManifestList == "" {
			return fmt.Errorf("the snapshot of %q has no manifest list: commit to it with a current engine", name)
		}
	}
	for _, s := range m.Specs {
		if _, err := m.partitioner(s.ID); err != nil {
			return err
		}
	}
	_, partitionErr := NewPartitioner(m.Spec(), m.Schema())
	_, mappingErr := m.parseMapping()
	return cmp.Or(m.Schema().Check(), partitionErr, mappingErr)
}

// NumberProperty returns a table property that is a count, a size or a duration.
func NumberProperty(properties map[string]string, name string, fallback int64) (int64, error) {
	text, ok := properties[name]
	if !ok {
		return fallback, nil
	}
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil || n < 0 {
		return fallback, fmt.Errorf("the table property %s is %.40q, and must be a whole number from 0", name, text)
	}
	return n, nil
}
