package spec

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/avro/ocf"
)

type storedEntry struct {
	Status             int        `avro:"f0"`
	SnapshotID         *int64     `avro:"f1"`
	SequenceNumber     *int64     `avro:"f3"`
	FileSequenceNumber *int64     `avro:"f4"`
	File               storedFile `avro:"f2"`
}

type storedFile struct {
	Content      int      `avro:"f134"`
	Path         string   `avro:"f100"`
	Format       string   `avro:"f101"`
	Partition    object   `avro:"f102"`
	Records      int64    `avro:"f103"`
	Bytes        int64    `avro:"f104"`
	BlockBytes   int64    `avro:"f105"`
	Sizes        *[]Count `avro:"f108"`
	Values       *[]Count `avro:"f109"`
	Nulls        *[]Count `avro:"f110"`
	NaNs         *[]Count `avro:"f137"`
	Lower        *[]Bound `avro:"f125"`
	Upper        *[]Bound `avro:"f128"`
	KeyMetadata  *[]byte  `avro:"f131"`
	SplitOffsets *[]int64 `avro:"f132"`
	EqualityIDs  *[]int   `avro:"f135"`
	SortOrderID  *int     `avro:"f140"`
	Referenced   *string  `avro:"f143"`
}

func entrySchema(isV2 bool, p *Partitioner) object {
	var partition []object
	for _, f := range p.fields {
		partition = append(partition, optional(f.FieldID, avroName(f.Name), avroType(f.result, f.FieldID)))
	}
	return avroRecord("manifest_entry",
		required(0, "status", "int"),
		only(!isV2, required(1, "snapshot_id", "long")),
		only(isV2, optional(1, "snapshot_id", "long")),
		only(isV2, optional(3, "sequence_number", "long")),
		only(isV2, optional(4, "file_sequence_number", "long")),
		required(2, "data_file", avroRecord("r2",
			only(isV2, required(134, "content", "int")),
			required(100, "file_path", "string"),
			required(101, "file_format", "string"),
			required(102, "partition", avroRecord("r102", partition...)),
			required(103, "record_count", "long"),
			required(104, "file_size_in_bytes", "long"),
			only(!isV2, required(105, "block_size_in_bytes", "long")),
			optional(108, "column_sizes", avroMap(117, "long")),
			optional(109, "value_counts", avroMap(119, "long")),
			optional(110, "null_value_counts", avroMap(121, "long")),
			optional(137, "nan_value_counts", avroMap(138, "long")),
			optional(125, "lower_bounds", avroMap(126, "bytes")),
			optional(128, "upper_bounds", avroMap(129, "bytes")),
			optional(131, "key_metadata", "bytes"),
			optional(132, "split_offsets", avroList(133, "long")),
			only(isV2, optional(135, "equality_ids", avroList(136, "int"))),
			optional(140, "sort_order_id", "int"),
			only(isV2, optional(143, "referenced_data_file", "string")))))
}

// EncodeManifest returns a manifest of a new snapshot. The entries must have one partition spec,
// and be all data or all deletes. Added ones get the id and the sequence number of the snapshot,
// and deleted ones its id.
func EncodeManifest(m *Metadata, s *Snapshot, path string, entries []Entry) ([]byte, ManifestFile, error) {
	manifest := ManifestFile{Path: path, SpecID: m.DefaultSpecID, SnapshotID: s.ID,
		SequenceNumber: s.SequenceNumber, MinSequenceNumber: s.SequenceNumber}
	if len(entries) > 0 {
		manifest.SpecID = entries[0].File.SpecID
		manifest.HasDeletes = entries[0].File.Content != Data
	}
	if manifest.HasDeletes && m.FormatVersion == 1 {
		return nil, manifest, errors.New("a table of format 1 cannot have deletes: set its format-version to 2")
	}
	p, err := m.partitioner(manifest.SpecID)
	if err != nil {
		return nil, manifest, err
	}
	records := make([]any, len(entries))
	for i := range entries {
		e := &entries[i]
		if e.File.SpecID != manifest.SpecID || (e.File.Content != Data) != manifest.HasDeletes {
			return nil, manifest, errors.New("a manifest cannot mix partition specs, or data and deletes")
		}
		if err := p.Check(e.File.Partition); err != nil {
			return nil, manifest, err
		}
		manifest.count(e)
		records[i] = storeEntry(e, s, p)
	}
	manifest.Partitions = summarizePartitions(p, entries)
	header := object{"format-version": m.FormatVersion, "content": "data", "partition-spec-id": manifest.SpecID,
		"partition-spec": append([]PartitionField{}, m.SpecByID(manifest.SpecID).Fields...),
		"schema":         m.Schema(), "schema-id": m.CurrentSchemaID}
	if manifest.HasDeletes {
		header["content"] = "deletes"
	}
	data, err := writeAvro(entrySchema(m.FormatVersion > 1, p), header, records)
	manifest.Bytes = int64(len(data))
	return data, manifest, err
}

func (m *ManifestFile) count(e *Entry) {
	switch e.Status {
	case Added:
		m.AddedFiles++
		m.AddedRows += e.File.Records
	case Existing:
		m.ExistingFiles++
		m.ExistingRows += e.File.Records
		m.MinSequenceNumber = min(m.MinSequenceNumber, e.SequenceNumber)
	case Deleted:
		m.DeletedFiles++
		m.DeletedRows += e.File.Records
	}
}

