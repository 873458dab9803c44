//go:build integration

package codecs

import (
	"encoding/json"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
)

type address struct {
	City string
	Seen time.Time
}

type tree struct {
	Name     string
	Children []tree
	Next     *tree
}

type audit struct{ Author string }

// grownOrder is a later version of order, with a field of each kind.
type grownOrder struct {
	Total    int64  `avro:"total,alias=cents" json:"cents"`
	ID       string `avro:"id" json:"id"`
	Currency string `avro:"currency,default=EUR" json:"currency,omitempty"`
	audit
	Note    *string
	Tags    []string
	Counts  map[string]int32
	Placed  time.Time
	Precise time.Time `avro:"precise,timestamp-micros"`
	Shipped *time.Time
	Millis  int64 `avro:"millis,timestamp-millis"`
	Home    address
	Work    address
	Others  []address
	Parts   *tree
	Raw     []byte
	Hash    [4]byte
	Pair    [2]int32
	Client  netip.Addr
	Paid    bool
	Weight  float64
}

func fullOrder() grownOrder {
	at := time.Date(2024, 5, 6, 7, 8, 9, 123_000_000, time.UTC)
	return grownOrder{Total: math.MaxInt64, ID: "b", Currency: "CHF", audit: audit{"ann"}, Note: new("é"), Tags: []string{"x"},
		Counts: map[string]int32{"k": 1}, Placed: at, Precise: at.Add(time.Microsecond), Shipped: &at, Millis: 5, Home: address{"Bern", at},
		Others: []address{{City: "Rome"}}, Parts: &tree{Name: "a", Children: []tree{{Name: "b", Children: []tree{{Name: "c"}}}}},
		Raw: []byte{0, 255}, Hash: [4]byte{1, 2, 3, 4}, Pair: [2]int32{5, 6}, Client: netip.MustParseAddr("192.0.2.1"), Paid: true, Weight: 0.5}
}

// same compares two values. An empty slice or map counts as nil.
func (w *world) same(got, want any) {
	w.Helper()
	show := strings.NewReplacer("[]", "null", "{}", "null", `""`, "null")
	if a, b := show.Replace(string(must(json.Marshal(got)))), show.Replace(string(must(json.Marshal(want)))); a != b {
		w.Errorf("got  %s\nwant %s", a, b)
	}
}

func values[V any](all []sdk.Record[V]) (list []V) {
	for _, r := range all {
		list = append(list, r.Value)
	}
	return list
}

func TestAvroEvolves(t *testing.T) {
	w := newWorld(t)
	for _, result := range w.api.SetCompatibility(w.ctx, sr.SetCompatibility{Level: sr.CompatFullTransitive}) {
		w.ok(result.Err)
	}
	old, grown := schema.Avro[order](w.registry), schema.Avro[*grownOrder](w.registry, schema.Name("order"))
	w.ok(topic(w, "orders", old).Produce(w.ctx, "a", order{"a", 1<<53 + 1}))
	w.ok(schema.Check(w.ctx, grown, "orders"))
	w.ok(topic(w, "orders", grown).Produce(w.ctx, "b", new(fullOrder())))
	w.same(values(records(w, "orders", grown)), []grownOrder{{ID: "a", Total: 1<<53 + 1, Currency: "EUR"}, fullOrder()})
	w.same(values(records(w, "orders", old)), []order{{"a", 1<<53 + 1}, {"b", math.MaxInt64}})

	type retyped struct {
		ID int64 `avro:"id"`
	}
	refused := schema.Avro[retyped](w.registry, schema.Name("order"))
	w.fails(schema.Check(w.ctx, refused, "orders"), schema.ErrIncompatible, "orders-value", "order.id")
	w.fails(schema.Register(w.ctx, refused, "orders"), schema.ErrIncompatible, "retyped", "order.id")
	w.fails(topic(w, "orders", refused).Produce(w.ctx, "c", retyped{}), schema.ErrIncompatible)
	w.ok(schema.Check(w.ctx, refused, "others"))
	w.same(must(w.api.Subjects(w.ctx)), []string{"orders-value"})
	w.same(must(w.api.SubjectVersions(w.ctx, "orders-value")), []int{1, 2})
}

