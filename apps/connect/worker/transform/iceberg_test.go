package transform

import (
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func timedEvent(op string, row connect.Data) connect.Data {
	before, after := null(row), row
	if op == cdc.Delete {
		before, after = after, before
	}
	return structOf("t.Envelope", "before", before, "after", after, "op", connect.String(op),
		"source", structOf("", "db", connect.String("d"), "table", connect.String("t")),
		"ts_ms", typed(connect.TypeInt64, "", int64(5)))
}

func TestIcebergsTransformsDescribeChanges(t *testing.T) {
	const debezium, dms = icebergPackage + "DebeziumTransform", icebergPackage + "DmsTransform"
	const source = `"source":{"db":"d","schema":"s","table":"t"},"ts_ms":5`
	const metadata = `"metadata":{"timestamp":"now","schema-name":"s","table-name":"t","operation":`
	check(t, []example{
		{debezium, timedEvent("d", order()),
			`Order(id:int32 name:string _cdc:(op:string ts:Timestamp offset:int64? source:string target:string)) ` +
				`{"id":7,"name":"ann","_cdc":{"op":"D","ts":5,"offset":9,"source":"d.t","target":"d.t"}}`},
		{debezium + " cdc.target.pattern=lake.{db}_{table}", plain(`{"op":"u","after":{"a":1},` + source + `}`),
			`{"a":1,"_cdc":{"op":"U","ts":5,"offset":9,"source":"s.t","target":"lake.s_t","key":{"k":1}}}`},
		{debezium, plain(`{"op":"r","after":{},` + source + `}`),
			`{"_cdc":{"op":"I","ts":5,"offset":9,"source":"s.t","target":"s.t","key":{"k":1}}}`},
		{debezium, plain(`{"op":"t",` + source + `}`), "error: a truncate has no row"},
		{debezium, timedEvent("t", null(order())), "error: a truncate has no row"},
		{debezium, order(), "error: no change event"},
		{debezium, connect.Data{}, "null"},
		{dms, plain(`{"data":{"a":1},` + metadata + `"delete"}}`), `{"a":1,"_cdc":{"op":"D","ts":"now","source":"s.t"}}`},
		{dms, plain(`{"data":{"a":1},` + metadata + `"load"}}`), `{"a":1,"_cdc":{"op":"I","ts":"now","source":"s.t"}}`},
		{dms, plain(`{"control":{},` + metadata + `"create-table"}}`), "dropped"},
		{dms, order(), "error: schemas.enable=false"},
	})
}

func TestIcebergsTransformsAddFields(t *testing.T) {
	const copyTo = icebergPackage + "CopyValue source.field=id target.field="
	const metadata = icebergPackage + "KafkaMetadataTransform field_name=m "
	const place = `{"topic":"shop.orders","partition":2,"offset":9,"timestamp":1700000000123}`
	withDefault := connect.Data{Schema: &connect.Schema{Type: connect.TypeString, Optional: true, Default: "d"}}
	check(t, []example{
		{copyTo + "n", order(), `Order(id:int32 name:string n:int32) {"id":7,"name":"ann","n":7}`},
		{copyTo + "n", structOf("", "id", withDefault), `(id:string?=d n:string?=d) {"id":null,"n":null}`},
		{copyTo + "n replace.null.with.default=true", structOf("", "id", withDefault),
			`(id:string?=d n:string?=d) {"id":"d","n":"d"}`},
		{copyTo + "n", plain(`{"n":1}`), `{"n":null}`},
		{copyTo + "n", structOf(""), `error: no field "id"`},
		{copyTo + "name", order(), `error: "name" twice`},
		{metadata + "external_field=site,a", plain(`{}`),
			`{"m_topic":"shop.orders","m_partition":2,"m_offset":9,"m_timestamp":1700000000123,"m_site":"a"}`},
		{metadata + "nested=true", plain(`{}`), `{"m":` + place + `}`},
		{metadata + "nested=true", structOf(""),
			`(m:(topic:string partition:int32 offset:int64 timestamp:int64?)) {"m":` + place + `}`},
	})
}

func TestJSONBecomesMaps(t *testing.T) {
	const toMap = icebergPackage + "JsonToMapTransform"
	check(t, []example{
		{toMap, connect.String(`{"a":1,"b":3000000000,"c":1.50,"d":null,"e":{},"f":[],"g":[[]],"h":12345678901234567890}`),
			`(a:int32? b:int64? c:float64? h:Decimal?) {"a":1,"b":3000000000,"c":1.5,"h":12345678901234567890}`},
		{toMap, connect.String(`{"a":[1,1.0,null,"x"],"b":[[1],[2]],"c":[[1],[]],"d":[{"x":true}]}`),
			`(a:[string?]? b:[[int32?]?]? c:[[string?]?]? d:[map?]?) ` +
				`{"a":["1","1.0","null","x"],"b":[[1],[2]],"c":[["1"],[]],"d":[{"x":"true"}]}`},
		{toMap + " json.root=true", connect.String(`{"a":null,"b":{"c": [1e10, "x"]}}`),
			`(payload:map?) {"payload":{"a":"null","b":"{\"c\":[1.0E10,\"x\"]}"}}`},
		{toMap, connect.String(`[1]`), "error: no valid JSON object"},
		{toMap, plain(`{}`), "error: use StringConverter"},
	})
}

func TestTimesOfEventsChangeTheirZone(t *testing.T) {
	const toZone = debeziumPackage + "TimezoneConverter converted.timezone="
	const skipped, repeated, hour = int64(1711852200000), int64(1729996200000), 3600000 // at 02:30
	for _, e := range []struct {
		zone, name string
		from, to   any
	}{
		{"+02:00", cdc.ZonedTimestampName, "2024-01-01T23:00:00.120000Z", "2024-01-02T01:00:00.12+02:00"},
		{"-05:30", cdc.ZonedTimeName, "01:00:00Z", "19:30:00-05:30"},
		{"+01:00", cdc.MicroTimestampName, int64(1), int64(1 - 1e3*hour)},
		{"+01:00", cdc.NanoTimestampName, int64(1), int64(1 - 1e6*hour)},
		{"+01:00", cdc.MicroTimeName, int64(1), int64(1)},
		{"Europe/Paris", cdc.TimestampName, skipped, skipped - hour},
		{"Europe/Paris", cdc.TimestampName, skipped + hour, skipped - hour},
		{"Europe/Paris", connect.TimestampName, repeated, repeated - 2*hour},
	} {
		kind := connect.TypeInt64
		if _, isText := e.from.(string); isText {
			kind = connect.TypeString
		}
		row := func(value any) connect.Data { return structOf("", "at", typed(kind, e.name, value)) }
		check(t, []example{
			{toZone + e.zone, timedEvent("c", row(e.from)), showData(timedEvent("c", row(e.to)))},
			{toZone + e.zone, row(e.from), showData(row(e.from))},
		})
	}
}
