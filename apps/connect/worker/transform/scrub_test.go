package transform

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestHeadersKeepNoValueOfAChangedColumn(t *testing.T) {
	const (
		unwrap = "ExtractNewRecordState"
		row    = `{"id":1,"a":["x"],"n":null}`
		create = `{"op":"c","source":{},"before":null,"after":` + row + `}`
		update = `{"op":"u","source":{"db":"d","table":"t"},"before":{"id":1,"a":["y"],"n":2},"after":` + row + `}`
		remove = `{"op":"d","source":{"db":"d","table":"t"},"after":null,"before":` + row + `}`
	)
	// inPlace is a user's own transform that breaks the rule against changing a value.
	inPlace := func(r *connect.Record) (bool, error) {
		r.Value.Value.(connect.Map)[1].Value.([]any)[0] = "hidden"
		return true, nil
	}
	for _, e := range []struct{ value, transforms, headers, want string }{
		{create, unwrap, "value.id value.a value.n oldkey", "value.id value.a value.n oldkey"},
		{create, unwrap + ";MaskField$Value fields=a,n", "value.id value.a value.n", "value.id"},
		{create, unwrap + ";ReplaceField$Value exclude=a,id", "value.id value.a unchanged.a value.n", "value.id value.n"},
		{create, unwrap + ";ReplaceField$Value renames=a:n,n:a", "value.a value.n", ""},
		{update, unwrap + ";ReplaceField$Value renames=n:m", "unchanged.n", "unchanged.m"},
		{update, unwrap + ";ReplaceField$Value renames=a:n,n:a", "unchanged.n", "unchanged.a"},
		{update, "ReplaceField$Key include=id;ReplaceField$Value include=op,source,after", "unchanged.n", "unchanged.n"},
		{update, unwrap + ";Flatten$Value", "unchanged.n", "unchanged.n"},
		{update, "Flatten$Value", "unchanged.n", "refused"},
		{update, unwrap + ";HoistField$Value field=doc", "unchanged.n", "refused"},
		{update, unwrap + ";HoistField$Value field=doc;HoistField$Value field=all", "unchanged.a", "refused"},
		{update, unwrap + ";ExtractField$Value field=n", "unchanged.n", "refused"},
		{update, "HoistField$Value field=doc", "unchanged.n", ""},
		{update, "DebeziumTransform;KafkaMetadataTransform", "value.a unit.id unchanged.n oldkey",
			"value.a unit.id unchanged.n oldkey"},
		{remove, "DebeziumTransform", "before.id", "before.id"},
		{row, "CopyValue source.field=n target.field=m", "unchanged.n", "unchanged.n unchanged.m"},
		{row, "CopyValue source.field=id target.field=m", "value.id unit.id", "value.id unit.id unit.m"},
		{create, unwrap + ";own", "value.a value.n", "value.n"},
		{create, unwrap + ";ExtractField$Key field=id", "value.id oldkey", "value.id oldkey"},
		{create, unwrap + ";ValueToKey fields=a", "value.a", "value.a"},
		{create, "MaskField$Key fields=id", "value.id value.a oldkey", "value.a oldkey={}"},
		{create, "Cast$Key spec=id:boolean", "value.id oldkey", "oldkey={}"},
		{create, "Flatten$Value", "value.a", ""},
		{update, "TimestampRouter", "before.a before.n value.a", "before.a before.n value.a"},
		{update, "ReplaceField$Value exclude=before", "before.a value.a", "value.a"},
		{update, unwrap, "before.a before.n", "before.a"},
		{update, unwrap + ";MaskField$Value fields=a", "before.a unchanged.a", "unchanged.a"},
		{remove, unwrap + ";MaskField$Value fields=a", "before.id before.a", "before.id"},
		{remove, unwrap + " delete.tombstone.handling.mode=rewrite", "before.a", "before.a"},
		{"null", "ReplaceField$Value exclude=a", "before.id before.a", "before.id"},
		{`"text"`, "TimestampRouter", "value.a", "value.a"},
	} {
		r := connect.Record{Key: plain(`{"id":1}`), Value: plain(e.value)}
		for name := range strings.FieldsSeq(e.headers) {
			prefix := "__troupe."
			if name == "oldkey" {
				prefix = "__debezium."
			}
			r.Headers = append(r.Headers, connect.Header{Key: prefix + name, Value: []byte(`{"id":2}`)})
		}
		original := cdc.NewOriginal(&r)
		for line := range strings.SplitSeq(e.transforms, ";") {
			apply, err := connect.Transform(inPlace), error(nil)
			if line != "own" {
				apply, err = build(Classes(), line, line == "KafkaMetadataTransform")
			}
			if err == nil {
				_, err = apply(&r)
			}
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
		}
		if err := original.CheckUnchanged(&r); err != nil || e.want == "refused" {
			if err == nil || e.want != "refused" {
				t.Errorf("%s of %s: %v", e.transforms, e.value, err)
			}
			continue
		}
		original.Scrub(&r)
		var left []string
		for _, h := range r.Headers {
			_, name, _ := strings.Cut(h.Key, ".")
			left = append(left, strings.TrimSuffix(name+"="+string(h.Value), `={"id":2}`))
		}
		if got := strings.Join(left, " "); got != e.want {
			t.Errorf("%s of %s: got the headers %q, want %q", e.transforms, e.value, got, e.want)
		}
	}
}
