package transform

import (
	"bytes"
	"compress/gzip"
	"errors"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestJavasNamesHaveJavasBehavior(t *testing.T) {
	const unwrap = debeziumPackage + "ExtractNewRecordState "
	const schemaless = `{"after":{"id":1},"source":{},"op":"c"}`
	row := structOf("", "a", connect.Data{Schema: &connect.Schema{Type: connect.TypeString, Optional: true, Default: "d"}})
	check(t, []example{
		{unwrap, event("d"), "t.Value(id:int32)? null"},
		{unwrap, connect.Data{}, "null"},
		{unwrap, plain(schemaless), `{"id":1}`},
		{unwrap + "drop.tombstones=true", event("d"), "t.Value(id:int32)? null"},
		{unwrap + "drop.tombstones=false", connect.Data{}, "null"},
		{unwrap + "delete.tombstone.handling.mode=delete-to-tombstone", event("d"), "null"},
		{unwrap + "delete.handling.mode=drop", event("d"), "dropped"},
		{unwrap + "delete.handling.mode=rewrite", event("d"), `t.Value(id:int32 __deleted:string?) {"id":1,"__deleted":"true"}`},
		{unwrap + "delete.handling.mode=rewrite delete.tombstone.handling.mode=tombstone", event("c"), `t.Value(id:int32) {"id":1}`},
		{javaPackage + "ReplaceField$Value", row, `(a:string?=d) {"a":null}`},
		{javaPackage + "ReplaceField$Value replace.null.with.default=true", row, `(a:string?=d) {"a":"d"}`},
		{javaPackage + "ValueToKey fields=a", row, "error: shop.orders.a: the key has a null"},
		{javaPackage + "ValueToKey fields=a replace.null.with.default=false", row,
			`key=(a:string?=d) {"a":null} (a:string?=d) {"a":null}`},
		{javaPackage + "ReplaceField$Value replace.null.with.default=true", structOf("", "r", row),
			`(r:(a:string?=d)) {"r":{"a":null}}`},
		{javaPackage + "ReplaceField$Value replace.null.with.default=false", row, `(a:string?=d) {"a":null}`},
		{"ReplaceField$Value", row, `(a:string?=d) {"a":null}`},
		{debeziumPackage + "ToLogicalTopicRouter topic.regex=.* topic.replacement=all", connect.Data{},
			`topic=all key={"k":1,"__dbz__sourceIdentifier":"shop.orders"} null`},
	})
}

func TestJavasTransformsStopAtANullInAKey(t *testing.T) {
	key := structOf("", "a", connect.Data{Schema: &connect.Schema{Type: connect.TypeString, Optional: true,
		Default: "d"}})
	for prefix, stops := range map[string]bool{javaPackage: true, "": false} {
		apply, _ := build(Classes(), prefix+"ExtractField$Key field=a", false)
		r := connect.Record{Key: key}
		_, err := apply(&r)
		if _, isLoss := errors.AsType[*connect.LossError](err); isLoss != stops || (!stops && r.Key.Value != nil) {
			t.Errorf("%sExtractField has made %s, %v", prefix, showData(r.Key), err)
		}
	}
}

func TestGzipIsDecompressed(t *testing.T) {
	pack := func(content []byte) []byte {
		var packed bytes.Buffer
		w, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
		w.Write(content)
		w.Close()
		return packed.Bytes()
	}
	abc, mebibyte := pack([]byte("abc")), pack(make([]byte, 1<<20))
	check(t, []example{
		{"GzipDecompress$Value", connect.Bytes(abc), `bytes "YWJj"`},
		{"GzipDecompress$Value", connect.Data{}, "null"},
		{"GzipDecompress$Value", connect.Bytes(abc[:len(abc)-1]), "error: no whole gzip stream"},
		{"GzipDecompress$Value", connect.Bytes(bytes.Repeat(mebibyte, 65)), "error: more than 64 MiB"},
		{"GzipDecompress$Key", connect.Bytes(abc), "error: use ByteArrayConverter"},
	})
}

func TestConfluentsTransforms(t *testing.T) {
	check(t, []example{
		{"TombstoneHandler", connect.Data{}, "dropped"},
		{"TombstoneHandler behavior=fail", connect.Data{}, "error: is a tombstone"},
		{"TombstoneHandler behavior=fail", plain("1"), "1"},
		{"ExtractTopic$Value", plain(`"a"`), `topic=a "a"`},
		{"ExtractTopic$Value field=to", plain(`{"to":"a"}`), `topic=a {"to":"a"}`},
		{"ExtractTopic$Value field=to", plain(`{}`), "error: is null"},
		{"ExtractTopic$Value field=to skip.missing.or.null=true", structOf(""), "() {}"},
		{"ExtractTopic$Key field=k", plain("1"), "error: is a number"},
		{"ExtractTopic$Header field=h", plain("1"), "topic=v 1"},
	})
}
