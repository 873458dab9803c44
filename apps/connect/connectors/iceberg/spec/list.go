package spec

import (
	"errors"
	"fmt"

	"github.com/twmb/avro/ocf"
)

type storedManifest struct {
	Path              string           `avro:"f500"`
	Bytes             int64            `avro:"f501"`
	SpecID            int              `avro:"f502"`
	Content           int              `avro:"f517"`
	SequenceNumber    *int64           `avro:"f515"`
	MinSequenceNumber *int64           `avro:"f516"`
	SnapshotID        *int64           `avro:"f503"`
	AddedFiles        *int             `avro:"f504"`
	ExistingFiles     *int             `avro:"f505"`
	DeletedFiles      *int             `avro:"f506"`
	AddedRows         *int64           `avro:"f512"`
	ExistingRows      *int64           `avro:"f513"`
	DeletedRows       *int64           `avro:"f514"`
	Partitions        *[]storedSummary `avro:"f507"`
	KeyMetadata       *[]byte          `avro:"f519"`
}

type storedSummary struct {
	HasNull bool    `avro:"f509"`
	HasNaN  *bool   `avro:"f518"`
	Lower   *[]byte `avro:"f510"`
	Upper   *[]byte `avro:"f511"`
}

func listSchema(isV2 bool) object {
	count := optional
	if isV2 {
		count = required
	}
	return avroRecord("manifest_file",
		required(500, "manifest_path", "string"),
		required(501, "manifest_length", "long"),
		required(502, "partition_spec_id", "int"),
		only(isV2, required(517, "content", "int")),
		only(isV2, required(515, "sequence_number", "long")),
		only(isV2, required(516, "min_sequence_number", "long")),
		required(503, "added_snapshot_id", "long"),
		count(504, "added_files_count", "int"),
		count(505, "existing_files_count", "int"),
		count(506, "deleted_files_count", "int"),
		count(512, "added_rows_count", "long"),
		count(513, "existing_rows_count", "long"),
		count(514, "deleted_rows_count", "long"),
		optional(507, "partitions", avroList(508, avroRecord("r508",
			required(509, "contains_null", "boolean"),
			optional(518, "contains_nan", "boolean"),
			optional(510, "lower_bound", "bytes"),
			optional(511, "upper_bound", "bytes")))),
		optional(519, "key_metadata", "bytes"))
}

// EncodeManifestList returns the manifest list of a snapshot, with more in its header.
func EncodeManifestList(m *Metadata, s *Snapshot, manifests []ManifestFile, more map[string]string) ([]byte, error) {
	records := make([]any, len(manifests))
	for i, f := range manifests {
		stored := &storedManifest{f.Path, f.Bytes, f.SpecID, 0, &f.SequenceNumber, &f.MinSequenceNumber, &f.SnapshotID,
			&f.AddedFiles, &f.ExistingFiles, &f.DeletedFiles, &f.AddedRows, &f.ExistingRows, &f.DeletedRows,
			nil, nonNil(f.KeyMetadata)}
		if f.HasDeletes {
			stored.Content = 1
		}
		if f.Partitions != nil {
			summaries := make([]storedSummary, len(f.Partitions))
			for j, p := range f.Partitions {
				summaries[j] = storedSummary{p.HasNull, p.HasNaN, nonNil(p.Lower), nonNil(p.Upper)}
			}
			stored.Partitions = &summaries
		}
		records[i] = stored
	}
	header := object{"format-version": m.FormatVersion, "snapshot-id": s.ID,
		"parent-snapshot-id": nonZero(s.ParentID), "sequence-number": s.SequenceNumber}
	for key, value := range more {
		header[key] = value
	}
	return writeAvro(listSchema(m.FormatVersion > 1), header, records)
}

// HeaderValue returns a value in the header of a manifest list, or "".
func HeaderValue(data []byte, key string) (string, error) {
	var header avroHeader
	if _, err := headerSchema().Decode(data, &header); err != nil {
		return "", fmt.Errorf("a manifest list cannot be read: %w", err)
	}
	return string(header.Meta[key]), nil
}

// DecodeManifestList returns the manifests of a snapshot.
func DecodeManifestList(data []byte) ([]ManifestFile, error) {
	var manifests []ManifestFile
	err := readAvro(data, func(r *ocf.Reader) (int, error) {
		var s storedManifest
		if err := r.Decode(&s); err != nil {
			return 0, err
		}
		// Readers skip a manifest whose counts are 0, so unknown counts cannot be carried over.
		if s.Path == "" || s.AddedFiles == nil || s.ExistingFiles == nil || uint(s.Content) > 1 {
			return 0, errors.New("a manifest lacks its path or its counts: rewrite the table's manifests")
		}
		f := ManifestFile{s.Path, s.Bytes, s.SpecID, s.Content == 1, valueOr(s.SequenceNumber, 0),
			valueOr(s.MinSequenceNumber, 0), valueOr(s.SnapshotID, 0), *s.AddedFiles, *s.ExistingFiles,
			valueOr(s.DeletedFiles, 0), valueOr(s.AddedRows, 0), valueOr(s.ExistingRows, 0), valueOr(s.DeletedRows, 0),
			nil, valueOr(s.KeyMetadata, nil)}
		size := 512 + len(f.Path) + len(f.KeyMetadata)
		if s.Partitions != nil {
			f.Partitions = []PartitionSummary{}
			for _, p := range *s.Partitions {
				summary := PartitionSummary{p.HasNull, p.HasNaN, loadBound(p.Lower), loadBound(p.Upper)}
				f.Partitions = append(f.Partitions, summary)
				size += 64 + len(summary.Lower) + len(summary.Upper)
			}
		}
		manifests = append(manifests, f)
		return size, nil
	})
	if err != nil {
		return nil, fmt.Errorf("a manifest list cannot be read: %w", err)
	}
	return manifests, nil
}

// loadBound keeps an empty bound apart from a missing one.
func loadBound(bound *[]byte) []byte {
	if bound == nil {
		return nil
	}
	return append([]byte{}, *bound...)
}
