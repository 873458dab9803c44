//go:build integration

package codecs

import (
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/sdk/streams"
)

type (
	event  interface{ isEvent() }
	opened struct {
		ID    string `avro:"id" json:"id"`
		Cents int64  `avro:"cents" json:"cents"`
	}
	closed struct {
		ID     string `avro:"id" json:"id"`
		Reason string `avro:"reason" json:"reason"`
	}
	unknown struct{ Name string }
)

func (opened) isEvent()  {}
func (*closed) isEvent() {}
func (unknown) isEvent() {}

func orUnknown() schema.Choice {
	return schema.Otherwise(func(name string) event { return unknown{name} })
}

func avroEvents(r *schema.Registry, options ...schema.Option) sdk.Codec[event] {
	return schema.OneOf[event](schema.Case(schema.Avro[opened](r, options...)), schema.Case(schema.Avro[*closed](r, options...)))
}

func jsonEvents(r *schema.Registry, options ...schema.Option) sdk.Codec[event] {
	return schema.OneOf[event](schema.Case(schema.JSON[opened](r, options...)), schema.Case(schema.JSON[*closed](r, options...)))
}

var twoEvents = []event{opened{"a", 5}, &closed{"a", "paid"}}

// equal is same that also compares Go's types.
func (w *world) equal(got, want any) {
	w.Helper()
	if !reflect.DeepEqual(got, want) {
		w.Errorf("got  %#v\nwant %#v", got, want)
	}
}

// writeAndRead writes events to a topic that checks their schemas, and reads them.
func writeAndRead[E any](w *world, name, strategy string, codec sdk.Codec[E], events []E) []E {
	w.Helper()
	to := sdk.NewTopic(w.client, name, codec)
	w.ok(to.Ensure(w.ctx, sdk.TopicSpec{Partitions: 1,
		Settings: map[string]string{"confluent.value.schema.validation": "true", "confluent.value.subject.name.strategy": strategy}}))
	w.ok(schema.Check(w.ctx, codec, name))
	w.ok(schema.Register(w.ctx, codec, name))
	for _, e := range events {
		w.ok(to.Produce(w.ctx, "k", e))
	}
	return values(records(w, name, codec))
}

func TestOneOfWithASubjectForEachType(t *testing.T) {
	w := newWorld(t)
	w.equal(writeAndRead(w, "avro", "RecordNameStrategy", avroEvents(w.registry, schema.RecordNameStrategy()), twoEvents), twoEvents)
	w.equal(writeAndRead(w, "json", "TopicRecordNameStrategy", jsonEvents(w.registry, schema.TopicRecordNameStrategy()), twoEvents), twoEvents)
	w.same(slices.Sorted(slices.Values(must(w.api.Subjects(w.ctx)))), []string{"closed", "json-closed", "json-opened", "opened"})
	w.equal(values(records(w, "avro", avroEvents(w.registry))), twoEvents)

	known := schema.Case(schema.Avro[opened](w.registry))
	w.equal(values(records(w, "avro", schema.OneOf[event](known, orUnknown()))), []event{twoEvents[0], unknown{"closed"}})
	w.fails(errorOf(schema.OneOf[event](known).Decode(records(w, "avro", sdk.Bytes())[1].Value)), nil, `no case for its type "closed"`)

	billing := w.foreign("billing", nullable("billing.opened", "id", `"string"`))(`{"id":"b"}`)
	w.equal(must(schema.OneOf[event](known).Decode(billing)), opened{ID: "b"})
	shop := schema.Case(schema.Avro[opened](w.registry, schema.Name("shop.opened")))
	w.equal(must(schema.OneOf[event](shop, orUnknown()).Decode(billing)), unknown{"billing.opened"})
}

// registerUnion registers schemas under their names, and a union that refers to them for a topic.
func (w *world) registerUnion(kind sr.SchemaType, topic, union string, namesAndTexts ...string) {
	var references []sr.SchemaReference
	for pair := range slices.Chunk(namesAndTexts, 2) {
		must(w.api.CreateSchema(w.ctx, pair[0], sr.Schema{Type: kind, Schema: pair[1]}))
		references = append(references, sr.SchemaReference{Name: pair[0], Subject: pair[0], Version: 1})
	}
	must(w.api.CreateSchema(w.ctx, topic+"-value", sr.Schema{Type: kind, Schema: union, References: references}))
}

