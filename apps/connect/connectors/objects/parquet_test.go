//go:build integration

package objects

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/deprecated"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
)

// judge prints the columns of the sink's files, and writes a file for the source.
const judge = `
import datetime, decimal, glob, pyarrow as pa, pyarrow.parquet as pq
for name in sorted(glob.glob("topics/*/*/*")):
    table = pq.ParquetFile(name, arrow_extensions_enabled=False).read()
    table.validate(full=True)
    print(name.split("+")[-1])
    for field, column in zip(table.schema, table.columns):
        isTime = pa.types.is_timestamp(field.type)
        print(field.name, field.type, *(column.cast("int64") if isTime else column).to_pylist())
pq.write_table(pa.table({
    "n": pa.array([2**64-1, None], pa.uint64()), "d": [decimal.Decimal("-1.50"), None], "day": [datetime.date(1970, 1, 3), None],
    "l": [[{"x": [1, None], "y": "a"}, None, {"x": [], "y": None}], []],
    "m": pa.array([[("k", [True])], None], pa.map_(pa.string(), pa.list_(pa.bool_()))), "none": [None, None],
    "t": pa.array([1500, None], pa.timestamp("us"))}), "arrow.parquet", row_group_size=1, use_deprecated_int96_timestamps=True)
`

func structOf(fields ...any) connect.Data {
	s := &connect.Struct{Schema: &connect.Schema{Type: connect.TypeStruct}}
	for i := 0; i < len(fields); i += 2 {
		d := fields[i+1].(connect.Data)
		s.Schema.Fields = append(s.Schema.Fields, connect.Field{Name: fields[i].(string), Schema: d.Schema})
		s.Values = append(s.Values, d.Value)
	}
	return connect.Data{Schema: s.Schema, Value: s}
}

func typed(kind connect.Type, name string, v any) connect.Data {
	return connect.Data{Schema: &connect.Schema{Type: kind, Name: name}, Value: v}
}

