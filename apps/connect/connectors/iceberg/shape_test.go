//go:build integration

package iceberg

import (
	"fmt"
	"runtime"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
)

func testPlainJSON(f *fixture) {
	d := f.open("iceberg.tables.default-partition-by=day(at)")
	d.write(`{"at":"2024-02-29T23:00:00-02:00","price":10,"tags":[],"user":{}}`, `{"at":0,"Price":1.5}`)
	d.write(`{"tags":[{"a":1},{"b":true}],"user":{"name":"x"}}`, `{"junk":1,"price":"high"}`, `[1]`)
	first := `{"at":"2024-03-01T01:00:00.000000Z","price":10,"tags":null,"user":null}`
	f.wantAll(first, `{"at":"1970-01-01T00:00:00.000000Z","price":1.5,"tags":null,"user":null}`,
		`{"at":null,"price":null,"tags":[{"a":1,"b":null},{"a":null,"b":true}],"user":{"name":"x"}}`)
	march := servers.IcebergFilter{Column: "at", Op: ">=", Value: "2024-03-01T00:00:00.000000Z"}
	f.same(f.ice.ReadAll(f.T, f.table, march), first)
	f.wantRejected(`field "price"`, "no struct")
	d.write(`{"at_day":1,"tags":[]}`)
	f.same(f.ice.ReadAll(f.T, f.table, servers.IcebergFilter{Column: "at_day_", Op: "notnull"}),
		`{"at":null,"at_day_":1,"price":null,"tags":[],"user":null}`)
}

func typed(fields, payload string) string {
	return `{"schema":{"type":"struct","fields":[` + fields + `]},"payload":{` + payload + `}}`
}

func testLogicalTypes(f *fixture) {
	const decimal = `"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"`
	var fields, payload, want []string
	for i, c := range [][3]string{
		{`"int32","name":"io.debezium.time.Date"`, `-1`, `"1969-12-31"`},
		{`"int64","name":"io.debezium.time.MicroTime"`, `3600000001`, `"01:00:00.000001"`},
		{`"int64","name":"io.debezium.time.Timestamp"`, `1`, `"1970-01-01T00:00:00.001000"`},
		{`"int64","name":"io.debezium.time.NanoTimestamp"`, `-1`, `"1969-12-31T23:59:59.999999999"`},
		{`"int64","name":"io.debezium.time.NanoTimestamp"`, `-1000`, `"1969-12-31T23:59:59.999999"`},
		{`"int64","name":"io.debezium.time.MicroTimestamp"`, `9223372036825200000`, `"infinity"`},
		{`"string","name":"io.debezium.time.ZonedTimestamp"`, `"2024-01-01T01:00:00.5+01:00"`, `"2024-01-01T00:00:00.500000Z"`},
		{`"string","name":"io.debezium.time.IsoDate"`, `"2024-02-29Z"`, `"2024-02-29"`},
		{`"int32","name":"io.debezium.time.Year"`, `2006`, `2006`},
		{decimal + `}`, `"BNI="`, `"12.34"`},
		{decimal + `,"connect.decimal.precision":"65"}`, `"BNI="`, `"12.34"`},
		{`"struct","name":"io.debezium.data.VariableScaleDecimal","fields":[{"type":"int32","field":"scale"},` +
			`{"type":"bytes","field":"value"}]`, `{"scale":5,"value":"BMsv"}`, `"3.14159"`},
		{`"map","keys":{"type":"string"},"values":{"type":"int16"}`, `{"k":1}`, `{"k":1}`},
		{`"bytes"`, `"AP8="`, `"00ff"`},
	} {
		fields = append(fields, fmt.Sprintf(`{"field":"%c","type":%s}`, 'a'+i, c[0]))
		payload = append(payload, fmt.Sprintf(`"%c":%s`, 'a'+i, c[1]))
		want = append(want, fmt.Sprintf(`"%c":%s`, 'a'+i, c[2]))
	}
	f.open().write(typed(strings.Join(fields, ","), strings.Join(payload, ",")))
	f.wantAll("{" + strings.Join(want, ",") + "}")
}

// testForeignSchemaChanges also widens a key that the table is partitioned by.
func testForeignSchemaChanges(f *fixture) {
	const narrow, wide = `{"field":"id","type":"int32"}`, `{"field":"id","type":"int64"}`
	d := f.open(byID, "iceberg.tables.default-partition-by=truncate(id,10)").write(typed(narrow, `"id":1`))
	d.put(typed(narrow, `"id":2`))
	f.ice.AddColumn(f.T, f.table, "day", "date")
	f.ice.AddPartitionField(f.T, f.table, "day", "month")
	d.write(typed(wide, `"id":2`), `{"id":1,"day":"2024-02-29"}`, typed(wide, `"id":5000000000`))
	f.want(`{"day":"2024-02-29","id":1}`, `{"day":null,"id":2}`, `{"day":null,"id":5000000000}`)
}