func TestOneOfWithAUnion(t *testing.T) {
	w := newWorld(t)
	w.registerUnion(sr.TypeAvro, "avro", `["shop.moved","shop.closed","shop.opened"]`, "shop.moved", nullable("shop.moved", "id", `"string"`),
		"shop.opened", nullable("shop.opened", "cents", `"long"`, "id", `"string"`),
		"shop.closed", nullable("shop.closed", "id", `"string"`, "reason", `{"type":"enum","name":"Why","symbols":["lost","paid"]}`))
	w.equal(writeAndRead(w, "avro", "TopicNameStrategy", avroEvents(w.registry, schema.UseLatest()), twoEvents), twoEvents)
	w.equal(string(records(w, "avro", sdk.Bytes())[1].Value[5:]), "\x02\x02\x02a\x02\x02")
	known := schema.Case(schema.Avro[opened](w.registry))
	w.equal(values(records(w, "avro", schema.OneOf[event](known, orUnknown()))), []event{twoEvents[0], unknown{"shop.closed"}})
	generic := schema.Avro[map[string]any](w.registry, schema.Subject("avro-value"))
	w.equal(must(avroEvents(w.registry).Decode(must(generic.Encode(map[string]any{"id": "a", "cents": 5})))), twoEvents[0])
	w.fails(schema.Register(w.ctx, schema.Avro[order](w.registry, schema.UseLatest()), "avro"), schema.ErrIncompatible, "no branch order")
	w.fails(schema.Register(w.ctx, avroEvents(w.registry, schema.UseLatest()), "none"), schema.ErrNotRegistered, "none-value")
	w.fails(schema.Register(w.ctx, schema.Avro[opened](w.registry, schema.UseLatest(), schema.Subject("shop.moved")), ""),
		schema.ErrIncompatible, `schema.Name("shop.moved")`)

	w.registerUnion(sr.TypeJSON, "json", `{"oneOf":[{"$ref":"a.json"},{"$ref":"#/definitions/closed"}],"definitions":{"closed":{"required":["reason"]}}}`,
		"a.json", `{"title":"opened","required":["cents"]}`)
	w.equal(writeAndRead(w, "json", "TopicNameStrategy", jsonEvents(w.registry, schema.UseLatest()), twoEvents), twoEvents)
	both := append(records(w, "json", sdk.Bytes())[0].Value[:5:5], `{"cents":1,"reason":""}`...)
	w.fails(errorOf(jsonEvents(w.registry).Decode(both)), nil, "fits both opened and closed")
}

func TestOneOfProtobuf(t *testing.T) {
	w := newWorld(t)
	messages := []proto.Message{wrapperspb.String("a"), durationpb.New(time.Second), wrapperspb.Int64(0)}
	codec := func(option schema.Option) sdk.Codec[proto.Message] {
		return schema.OneOf[proto.Message](schema.Case(schema.Protobuf[*wrapperspb.StringValue](w.registry, option)),
			schema.Case(schema.Protobuf[*wrapperspb.Int64Value](w.registry, option)), schema.Case(schema.Protobuf[*durationpb.Duration](w.registry, option)))
	}
	const head = `syntax = "proto3"; package google.protobuf; `
	w.registerUnion(sr.TypeProtobuf, "wrapped", head+`import "text.proto"; import "google/protobuf/duration.proto";
		message All { oneof one { Duration span = 1; StringValue text = 2; .google.protobuf.Int64Value number = 7; } }
		message Int64Value { int64 value = 1; }`,
		"text.proto", head+`message Other {} message StringValue { string value = 1; }`)
	for _, got := range [][]proto.Message{
		writeAndRead(w, "named", "TopicRecordNameStrategy", codec(schema.TopicRecordNameStrategy()), messages),
		writeAndRead(w, "wrapped", "TopicNameStrategy", codec(schema.UseLatest()), messages),
	} {
		if !slices.EqualFunc(got, messages, proto.Equal) {
			t.Errorf("got %v, want %v", got, messages)
		}
	}
	w.equal(string(records(w, "wrapped", sdk.Bytes())[0].Value[5:]), "\x00\x12\x03\x0a\x01a")
}

