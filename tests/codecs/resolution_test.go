//go:build integration

package codecs

import (
	"crypto/rand"
	"encoding/json"
	"math/big"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
)

// foreign registers an Avro schema, and returns a function that encodes JSON as its records.
func (w *world) foreign(subject, text string) func(value string) []byte {
	id := wire.SchemaID{ID: int32(must(w.api.CreateSchema(w.ctx, subject, sr.Schema{Schema: text})).ID)}
	message := must(must(parse.Schema(format.Source{Type: format.Avro, Text: text, Stored: true})).Message(nil))
	return func(value string) []byte { return must(message.AppendPayload(id.Append(nil), []byte(value))) }
}

// nullable returns a record whose fields, given as names and types in turns, can all be null.
func nullable(name string, fields ...string) string {
	var texts []string
	for i := 0; i < len(fields); i += 2 {
		texts = append(texts, `{"name":"`+fields[i]+`","type":["null",`+fields[i+1]+`],"default":null}`)
	}
	return `{"type":"record","name":"` + name + `","fields":[` + strings.Join(texts, ",") + `]}`
}

func TestAvroReadsNullableFieldsIntoPlainOnes(t *testing.T) {
	w := newWorld(t)
	type place struct{ City string }
	type row struct {
		ID     int32
		Name   string
		Tags   []string
		Scores map[string]float64
		Home   place
		Stops  []place
		State  string
		At     time.Time
		Day    time.Time
		Price  *big.Rat `avro:"Price,decimal(10,2)"`
		Token  [16]byte `avro:"Token,uuid"`
		Notes  *[]string
		Count  *int32
	}
	encode := w.foreign("rows", nullable("io.confluent.ksql.avro_schemas.KsqlDataSourceSchema",
		"ID", `"long"`, "NAME", `{"type":"string","avro.java.string":"String"}`, "TAGS", `{"type":"array","items":["null","string"]}`,
		"SCORES", `{"type":"map","values":["null","int","float"],"avro.java.string":"String"}`,
		"HOME", nullable("KsqlDataSourceSchema_HOME", "CITY", `"string"`), "STOPS", `{"type":"array","items":["null","KsqlDataSourceSchema_HOME"]}`,
		"STATE", `{"type":"enum","name":"State","symbols":["NEW","PAID"]}`, "AT", `{"type":"long","logicalType":"timestamp-micros"}`,
		"DAY", `{"type":"int","logicalType":"date","connect.name":"org.apache.kafka.connect.data.Date","connect.version":1}`,
		"PRICE", `{"type":"bytes","logicalType":"decimal","precision":64,"scale":3,"connect.parameters":{"scale":"3"}}`,
		"TOKEN", `{"type":"string","logicalType":"uuid"}`, "NOTES", `{"type":"array","items":"string"}`, "COUNT", `"int","long","string"`))
	const full = `{"ID":7,"NAME":"ann","TAGS":["a"],"SCORES":{"k":2},"HOME":{"CITY":"Oslo"},"STOPS":[{"CITY":"Bern"}],"STATE":"PAID",` +
		`"AT":1000001,"DAY":1,"PRICE":1.125,"TOKEN":"01000000-0000-0000-0000-000000000000","COUNT":{"long":4}}`
	decode := schema.Avro[row](w.registry).Decode
	want := row{7, "ann", []string{"a"}, map[string]float64{"k": 2}, place{"Oslo"}, []place{{"Bern"}}, "PAID", time.UnixMicro(1000001).UTC(),
		time.Unix(86400, 0).UTC(), big.NewRat(9, 8), [16]byte{1}, nil, new(int32(4))}
	w.same(must(decode(encode(full))), want)
	want.Count = nil
	w.same(must(decode(encode(strings.Replace(full, `{"long":4}`, "null", 1)))), want)
	for _, c := range [][3]string{
		{`"ann"`, "null", "the field NAME is null: make its Go type a pointer"},
		{`"Bern"`, "null", "the field STOPS[0].CITY is null"},
		{`{"k":2}`, `{"k":null}`, `the field SCORES["k"] is null`},
		{`{"long":4}`, `"four"`, "the field COUNT was written as string"},
	} {
		w.fails(errorOf(decode(encode(strings.Replace(full, c[0], c[1], 1)))), nil, c[2])
	}
}

