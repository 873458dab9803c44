//go:build integration

package dbsink_test

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// edge is a value with the texts that stand for it.
type edge struct {
	connect.Data
	texts []string
}

func is(d connect.Data, texts ...string) edge { return edge{d, texts} }

func edgeValues() []edge {
	return slices.Concat(edgeNumbers(), edgeTexts(), edgeTimes(), edgeObjects())
}

// decimal returns a positive number of Connect's type.
func decimal(text string) connect.Data {
	whole, fraction, _ := strings.Cut(text, ".")
	unscaled, _ := new(big.Int).SetString(whole+fraction, 10)
	return typed(connect.TypeBytes, connect.DecimalName, append([]byte{0}, unscaled.Bytes()...),
		fmt.Sprint("scale=", len(fraction)))
}

func edgeNumbers() []edge {
	all := []edge{
		is(typed(connect.TypeBoolean, "", true), "true", "1"), is(typed(connect.TypeBoolean, "", false), "false", "0"),
		is(typed(connect.TypeInt8, "", int8(-128)), "-128"), is(typed(connect.TypeInt16, "", int16(32767)), "32767"),
		is(typed(connect.TypeInt32, "", int32(math.MinInt32)), "-2147483648"),
		is(typed(connect.TypeInt32, "io.debezium.time.Year", int32(2155)), "2155"),
		is(typed(connect.TypeFloat32, "", float32(0.1)), "0.1"),
		is(typed(connect.TypeFloat32, "", float32(math.MaxFloat32)), "3.4028235e38"),
		is(typed(connect.TypeFloat64, "", math.Inf(-1)), "-Infinity", "-Inf"),
		is(typed(connect.TypeBytes, connect.DecimalName, []byte{0xff}, "scale=3"), "-0.001"),
		is(object(cdc.VariableDecimalName, "scale value", typed(connect.TypeInt32, "", int32(5)),
			connect.Bytes([]byte{4, 0xcb, 0x2f})), "3.14159"),
	}
	for _, n := range []int64{0, 1, -1, 2, 69, 20240229, 1<<24 + 1, 1 << 31, 1<<53 + 1, math.MaxInt64, math.MinInt64} {
		all = append(all, is(long(n), fmt.Sprint(n)))
	}
	for _, f := range []float64{2.5, 1230, 0.30000000000000004, 1e20, math.MaxFloat64, 5e-324, math.NaN()} {
		all = append(all, is(typed(connect.TypeFloat64, "", f), fmt.Sprint(f)))
	}
	for _, text := range []string{"1.50", "9999.995", "20240229", "18446744073709551616", "0.1234567890123456789012",
		strings.Repeat("9", 70), "0." + strings.Repeat("0", 40) + "1"} {
		all = append(all, is(decimal(text), text), is(bare(text), text))
	}
	return all
}

func edgeTexts() (all []edge) {
	for _, texts := range [][]string{
		{"", "{}"}, {" ", "{}"}, // both are literals of an empty hstore
		{"a"}, {"A"}, {"abc  "}, {"é😀"}, {"a\x00b"}, {"\\N\t\n'\""}, {`\x41`}, {strings.Repeat("é", 800)},
		{"01234"}, {"1.505", "00:00:01.505"}, {"1e3"}, {"1,5", "(1,5)"}, {"a,b"}, {"true", "1"}, {"now"},
		{"01/02/03"}, {"2024-02-30"}, {"2016-12-31 23:59:60"}, {"{1.505}", "[1.505]", `["1.505"]`},
		{"192.0.2.1/24"}, {`["2024-01-01 10:00:00+02","2024-01-02 10:00:00+02")`},
	} {
		all = append(all, is(connect.String(texts[0]), texts...))
	}
	for _, named := range [][2]string{
		{cdc.UUIDName, "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"}, {cdc.XMLName, "<a> b</a>"}, {cdc.EnumName, "b"},
		{cdc.LtreeName, "a.b"}, {cdc.JSONName, `{"b":"x",  "a":"\\"}`}, {cdc.JSONName, `[123456789012345678901234.5]`},
		{cdc.JSONName, `["\u0000",18446744073709551615]`},
	} {
		all = append(all, is(typed(connect.TypeString, named[0], named[1]), named[1]))
	}
	for _, raw := range []string{"\x00", "\xff\xfe\xff", "00700"} {
		all = append(all, is(connect.Bytes([]byte(raw)), raw, base64.StdEncoding.EncodeToString([]byte(raw))))
	}
	return append(all, is(bare(`"01234"`), "01234"), is(connect.Bytes([]byte{}), "", "{}"),
		is(typed(connect.TypeBytes, cdc.BitsName, []byte{1, 2}, "length=10"), "\x01\x02", "AQI=", "513", "1000000001"))
}

