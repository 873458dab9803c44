package datafile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

func TestSeekFindsAnyRow(t *testing.T) {
	schema := icetest.AllTypes()
	rows := icetest.Rows(schema, 1000)
	data, file := write(schema, smallPages("snappy"), rows...)
	r := icetest.Must(NewReader(bytes.NewReader(data), file.Bytes, schema, ReadOptions{}))
	for _, i := range append(rand.Perm(1000)[:200], 0, 1, 100, 199, 200, 999) {
		check(r.SeekRow(int64(i)))
		equal(t, icetest.Must(r.Next()), rows[i])
	}
	_, err := r.Next()
	equal(t, err, io.EOF)
	equal(t, r.SeekRow(1001) != nil, true)
}

func TestOldFilesAreReadInTheNewSchema(t *testing.T) {
	c, nested := icetest.Column, icetest.Nested
	old := icetest.Schema(c("a", "int"), c("b", "float"), c("c", "decimal(4,1)"), c("d", "string"),
		nested("e", spec.List, nested("element", spec.Struct, nested("gone", spec.List, c("element", "int")))),
		nested("empty", spec.Struct))
	data, _ := write(old, nil, []any{int32(-1), float32(0.5), spec.DecimalOf(-7), "dropped",
		[]any{[]any{[]any{int32(1), int32(2)}}, nil, []any{nil}}, []any{}}, nil)
	next := old.Clone()
	for i, kind := range []string{"long", "double", "decimal(30,1)"} {
		next.Fields[i] = spec.Field{ID: i + 1, Name: kind, Type: spec.ParseType(kind)}
	}
	next.Fields[3].ID = 50
	next.Find("e.element").Type.Fields[0] = c("new", "int")
	next.Fields = append(next.Fields, c("partition", "string"))
	spec.AssignIDs(next.Fields, 50)
	equal(t, icetest.Must(read(data, next, ReadOptions{Constants: map[int]any{51: "eu"}})), [][]any{
		{int64(-1), 0.5, spec.DecimalOf(-7), nil, []any{[]any{nil}, nil, []any{nil}}, nil, "eu"}, {6: "eu"}})

	next.Fields[2].Type.Scale = 2
	_, err := read(data, next, ReadOptions{})
	equal(t, fmt.Sprint(err), `the column "c" of the Parquet file cannot be read as decimal(30, 2)`)
}

func TestImportedFilesAreReadByTheNameMapping(t *testing.T) {
	type imported struct {
		A int32            `parquet:"a,delta"`
		B int64            `parquet:"b,delta"`
		C string           `parquet:"c,delta"`
		D string           `parquet:"d"`
		E float64          `parquet:"e,split"`
		F bool             `parquet:"f"`
		G int64            `parquet:"g,timestamp(millisecond)"`
		H deprecated.Int96 `parquet:"h"`
		I uint32           `parquet:"i,dict"`
		J *string          `parquet:"j"`
		K []int32          `parquet:"k"`
	}
	var fields []spec.Field
	var mapping spec.NameMapping
	for i, kind := range strings.Fields("int long string string double boolean timestamptz timestamp long string int") {
		fields = append(fields, icetest.Column(fmt.Sprint("renamed", i), kind))
		mapping = append(mapping, spec.MappedField{ID: i + 1, Names: []string{string(rune('a' + i))}})
	}
	fields[10] = icetest.Nested("k", spec.List, fields[10])
	schema := icetest.Schema(fields...)
	for version := 1; version <= 2; version++ {
		var out bytes.Buffer
		var want [][]any
		w := parquet.NewWriter(&out, parquet.DataPageVersion(version), parquet.Compression(&parquet.Snappy))
		for i := range 700 {
			v := imported{int32(rand.Uint32()), int64(rand.Uint64()), fmt.Sprint("p", i), fmt.Sprint(i), rand.Float64(),
				i%3 == 0, int64(-i), deprecated.Int96{5000, 0, 2440589}, 1 << 31, nil, []int32{1, 2}[:i%3]}
			check(w.Write(&v))
			want = append(want, []any{v.A, v.B, v.C, v.D, v.E, v.F, v.G * 1000, int64(86_400_000_005), int64(1 << 31),
				nil,
				[]any{int32(1), int32(2)}[:i%3]})
		}
		check(w.Close())
		equal(t, icetest.Must(read(out.Bytes(), schema, ReadOptions{Mapping: mapping})), want)
		_, err := read(out.Bytes(), schema, ReadOptions{})
		equal(t, strings.Contains(fmt.Sprint(err), "no field ids"), true)
	}
}

// failingStart is a store that fails for the first half of a file.
type failingStart struct{ *bytes.Reader }

func (f failingStart) ReadAt(p []byte, offset int64) (int, error) {
	if offset < f.Size()/2 {
		return 0, io.ErrClosedPipe
	}
	return f.Reader.ReadAt(p, offset)
}

func TestOutagesAndDamageAreKeptApart(t *testing.T) {
	schema := icetest.Schema(icetest.Column("a", "binary"))
	data, file := write(schema, smallPages("none"), []any{make([]byte, 1<<20)})
	_, err := icetest.Must(NewReader(failingStart{bytes.NewReader(data)}, file.Bytes, schema, ReadOptions{})).Next()
	equal(t, errors.Is(err, io.ErrClosedPipe), true)
	data[1000]++
	_, err = read(data, schema, ReadOptions{})
	equal(t, fmt.Sprint(err), "a page does not match its checksum")
}

func TestATinyFileCannotClaimAHugeRow(t *testing.T) {
	schema := icetest.Schema(icetest.Nested("a", spec.List,
		icetest.Nested("element", spec.Struct, icetest.Column("b", "int"))))
	items := make([]any, 5000)
	for i := range items {
		items[i] = []any{}
	}
	data, _ := write(schema, nil, []any{items})
	schema.Find("a.element").Type.Fields = make([]spec.Field, 1000)
	_, err := read(data, schema, ReadOptions{})
	equal(t, strings.Contains(fmt.Sprint(err), "more than 256 MiB"), true)
}

func FuzzReader(f *testing.F) {
	schema := icetest.AllTypes().Select(1, 2, 11, 17, 19, 20)
	data, _ := write(schema, smallPages("none"), icetest.Rows(schema, 8)...)
	f.Add(data)
	f.Fuzz(func(t *testing.T, data []byte) {
		rows, _ := read(data, schema, ReadOptions{})
		for _, row := range rows {
			equal(t, len(row), len(schema.Fields))
		}
	})
}

// FuzzDecoders reaches the pages that a checksum hides from FuzzReader.
func FuzzDecoders(f *testing.F) {
	f.Add(byte(format.ByteArray), byte(format.DeltaByteArray), []byte("\x80\x01\x04\x01\x00\x80\x01\x04\x01\x02a"))
	f.Fuzz(func(t *testing.T, physical, encoding byte, data []byte) {
		defer (&Reader{in: &watchedInput{}}).guard(new(error))
		var e format.SchemaElement
		e.Type.V = format.Type(physical % 8)
		decode := newDecoder(&e, format.Encoding(encoding%10), data, 1000)
		for range 1000 {
			equal(t, len(decode()) <= len(data)+8, true)
		}
	})
}

func TestAWideTableIsReadBack(t *testing.T) {
	var fields []spec.Field
	for i := range 3000 {
		fields = append(fields, icetest.Column(fmt.Sprint("column", i), "long"))
	}
	schema := icetest.Schema(fields...)
	rows := icetest.Rows(schema, 2)
	data, _ := write(schema, nil, rows...)
	equal(t, icetest.Must(read(data, schema, ReadOptions{})), rows)
}
