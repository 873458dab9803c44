package rows

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func plainFields(encoded string) []Field {
	return fieldsOf(connect.Data{Value: icetest.Must(convert.ParseJSON([]byte(encoded)))})
}

func TestValuesFitTheirColumnsOrAreRefused(t *testing.T) {
	for _, c := range [][3]string{
		{"int", `" 7"`, "[7]"}, {"int", "2147483648", "range"}, {"long", "1.0e3", "[1000]"}, {"long", "1.5", "places"},
		{"long", "9223372036854775808", "range"}, {"long", "1e999999", "range"}, {"long", "true", "another"},
		{"float", "1e39", "range"}, {"double", `"NaN"`, "[NaN]"}, {"boolean", `"TRUE"`, "[true]"},
		{"boolean", `"perhaps"`, "another"}, {"decimal(3, 1)", "-0.1", "[[255]]"}, {"decimal(3, 1)", "0.15", "places"},
		{"decimal(3, 1)", "100", "decimal(3, 1)"}, {"string", `{"a":[1]}`, `[{"a":[1]}]`},
		{"binary", `"AQ=="`, "[[1]]"},
		{"uuid", `"12"`, "uuid"}, {"date", "-1", "[-1]"}, {"date", `"+10000-01-01"`, "[2932897]"},
		{"date", `"-0001-12-31"`, "[-719529]"}, {"date", `"2023-02-29"`, "ISO 8601"}, {"date", `" "`, "ISO 8601"},
		{"date", `""`, "[<nil>]"},
		{"time", `"00:01"`, "[60000000]"}, {"time", "86400000", "time of day"},
		{"timestamp", `"1970-01-01 00:00:01+01:00"`, "loses its offset"},
		{"timestamp", `"1970-01-01 00:00:01Z"`, "[1000000]"}, {"timestamp", "172800000", "[172800000000]"},
		{"timestamptz", `"1970-01-01T01:00:01+0100"`, "[1000000]"},
		{"timestamptz", "1700000000000000000", "nanos"},
		{"long", `"01234"`, "leading zeros"}, {"long", `"0"`, "[0]"}, {"long", `"0.0"`, "[0]"},
	} {
		row, err := (&Rules{}).NewBuilder(icetest.Schema(icetest.Column("v", c[0])), nil).
			Build(plainFields(`{"v":` + c[1] + "}"))
		if got := fmt.Sprint(row, err); !strings.Contains(got, c[2]) {
			t.Errorf("%s in a column of %s gives %s, want %s", c[1], c[0], got, c[2])
		}
	}
}

func TestPartitionTimesMustBeMilliseconds(t *testing.T) {
	for at, fits := range map[string]bool{"1767323045": false, "1767323045000": true, "1767323045000000": false,
		"0": true, `"2026-01-02"`: true} {
		if err := new(Rules).ChooseTimes(plainFields(`{"at":`+at+"}"), "day(at)"); (err == nil) != fits {
			t.Errorf("%s gives the error %v", at, err)
		}
	}
}

func TestHalvesAreRoundedAwayFromZero(t *testing.T) {
	for number, want := range map[string]int64{"0.15": 2, "-0.15": -2, "0.149": 1, "-0.05": -1} {
		if got, err := toUnscaled(connect.Data{Value: number}, 1); err != errFraction || got.Int64() != want {
			t.Errorf("%s gives %v tenths", number, got)
		}
	}
}

// See apache/iceberg#16212.
func TestNullStructsEvolve(t *testing.T) {
	rules, schema := &Rules{}, &spec.Schema{}
	narrow, wide := &connect.Schema{Type: connect.TypeFloat32}, &connect.Schema{Type: connect.TypeFloat64}
	for _, fields := range [][]connect.Field{{{Name: "a", Schema: narrow}, {Name: "b", Schema: narrow}},
		{{Name: "a", Schema: wide}, {Name: "c", Schema: narrow}}} {
		part := connect.Data{Schema: &connect.Schema{Type: connect.TypeStruct, Optional: true, Fields: fields}}
		schema = icetest.Must(rules.Extend(schema, nil, []Field{{Name: "p", Data: part}}, true))
		spec.AssignIDs(schema.Fields, schema.LastID())
	}
	got := ""
	schema.Walk(func(f *spec.Field, name string, _ []int) { got += fmt.Sprintf("%s %v %v;", name, f.Type, f.Required) })
	if got != "p struct false;p.a double true;p.b float false;p.c float false;" {
		t.Error(got)
	}
}

func TestRecordsCannotAddEndlessColumns(t *testing.T) {
	tree := &connect.Schema{Type: connect.TypeStruct, Optional: true}
	tree.Fields = []connect.Field{{Name: "left", Schema: tree}, {Name: "right", Schema: tree}}
	var wide []Field
	for n := range fieldsMax + 1 {
		wide = append(wide, Field{Name: fmt.Sprint(n), Data: connect.String("")})
	}
	for _, fields := range [][]Field{fieldsOf(connect.Data{Schema: tree}), wide} {
		if _, err := (&Rules{}).Extend(&spec.Schema{}, nil, fields, true); err == nil {
			t.Errorf("%d fields are accepted", len(fields))
		}
	}
}

func TestAnObjectWithVeryManyKeysBecomesAMap(t *testing.T) {
	for keys, want := range map[int]spec.Kind{structFieldsMax: spec.Struct, structFieldsMax + 1: spec.Map,
		2 * fieldsMax: spec.Map} {
		var object connect.Map
		for n := range keys {
			object = append(object, connect.Entry{Key: fmt.Sprint(n), Value: []any{true, "a"}[n%2]})
		}
		rules := &Rules{IsInferred: true, Evolves: true}
		fields := []Field{{Name: "v", Data: connect.Data{Value: object}}}
		schema := icetest.Must(rules.Extend(&spec.Schema{}, nil, fields, false))
		if _, err := rules.NewBuilder(schema, nil).Build(fields); err != nil || schema.Fields[0].Type.Kind != want {
			t.Errorf("%d keys give a %v and the error %v", keys, schema.Fields[0].Type, err)
		}
	}
}

func TestAGivenNumberColumnTakesATimeAsItsNumber(t *testing.T) {
	instant := connect.Data{Value: int64(1767323045000),
		Schema: &connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName}}
	day := connect.Data{Value: int32(20455), Schema: &connect.Schema{Type: connect.TypeInt32, Name: connect.DateName}}
	for _, c := range []struct {
		column string
		value  connect.Data
		want   string
	}{
		{"long", instant, "[1767323045000] <nil> 0"}, {"double", instant, "[1.767323045e+12] <nil> 0"},
		{"decimal(20, 0)", instant, "[[1 155 124 169 140 136]] <nil> 0"}, {"double", day, "[20455] <nil> 0"},
		{"decimal(9, 0)", day, "[[79 231]] <nil> 0"}, {"float", instant, "loses digits"},
		{"date", instant, "target.type=Date"}, {"date", day, "[20455] <nil> 0"},
	} {
		b := (&Rules{}).NewBuilder(icetest.Schema(icetest.Column("v", c.column)), nil)
		row, err := b.Build([]Field{{Name: "v", Data: c.value}})
		if got := fmt.Sprint(row, err, len(b.Changes())); !strings.Contains(got, c.want) {
			t.Errorf("%s in a column of %s gives %s, want %s", c.value.Schema.Name, c.column, got, c.want)
		}
	}
}