func TestMistakesOfOneOf(t *testing.T) {
	w := newWorld(t)
	first := schema.Case(schema.Avro[opened](w.registry))
	for want, choices := range map[string][]schema.Choice{
		"no schema.Case":          {orUnknown()},
		"as it was returned":      {schema.Case(sdk.JSON[opened]())},
		"if a pointer does":       {schema.Case(schema.Avro[closed](w.registry))},
		"same type or name":       {first, schema.Case(schema.Avro[*closed](w.registry, schema.Name("opened")))},
		"differ in their format":  {first, schema.Case(schema.JSON[*closed](w.registry))},
		"func(string) codecs":     {first, schema.Otherwise(func(string) any { return nil })},
		"the registry is nil":     {schema.Case(schema.Avro[opened](nil))},
		"versions of one subject": {first, schema.Case(schema.Avro[*closed](w.registry))},
	} {
		w.fails(schema.Register(w.ctx, schema.OneOf[event](choices...), "t"), nil, want)
		w.fails(errorOf(schema.OneOf[event](choices...).Encode(opened{})), nil, want)
	}
	for _, other := range []event{nil, &opened{}} {
		w.fails(errorOf(avroEvents(w.registry, schema.RecordNameStrategy()).Encode(other)), nil, fmt.Sprintf("%T", other), "add a schema.Case")
	}
	w.same(must(w.api.Subjects(w.ctx)), nil)
}

// regrouped returns a topology that passes a topic through a repartition and a store.
func regrouped[V any](codec sdk.Codec[V]) *streams.Topology {
	t := streams.NewTopology()
	byKey := streams.GroupBy(streams.From(t, "in", sdk.String(), codec), "by-key", func(key string, _ V) string { return key }, sdk.String())
	streams.Aggregate(byKey, "last", func(_ string, v, _ V) V { return v }, codec).Stream().To("out")
	return t
}

func TestStreamsStoreOneOf(t *testing.T) {
	w := newWorld(t)
	codec := avroEvents(w.registry, schema.TopicRecordNameStrategy())
	in := topic(w, "in", codec)
	w.runApp(regrouped(codec))
	for i, e := range twoEvents {
		w.ok(in.Produce(w.ctx, "k", e))
		w.equal(first(w, "out", codec, i+1)[i].Value, e)
	}
	w.noRecords("app.dead-letters")
}

func TestAvroWithoutAStruct(t *testing.T) {
	w := newWorld(t)
	text := nullable("shop.Row", "i", `"int"`, "l", `"long"`, "f", `"float"`, "d", `"double"`, "b", `"boolean"`, "y", `"bytes"`, "none", `"int"`,
		"at", `{"type":"long","logicalType":"timestamp-micros"}`, "noon", `{"type":"int","logicalType":"time-millis"}`,
		"price", `{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}`, "id", `{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}`,
		"lines", `{"type":"array","items":`+nullable("Line", "state", `{"type":"enum","name":"E","symbols":["NEW"]}`)+`}`)
	written := w.foreign("in-value", text)(`{"i":1,"l":9007199254740993,"f":0.5,"d":-0.25,"b":true,"y":"a","at":1000001,"noon":1000,"price":1.25,
		"id":"01000000-0000-0000-0000-000000000000","lines":[{"state":"NEW"}]}`)
	want := map[string]any{"i": int32(1), "l": int64(1<<53 + 1), "f": float32(0.5), "d": -0.25, "b": true, "y": []byte("a"), "none": nil,
		"at": time.UnixMicro(1000001).UTC(), "noon": time.Second, "price": big.NewRat(5, 4), "id": [16]byte{1},
		"lines": []any{map[string]any{"state": "NEW"}}}
	rows := schema.Avro[map[string]any](w.registry)
	w.equal(must(rows.Decode(written)), want)
	w.equal(must(schema.Avro[any](w.registry).Decode(w.foreign("key", `"long"`)("7"))), int64(7))

	w.fails(topic(w, "out", rows).Produce(w.ctx, "", want), schema.ErrNotRegistered, "out-value")
	w.fails(topic(w, "in", rows).Produce(w.ctx, "", map[string]any{"lines": []map[string]any{{"sate": "NEW"}}}), nil, "no field lines.sate")
	w.fails(topic(w, "in", rows).Produce(w.ctx, "", map[string]any{"i": "one"}), nil, "field i")
	w.foreign("out-value", text)
	w.ok(topic(w, "in", rows).Produce(w.ctx, "k", want))
	w.runApp(regrouped(schema.Avro[map[string]any](w.registry)))
	w.equal(first(w, "out", sdk.Bytes(), 1)[0].Value, written)
}