// A program in another language has its own names and units, enums and decimals.
func TestAvroReadsForeignSchemas(t *testing.T) {
	w := newWorld(t)
	const text = "\ufeff" + `{"type":"record","name":"Payment","namespace":"com.bank","fields":[
		{"name":"state","type":{"type":"enum","name":"State","symbols":["OPEN","DONE"]}},
		{"name":"before","type":["null","State"],"default":null},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}},
		{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":12,"scale":4}},
		{"name":"payer","type":{"type":"record","name":"Party","fields":[{"name":"City","type":"string"},
			{"name":"Seen","type":{"type":"int","logicalType":"date"}}]}},
		{"name":"count","type":"int"}]}`
	type Payment struct {
		State  string    `avro:"state"`
		Before *string   `avro:"before"`
		At     time.Time `avro:"at"`
		Amount *big.Rat  `avro:"amount,decimal(10,2)"`
		Payer  address   `avro:"payer"`
		Count  int64     `avro:"count"`
	}
	day := time.Date(2024, 5, 6, 0, 0, 0, 0, time.UTC)
	want := Payment{"DONE", new("OPEN"), day.Add(time.Microsecond), big.NewRat(12345, 10000), address{"Bern", day}, 3}
	written := schema.Avro[Payment](w.registry, schema.Text(text))
	w.ok(topic(w, "payments", written).Produce(w.ctx, "", want))
	w.same(values(records(w, "payments", written)), []Payment{want})
	w.same(values(records(w, "payments", schema.Avro[Payment](w.registry))), []Payment{want})

	encoded := records(w, "payments", sdk.Bytes())[0].Value
	_, err := schema.Avro[order](w.registry).Decode(encoded)
	w.fails(err, nil, `schema.Name("com.bank.Payment")`)
	_, err = schema.Avro[tree](w.registry, schema.Name("Payment")).Decode(encoded)
	w.fails(err, nil, "no field in common", `avro:"state"`)
	_, err = schema.JSON[Payment](w.registry).Decode(encoded)
	w.fails(err, nil, "it is AVRO")
	_, err = written.Decode(append(encoded, 0))
	w.fails(err, nil, "1 bytes follow")
}

func TestAvroOfOtherTypes(t *testing.T) {
	w := newWorld(t)
	roundTrip(w, schema.Avro[string], "text", "\x08text")
	roundTrip(w, schema.Avro[int64], -1, "\x01")
	roundTrip(w, schema.Avro[[]byte], []byte("raw"), "raw") // without a length, as Confluent writes it
	roundTrip(w, schema.Avro[[]order], []order{{"a", 1}}, "\x02\x02a\x02\x00")
	roundTrip(w, schema.Avro[time.Time], time.UnixMilli(1).UTC(), "\x02")
	roundTrip(w, schema.Avro[tree], tree{Name: "a", Next: &tree{Name: "b"}}, "\x02a\x00\x02\x02b\x00\x00")
}

func roundTrip[V any](w *world, newCodec func(*schema.Registry, ...schema.Option) sdk.Codec[V], value V, payload string) {
	w.Helper()
	codec := newCodec(w.registry, schema.Subject(reflect.TypeFor[V]().String()))
	encoded, err := codec.Encode(value)
	w.ok(err)
	if encoded[0] != 0 || string(encoded[5:]) != payload {
		w.Errorf("%v is encoded as %q, want the payload %q", value, encoded, payload)
	}
	w.same(must(codec.Decode(encoded)), value)
}

