package datafile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/columnar"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func equal(t testing.TB, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got  %.2000s\nwant %.2000s", fmt.Sprint(got), fmt.Sprint(want))
	}
}

func smallPages(codec string) map[string]string {
	return map[string]string{"write.parquet.compression-codec": codec, "write.parquet.page-row-limit": "100",
		"write.parquet.row-group-size-bytes": "30000", "write.parquet.dict-size-bytes": "300"}
}

func write(schema *spec.Schema, properties map[string]string, rows ...[]any) ([]byte, spec.DataFile) {
	var out bytes.Buffer
	w := icetest.Must(NewLayout(schema, properties)).NewWriter(&out)
	for _, row := range rows {
		check(w.Write(row))
	}
	file := icetest.Must(w.Close())
	return out.Bytes(), file
}

func read(data []byte, schema *spec.Schema, o ReadOptions) (rows [][]any, err error) {
	r, err := NewReader(bytes.NewReader(data), int64(len(data)), schema, o)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	for len(rows) < 100_000 {
		row, err := r.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func TestRowsAndBoundsSurviveEveryCodec(t *testing.T) {
	schema := icetest.AllTypes()
	rows := icetest.Rows(schema, 1000)
	for codec := range strings.FieldsSeq("zstd SNAPPY gzip lz4 brotli uncompressed") {
		data, file := write(schema, smallPages(codec), rows...)
		equal(t, icetest.Must(read(data, schema, ReadOptions{})), rows)
		equal(t, []any{file.Bytes, file.Records, len(file.SplitOffsets) > 1}, []any{int64(len(data)), int64(1000),
			true})
		for _, nulls := range file.Metrics.Nulls {
			f, path := schema.Field(nulls.ID)
			var values []any
			for _, row := range rows {
				if v := spec.ValueAt(row, path); v != nil {
					values = append(values, v)
				}
			}
			slices.SortFunc(values, func(a, b any) int { return spec.Compare(f.Type, a, b) })
			equal(t, int(nulls.N), len(rows)-len(values))
			equal(t, fmt.Sprint(file.Metrics.Bounds(f.ID)),
				fmt.Sprint(spec.Bounds(f.Type, values[0], values[len(values)-1], 16)))
		}
		equal(t, len(file.Metrics.Nulls), 19)
	}
}

// See redpanda-data/connect#3978.
func TestEveryParquetFieldHasItsID(t *testing.T) {
	schema := icetest.AllTypes()
	data, _ := write(schema, nil)
	var got, want []string
	schema.Walk(func(f *spec.Field, _ string, _ []int) { want = append(want, fmt.Sprint(f.Name, f.ID)) })
	for _, e := range icetest.Must(columnar.OpenFile(bytes.NewReader(data), int64(len(data)))).Schema[1:] {
		if e.RepetitionType.V != format.Repeated {
			got = append(got, fmt.Sprint(e.Name, e.FieldID))
		}
	}
	equal(t, got, want)
}

func TestMetricsFollowTheTablesModes(t *testing.T) {
	const prefix = "write.metadata.metrics."
	c := icetest.Column
	schema := icetest.Schema(c("a", "string"), c("b", "string"), c("c", "string"), c("d", "string"), c("e", "float"))
	row := []any{"äöü", "äöü", "äöü", "äöü", float32(math.NaN())}
	_, file := write(schema, map[string]string{prefix + "default": "truncate(2)", prefix + "column.b": "none",
		prefix + "column.c": "counts", prefix + "column.d": "Full"}, row, row, []any{4: float32(1)})
	equal(t, fmt.Sprint(file.Metrics.Nulls, file.Metrics.NaNs), "[{1 1} {3 1} {4 1} {5 0}] [{5 2}]")
	equal(t, file.Metrics.Upper, []spec.Bound{{ID: 1, Value: []byte("ä÷")}, {ID: 4, Value: []byte("äöü")}})
	for _, name := range []string{prefix + "default", "write.parquet.compression-codec",
		"write.parquet.page-row-limit"} {
		_, err := NewLayout(schema, map[string]string{name: "lzo"})
		equal(t, err != nil && strings.Contains(err.Error(), `"lzo"`), true)
	}
}

func TestARefusedRowLeavesNoTrace(t *testing.T) {
	schema := icetest.AllTypes()
	var out bytes.Buffer
	w, rows := icetest.Must(NewLayout(schema, nil)).NewWriter(&out), icetest.Rows(schema, 1)
	for name, v := range map[string]any{"id": nil, "int": int64(1), "string": "\xff", "uuid": []byte{1},
		"time": int64(-1),
		"d9":   spec.DecimalOf(-1e9), "map": connect.Map{{}}, "lists": []any{[]any{"x"}}, "struct": make([]any, 3)} {
		bad := slices.Clone(rows[0])
		bad[schema.Find(name).ID-1] = v
		refusal, ok := errors.AsType[*RowError](w.Write(bad))
		equal(t, ok && strings.HasPrefix(refusal.Column, name), true)
	}
	check(w.Write(rows[0]))
	icetest.Must(w.Close())
	equal(t, icetest.Must(read(out.Bytes(), schema, ReadOptions{})), rows)
}

func TestBufferedCoversTheMemoryOfManyWriters(t *testing.T) {
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // pools last for two cycles
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	schema := icetest.AllTypes()
	layout, rows := icetest.Must(NewLayout(schema, nil)), icetest.Rows(schema, 100)
	for count, each := range map[int]int{3000: 1, 200: 300, 3: 30_000} {
		before, reported, writers := heap(), 0, make([]*Writer, count)
		for i := range writers {
			writers[i] = layout.NewWriter(io.Discard)
			for j := range each {
				check(writers[i].Write(rows[(i+j)%len(rows)]))
			}
			reported += writers[i].Buffered()
		}
		if used := heap() - before; used > reported*12/10 || reported > count*(4096+each*500) {
			t.Errorf("%d writers of %d rows use %d bytes and report %d", count, each, used, reported)
		}
		runtime.KeepAlive(writers)
	}
}

func TestDeletesAreSortedAndNameTheirOnlyFile(t *testing.T) {
	long := strings.Repeat("p", 100)
	var out bytes.Buffer
	file := icetest.Must(WriteDeletes(&out, nil, map[string][]int64{"b": {9, 2, 9}, "a": {5}}))
	var got []any
	check(ReadDeletes(bytes.NewReader(out.Bytes()), file.Bytes,
		func(p string, at int64) { got = append(got, p, int(at)) }))
	equal(t, got, []any{"a", 5, "b", 2, "b", 9})
	equal(t, file.Target(), "")
	equal(t, icetest.Must(WriteDeletes(&out, nil, map[string][]int64{long: {1}})).ReferencedDataFile, long)
}

func BenchmarkRows(b *testing.B) {
	c := icetest.Column
	schema := icetest.Schema(c("id", "long"), c("at", "timestamptz"), c("user", "string"), c("kind", "string"),
		c("amount", "double"), c("count", "int"), c("paid", "boolean"), c("note", "string"))
	rows := make([][]any, 100_000)
	for i := range rows {
		rows[i] = []any{int64(i), int64(1.7e15) + int64(i)*1000, fmt.Sprint("user-", rand.IntN(10_000)),
			fmt.Sprint("kind-", rand.IntN(8)), rand.Float64(), rand.Int32N(100), i%3 == 0,
			fmt.Sprintf("order %x was placed", rand.Uint64())}
	}
	data, _ := write(schema, nil, rows...)
	b.Run("write", func(b *testing.B) {
		w := icetest.Must(NewLayout(schema, nil)).NewWriter(io.Discard)
		for i := 0; b.Loop(); i++ {
			check(w.Write(rows[i%len(rows)]))
		}
		b.ReportMetric(float64(len(data))/float64(len(rows)), "stored-B/op")
	})
	b.Run("read", func(b *testing.B) {
		r := icetest.Must(NewReader(bytes.NewReader(data), int64(len(data)), schema, ReadOptions{ReusesRow: true}))
		for b.Loop() {
			if _, err := r.Next(); err != nil {
				check(r.SeekRow(0))
			}
		}
	})
}
