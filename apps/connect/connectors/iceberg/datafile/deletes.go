package datafile

import (
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

func deleteSchema() *spec.Schema {
	return &spec.Schema{Fields: []spec.Field{
		{ID: spec.DeletePathID, Name: "file_path", Required: true, Type: spec.Type{Kind: spec.String}},
		{ID: spec.DeletePositionID, Name: "pos", Required: true, Type: spec.Type{Kind: spec.Long}},
	}}
}

// WriteDeletes writes a file of position deletes for data files of one partition. It sorts the
// positions in place. The caller sets the Path, SpecID and Partition of the result.
func WriteDeletes(out io.Writer, properties map[string]string, positions map[string][]int64) (spec.DataFile, error) {
	own := map[string]string{"write.metadata.metrics.default": "full"} // readers match by whole paths
	for _, prefix := range []string{"write.parquet.", "write.delete.parquet."} {
		for name, value := range properties {
			if rest, ok := strings.CutPrefix(name, prefix); ok {
				own["write.parquet."+rest] = value
			}
		}
	}
	layout, err := NewLayout(deleteSchema(), own)
	if err != nil {
		return spec.DataFile{}, err
	}
	w := layout.NewWriter(out)
	for _, path := range slices.Sorted(maps.Keys(positions)) {
		row, sorted := []any{path, nil}, positions[path]
		slices.Sort(sorted)
		for i, position := range sorted {
			if i > 0 && position == sorted[i-1] {
				continue
			}
			row[1] = position
			if err := w.Write(row); err != nil {
				return spec.DataFile{}, err
			}
		}
	}
	file, err := w.Close()
	file.Content = spec.PositionDeletes
	file.ReferencedDataFile = file.Target()
	return file, err
}

// ReadDeletes visits the rows of a file of position deletes.
func ReadDeletes(in io.ReaderAt, size int64, visit func(path string, position int64)) error {
	r, err := NewReader(in, size, deleteSchema(), ReadOptions{ReusesRow: true, Mapping: spec.NameMapping{
		{ID: spec.DeletePathID, Names: []string{"file_path"}}, {ID: spec.DeletePositionID, Names: []string{"pos"}}}})
	if err != nil {
		return err
	}
	defer r.Close()
	for {
		row, err := r.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if row[0] == nil || row[1] == nil {
			return errDamaged
		}
		visit(row[0].(string), row[1].(int64))
	}
}