func TestAvroReferences(t *testing.T) {
	w := newWorld(t)
	w.ok(schema.Register(w.ctx, schema.Avro[address](w.registry, schema.Name("geo.Address"), schema.Subject("geo/address")), ""))
	type customer struct{ Home address }
	text := schema.Text(`{"type":"record","name":"customer","fields":[{"name":"Home","type":"geo.Address"}]}`,
		schema.Reference{Name: "geo.Address", Subject: "geo/address", Version: 1})
	w.ok(topic(w, "customers", schema.Avro[customer](w.registry, text)).Produce(w.ctx, "", customer{address{City: "Bern"}}))
	w.same(values(records(w, "customers", schema.Avro[customer](w.registry))), []customer{{address{City: "Bern"}}})
}

func TestSubjects(t *testing.T) {
	w := newWorld(t)
	name := schema.Name("shop.Order")
	for _, option := range []schema.Option{schema.Normalize(), schema.RecordNameStrategy(), schema.TopicRecordNameStrategy(),
		schema.Subject(":.test:mine")} {
		codec := schema.Avro[order](w.registry, name, option)
		w.ok(topic(w, "orders", codec).Produce(w.ctx, "", order{ID: "a"}))
		all := records(w, "orders", sdk.Bytes())
		w.same(must(codec.Decode(all[len(all)-1].Value)), order{ID: "a"})
	}
	keys := schema.Avro[int64](w.registry)
	w.ok(topic(w, "keyed", sdk.String()).Produce(w.ctx, must(schema.EncodeKey(w.ctx, keys, "keyed", 7)), "v"))
	w.same(must(schema.DecodeKey(w.ctx, keys, records(w, "keyed", sdk.String())[0])), 7)
	subjects := must(w.api.Subjects(sr.WithParams(w.ctx, sr.SubjectPrefix(":*:"))))
	w.same(slices.Sorted(slices.Values(subjects)), []string{":.test:mine", "keyed-key", "orders-shop.Order", "orders-value", "shop.Order"})

	lookup := schema.Avro[order](w.registry, name, schema.LookupOnly())
	w.ok(schema.Register(w.ctx, lookup, "orders"))
	w.fails(topic(w, "unknown", lookup).Produce(w.ctx, "", order{}), schema.ErrNotRegistered, "unknown-value")
}

func TestMistakes(t *testing.T) {
	w := newWorld(t)
	for want, options := range map[string][]schema.Option{
		"two options":       {schema.Subject("a"), schema.RecordNameStrategy()},
		"cannot be a subj":  {schema.Subject("..")},
		"is empty":          {schema.Text(" ")},
		"is not valid":      {schema.Text("{")},
		"has no effect":     {schema.Text(`"string"`), schema.Name("a")},
		"needs a name":      {schema.Text(`"a"`, schema.Reference{Name: "a"})},
		`version 1 of "no"`: {schema.Text(`"a"`, schema.Reference{Name: "a", Subject: "no", Version: 1})},
	} {
		w.fails(schema.Register(w.ctx, schema.Avro[order](w.registry, options...), "orders"), nil, "codecs.order", want)
	}
	w.fails(schema.Register(w.ctx, schema.Avro[order](nil), "orders"), nil, "the registry is nil")
	w.fails(schema.Register(w.ctx, schema.Avro[struct{ C chan int }](w.registry), "orders"), nil, "chan int")
	w.fails(schema.Register(w.ctx, schema.JSON[struct{ C chan int }](w.registry), "orders"), nil, "the field C", "chan int")
	w.fails(schema.Register(w.ctx, schema.Protobuf[proto.Message](w.registry), "orders"), nil, "generated message")
	mixed := schema.Avro[order](w.registry)
	_, err := mixed.Encode(order{})
	w.fails(err, nil, "schema.Subject")
	mixed.Decode = schema.Avro[order](w.registry).Decode
	w.fails(schema.Register(w.ctx, mixed, "orders"), nil, "as it was returned")
}
