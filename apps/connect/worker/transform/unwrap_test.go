package transform

import (
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// event returns a change event with a schema.
func event(op string) connect.Data {
	row := structOf("t.Value", "id", integer(1))
	row.Schema.Optional = true
	before, after := null(row), null(row)
	switch op {
	case "c":
		after = row
	case "d":
		before = row
	}
	return structOf("t.Envelope", "before", before, "after", after, "source", structOf("", "table", connect.String("t")),
		"transaction", null(structOf("", "id", connect.String(""))), "op", connect.String(op))
}

func TestChangeEventsBecomeRows(t *testing.T) {
	const unwrap, mode = "ExtractNewRecordState ", "ExtractNewRecordState delete.tombstone.handling.mode="
	const update = `{"before":null,"after":{"id":1,"body":"__debezium_unavailable_value"},"source":{"table":"t"},"op":"u"}`
	tombstone := connect.Data{}
	check(t, []example{
		{unwrap, event("c"), `t.Value(id:int32) {"id":1}`},
		{unwrap, event("d"), "null"},
		{unwrap, tombstone, "null"},
		{unwrap, event("t"), "error: accept.loss=shop.orders"},
		{unwrap, plain(`{"source":{},"op":"t"}`), "error: a truncate has no row"},
		{"DebeziumTransform", plain(`{"source":{},"op":"t"}`), "error: a truncate has no row"},
		{"DmsTransform", plain(`{"metadata":{"operation":"truncate-table"}}`), "error: a truncate has no row"},
		{mode + "drop", event("t"), "dropped"},
		{unwrap, event("u"), "error: lacks its row"},
		{unwrap, plain(`{"ts_ms":1}`), `{"ts_ms":1}`},
		{unwrap + "add.fields=op", plain(update), `{"id":1,"body":"__debezium_unavailable_value","__op":"u"}`},
		{unwrap + "add.fields=op,table:T,source.table,id,other add.headers=table add.headers.prefix=", event("c"),
			`[{h v} {table t}] t.Value(id:int32 __op:string? __T:string? __source_table:string? __id:string?) ` +
				`{"id":1,"__op":"c","__T":"t","__source_table":"t","__id":null}`},
		{unwrap + "route.by.field=to", plain(`{"after":{"to":"x"},"source":{},"op":"c"}`), `topic=x {"to":"x"}`},
		{unwrap + "route.by.field=body", plain(update), "error: no text in body"},
		{mode + "drop", event("d"), "dropped"},
		{mode + "drop", tombstone, "dropped"},
		{mode + "rewrite", event("c"), `t.Value(id:int32 __deleted:string?) {"id":1,"__deleted":"false"}`},
		{mode + "rewrite", event("d"), `t.Value(id:int32 __deleted:string?) {"id":1,"__deleted":"true"}`},
		{mode + "rewrite", event("t"), "error: a truncate has no row"},
		{mode + "rewrite", tombstone, "dropped"},
		{mode + "rewrite-with-tombstone add.headers=op", tombstone, "[{h v} {__op d}] null"},
		{unwrap + "drop.tombstones=false", event("d"), "null"},
		{unwrap + "drop.tombstones=false", tombstone, "null"},
		{unwrap + "delete.handling.mode=none", event("d"), "null"},
		{unwrap + "delete.handling.mode=none", tombstone, "null"},
		{unwrap + "delete.handling.mode=rewrite", plain(`{"before":{"id":1},"source":{},"op":"d"}`), `{"id":1,"__deleted":"true"}`},
	})
	apply, _ := build(Classes(), unwrap, false)
	if keep, err := apply(&connect.Record{}); keep || err != nil {
		t.Errorf("a source has two tombstones for a delete: %v", err)
	}
}

func TestTablesShareATopic(t *testing.T) {
	const router = `ByLogicalTableRouter topic.regex=(.*)\.orders topic.replacement=all `
	check(t, []example{
		{router, connect.Data{}, `topic=all key={"k":1,"__dbz__physicalTableIdentifier":"shop.orders"} null`},
		{router + `key.field.name=shard key.field.regex=(.*)\..* key.field.replacement=$1`, plain("1"),
			`topic=all key={"k":1,"shard":"shop"} 1`},
		{router + "key.enforce.uniqueness=false", event("c"), "topic=all all.Envelope(before:all.Value(id:int32)? " +
			`after:all.Value(id:int32)? source:(table:string) transaction:(id:string)? op:string) ` +
			`{"before":null,"after":{"id":1},"source":{"table":"t"},"transaction":null,"op":"c"}`},
		{"ByLogicalTableRouter topic.regex=other topic.replacement=all", plain("1"), "1"},
	})
	apply, _ := build(Classes(), router+"key.field.name=table", false)
	r := connect.Record{Topic: "a.orders", Key: structOf("a.Key", "id", integer(1))}
	if _, err := apply(&r); err != nil || showData(r.Key) != `all.Key(id:int32 table:string) {"id":1,"table":"a.orders"}` {
		t.Error(showData(r.Key), err)
	}
}
