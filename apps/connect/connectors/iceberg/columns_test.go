//go:build integration

package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

const chosenTypes = "iceberg.table.t.column-types="

func TestColumns(t *testing.T) {
	ice := servers.StartIceberg(t, servers.StartS3(t))
	for name, test := range map[string]func(*fixture){
		"Retyped": testRetypedColumns, "RetypedBesideATask": testRetypedBesideATask, "Chosen": testChosenTypes,
		"ChosenLater": testTypesChosenLater, "Given": testGivenTypesStay, "Seconds": testEpochSeconds,
		"IDsAsKeys": testIDsAsKeys, "Batch": testOneSchemaForABatch, "RenamedKey": testRenamedKey,
		"Dropped": testDroppedColumn, "HalfPairs": testHalfPairs, "Compacted": testWideningAfterCompaction,
		"InexactKeys": testInexactKeys, "InfiniteDates": testInfiniteDates, "Unsigned": testUnsignedNumbers,
		"FixedUnsigned": testUnsignedInFixedColumns, "InexactPatch": testInexactBesideUnchanged,
		"BytesAsText": testBytesInAStringColumn,
		"Floats":      testRetypedFloats, "FixedFloats": testFixedFloats, "Booleans": testBooleansAndIntegers,
		"KeyCase": testKeysInAnotherCase, "EarlierTexts": testEarlierRowsAsTexts,
	} {
		t.Run(name, func(t *testing.T) { test(newFixture(t, ice, strings.ToLower(name))) })
	}
}

func (f *fixture) wantTypes(want string) {
	f.Helper()
	var got []string
	f.metadata().Schema().Walk(func(c *spec.Field, name string, _ []int) {
		got = append(got, name+":"+c.Type.String())
	})
	f.same([]string{strings.Join(got, " ")}, want)
}

func testRetypedColumns(f *fixture) {
	date, text := edge{logical("int32", "Date"), "20516", ""}, edge{`"string"`, `"01234"`, ""}
	old := map[int]edge{0: date, 1: {`"int32"`, "12345", ""}, 2: text, 3: {decimalOf(2), "1.25", ""}}
	next := map[int]edge{0: {logical("int64", "Timestamp"), "1772638200000", ""}, 1: text, 2: date,
		3: {decimalOf(4), "1.2345", ""}}
	d := f.open(byID).write(edgeRecord(1, old), edgeRecord(2, old))
	d.write(edgeRecord(2, next), edgeRecord(3, old), typed(`{"field":"id","type":"string"}`, `"id":"01"`))
	const kept = `{"c0":"2026-03-04T00:00:00.000000","c1":"12345","c2":"01234","c3":"1.2500","id":`
	f.wantAll(kept+"1}", kept+"3}",
		`{"c0":"2026-03-04T15:30:00.000000","c1":"01234","c2":"2026-03-04","c3":"1.2345","id":2}`)
	f.wantRejected("needs a new table")
}

// testRetypedBesideATask also rolls the table back to files with the old column.
func testRetypedBesideATask(f *fixture) {
	other := newFixture(f.T, f.ice, f.namespace)
	other.cluster = "two"
	other.committed = connect.Checkpoint{Lineage: "other"}
	d := f.open(stopping).write(numbered(1)...)
	before, late := f.metadata().Head(spec.MainBranch).ID, other.open().put(numbered(2)...)
	d.write(`{"n":"a"}`)
	f.fails(late.commit(), "has widened a column")
	d.setMain(before)
	f.open().write()
	other.open().write()
	f.want(`{"n":"1"}`, `{"n":"2"}`, `{"n":"a"}`)
}

func testChosenTypes(f *fixture) {
	f.open(stopping, defaultPrefix+"column-types=price:long,ratio:float", accepting+"t.ratio",
		chosenTypes+"price:decimal(12, 2), stock:map<int,list<date>>, users:map, user.doc:string").write(
		`{"price":"19.9","ratio":0.50000000001,"stock":{"7":["2026-03-04"]},"users":{"a":{"n":1}},"user":{"doc":[1]}}`,
		`{"price":0.001}`)
	f.wantAll(`{"price":"19.90","ratio":0.5,"stock":{"7":["2026-03-04"]},"user":{"doc":"[1]"},"users":{"a":{"n":1}}}`)
	f.wantRejected("choose another type")
	f.wantReport(accepted, "t.ratio: the number loses digits")
}

func testTypesChosenLater(f *fixture) {
	f.open(byID).write(`{"id":1,"price":"1.25","at":1772638200,"stock":{"a":1}}`)
	for types, want := range map[string]string{"id:string": "a new table", "price:long": "an earlier row"} {
		f.fails(f.open(byID, chosenTypes+types).tryPut(`{"id":2,"stock":{"b":2}}`), want)
	}
	f.open(byID, chosenTypes+"price:decimal(5,2),at:timestamptz(seconds),stock:map").write()
	f.open(byID, chosenTypes+"price:decimal(9,2)").write(`3|null`)
	f.wantTypes("id:long price:decimal(9, 2) at:timestamptz stock:map stock.key:string stock.value:long")
	f.wantAll(`{"at":"2026-03-04T15:30:00.000000Z","id":1,"price":"1.25","stock":{"a":1}}`,
		`{"at":null,"id":2,"price":null,"stock":{"b":2}}`)
	f.wantRejected()
}

