package spec

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
)

// The hashes are from appendix B of Iceberg's specification.
func TestTransforms(t *testing.T) {
	const hash = "bucket[2147483647]"
	for _, c := range []struct {
		transform, kind string
		value, want     any
	}{
		{hash, "int", int32(34), 2017239379},
		{hash, "long", int64(34), 2017239379},
		{hash, "decimal(9,2)", []byte{0, 0, 5, 140}, -500754589 & math.MaxInt32},
		{hash, "string", "iceberg", 1210000089},
		{hash, "uuid", must(hex.DecodeString("f79c3e09677c4bbda4793f349cb785e7")), 1488055340},
		{"truncate[10]", "int", int32(-1), -10},
		{"truncate[50]", "decimal(9,2)", DecimalOf(-1065), "-11.00"},
		{"truncate[2]", "string", "é😀x", "é😀"},
		{"year", "date", int32(-1), 1969},
		{"month", "timestamp", int64(-1), "1969-12"},
		{"day", "timestamptz", int64(-dayMicros), "1969-12-31"},
		{"hour", "timestamp", int64(-1), "1969-12-31-23"},
		{"void", "int", int32(1), "null"},
	} {
		bound := must(newTransform(c.transform, ParseType(c.kind)))
		equal(t, bound.format(bound.apply(c.value)), fmt.Sprint(c.want))
	}
}

func TestPartitionsAsPeopleTypeThem(t *testing.T) {
	schema := &Schema{Fields: []Field{{ID: 1, Name: "s", Type: Type{Kind: String}},
		{ID: 2, Name: "d", Type: Type{Kind: Date}}}}
	s := must(ParsePartitionSpec(" s, Days( d ),bucket(1, s), truncate(s,1),", schema))
	p := must(NewPartitioner(s, schema))
	equal(t, p.Path(p.Partition(nil, []any{"../a%2F?", nil})), "s=_a_2F_/d_day=null/s_bucket=0/s_trunc=")
	for _, text := range []string{"x", "s,s", "hour(d)", "week(d)", "day(d", "bucket(s)", "bucket(s,0)", "day(d,1)"} {
		if _, err := ParsePartitionSpec(text, schema); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestCutBoundsStillHold(t *testing.T) {
	for text, want := range map[string]string{"ab": "ab", "abc": "ac", "a\U0010FFFFc": "b", "a\uD7FFc": "a\uE000",
		"\U0010FFFF\U0010FFFFc": ""} {
		_, upper := Bounds(Type{Kind: String}, text, text, 2)
		equal(t, string(upper), want)
	}
	equal(t, fmt.Sprint(Bounds(Type{Kind: Binary}, []byte{0, 1, 2}, []byte{1, 255, 0}, 2)), "[0 1] [2]")
	equal(t, fmt.Sprint(Bounds(Type{Kind: UUID}, make([]byte, 16), bytes.Repeat([]byte{200}, 16), 16)), "[] []")
}

const oldTable = `{"format-version": 1, "table-uuid": "u", "future": {"n": 9007199254740993}, "properties": {},
	"schema": {"fields": [{"id": 1, "name": "a", "type": "int"}]}, "last-column-id": 1,
	"partition-spec": [{"source-id": 1, "name": "a", "transform": "identity"}],
	"current-snapshot-id": 5, "snapshots": [{"snapshot-id": 5, "manifest-list": "l"}]}`

func parse(text string) (*Metadata, error) {
	m := &Metadata{}
	if err := json.Unmarshal([]byte(text), m); err != nil {
		return nil, err
	}
	return m, m.CheckWritable()
}

func TestUpdatesKeepUnknownFieldsAndTheOldVersion(t *testing.T) {
	m := must(parse(oldTable))
	m.Properties[mappingProperty] = `[{"field-id":1,"names":["a","former"]}]`
	before, schema := must(json.Marshal(m)), m.Schema().Clone()
	schema.Fields = append(schema.Fields, Field{ID: 2, Name: "b", Type: Type{Kind: Long}})
	text := string(must(json.Marshal(must(m.Apply(append(m.MappingUpdates(schema), AddSchema(schema, 2),
		SetCurrentSchema(-1), AddSnapshot(&Snapshot{ID: 6, ManifestList: "m"}), m.SetBranch(MainBranch, 6),
		RemoveSnapshots([]int64{5})), "v1", 7)))))
	next := must(parse(text))
	equal(t, must(json.Marshal(m)), before)
	equal(t, strings.Contains(text, `"future":{"n":9007199254740993}`), true)
	equal(t, fmt.Sprint(next.NameMapping(), next.MetadataLog, len(next.Snapshots), next.Schema().Equal(schema)),
		"[{1 [a former] []} {2 [b] []}] [{v1 0}] 1 true")
	for _, r := range []Requirement{AssertRef(MainBranch, 5), AssertCurrentSchema(0), AssertLastColumnID(1)} {
		_, isStale := errors.AsType[*RequirementError](next.Check([]Requirement{r}))
		equal(t, []any{m.Check([]Requirement{r}), isStale}, []any{nil, true})
	}
}

func TestUnsupportedFeaturesAreNamed(t *testing.T) {
	for _, c := range [][3]string{
		{`n": 1`, `n": 3`, "format version 3"},
		{`"int"`, `"variant"`, "variant"},
		{`"int"`, `"int", "initial-default": 1`, "initial default"},
		{`"int"`, `"fixed[2]"`, "use bucket"},
		{`identity`, `zorder`, "zorder"},
		{`{}`, `{"encryption.key-id": "k"}`, "encrypted"},
		{`{}`, `{"write.format.default": "orc"}`, "orc"},
		{`t-snapshot-id": 5`, `t-snapshot-id": 4`, "lacks the snapshot"},
	} {
		if _, err := parse(strings.Replace(oldTable, c[0], c[1], 1)); !strings.Contains(fmt.Sprint(err), c[2]) {
			t.Errorf("%s: %v", c[1], err)
		}
	}
}

func FuzzMetadata(f *testing.F) {
	f.Add(oldTable)
	f.Add(string(must(json.Marshal(tableOf("2", "decimal(9,2)", "uuid")))))
	f.Fuzz(func(t *testing.T, text string) {
		if m, err := parse(text); err == nil {
			equal(t, json.Valid(must(json.Marshal(m))), true)
			_, _, _ = EncodeManifest(m, &Snapshot{}, "m", nil) // it must not panic
		}
	})
}

func TestStatisticsExpireWithTheirSnapshots(t *testing.T) {
	const kept = `{"snapshot-id":9007199254740993}`
	both := []byte(`[{"snapshot-id":9007199254740992},` + kept + `]`)
	m := &Metadata{other: map[string]json.RawMessage{"statistics": both, "partition-statistics": both}}
	next := must(m.Apply([]Update{RemoveSnapshots([]int64{9007199254740992})}, "", 0))
	for name, before := range m.other {
		if string(next.other[name]) != "["+kept+"]" || !bytes.Equal(before, both) {
			t.Errorf("%s is %s, and %s in the earlier version", name, next.other[name], before)
		}
	}
}
