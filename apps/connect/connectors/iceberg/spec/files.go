package spec

import (
	"bytes"
	"slices"
)

// Content is the meaning of a file's rows.
type Content int

// The contents of files.
const (
	Data Content = iota
	PositionDeletes
	EqualityDeletes
)

// Status is what the snapshot that wrote a manifest did with a file.
type Status int

// The statuses of entries.
const (
	Existing Status = iota
	Added
	Deleted
)

const (
	// Parquet is the Format of the files that can be read and written.
	Parquet = "PARQUET"
	// DeletePathID and DeletePositionID are the columns of position deletes.
	DeletePathID, DeletePositionID = 2147483546, 2147483545
)

// DataFile is a file of rows or of deletes.
type DataFile struct {
	Content Content
	Path    string
	// Format is in upper case.
	Format string
	SpecID int
	// Partition has one value for each field of the spec.
	Partition      []any
	Records, Bytes int64
	Metrics        Metrics
	KeyMetadata    []byte
	SplitOffsets   []int64
	EqualityIDs    []int
	// SortOrderID is 0 if the rows are not sorted.
	SortOrderID int
	// ReferencedDataFile can be set if all position deletes are for one file.
	ReferencedDataFile string
}

// Metrics lets readers skip a file. Any column can be missing from any list.
type Metrics struct {
	// Values counts nulls and NaNs too.
	Sizes, Values, Nulls, NaNs []Count
	Lower, Upper               []Bound
}

// Count is a number about a column.
type Count struct {
	ID int   `avro:"key"`
	N  int64 `avro:"value"`
}

// Bound is a limit of a column's values. See [ParseValue].
type Bound struct {
	ID    int    `avro:"key"`
	Value []byte `avro:"value"`
}

// Bounds returns the bounds of a column. A missing one is nil.
func (m *Metrics) Bounds(id int) (lower, upper []byte) {
	find := func(bounds []Bound) []byte {
		if i := slices.IndexFunc(bounds, func(b Bound) bool { return b.ID == id }); i >= 0 {
			return append([]byte{}, bounds[i].Value...)
		}
		return nil
	}
	return find(m.Lower), find(m.Upper)
}

// Target returns the only data file that position deletes refer to, or "" if there may be more.
func (f *DataFile) Target() string {
	if lower, upper := f.Metrics.Bounds(DeletePathID); f.ReferencedDataFile == "" && bytes.Equal(lower, upper) {
		return string(lower)
	}
	return f.ReferencedDataFile
}

// PartitionKey identifies the file's partition within its table.
func (f *DataFile) PartitionKey() string {
	return string(AppendPartitionKey(nil, f.SpecID, f.Partition))
}

// Entry is a file in a manifest.
type Entry struct {
	Status Status
	// SnapshotID is the snapshot that added the file, or that deleted it.
	SnapshotID int64
	// SequenceNumber is the age of the rows, and FileSequenceNumber that of the file.
	SequenceNumber, FileSequenceNumber int64
	File                               DataFile
}

// AppliesTo reports whether e is a delete file that may delete rows of a data file.
func (e *Entry) AppliesTo(data *Entry) bool {
	deletes, path := &e.File, data.File.Path
	if deletes.Content == Data || data.File.Content != Data || e.SequenceNumber < data.SequenceNumber {
		return false
	}
	if deletes.Content == EqualityDeletes {
		// A spec of only void transforms is unpartitioned too.
		isGlobal := !slices.ContainsFunc(deletes.Partition, func(v any) bool { return v != nil })
		return e.SequenceNumber > data.SequenceNumber &&
			(isGlobal || deletes.PartitionKey() == data.File.PartitionKey())
	}
	if target := deletes.Target(); target != "" {
		return target == path
	}
	lower, upper := deletes.Metrics.Bounds(DeletePathID)
	return path >= string(lower) && (upper == nil || path <= string(upper)) &&
		deletes.PartitionKey() == data.File.PartitionKey()
}

// ManifestFile is a manifest in the list of a snapshot.
type ManifestFile struct {
	Path   string
	Bytes  int64
	SpecID int
	// HasDeletes is true for a manifest of delete files.
	HasDeletes                        bool
	SequenceNumber, MinSequenceNumber int64
	// SnapshotID is the snapshot that wrote the manifest.
	SnapshotID int64
	// The counts of entries and of their rows are by status.
	AddedFiles, ExistingFiles, DeletedFiles int
	AddedRows, ExistingRows, DeletedRows    int64
	// Partitions has one item for each field of the spec, or is nil.
	Partitions  []PartitionSummary
	KeyMetadata []byte
}

// PartitionSummary covers the values of a partition field in a manifest.
type PartitionSummary struct {
	HasNull bool
	// HasNaN is nil if it is unknown.
	HasNaN *bool
	// Lower and Upper are nil if all values are null or NaN.
	Lower, Upper []byte
}
