package cdc

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func record(t *testing.T, json string, marks Marks) *connect.Record {
	value, err := convert.ParseJSON([]byte(json))
	if err != nil {
		t.Fatal(err)
	}
	return &connect.Record{Value: connect.Data{Value: value}, Headers: marks}
}

func TestFactsOfChanges(t *testing.T) {
	captured := Marks{{Key: nameHeader}}
	for _, c := range []struct {
		json  string
		marks Marks
		want  string
	}{
		{`{"id":1}`, nil, ""},
		{`{"op":"c","source":{},"after":{"id":1}}`, nil, `envelope event new {"id":1}`},
		{`{"op":"d","source":{},"before":{"id":1}}`, nil, `envelope event removal {"id":1}`},
		{`{"op":"u","source":{},"before":{"id":1},"after":{"id":2}}`, nil, `envelope event {"id":2}`},
		{`{"op":"x","source":{},"after":{}}`, nil, "envelope {}"},
		{`{"op":null,"source":{},"after":{}}`, nil, "{}"},
		{`{"op":"u","source":{},"after":{},"own":1}`, nil, "envelope {}"},
		{`{"op":"u","source":{},"after":{},"own":1}`, captured, "envelope event flat {}"},
		{`{"op":"u","source":{},"after":"text"}`, nil, "event"},
		{`{"op":"u","source":"text","after":"text"}`, captured, "flat"},
		{`{"op":"t","source":{}}`, nil, "envelope removal"},
		{`{"op":"t","source":{"connector":"mysql"}}`, nil, "envelope event removal"},
		{`{"op":"d","source":{"connector":"mongodb"}}`, nil, "event"},
		{`{"op":"d","before":{},"after":null}`, nil, "removal"},
		{`{"op":"u","after":{}}`, captured, "sourceless flat"},
		{`{"op":"u","after":{},"own":1}`, captured, "flat"},
		{`{"id":1,"__deleted":"true"}`, nil, "flat removal"},
		{`{"id":1,"__op":"c"}`, nil, "flat new"},
		{`{"id":1}`, Marks{{Key: goneHeader}}, "new"},
	} {
		r := record(t, c.json, c.marks)
		change := Parse(r)
		var facts []string
		names := []string{"envelope", "event", "sourceless", "flat", "new", "removal", toJSON(change.Row.Value)}
		for i, holds := range []bool{change.IsEnvelope, change.IsEvent, change.LacksSource, change.IsFlattened(), change.MayBeNew(),
			change.HasNoNewRow(), toJSON(change.Row.Value) != c.json} {
			if holds {
				facts = append(facts, names[i])
			}
		}
		if got := strings.Join(facts, " "); got != c.want {
			t.Errorf("%s with %d headers: got %q, want %q", c.json, len(c.marks), got, c.want)
		}
		if n := testing.AllocsPerRun(10, func() {
			change := Parse(r)
			change.IsUnchanged("id", Unavailable)
			change.Mode(TimeMode, "")
			change.EachExact(After, func(string, []byte) {})
		}); n > 0 {
			t.Errorf("%s: %v allocations", c.json, n)
		}
	}
}

func TestUnchangedColumns(t *testing.T) {
	var marked, real, moved Marks
	marked.Unchanged("body")
	real.Exact(After, "body", Unavailable)
	moved.OldKey("{}")
	const update, create = `{"op":"u","source":{},"after":{}}`, `{"op":"c","source":{},"after":{}}`
	for i, c := range []struct {
		json  string
		marks Marks
		value any
		want  bool
	}{
		{update, nil, Unavailable, true},
		{update, nil, nil, false},
		{update, marked, nil, true},
		{update, real, Unavailable, false},
		{create, nil, Unavailable, false},
		{create, moved, Unavailable, true},
		{`{}`, nil, Unavailable, false},
		{`{"__op":"u"}`, nil, Unavailable, true},
	} {
		if change := Parse(record(t, c.json, c.marks)); change.IsUnchanged("body", c.value) != c.want {
			t.Errorf("case %d: want %v", i, c.want)
		}
	}
}