// edgeTimes also accepts a time's number, which loses nothing.
func edgeTimes() (all []edge) {
	for _, c := range []struct {
		name string
		n    int64
		text string
	}{
		{connect.DateName, -1, "1969-12-31"}, {cdc.DateName, 2932897, "10000-01-01"},
		{cdc.DateName, -719162, "0001-01-01"}, {cdc.DateName, -719163, "0001-12-31 BC"},
		{connect.TimeName, 86399999, "23:59:59.999"}, {cdc.TimeName, 0, "00:00:00"},
		{cdc.MicroTimeName, 86400e6, "24:00:00"}, {cdc.MicroTimeName, -3020399e6, "-838:59:59"},
		{cdc.NanoTimeName, 1, "00:00:00.000000001"}, {cdc.MicroDurationName, 259200e6, "72:00:00"},
		{connect.TimestampName, -1, "1969-12-31 23:59:59.999"}, {cdc.TimestampName, 0, "1970-01-01"},
		{cdc.TimestampName, 1 << 31 * 1000, "2038-01-19 03:14:08"}, {cdc.MicroTimestampName, cdc.Infinity, "infinity"},
		{cdc.MicroTimestampName, 253402300799999999, "9999-12-31 23:59:59.999999"},
		{cdc.NanoTimestampName, 1e18 + 1, "2001-09-09 01:46:40.000000001"},
	} {
		d := typed(connect.TypeInt64, c.name, c.n)
		if strings.HasSuffix(c.name, ".Date") || strings.HasSuffix(c.name, ".Time") {
			d = typed(connect.TypeInt32, c.name, int32(c.n))
		}
		all = append(all, is(d, c.text, strings.Replace(c.text, "inf", "Inf", 1), fmt.Sprint(c.n)))
	}
	for _, c := range [][]string{
		{cdc.ZonedTimestampName, "2024-02-29T00:00:00.5+05:30", "2024-02-28 18:30:00.5"},
		{cdc.ZonedTimestampName, "-infinity", "-Infinity"}, {cdc.IsoDateName, "2024-02-29Z", "2024-02-29"},
		{cdc.ZonedTimeName, "10:34:56+02:00", "10:34:56+02", "1970-01-01 08:34:56"},
		{cdc.IsoTimeName, "12:34:56.5Z", "12:34:56.5"},
		{cdc.IsoTimestampName, "2024-02-29T12:34:56Z", "2024-02-29 12:34:56"},
		{cdc.IntervalName, "P1Y2M3DT4H5M6.7S", "1 year 2 mons 3 days 04:05:06.7"},
		{cdc.IntervalName, "P0Y2M3DT0H0M0S", "2 mons 3 days"},
	} {
		all = append(all, is(typed(connect.TypeString, c[0], c[1]), c[1:]...))
	}
	return all
}

func edgeObjects() []edge {
	array := func(item connect.Data) connect.Data {
		return connect.Data{Schema: &connect.Schema{Type: connect.TypeArray, Items: item.Schema},
			Value: []any{item.Value, nil}}
	}
	text := typed(connect.TypeString, "", `a\b`)
	pairs := connect.Data{Value: connect.Map{{Key: "k", Value: text.Value}},
		Schema: &connect.Schema{Type: connect.TypeMap, Keys: text.Schema, Items: text.Schema}}
	wkb, _ := hex.DecodeString("0101000000000000000000f03f0000000000000040")
	const encoded = `"wkb":"AQEAAAAAAAAAAADwPwAAAAAAAABA","srid":null}`
	return []edge{
		is(array(decimal("1.505")), "[1.505,null]"), is(array(text), `["a\\b",null]`), is(pairs, `{"k":"a\\b"}`),
		is(object("", "x y z", long(1), long(2), long(3)), `{"x":1,"y":2,"z":3}`), is(bare("[]"), "[]"),
		is(bare(`{"n":0.1234567890123456789012}`), `{"n":0.1234567890123456789012}`),
		is(object(cdc.PointName, "x y wkb srid",
			typed(connect.TypeFloat64, "", 1.0), typed(connect.TypeFloat64, "", 2.0),
			connect.Bytes(wkb), typed(connect.TypeInt32, "", nil)), `{"x":1,"y":2,`+encoded, "(1,2)", "POINT(1 2)"),
	}
}
