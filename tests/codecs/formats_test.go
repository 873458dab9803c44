//go:build integration

package codecs

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"slices"
	"testing"

	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
)

func TestJSONEvolves(t *testing.T) {
	w := newWorld(t)
	old, grown := schema.JSON[order](w.registry), schema.JSON[grownOrder](w.registry)
	w.ok(topic(w, "orders", old).Produce(w.ctx, "a", order{"a", 1<<53 + 1}))
	w.ok(topic(w, "orders", grown).Produce(w.ctx, "b", fullOrder()))
	w.same(values(records(w, "orders", grown)), []grownOrder{{ID: "a", Total: 1<<53 + 1}, fullOrder()})
	w.same(values(records(w, "orders", old)), []order{{"a", 1<<53 + 1}, {"b", math.MaxInt64}})
	w.fails(schema.Check(w.ctx, schema.JSON[address](w.registry), "orders"), schema.ErrIncompatible, "cents")

	type before struct {
		Count int32
		Parts tree
	}
	type after struct {
		Count *int64
		Parts *tree
	}
	w.ok(schema.Register(w.ctx, schema.JSON[before](w.registry), "wider"))
	w.ok(schema.Register(w.ctx, schema.JSON[after](w.registry), "wider"))
}

type list []list

// The validator of the broker accepts each record for the schema that its type has given.
func TestInferredSchemasFitTheirRecords(t *testing.T) {
	w := newWorld(t)
	type hidden struct {
		Cents string `json:"cents"`
		Depth uint8
	}
	type odd struct {
		order
		*hidden `json:"-"`
		Any     any
		Raw     json.RawMessage
		Big     *big.Int
		Quoted  int64 `json:"quoted,string"`
		Maybe   *bool `json:",string"`
		//lint:ignore SA5008 encoding/json takes this for the name "-"
		Dash   string `json:"-,"`
		ByID   map[int][]*address
		Lists  list
		Self   *odd
		Inline struct{ A **int }
	}
	value := odd{Any: json.Number("18446744073709551617"), Raw: json.RawMessage(`[1]`), Big: new(big.Int).Lsh(big.NewInt(1), 80),
		Quoted: 1, Maybe: new(true), ByID: map[int][]*address{1: {nil, {}}}, Lists: list{nil, {nil}}, Self: &odd{}}
	fits(w, schema.JSON[odd], value, odd{})
	fits(w, schema.JSON[grownOrder], fullOrder(), grownOrder{})
	fits(w, schema.JSON[list], list{{nil}}, nil)
	fits(w, schema.Avro[grownOrder], fullOrder(), grownOrder{})
}

func fits[V any](w *world, newCodec func(*schema.Registry, ...schema.Option) sdk.Codec[V], all ...V) {
	w.Helper()
	client := must(rest.Open(rest.Config{URL: w.cluster.RegistryURL(), NoFile: true}))
	codec := newCodec(w.registry, schema.Subject(fmt.Sprint(len(must(w.api.Subjects(w.ctx))))))
	for _, value := range all {
		encoded, err := codec.Encode(value)
		w.ok(err)
		p := must(client.Payload(w.ctx, rest.Part{Data: encoded}))
		w.ok(must(p.Schema.Message(nil)).Validate(p.Data))
		w.same(must(codec.Decode(encoded)), value)
	}
}

func TestJSONChecksValuesAgainstItsText(t *testing.T) {
	w := newWorld(t)
	orders := topic(w, "orders", schema.JSON[order](w.registry, schema.Text(`{"properties":{"cents":{"minimum":1}}}`)))
	w.ok(orders.Produce(w.ctx, "", order{Cents: 1}))
	w.fails(orders.Produce(w.ctx, "", order{}), nil, "cents")
	w.fails(topic(w, "pointers", schema.JSON[*order](w.registry)).Produce(w.ctx, "", nil), nil, "Topic.Delete")
}

func TestProtobuf(t *testing.T) {
	w := newWorld(t)
	event := &tracepb.Span_Event{Name: "e", TimeUnixNano: math.MaxUint64, Attributes: []*commonpb.KeyValue{{Key: "k"}}}
	codec := schema.Protobuf[*tracepb.Span_Event](w.registry)
	w.ok(topic(w, "events", codec).Produce(w.ctx, "", event))
	produceWithHeader(w, "events", "", schema.Protobuf[*tracepb.Span_Event], event)
	for _, r := range first(w, "events", codec, 2) {
		if !proto.Equal(r.Value, event) {
			t.Errorf("offset %d has %v, want %v", r.Offset, r.Value, event)
		}
	}
	w.same(slices.Sorted(slices.Values(must(w.api.Subjects(w.ctx)))),
		[]string{"events-value", "opentelemetry/proto/common/v1/common.proto", "opentelemetry/proto/resource/v1/resource.proto"})
	w.ok(schema.Register(w.ctx, schema.Protobuf[*tracepb.Span](w.registry, schema.LookupOnly()), "events"))
	w.ok(schema.Check(w.ctx, codec, "events"))

	encoded := records(w, "events", sdk.Bytes())[0].Value
	w.same(encoded[5:8], []byte{4, 6, 0}) // the first message in the fourth
	_, err := schema.Protobuf[*tracepb.Span](w.registry).Decode(encoded)
	w.fails(err, nil, "it is a opentelemetry.proto.trace.v1.Span.Event")

	wellKnown := schema.Protobuf[*wrapperspb.StringValue](w.registry, schema.RecordNameStrategy())
	w.same(must(wellKnown.Decode(must(wellKnown.Encode(wrapperspb.String("a"))))).Value, "a")
}
