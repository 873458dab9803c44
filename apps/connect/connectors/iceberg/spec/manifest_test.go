package spec

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"testing"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func equal(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// tableOf returns a table with a column of each type, partitioned by all of them.
func tableOf(version string, types ...string) *Metadata {
	schema, by := &Schema{}, ""
	for i, name := range types {
		schema.Fields = append(schema.Fields, Field{ID: i + 1, Name: fmt.Sprint(i, " é"), Type: ParseType(name)})
		by += schema.Fields[i].Name + ","
	}
	properties := map[string]string{"format-version": version}
	return must(NewMetadata("u", "/t", schema, must(ParsePartitionSpec(by, schema)), properties, 1))
}

func TestManifestsKeepEntries(t *testing.T) {
	for version, sequence := range map[string]int64{"1": 0, "2": 3} {
		m := tableOf(version, "boolean", "int", "long", "float", "double", "date", "time", "timestamptz", "string",
			"uuid", "binary", "decimal(20,2)")
		file := DataFile{Path: "/t/a", Format: Parquet, Records: 5, Bytes: 9, SplitOffsets: []int64{4}, SortOrderID: 2,
			Partition: []any{false, int32(0), int64(-2), float32(1.5), 2.5, int32(-3), int64(4), int64(math.MinInt64),
				"", make([]byte, 16), []byte{}, DecimalOf(-300)},
			Metrics: Metrics{Nulls: []Count{{1, 0}}, Lower: []Bound{{9, []byte{}}}, Upper: []Bound{{9, []byte("z")}}}}
		nulls := DataFile{Path: "/t/b", Format: "ORC", Partition: make([]any, len(file.Partition))}
		s := &Snapshot{ID: 7, SequenceNumber: 3 * sequence}
		entries := []Entry{{Added, 0, 0, 0, file}, {Existing, 6, sequence, 2 * sequence, nulls},
			{Deleted, 5, 0, 0, file}}
		data, manifest, err := EncodeManifest(m, s, "/t/m", entries)
		if err != nil {
			t.Fatal(err)
		}
		entries[0] = Entry{Added, 7, 3 * sequence, 3 * sequence, file}
		entries[2].SnapshotID = 7
		equal(t, must(DecodeManifest(m, manifest, data)), entries)
		equal(t, manifest.MinSequenceNumber, sequence)
		equal(t, manifest.Partitions[8], PartitionSummary{true, new(false), []byte{}, []byte{}})

		list := must(EncodeManifestList(m, s, []ManifestFile{manifest}, nil))
		list = bytes.Replace(list, []byte("added_files_count"), []byte("named_differently"), 1)
		equal(t, must(DecodeManifestList(list)), []ManifestFile{manifest})

		headerEnd := bytes.Index(data, data[len(data)-16:]) + 16
		if _, err := DecodeManifest(m, manifest, data[:headerEnd]); err == nil {
			t.Error("a manifest without its last block was accepted")
		}
	}
}

func TestPartitionsFollowWidenedColumns(t *testing.T) {
	file := DataFile{Path: "a", Partition: []any{int32(-1), float32(0.5), DecimalOf(-1)}}
	data, manifest, err := EncodeManifest(tableOf("2", "int", "float", "decimal(2,0)"), &Snapshot{}, "m",
		[]Entry{{File: file}})
	equal(t, err, nil)
	got := must(DecodeManifest(tableOf("2", "long", "double", "decimal(30,0)"), manifest, data))[0].File
	equal(t, got.Partition, []any{int64(-1), 0.5, DecimalOf(-1)})
	equal(t, got.PartitionKey(), file.PartitionKey())
}

func FuzzManifests(f *testing.F) {
	m := tableOf("2", "string", "decimal(9,2)")
	entries := []Entry{{File: DataFile{Path: "a", Partition: []any{"x", DecimalOf(1)}}}}
	data, manifest, _ := EncodeManifest(m, &Snapshot{}, "m", entries)
	f.Add(data)
	f.Add(must(EncodeManifestList(m, &Snapshot{}, []ManifestFile{manifest}, nil)))
	f.Fuzz(func(t *testing.T, data []byte) {
		if list, err := DecodeManifestList(data); err == nil {
			_, _ = EncodeManifestList(m, &Snapshot{}, list, nil) // it must not panic
		}
		if entries, err := DecodeManifest(m, manifest, data); err == nil {
			_, _, _ = EncodeManifest(m, &Snapshot{}, "m", entries)
		}
	})
}