func storeEntry(e *Entry, s *Snapshot, p *Partitioner) *storedEntry {
	const blockBytes = 64 << 20 // format 1 requires the field, and nothing reads it
	f, m := &e.File, &e.File.Metrics
	stored := &storedEntry{Status: int(e.Status), SnapshotID: &s.ID, File: storedFile{
		int(f.Content), f.Path, f.Format, object{}, f.Records, f.Bytes, blockBytes,
		nonNil(m.Sizes), nonNil(m.Values), nonNil(m.Nulls), nonNil(m.NaNs), nonNil(m.Lower), nonNil(m.Upper),
		nonNil(f.KeyMetadata), nonNil(f.SplitOffsets), nonNil(f.EqualityIDs), nonZero(f.SortOrderID),
		nonZero(f.ReferencedDataFile)}}
	if e.Status == Existing {
		stored.SnapshotID = &e.SnapshotID
	}
	if e.Status != Added {
		stored.SequenceNumber = &e.SequenceNumber
		stored.FileSequenceNumber = &e.FileSequenceNumber
	}
	for i, field := range p.fields {
		v := Promote(field.result, f.Partition[i])
		if d, ok := v.([]byte); ok {
			v = append([]byte{}, d...) // a nil slice would be null
			if field.result.Kind == Decimal {
				v = AppendDecimal(nil, d, field.result.FixedBytes())
			}
		}
		stored.File.Partition[fieldName(field.FieldID)] = v
	}
	return stored
}

// summarizePartitions returns nil if a field has no bounds that hold for every reader.
func summarizePartitions(p *Partitioner, entries []Entry) []PartitionSummary {
	summaries := make([]PartitionSummary, len(p.fields))
	for i, f := range p.fields {
		var least, greatest any
		var hasNull, hasNaN bool
		for j := range entries {
			switch v := Promote(f.result, entries[j].File.Partition[i]); {
			case v == nil:
				hasNull = true
			case isNaN(v):
				hasNaN = true
			case least == nil:
				least, greatest = v, v
			case Compare(f.result, v, least) < 0:
				least = v
			case Compare(f.result, v, greatest) > 0:
				greatest = v
			}
		}
		var lower, upper []byte
		if least != nil {
			lower, upper = Bounds(f.result, least, greatest, FullWidth)
			if lower == nil {
				return nil
			}
		}
		summaries[i] = PartitionSummary{hasNull, &hasNaN, lower, upper}
	}
	return summaries
}

// DecodeManifest returns all entries of a manifest, with what they inherit from it. Partitions
// have the types of the table's present columns.
func DecodeManifest(m *Metadata, manifest ManifestFile, data []byte) ([]Entry, error) {
	p, err := m.partitioner(manifest.SpecID)
	if err != nil {
		return nil, err
	}
	var entries []Entry
	err = readAvro(data, func(r *ocf.Reader) (int, error) {
		var stored storedEntry
		if err := r.Decode(&stored); err != nil {
			return 0, err
		}
		e, err := stored.load(&manifest, p)
		entries = append(entries, e)
		return e.File.memory(), err
	})
	if err == nil && len(entries) < manifest.AddedFiles+manifest.ExistingFiles {
		err = errors.New("it has fewer files than its snapshot lists")
	}
	if err != nil {
		return nil, fmt.Errorf("the manifest %s cannot be read: %w", manifest.Path, err)
	}
	return entries, nil
}

func (s *storedEntry) load(manifest *ManifestFile, p *Partitioner) (Entry, error) {
	f := &s.File
	sequence := valueOr(s.SequenceNumber, manifest.SequenceNumber)
	e := Entry{Status(s.Status), valueOr(s.SnapshotID, manifest.SnapshotID), sequence, sequence, DataFile{
		Content: Content(f.Content), Path: f.Path, Format: strings.ToUpper(f.Format), SpecID: manifest.SpecID,
		Records: f.Records, Bytes: f.Bytes,
		Metrics: Metrics{valueOr(f.Sizes, nil), valueOr(f.Values, nil), valueOr(f.Nulls, nil), valueOr(f.NaNs, nil),
			valueOr(f.Lower, nil), valueOr(f.Upper, nil)},
		KeyMetadata: valueOr(f.KeyMetadata, nil), SplitOffsets: valueOr(f.SplitOffsets, nil),
		EqualityIDs: valueOr(f.EqualityIDs, nil), SortOrderID: valueOr(f.SortOrderID, 0),
		ReferencedDataFile: valueOr(f.Referenced, "")}}
	if e.Status == Added || s.FileSequenceNumber != nil {
		e.FileSequenceNumber = valueOr(s.FileSequenceNumber, manifest.SequenceNumber)
	}
	if uint(s.Status) > uint(Deleted) || uint(f.Content) > uint(EqualityDeletes) || f.Path == "" || f.Bytes < 0 {
		return e, errors.New("an entry is malformed")
	}
	for _, field := range p.fields {
		v, ok := f.Partition[fieldName(field.FieldID)]
		if !ok && field.name != "void" {
			return e, fmt.Errorf("it lacks the partition field %q", field.Name)
		}
		if d, ok := v.([]byte); ok && field.result.Kind == Decimal {
			v = TrimDecimal(d)
		}
		if text, ok := v.(string); ok && field.result.Kind == UUID {
			v, _ = hex.DecodeString(strings.ReplaceAll(text, "-", "")) // the length is checked
		}
		e.File.Partition = append(e.File.Partition, Promote(field.result, v))
	}
	return e, p.Check(e.File.Partition)
}

// memory estimates the bytes of a decoded entry.
func (f *DataFile) memory() int {
	m := &f.Metrics
	size := 512 + len(f.Path) + len(f.Format) + len(f.ReferencedDataFile) + len(f.KeyMetadata) + len(f.PartitionKey()) +
		16*(len(m.Sizes)+len(m.Values)+len(m.Nulls)+len(m.NaNs)+len(f.SplitOffsets)+len(f.EqualityIDs))
	for _, bounds := range [][]Bound{m.Lower, m.Upper} {
		for _, b := range bounds {
			size += 32 + len(b.Value)
		}
	}
	return size
}