func liveBytes() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// See databricks/iceberg-kafka-connect#227.
func testManyPartitions(f *fixture) {
	const partitions, buffer = 2000, 4 << 20
	d := f.open("iceberg.tables.default-partition-by=n", fmt.Sprint("buffer.bytes=", buffer), maintainSetting+"=false")
	d.write(`{"n":-1,"pad":""}`)
	before, most := liveBytes(), 0
	for n := range partitions {
		d.put(fmt.Sprintf(`{"n":%d,"pad":"%010000d"}`, n, n))
		f.log[len(f.log)-1] = connect.Record{}
		if n%50 == 0 {
			most = max(most, liveBytes()-before)
		}
	}
	d.write()
	if most > buffer*3/2 {
		f.Errorf("the heap has grown by %d bytes", most)
	}
	if total := f.metadata().Head(spec.MainBranch).Summary["total-records"]; total != fmt.Sprint(partitions+1) {
		f.Errorf("the table has %s rows", total)
	}
	f.same(f.ice.ReadAll(f.T, f.table, servers.IcebergFilter{Column: "n", Op: "=", Value: 1234}),
		fmt.Sprintf(`{"n":1234,"pad":"%010000d"}`, 1234))
}

func testRouting(f *fixture) {
	const field = routeSetting + "=to"
	f.open(field, "iceberg.tables=t,u", "iceberg.table.t.route-regex=a|b", "iceberg.table.routing.u.route-regex=b").
		write(`{"to":"a"}`, `{"to":"b"}`, `{"to":"ab"}`)
	f.open(field, dynamicSetting+"=true").put(`{"to":"Routing.T"}`, `{"to":"u"}`, `{"to":"../x"}`).crash()
	f.open(field, dynamicSetting+"=true").write()
	f.want(`{"to":"a"}`, `{"to":"b"}`, `{"to":"Routing.T"}`)
	f.table = "routing.u"
	f.want(`{"to":"b"}`, `{"to":"u"}`)
	f.wantRejected("matches no table", "empty part")

	f.ice.Drop(f.T, f.table)
	f.open(field, dynamicSetting+"=true").write(`{"to":"U"}`)
	f.want(`{"to":"U"}`)
}

const oneColumn = `{"type":"struct","fields":[{"id":1,"name":"n","required":true,"type":"int"}]}`

// testApacheDefaults continues a table that Java has written, at the offset of its consumer group.
func testApacheDefaults(f *fixture) {
	f.class = &javaClasses()[0]
	f.fails(f.open("iceberg.tables=t").tryPut(numbered(0)...), "does not exist")
	f.ice.Create(f.T, f.table, oneColumn, "", map[string]string{"format-version": "1"})
	f.ice.Append(f.T, f.table, numbered(0)...)
	f.committed = connect.Checkpoint{Next: 1, Lineage: "java"}
	f.must(f.open("iceberg.tables=t").sink.targets[f.table].table.Commit(f.Context(),
		table.Change{Operation: "append", Summary: map[string]string{"kafka.connect.commit-id": "1"}}))
	_, err := f.tryOpen("iceberg.tables=t")
	f.fails(err, "control-iceberg: there is no such topic")
	f.open("iceberg.tables=t", controlCheckSetting+"=false", accepting+"t.more,t.N").
		put(`1|{"n":"1","more":2}`, `1|null`, `{"N":2}`, `{"n":5000000000}`).crash()
	f.open("iceberg.tables=t", accepting+"t.N").write()
	f.wantAll(numbered(0, 1)...)
	f.wantRejected("required", "range")
	f.wantReport(accepted, "t.more: the table has no column")
}

func testRefusedTables(f *fixture) {
	for i, c := range [][3]string{{"format-version", "3", "version 3"}, {"format-version", "1", "format-version=2"},
		{"write.format.default", "orc", "only parquet"}} {
		name := fmt.Sprint(f.table, i)
		f.ice.Create(f.T, name, oneColumn, "", map[string]string{c[0]: c[1]})
		_, err := f.tryOpen("iceberg.tables="+name, upsertSetting+"=true")
		f.fails(err, c[2])
	}
	f.ice.Create(f.T, "default.twice", oneColumn, "", nil)
	_, err := f.tryOpen("namespace=", "iceberg.tables=twice,default.twice")
	f.fails(err, "use one name")
}