// testGivenTypesStay has a table like those of release 0.5.0, and follows the advice of a refusal.
func testGivenTypesStay(f *fixture) {
	row := typed(`{"field":"n","type":"int64"},{"field":"_pos","type":`+logical("int32", "Time")+"}", `"n":1,"_pos":0`)
	f.open(createPrefix + inferredProperty + "=false").write(row)
	f.open(stopping).write(`{"n":"01"}`)
	f.wantRejected(`add "n:string" to iceberg.table.given.t.column-types`)
	f.wantTypes("n:long _pos:time")
	f.open(stopping, writePrefix+inferredProperty+"=true").write(`{"n":"01"}`)
	f.wantTypes("n:string _pos:time")
	f.ice.Append(f.T, f.table, `{"n":"a","_pos":"01:00:00.000000"}`)
	f.open(chosenTypes + "_pos:string").write(`{"n":"b"}`)
	f.want(`{"_pos":"00:00:00.000000","n":"1"}`, `{"_pos":null,"n":"01"}`, `{"_pos":"01:00:00.000000","n":"a"}`,
		`{"_pos":null,"n":"b"}`)
}

func testEpochSeconds(f *fixture) {
	const byDay, whole, fraction = "iceberg.tables.default-partition-by=day(at)", `{"at":1772638200}`, `{"at":1772638200.5}`
	const advice = `"at:timestamptz(seconds)"`
	f.open(byDay).write(whole, fraction)
	f.open(byDay, chosenTypes+"at:timestamptz(seconds)").write(whole, fraction)
	f.open().write(whole, fraction).stops(`{"at":"2026-03-04T15:30:01.000000001Z"}`, "nanoseconds")
	f.open(accepting + "t.at").write()
	f.wantRejected(advice, advice, advice, advice)
	const minute = `{"at":"2026-03-04T15:30:`
	f.want(minute+`00.000000Z"}`, minute+`00.500000Z"}`, minute+`01.000000Z"}`)
	f.wantReport(accepted, "nanoseconds")
}

// testIDsAsKeys sends the records in a batch, and to a second table one by one.
func testIDsAsKeys(f *fixture) {
	var carts []string
	for cart := range 40 {
		var items []string
		for item := range 20 {
			items = append(items, fmt.Sprintf(`"sku-%d-%02d":{"n":%d}`, cart, item, item))
		}
		carts = append(carts, `{"items":{`+strings.Join(items, ",")+"}}")
	}
	f.open().write(carts...)
	d := f.open("iceberg.tables=u")
	for _, cart := range carts {
		d.put(cart)
	}
	d.write()
	for _, name := range []string{".t", ".u"} {
		f.table = f.namespace + name
		f.wantTypes("items:map items.key:string items.value:struct items.value.n:long")
		f.wantAll(carts...)
		if size := len(f.ice.Metadata(f.T, f.table)); size > 400_000 {
			f.Errorf("%s has %d bytes of metadata", f.table, size)
		}
	}
}

func testOneSchemaForABatch(f *fixture) {
	f.open(routeSetting+"=to", dynamicSetting+"=true").write(`{"to":"t"}`).write(`{"to":"t","a":1}`,
		`{"to":"u","other":1}`, `{"to":"t","b":1}`, `{"to":"t","junk":1,"a":"bad"}`, `{"to":"t","a":1.5,"c":true}`)
	f.wantTypes("to:string a:double b:long c:boolean")
	f.wantRejected(`field "a"`)
	if count := len(f.metadata().Schemas); count != 2 {
		f.Errorf("the table has %d schemas", count)
	}
}

func testRenamedKey(f *fixture) {
	renamed := strings.NewReplacer(`"id"`, `"no"`, `"body"`, `"text"`).Replace
	d := f.open().write(event("c", 1, document(1, "a", "eu")), event("c", 2, document(2, "b", "eu")))
	f.fails(d.tryPut(event("c", 3, document(3, "c", "eu")), renamed(event("u", 1, document(1, "d", "eu")))),
		"iceberg.table.renamedkey.t.renamed-columns=OLD:NEW")
	f.open("iceberg.table.renamedkey.t.renamed-columns=id:no,body:text").write(renamed(event("d", 3, "null")))
	f.wantAll(`{"no":1,"region":"eu","text":"d"}`, `{"no":2,"region":"eu","text":"b"}`)
	f.wantRejected()
}

func testDroppedColumn(f *fixture) {
	captured := func(id int, values map[int]edge) string {
		return fmt.Sprintf(`{"id":%d}|%s|__debezium.context.taskId=0`, id, edgeRecord(id, values))
	}
	n := edge{`"int32"`, "7", ""}
	d := f.open().write(captured(1, map[int]edge{0: n, 1: n}), captured(2, map[int]edge{0: n, 1: n}))
	d.write(captured(2, map[int]edge{0: n}))
	f.want(`{"c0":7,"c1":7,"id":1}`, `{"c0":7,"c1":null,"id":2}`)
	f.wantReport("columns without a field", "dropped.t (c1)")
}

func testHalfPairs(f *fixture) {
	c := connecttest.Start(f.T, Connector())
	c.Broker.CreateTopic("t", 1)
	produce(c, `{"a":"한\ud83d\ude00\ud83d"}`, `{"a":["\ude00"]}`)
	f.start(c)
	c.AwaitError("sink", "t.a: half of a surrogate pair")
	f.start(c, accepting+"t.a")
	f.await(c, `{"a":"한😀\\ud83d"}`, `{"a":"[\"\\\\ude00\"]"}`)
	awaitDetail(c, "sink", accepted, "half of a surrogate pair")
}

func testWideningAfterCompaction(f *fixture) {
	d := f.open(byID).write(`{"id":1,"n":10}`, `{"id":2,"n":10}`)
	f.ice.Rewrite(f.T, f.table)
	d.write(`{"id":2,"n":10.5}`)
	f.ice.DeleteByEquality(f.T, f.table, "id", 2)
	d.write(`{"id":3,"n":9007199254740993}`)
	f.want(`{"id":1,"n":10}`)
	f.wantRejected("equality deletes")
}
