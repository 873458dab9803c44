package transform

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	outbox   = "io.debezium.transforms.outbox.EventRouter "
	expanded = outbox + "table.expand.json.payload=true "
	placed   = outbox + placementSetting + "="
	routed   = `topic=outbox.event.Order key=string "7" [{h v} {id e1}] `
)

func outboxEvent(op, payload string) connect.Data {
	row := structOf("db.outbox.Value", "id", connect.String("e1"), "aggregatetype", connect.String("Order"), "aggregateid", connect.String("7"),
		"payload", connect.String(payload), "n", integer(3), "at", typed(connect.TypeInt64, "io.debezium.time.MicroTimestamp", int64(9001)),
		"zoned", connect.String("1970-01-01T00:00:02Z"), "span", connect.String("#date\ntraceparent=00-1\n"))
	return structOf("db.outbox.Envelope", "before", null(row), "after", row, "source", structOf(""), "op", connect.String(op),
		"ts_ms", typed(connect.TypeInt64, "", int64(5)))
}

func TestOutboxRowsBecomeMessages(t *testing.T) {
	insert := outboxEvent("c", "p")
	check(t, []example{
		{outbox, insert, routed + `string "p"`},
		{outbox, outboxEvent("r", "p"), routed + `string "p"`},
		{outbox, outboxEvent("u", "p"), "dropped"},
		{outbox, outboxEvent("d", "p"), "dropped"},
		{outbox, event("t"), "dropped"},
		{outbox, connect.Data{}, "dropped"},
		{outbox, plain(`{"ts_ms":1}`), `{"ts_ms":1}`},
		{outbox, event("c"), `error: no column "payload"`},
		{outbox + "table.op.invalid.behavior=fatal", outboxEvent("u", "p"), "error: was updated"},
		{outbox + "route.by.field=n", insert, "error: a number instead of a string"},
		{outbox + "table.field.event.timestamp=n", insert, "error: needs the type timestamp"},
		{outbox + "route.tombstone.on.empty.payload=true", outboxEvent("c", " "), routed + "null"},
		{outbox + "route.topic.regex=O(.*) route.topic.replacement=o$1s table.field.event.key=n tracing.span.context.field=span", insert,
			`topic=orders key=int32 3 [{h v} {traceparent 00-1} {id e1}] string "p"`},
		{placed + "n:header:N,n:envelope", insert, `topic=outbox.event.Order key=string "7" [{h v} {id e1} {N 3}] ` +
			`db.outbox.Order.Value(payload:string n:int32) {"payload":"p","n":3}`},
		{placed + "id:partition", insert, "error: partition number"},
		{placed + "x:header", insert, `error: no column "x"`},
		{placed + "x:header table.field.additional.missing=ignore", insert, routed + `string "p"`},
	})
	if _, err := build(Classes(), placed+"n:footer", false); err == nil {
		t.Error("an unknown place is accepted")
	}
}

func TestOutboxColumnsChooseTimePartitionAndVersion(t *testing.T) {
	for column, millis := range map[string]int64{"": 5, "at": 9, "zoned": 2000} {
		apply, _ := build(Classes(), placed+"n:partition,id:envelope table.field.event.schema.version=n table.field.event.timestamp="+column, false)
		r := newRecord(outboxEvent("c", "p"))
		if _, err := apply(&r); err != nil || r.Time.UnixMilli() != millis || *r.Partition != 3 || r.Value.Schema.Version != 3 {
			t.Errorf("%q: %+v, %v", column, r, err)
		}
	}
}

func TestOutboxPayloadsAreExpandedAsByDebezium(t *testing.T) {
	examples := []example{
		{expanded + emptyArraySetting + "=ignore", outboxEvent("c", `{"a":1,"n":null,"e":[],"b":3000000000,"c":{"d":1.50}}`),
			routed + `payload(a:int32? b:int64? c:payload.c(d:float64?)?)? {"a":1,"b":3000000000,"c":{"d":1.5}}`},
		{expanded, outboxEvent("c", `{"a":[{"x":1},{"y":true,"x":2}]}`),
			routed + `payload(a:[payload.a(x:int32? y:boolean?)]?)? {"a":[{"x":1,"y":null},{"x":2,"y":true}]}`},
		{expanded + "table.json.payload.null.behavior=optional_bytes table.json.payload.empty.array.behavior=optional_string",
			outboxEvent("c", `{"n":null,"e":[]}`), routed + `payload(n:bytes? e:[string?]?)? {"n":null,"e":[]}`},
	}
	var sparse []string
	for i := range 2000 {
		sparse = append(sparse, fmt.Sprintf(`{"f%d":1}`, i))
	}
	for _, json := range []string{"", `{"a":`, `[1]`, `{"a":[1,2.5]}`, `{"a":[null]}`, `{"a":[{"x":1},{"x":"y"}]}`, `{"a":123456789012345678901234}`,
		`{"a":[` + strings.Join(sparse, ",") + `]}`} {
		examples = append(examples, example{expanded, outboxEvent("c", json), fmt.Sprintf("%sstring %q", routed, json)})
	}
	check(t, examples)
}

func TestExpansionStopsBeforeItChangesAPayload(t *testing.T) {
	long, empty := outboxEvent("c", `{"a":[{"sum":12345678901234567.89}]}`), outboxEvent("c", `{"a":{"e":[]},"b":1}`)
	check(t, []example{
		{expanded, long, "error: shop.orders.payload: a number in the payload has more digits"},
		{expanded + "accept.loss=shop.orders.payload", long,
			routed + `payload(a:[payload.a(sum:float64?)?]?)? {"a":[{"sum":1.2345678901234568E16}]}`},
		{expanded, outboxEvent("c", `{"a":0.10000000000000001,"b":19.900000000000000000,"c":0.0}`),
			routed + `payload(a:float64? b:float64? c:float64?)? {"a":0.1,"b":19.9,"c":0.0}`},
		{expanded, empty, "error: shop.orders.payload: an empty array in the payload would be left out"},
		{expanded, outboxEvent("c", `{"n":null,"b":1}`), routed + `payload(b:int32?)? {"b":1}`},
	})
}

func TestOnlyPayloadsOfOneShapeShareASchema(t *testing.T) {
	apply, _ := build(Classes(), expanded, false)
	schemaOf := func(json string) *connect.Schema {
		r := newRecord(outboxEvent("c", json))
		if _, err := apply(&r); err != nil {
			t.Fatal(err)
		}
		return r.Value.Schema
	}
	first := schemaOf(`{"a":[{"b":1}]}`)
	for json, shares := range map[string]bool{`{"a":[{"b":2},{"b":3}]}`: true, `{"a":[{"c":1}]}`: false,
		`{"a":[{"b":1.0}]}`: false, `{"a":[{}],"b":1}`: false} {
		if got := schemaOf(json) == first; got != shares {
			t.Errorf("%s shares the schema: %v", json, got)
		}
	}
}

func BenchmarkOutboxToJSON(b *testing.B) {
	apply, _ := build(Classes(), expanded+placementSetting+"=n:header", false)
	converter, _ := build(convert.Classes(), "org.apache.kafka.connect.json.JsonConverter", false)
	insert := newRecord(outboxEvent("c", `{"id": 1042, "customer": "c-17", "lines": [{"sku": "a", "price": 9.5}, {"sku": "b", "price": 1.25}]}`))
	for b.Loop() {
		r := insert
		if _, err := apply(&r); err != nil {
			b.Fatal(err)
		}
		if _, err := converter.Encode(b.Context(), r.Topic, r.Value); err != nil {
			b.Fatal(err)
		}
	}
}