func TestPyarrowReadsParquet(t *testing.T) {
	b := newBench(t)
	const debezium = "io.debezium.time."
	item := structOf("y", typed(connect.TypeInt8, "", int8(-1)), "x", connect.String("é"))
	variable := structOf("scale", typed(connect.TypeInt32, "", int32(1)), "value", connect.Bytes([]byte{15}))
	variable.Schema.Name = convert.VariableDecimalName
	list := &connect.Schema{Type: connect.TypeArray, Items: item.Schema}
	full := structOf("price", connect.Data{Schema: convert.DecimalSchema(2, false), Value: []byte{0xff, 0x6a}}, "any", variable,
		"day", typed(connect.TypeInt32, connect.DateName, int32(2)), "time", typed(connect.TypeInt64, debezium+"MicroTime", int64(5)),
		"at", typed(connect.TypeInt64, connect.TimestampName, int64(7)), "local", typed(connect.TypeInt64, debezium+"MicroTimestamp", int64(8)),
		"zoned", typed(connect.TypeString, debezium+"ZonedTimestamp", "1970-01-01T01:00:00.000009+01:00"),
		"raw", connect.Bytes([]byte{}), "real", typed(connect.TypeFloat32, "", float32(0.5)),
		"lists", connect.Data{Schema: &connect.Schema{Type: connect.TypeMap, Keys: connect.String("").Schema, Items: list},
			Value: connect.Map{{Key: "a", Value: []any{item.Value, nil, item.Value}}, {Key: "b", Value: []any{}}, {Key: "c"}}})
	empty, huge := make([]any, 10), make([]any, 10)
	huge[0] = []byte(strings.Repeat("\x7f", 16))
	values := []connect.Data{full, {Schema: full.Schema, Value: &connect.Struct{Schema: full.Schema, Values: huge}},
		{Schema: full.Schema, Value: &connect.Struct{Schema: full.Schema, Values: empty}}, connect.String("text")}
	for _, r := range jsonRecords(`{"n":1,"f":1,"mixed":1,"o":{"l":[1]},"exact":0.5,"e":{}}`,
		`{"f":0.1,"n":9007199254740993,"mixed":"1","o":{"b":true},"exact":0.10000000000000000001,"late":null}`) {
		values = append(values, r.Value)
	}
	b.run(recordsOf(values...), "format.class=io.confluent.connect.s3.format.parquet.ParquetFormat")
	equal(t, b.rejected, `[1 field "price": the decimal has more than 38 digits]`)
	var wide []string
	for i := range 1001 {
		wide = append(wide, fmt.Sprintf(`"%d":0`, i))
	}
	b.run(jsonRecords("0", "0", "0", "0", "0", "0", `{"wide":{`+strings.Join(wide, ",")+`}}`)[6:],
		"format.class=parquet", "parquet.codec=zstd")

	python := exec.Command(servers.Python(t), "-X", "utf8", "-c", judge)
	python.Dir = b.dir
	out, err := python.CombinedOutput()
	equal(t, strings.Replace(string(out), strings.Join(wide, ","), "...", 1), `0000000000.snappy.parquet
price decimal128(38, 2) -1.50 None
any string 1.5 None
day date32[day] 1970-01-03 None
time time64[us] 00:00:00.000005 None
at timestamp[ms, tz=UTC] 7 None
local timestamp[us] 8 None
zoned timestamp[us, tz=UTC] 9 None
raw binary b'' None
real float 0.5 None
lists map<string, list<element: struct<y: int8, x: string>> ('lists')> `+
		`[('a', [{'y': -1, 'x': 'é'}, None, {'y': -1, 'x': 'é'}]), ('b', []), ('c', None)] None
0000000003.snappy.parquet
value string text
0000000004.snappy.parquet
n int64 1 9007199254740993
f double 1.0 0.1
mixed string 1 "1"
o struct<l: list<element: int64>, b: bool> {'l': [1], 'b': None} {'l': None, 'b': True}
exact string 0.5 0.10000000000000000001
e string {} None
late string None None
0000000006.zstd.parquet
wide string {...}
`)
	must(t, err)
	equal(t, b.poll(`topic.regex.list=t:arrow.*,t:.*00.snappy.*`, "topics.dir=", "file.settle.ms=0"), []string{
		`{"n":18446744073709551615,"d":-1.50,"day":2,"l":[{"x":[1,null],"y":"a"},null,{"x":[],"y":null}],"m":{"k":[true]},"none":null,"t":1500}`,
		`{"n":null,"d":null,"day":null,"l":[],"m":null,"none":null,"t":null}`,
		`{"price":-1.50,"any":"1.5","day":2,"time":5,"at":7,"local":8,"zoned":9,"raw":"","real":0.5,` +
			`"lists":{"a":[{"y":-1,"x":"é"},null,{"y":-1,"x":"é"}],"b":[],"c":null}}`,
		`{"price":null,"any":null,"day":null,"time":null,"at":null,"local":null,"zoned":null,"raw":null,"real":null,"lists":null}`})
}

func TestSourceStopsBeforeTheNanosecondsOfAnInt96(t *testing.T) {
	b := newBench(t)
	type row struct {
		At deprecated.Int96 `parquet:"at"`
	}
	var rows []row
	save := func(nanos ...uint32) {
		for _, n := range nanos {
			rows = append(rows, row{deprecated.Int96{n, 0, 2440588}})
		}
		var file strings.Builder
		must(t, parquet.Write(&file, rows))
		b.save("f.parquet", file.String())
	}
	save(1000, 2001, 3000)
	got := b.poll("topic=t", "errors.tolerance=all")
	equal(t, len(b.polled), 1)
	equal(t, got[1:], "[f.parquet: t.at: an INT96 timestamp would lose its nanoseconds; "+
		"write the file with TIMESTAMP(NANOS) instead, or accept the loss with accept.loss=t.at]")
	equal(t, len(b.poll("topic=t", "accept.loss=t.at")), 2)
	save(4000) // the known rows need no consent
	equal(t, len(b.poll("topic=t")), 1)
	equal(t, len(b.polled), 4)
}
