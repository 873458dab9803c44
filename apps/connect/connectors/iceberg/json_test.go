//go:build integration

package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
)

// stopping is the default of a connector. The fixture's default is to tolerate bad records.
const stopping = "errors.tolerance=none"

// jsonShape has records, which commit one by one, and their rows. Blanks separate both.
type jsonShape struct{ name, records, rows, changed string }

func jsonShapes() []jsonShape {
	// field makes records and rows of the values of a single field.
	field := func(name, values, stored, changed string) jsonShape {
		wrap := func(list string) string { return `{"v":` + strings.ReplaceAll(list, " ", `} {"v":`) + "}" }
		return jsonShape{name, wrap(values), wrap(stored), changed}
	}
	nested := func(depth int, inner string) string {
		return strings.Repeat(`{"a":`, depth) + inner + strings.Repeat("}", depth)
	}
	return []jsonShape{
		field("EmptyListForObject", `{"a":1} []`, `{"a":1} {"a":null}`, ""),
		field("EmptyObjectForList", `[1] {}`, `[1] []`, ""),
		field("EmptyTextForNumber", `1 ""`, `"1" ""`, ""),
		field("AcceptedEmptyText", `1 ""`, `1 null`, "empty text"),
		field("EmptyTextForObject", `{"a":1} ""`, `"{\"a\":1}" ""`, ""),
		field("NumberAfterEmptyText", `"" 1`, `"" "1"`, ""),
		field("QuotedNumber", `1 "2"`, `1 2`, ""),
		field("PostalCode", `12345 "01234"`, `"12345" "01234"`, ""),
		field("PhoneNumber", `110 "+4930123"`, `"110" "+4930123"`, ""),
		field("Version", `1.5 2 "1.10"`, `"1.5" "2" "1.10"`, ""),
		field("WordForNumber", `1 "n/a"`, `"1" "n/a"`, ""),
		field("NumberForBoolean", `true 0`, `"true" "0"`, ""),
		field("FalseForObject", `{"a":[1.5]} false`, `"{\"a\":[1.5]}" "false"`, ""),
		field("ObjectForText", `"a" {"b":null}`, `"a" "{\"b\":null}"`, ""),
		field("ItemForList", `["a"] "b"`, `"[\"a\"]" "b"`, ""),
		field("ListForObject", `{"a":1} [{"a":2}]`, `"{\"a\":1}" "[{\"a\":2}]"`, ""),
		field("MixedList", `[1,"a",{"b":2},null]`, `["1","a","{\"b\":2}",null]`, ""),
		field("ListMixedLater", `[1] [true]`, `["1"] ["true"]`, ""),
		field("DeeperCoordinates", `[1.5] [[2.5]]`, `["1.5"] ["[2.5]"]`, ""),
		field("RaggedLists", `[[],[null],[1]]`, `[[],[null],[1]]`, ""),
		field("MixedFieldInList", `[{"a":1}] [{"a":"x","b":2}]`, `[{"a":"1","b":null}] [{"a":"x","b":2}]`, ""),
		field("Fraction", `10 10.5`, `10 10.5`, ""),
		field("LargeIDAndFraction", `[9007199254740993,0.5]`,
			`["9007199254740993.000000000000000000","0.500000000000000000"]`, ""),
		field("LongAmount", `0.5 99999999999999.99`, `"0.500000000000000000" "99999999999999.990000000000000000"`, ""),
		field("HugeInteger", `1 123456789012345678901234567890`, `"1" "123456789012345678901234567890"`, ""),
		field("HugeExponent", `1e400`, `"1e400"`, ""),
		field("TinyExponent", `0.5 1e-400`, `"0.5" "1e-400"`, ""),
		field("SeventeenDigits", `0.10000000000000001`, `0.1`, ""),
		field("LastDigit", `0.1 0.30000000000000005`, `"0.100000000000000000" "0.300000000000000050"`, ""),
		field("AcceptedLastDigit", `0.30000000000000005`, `0.30000000000000004`, "last digit"),
		field("ZeroCharacter", `"a\u0000b"`, `"a\u0000b"`, ""),
		{"TwoCases", `{"e":"trade","E":1}`, `{"E_":1,"e":"trade"}`, ""},
		{"SecondCaseLater", `{"e":1} {"e":null,"E":2} {"E":3,"E_":4}`,
			`{"E_":null,"E__":null,"e":1} {"E_":2,"E__":null,"e":null} {"E_":3,"E__":4,"e":null}`, ""},
		{"EmptyKey", `{"":1}`, `{"_":1}`, ""},
		{"DottedKey", `{"a":{"b":1},"a.b":2}`, `{"a":{"b":1},"a.b_":2}`, ""},
		{"OddKeys", `{"$ref":1,"1":2,"é/-":3}`, `{"$ref":1,"1":2,"é/-":3}`, ""},
		{"RepeatedKey", `{"a":1,"a":2}`, `{"a":2}`, ""},
		{"NoTypeYet", `{"a":1,"b":[],"c":{},"d":null}`, `{"a":1}`, ""},
		{"Deep", nested(34, "1"), nested(33, `"{\"a\":1}"`), ""},
	}
}

func TestJSONShapes(t *testing.T) {
	ice := servers.StartIceberg(t, servers.StartS3(t))
	for _, s := range jsonShapes() {
		t.Run(s.name, func(t *testing.T) { s.test(newFixture(t, ice, s.name), false) })
		if strings.Contains(s.records, " ") {
			t.Run(s.name+"InABatch", func(t *testing.T) { s.test(newFixture(t, ice, s.name+"2"), true) })
		}
	}
}

// settings accept the loss of a shape that has one.
func (s jsonShape) settings() []string {
	if s.changed != "" {
		return []string{stopping, accepting + "t.v"}
	}
	return []string{stopping}
}

func (s jsonShape) test(f *fixture, isBatch bool) {
	d := f.open(append(s.settings(), maintainSetting+"=false")...)
	for record := range strings.FieldsSeq(s.records) {
		f.add(record)
		if !isBatch {
			d.write()
		}
	}
	d.write()
	f.wantRejected()
	f.same(f.ice.Read(f.T, servers.IcebergDuckDB, f.table), strings.Fields(s.rows)...)
	if got := f.report(accepted); !strings.Contains(got, s.changed) || (s.changed == "" && got != "") {
		f.Errorf("the status has %q, want %q", got, s.changed)
	}
	if isBatch {
		f.same([]string{fmt.Sprint(len(f.metadata().Schemas), " schemas")}, "1 schemas")
	}
}
