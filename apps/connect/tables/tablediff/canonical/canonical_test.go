package canonical

import (
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
)

func TestOnlyEqualValuesHaveOneSpelling(t *testing.T) {
	for _, c := range []struct {
		source, target          stored.Kind
		value, equal, different string
	}{
		{stored.Text, stored.Text, "1", "1", "01"},
		{stored.Text, stored.Decimal, "1.0", "1.0", "1.00"},
		{stored.Text, stored.Text, "a", "a", "a "},
		{stored.Padded, stored.Text, "a  ", "a", " a"},
		{stored.Integer, stored.Text, "1", "1", "01"},
		{stored.Integer, stored.Boolean, "1", "t", "f"},
		{stored.Boolean, stored.Integer, "t", "1", "2"},
		{stored.Decimal, stored.Decimal, "-0.0150", "-15e-3", "0.015"},
		{stored.Decimal, stored.Float64, "0.10", "0.1", "0.10000000000000002"},
		{stored.Float32, stored.Float64, "0.1", "0.10000000149011612", "0.100000001"},
		{stored.Float64, stored.Float32, "0.10000000149011612", "0.1", "0.2"},
		{stored.Float64, stored.Text, "9.999999999999999e+22", "1e23", "NaN"},
		{stored.Bytes, stored.Text, "ab", "YWI=", "ab"},
		{stored.Bits, stored.Bytes, "0100000001", "\x01\x01", "\x01\x02"},
		{stored.VarBits, stored.Text, "01", "01", "1"},
		{stored.Timestamp, stored.Text, "2024-03-01 00:00:00.5+00", "2024-02-29T18:30:00.50-05:30", "2024-03-01"},
		{stored.Timestamp, stored.Text, "2021-03-02", "2021-03-02T00:00:00Z", "2021-02-30T00:00:00+00:00"},
		{stored.Timestamp, stored.Text, "0044-03-15 BC", "-0043-03-15", "0044-03-15"},
		{stored.Duration, stored.Text, "P1Y1D", "P0Y12M1DT0H0M0S", "P1YT24H"},
		{stored.Duration, stored.Duration, "-00:00:00.500", "PT-0.5S", "PT0.5S"},
		{stored.ZonedTime, stored.Text, "01:00:00+02", "23:00:00Z", "01:00:00Z"},
		{stored.JSON, stored.Text, `{"b": 1.0, "a": "\u00e9\/"}`, `{"a":"é/","b":1}`, `{"a":"é/","b":"1"}`},
		{stored.JSON, stored.JSON, `[9007199254740993]`, `[9.007199254740993e15 ]`, `[9007199254740992]`},
		{stored.JSON, stored.JSON, `"\ud83d\ude00\ud800"`, `"😀\uD800"`, `"😀\ud801"`},
		{stored.JSON, stored.JSON, `{"a":1,"a":2}`, ` {"a":1, "a":2}`, `{"a":2,"a":1}`},
		{stored.Array, stored.JSON, `{NULL,"a,\""}`, `[null, "a,\""]`, `["NULL", "a,\""]`},
		{stored.Array, stored.JSON, `{{1},{2}}`, `[["1"],["2"]]`, `[[1],[2]]`},
		{stored.Array, stored.Text, `[0:0]={a}`, `[0:0]={"a"}`, `["a"]`},
		{stored.Geometry, stored.JSON, "(0,0)", `{"wkb":"AQEAAAAAAAAAAAAAAAAAAAAAAAAA"}`,
			`{"x":1,"y":0,"wkb":"AQEAAAAAAAAAAAAAAAAAAAAAAAAA"}`},
	} {
		forSource, forTarget := Pair(stored.Type{Kind: c.source, Item: &stored.Type{}}, stored.Type{Kind: c.target})
		want := string(forSource(nil, []byte(c.value)))
		equal, different := string(forTarget(nil, []byte(c.equal))), string(forTarget(nil, []byte(c.different)))
		if equal != want || different == want {
			t.Errorf("%v is spelled %s, %s and %s", c, want, equal, different)
		}
		for end := range len(c.equal) { // a damaged value leaves the earlier fields alone
			if got := forTarget([]byte("0,"), []byte(c.equal[:end])); string(got[:2]) != "0," {
				t.Errorf("%s is appended as %s", c.equal[:end], got)
			}
		}
	}
}
