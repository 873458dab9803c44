//go:build integration

package synced

import (
	"fmt"
	"math"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

func logical(physical connect.Type, name string, parameters ...string) tablesync.Column {
	c := typed("v", physical)
	c.Schema.Name = name
	c.Schema.Parameters = connecttest.Settings(parameters...)
	return c
}

func decimal(precision, scale string) tablesync.Column {
	return logical(connect.TypeBytes, connect.DecimalName, "connect.decimal.precision="+precision, "scale="+scale)
}

func listOf(item tablesync.Column) tablesync.Column {
	c := typed("v", connect.TypeArray)
	c.Schema.Items = item.Schema
	return c
}

// edge has distinct values of a column, and DuckDB's type and texts for them between bars.
type edge struct {
	column tablesync.Column
	values []any
	want   string
}

func edges() []edge {
	nines := strings.Repeat("9", 38)
	double := typed("v", connect.TypeFloat32)
	double.Type = "double"
	numeric := logical(connect.TypeStruct, cdc.VariableDecimalName)
	short := &connect.Struct{Schema: numeric.Schema, Values: []any{int32(1), []byte{15}}}
	point := logical(connect.TypeStruct, cdc.PointName)
	coordinate := &connect.Schema{Type: connect.TypeFloat64}
	point.Schema.Fields = []connect.Field{{Name: "x", Schema: coordinate}, {Name: "y", Schema: coordinate}}
	return []edge{
		{typed("v", connect.TypeBoolean), []any{true, false}, "BOOLEAN|true|false"},
		{typed("v", connect.TypeInt8), []any{int8(-128), int8(127)}, "INTEGER|-128|127"},
		{number("v"), []any{int64(math.MinInt64), 0}, "BIGINT|-9223372036854775808|0"},
		{typed("v", connect.TypeFloat32), []any{float32(0.1), float32(math.Inf(-1))}, "FLOAT|0.1|-inf"},
		{typed("v", connect.TypeFloat64), []any{math.NaN(), 5e-324, math.Copysign(0, -1)}, "DOUBLE|nan|5e-324|-0.0"},
		{double, []any{inexact{float32(0.5), "0.50000000001"}, float32(0.5)}, "DOUBLE|0.50000000001|0.5"},
		{text("v"), []any{"", "a", "a ", "A", "\x00😀"}, "VARCHAR||a|a |A|\x00😀"},
		{typed("v", connect.TypeBytes), []any{[]byte{}, []byte{0, 255}, inexact{[]byte(cdc.Unavailable), `\x5f`}},
			`BLOB||\x00\xFF|` + cdc.Unavailable},
		{decimal("38", "0"), []any{icetest.Must(convert.ParseDecimal("-"+nines, 0)), []byte{0}},
			"DECIMAL(38,0)|-" + nines + "|0"},
		{decimal("3", "-2"), []any{[]byte{12}, []byte{0}}, "DECIMAL(38,0)|1200|0"},
		{decimal("65", "2"), []any{icetest.Must(convert.ParseDecimal(nines, 2))}, "VARCHAR|" + nines + ".00"},
		{numeric, []any{inexact{short, "1.50"}, short, inexact{nil, "NaN"}}, "VARCHAR|1.50|1.5|NaN"},
		{logical(connect.TypeInt32, cdc.DateName), []any{int32(-719163), int32(2932897)},
			"DATE|0001-12-31 (BC)|10000-01-01"},
		{logical(connect.TypeInt64, cdc.TimestampName), []any{-1}, "TIMESTAMP|1969-12-31 23:59:59.999"},
		{logical(connect.TypeInt64, cdc.MicroTimestampName), []any{-1}, "TIMESTAMP|1969-12-31 23:59:59.999999"},
		{logical(connect.TypeString, cdc.ZonedTimestampName),
			[]any{"-0004-02-29T00:00:00.000001Z", "+12345-03-01T00:00:00Z"},
			"TIMESTAMP WITH TIME ZONE|0005-02-29 (BC) 00:00:00.000001+00|12345-03-01 00:00:00+00"},
		{logical(connect.TypeInt64, cdc.MicroTimeName), []any{-1, int64(838 * 3600e6)},
			"VARCHAR|-00:00:00.000001|838:00:00.000000"},
		{logical(connect.TypeString, cdc.ZonedTimeName), []any{inexact{"10:00:00Z", "12:00:00+02"}, "10:00:00Z"},
			"VARCHAR|12:00:00+02|10:00:00+00"},
		{logical(connect.TypeString, cdc.IntervalName), []any{"P0Y1M0DT0H0M0S"}, "VARCHAR|P0Y1M0DT0H0M0S"},
		{logical(connect.TypeBytes, cdc.BitsName, "length=10"), []any{inexact{[]byte{}, ""}, []byte{}, []byte{2, 1}},
			"VARCHAR||0000000000|0100000010"},
		{listOf(text("")), []any{[]any{"a,b"}, []any{"a", "b"}, []any{}, []any{""}, []any{nil}, []any{"NULL"}},
			"VARCHAR[]|['a,b']|[a, b]|[]|['']|[NULL]|['NULL']"},
		{listOf(numeric), []any{inexact{[]any{short, nil}, "{1.50,NULL}"}, []any{short}},
			"VARCHAR[]|[1.50, NULL]|[1.5]"},
		{point, []any{&connect.Struct{Schema: point.Schema, Values: []any{1.5, -2.5}}},
			"STRUCT(x DOUBLE, y DOUBLE)|{'x': 1.5, 'y': -2.5}"},
	}
}

// write stores the values as a new generation. With a keySize of 1 they are its keys.
func (e edge) write(d *driver, keySize int) error {
	steps := []step{begin(keySize, e.column, number("n"))}
	for i, value := range e.values {
		steps = append(steps, put(value, i))
	}
	return d.try(append(steps, commit, publish)...)
}

const typeAndTexts = "min(typeof(v)) || '|' || string_agg(v::varchar, '|' ORDER BY n)"

func testTypes(f *fixture) {
	d := f.nextTable()
	for _, e := range edges() {
		f.must(e.write(d, 0))
		f.wantResult(typeAndTexts, e.want)
	}
}

func testKeys(f *fixture) {
	for _, e := range edges() {
		f.must(e.write(f.nextTable(), 1))
		d := f.start()
		for _, value := range e.values {
			d.run(put(value, 0))
		}
		d.run(remove(e.values[0]), commit)
		f.wantResult("count(n)", fmt.Sprint(len(e.values)-1))
	}
}

func testMisfits(f *fixture) {
	date, instant := logical(connect.TypeInt32, cdc.DateName), logical(connect.TypeString, cdc.ZonedTimestampName)
	for product, all := range map[tablesync.Product][]edge{
		tablesync.Postgres: {
			{decimal("5", "2"), []any{[]byte{100}, inexact{nil, "NaN"}}, "1.00|NaN"},
			{date, []any{int32(-719163), inexact{int32(cdc.InfiniteDate), "infinity"}}, "0001-12-31 BC|infinity"},
			{instant, []any{"2024-01-02T03:04:05.500000Z", "-infinity"}, "2024-01-02 03:04:05.5+00|-infinity"},
			{instant, []any{"+294276-12-31T00:00:00Z"}, "294276-12-31 00:00:00+00"},
			{logical(connect.TypeInt64, cdc.TimestampName), []any{int64(cdc.NegativeInfinity)}, "-infinity"},
			{logical(connect.TypeInt64, cdc.MicroTimestampName), []any{int64(math.MaxInt64), 1},
				"infinity|1970-01-01 00:00:00.000001"},
			{listOf(text("")), []any{[]any{`"`, nil}, inexact{[]any{"a"}, "{{a}}"}}, `{"\"",NULL}|{{a}}`},
			{listOf(number("")), []any{[]any{int64(1)}, inexact{[]any{int64(1)}, "[0:0]={1}"}}, "{1}|[0:0]={1}"},
			{listOf(instant), []any{[]any{"infinity"}}, "{infinity}"},
		},
		tablesync.MySQL: {
			{date, []any{int32(0), inexact{int32(0), "0000-00-00"}}, "1970-01-01|0000-00-00"},
			{typed("v", connect.TypeBoolean), []any{true, inexact{true, "2"}}, "1|2"},
		},
	} {
		f.source.Product = product
		d := f.nextTable()
		for _, e := range all {
			wantError[tablesync.Misfit](f, e.write(d, 0), `"v"`)
			f.must(d.reopen())
			e.column.AsText = true
			f.must(e.write(d, 1))
			f.wantResult(typeAndTexts, "VARCHAR|"+e.want)
		}
	}
	d := f.nextTable().run(firstGeneration)
	wantError[tablesync.Misfit](f, d.try(put(1, "\xff")), "UTF-8")
	wantError[tablesync.Misfit](f, d.try(begin(1, number("id")), reshape(number("id"), filled(instant, "infinity"))),
		"timestamptz")
}