func TestAvroReadsDebeziumsEnvelope(t *testing.T) {
	w := newWorld(t)
	named := func(plain, name string) string {
		return `{"type":"` + plain + `","connect.version":1,"connect.name":"io.debezium.time.` + name + `"}`
	}
	value := nullable("Value", "id", `"int"`, "created_at", named("long", "MicroTimestamp"), "born", named("int", "Date"),
		"opens", named("long", "MicroTime"), "seen_at", named("string", "ZonedTimestamp"))
	encode := w.foreign("changes", `{"type":"record","name":"Envelope","namespace":"db.public.users","connect.name":"db.public.users.Envelope",
		"fields":[{"name":"before","type":["null",`+value+`],"default":null},{"name":"after","type":["null","Value"],"default":null},
		{"name":"op","type":"string"},{"name":"ts_ms","type":["null","long"],"default":null}]}`)
	type user struct {
		ID                      int64
		CreatedAt, Born, SeenAt time.Time
		Opens                   time.Duration
	}
	type change struct {
		Before *user
		After  user
		Op     string
		TsMs   int64
	}
	created := encode(`{"after":{"id":1,"created_at":1500,"born":2,"opens":60000000,"seen_at":"2024-05-06T07:08:09.5Z"},"op":"c","ts_ms":9}`)
	decode := schema.Avro[change](w.registry).Decode
	w.same(must(decode(created)), change{nil, user{1, time.UnixMicro(1500).UTC(), time.Unix(2*86400, 0).UTC(),
		time.Date(2024, 5, 6, 7, 8, 9, 5e8, time.UTC), time.Minute}, "c", 9})
	w.fails(errorOf(decode(encode(`{"op":"d"}`))), nil, "the field after is null")
	w.fails(errorOf(schema.Avro[user](w.registry).Decode(created)), nil, `schema.Name("db.public.users.Envelope")`)
	type numbers struct {
		After struct{ CreatedAt, Born int64 }
	}
	text := schema.Text(`{"type":"record","name":"Numbers","fields":[{"name":"After","aliases":["after"],"type":{"type":"record","name":"N",
		"fields":[{"name":"CreatedAt","aliases":["created_at"],"type":"long"},{"name":"Born","aliases":["born"],"type":"long"}]}}]}`)
	w.same(must(schema.Avro[numbers](w.registry, text).Decode(created)).After, struct{ CreatedAt, Born int64 }{1500, 2})
}

func TestAvroReadsItsBranchOfAUnion(t *testing.T) {
	w := newWorld(t)
	encode := w.foreign("events", `["null",`+nullable("shop.Refund", "id", `"string"`)+","+nullable("shop.order", "id", `"string"`)+"]")
	decode := schema.Avro[order](w.registry).Decode
	w.same(must(decode(encode(`{"shop.order":{"id":"a"}}`))), order{ID: "a"})
	w.fails(errorOf(decode(encode(`{"shop.Refund":{"id":"a"}}`))), nil, "shop.Refund", "schema.OneOf")
}

func TestAvroWithWrongDefaultsEvolves(t *testing.T) {
	w := newWorld(t)
	visit := func(fields string) string {
		return `{"type":"record","name":"Visit","fields":[{"name":"page","type":"string","default":null}` + fields + `]}`
	}
	configure := func(validates any) {
		w.ok(w.api.Do(w.ctx, http.MethodPut, "/config/visits-value", map[string]any{"validateNewSchemas": validates}, &json.RawMessage{}))
	}
	register := func(subject, text string) error {
		return errorOf(w.api.CreateSchema(w.ctx, subject, sr.Schema{Schema: text}))
	}
	w.fails(register("visits-value", visit("")), nil, "Visit.page", "validateNewSchemas")
	configure(false)
	first := w.foreign("visits-value", visit(""))(`{"page":"/"}`)
	configure(nil)
	w.fails(register(rand.Text(), visit("")), nil, "validateNewSchemas")
	w.fails(register("visits-value", visit(`,{"name":"n","type":"int","default":null}`)), nil, "validateNewSchemas")

	type second struct {
		Page    string `avro:"page"`
		Seconds int32  `avro:"seconds"`
	}
	text := schema.Text(visit(`,{"name":"seconds","type":"int","default":3}`))
	configure(true)
	w.fails(schema.Check(w.ctx, schema.Avro[second](w.registry, text), "visits"), nil, "Visit.page")
	configure(nil)
	codec := schema.Avro[second](w.registry, text)
	w.ok(schema.Check(w.ctx, codec, "visits"))
	visits := sdk.NewTopic(w.client, "visits", codec)
	w.ok(visits.Ensure(w.ctx, sdk.TopicSpec{Partitions: 1, Settings: map[string]string{"confluent.value.schema.validation": "true"}}))
	w.ok(topic(w, "visits", sdk.Bytes()).Produce(w.ctx, "", first))
	w.ok(visits.Produce(w.ctx, "", second{"/a", 1}))
	w.same(values(records(w, "visits", codec)), []second{{"/", 3}, {"/a", 1}})
	w.ok(schema.Register(w.ctx, schema.Avro[second](w.registry, text, schema.LookupOnly()), "visits"))
	w.fails(register("visits-value", visit(`,{"name":"n","type":"int"}`)), nil, "incompatible")
}

// These types have the names of Avro's kinds.
type (
	record  struct{ N int32 }
	fixed   struct{ N int32 }
	array   struct{ N int32 }
	nothing struct{}
)

func TestAvroInfersOddTypes(t *testing.T) {
	w := newWorld(t)
	type odd struct {
		A, B  record
		C, D  fixed
		E, F  array
		Empty nothing
		None  [0]record
		Deep  *[2]map[string]*[]record
	}
	w.same(must(reread[odd](w, odd{B: record{1}, D: fixed{2}, F: array{3}})), odd{B: record{1}, D: fixed{2}, F: array{3}})
}
