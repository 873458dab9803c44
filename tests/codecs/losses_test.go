//go:build integration

package codecs

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
)

// reread writes a value with the schema of its type, and reads it as another type of that name.
func reread[R, W any](w *world, value W) (R, error) {
	subject := schema.Subject(rand.Text())
	encoded := must(schema.Avro[W](w.registry, schema.Name("Row"), subject).Encode(value))
	return schema.Avro[R](w.registry, schema.Name("Row")).Decode(encoded)
}

func errorOf[T any](_ T, err error) error { return err }

func TestAvroMatchesFields(t *testing.T) {
	w := newWorld(t)
	type foreign struct {
		A int64 `avro:"price"`
		B int64 `avro:"unit_count"`
	}
	type untagged struct{ Price, UnitCount int64 }
	w.same(must(reread[untagged](w, foreign{1, 2})), untagged{1, 2})
	type twice struct {
		A int64 `avro:"price"`
		B int64 `avro:"PRICE"`
	}
	w.fails(errorOf(reread[untagged](w, twice{1, 2})), nil, "Price", "choose with a tag")
	w.same(must(reread[foreign](w, twice{1, 2})), foreign{A: 1})
	w.same(must(reread[struct{ PRICE int64 }](w, twice{1, 2})), struct{ PRICE int64 }{2})

	type second struct {
		Total int64 `avro:"total,alias=cents"`
	}
	type third struct {
		Sum int64 `avro:"sum,alias=cents"`
	}
	w.same(must(reread[order](w, second{700})), order{Cents: 700})
	w.same(must(reread[second](w, third{700})), second{700})

	text := schema.Text(`{"type":"record","name":"Row","fields":[{"name":"price","type":"long","default":0}]}`)
	w.fails(schema.Register(w.ctx, schema.Avro[untagged](w.registry, text), "t"), nil, `avro:"price"`)
}

func TestAvroRefusesFieldsThatItWouldNotWrite(t *testing.T) {
	w := newWorld(t)
	type omitted struct {
		Paid bool `avro:"paid,omitzero,default=true"`
	}
	w.fails(schema.Register(w.ctx, schema.Avro[omitted](w.registry), "t"), nil, "remove omitzero")
	text := schema.Text(`{"type":"record","name":"Row","fields":[{"name":"A","type":"long"}]}`)
	w.fails(schema.Register(w.ctx, schema.Avro[struct{ A, Note int64 }](w.registry, text), "t"), nil, "no field Note")
	type base struct{ ID int64 }
	type hiding struct {
		base
		ID int64
	}
	w.fails(errorOf(schema.Avro[hiding](w.registry).Encode(hiding{base{1}, 2})), nil, "hides one of an embedded struct")
	type skipping struct {
		A    int64
		Note int64 `avro:"-"`
	}
	w.ok(schema.Register(w.ctx, schema.Avro[skipping](w.registry, text), "t"))
}

func TestAvroKeepsDurations(t *testing.T) {
	w := newWorld(t)
	type spans struct {
		One   time.Duration
		Maybe *time.Duration
		All   map[string][]time.Duration
		Noon  time.Duration `avro:"Noon,time-millis"`
	}
	long := 1000*time.Hour + time.Nanosecond
	value := spans{long, &long, map[string][]time.Duration{"a": {long}}, 12 * time.Hour}
	w.same(must(reread[spans](w, value)), value)
	w.same(must(reread[struct{ One, Noon int64 }](w, value)), struct{ One, Noon int64 }{int64(long), 12 * 3600_000})
	w.same(must(reread[struct{ Noon time.Duration }](w, value)).Noon, 12*time.Hour)
	w.same(*must(reread[struct{ Noon *time.Duration }](w, value)).Noon, 12*time.Hour)
	type micros struct {
		One time.Duration `avro:"One,time-micros"`
	}
	w.same(must(reread[spans](w, micros{time.Second})).One, time.Second)
	w.fails(errorOf(reread[spans](w, struct{ One time.Time }{time.Now()})), nil, "another meaning")
}

// Each level has the one below it twice, so a reader that visits all values never ends.
func TestAvroRecordsThatDoubleCostLittle(t *testing.T) {
	w := newWorld(t)
	for _, c := range []struct{ leaf, wrap, want string }{
		{"", "%s", "values for each of its bytes"},
		{`{"name":"n","type":"int"}`, "%s", "values for each of its bytes"},
		{"", `["null",%s]`, ""},
	} {
		level := `{"type":"record","name":"L0","fields":[` + c.leaf + `]}`
		for i := 1; i < 40; i++ {
			level = fmt.Sprintf(`{"type":"record","name":"L%d","fields":[{"name":"a","type":`+c.wrap+`},{"name":"b","type":`+c.wrap+`}]}`,
				i, level, fmt.Sprintf(`"L%d"`, i-1))
		}
		text := `{"type":"record","name":"Row","fields":[{"name":"ID","type":"long"},{"name":"x","type":["null",` + level + `]}]}`
		id := wire.SchemaID{ID: int32(must(w.api.CreateSchema(w.ctx, rand.Text(), sr.Schema{Schema: text})).ID)}
		_, err := schema.Avro[struct{ ID int64 }](w.registry, schema.Name("Row")).Decode(append(id.Append(nil), 2, 2, 0, 0))
		if c.want != "" {
			w.fails(err, nil, c.want)
		} else if err != nil {
			t.Error(err)
		}
	}
}

func TestAvroArraysCostInProportion(t *testing.T) {
	w := newWorld(t)
	type wide struct{ A, B, C, D, E, F, G, H, I, J, K, L, M, N, O, P string }
	type row struct {
		Wide []wide `avro:"wide"`
	}
	register := func(field string) []byte {
		text := `{"type":"record","name":"Row","fields":[{"name":"wide","type":{"type":"array","items":` +
			`{"type":"record","name":"wide","fields":[{"name":"A","type":"string"}]}}}` + field + `]}`
		return wire.SchemaID{ID: int32(must(w.api.CreateSchema(w.ctx, rand.Text(), sr.Schema{Schema: text})).ID)}.Append(nil)
	}
	decode := schema.Avro[row](w.registry, schema.Name("Row")).Decode
	items := func(count int) []byte {
		return append(binary.AppendVarint(register(""), int64(count)), make([]byte, count+1)...)
	}
	w.same(len(must(decode(items(50_000))).Wide), 50_000)
	w.fails(errorOf(decode(items(3_000_000))), nil, "too much memory")

	nulls := append(register(`,{"name":"x","type":{"type":"array","items":{"type":"array","items":"null"}}}`), 0)
	nulls = binary.AppendVarint(nulls, 500)
	nulls = append(nulls, bytes.Repeat(append(binary.AppendVarint(nil, 4000), 0), 500)...)
	w.fails(errorOf(decode(append(nulls, 0))), nil, "too many values")
}

func TestEmptyItemsOfJSONAndProtobufAreCounted(t *testing.T) {
	w := newWorld(t)
	type large struct{ Items []struct{ Room [1000]int64 } }
	inJSON := schema.JSON[large](w.registry, schema.Subject("json"))
	prefix := must(inJSON.Encode(large{}))[:5:5]
	w.same(len(must(inJSON.Decode(append(prefix, `{"Items":[{},null],"note":"`+strings.Repeat(",", 100_000)+`"}`...))).Items), 2)
	w.fails(errorOf(inJSON.Decode(append(prefix, `{"Items":[`+strings.Repeat("{},", 100_000)+`{}]}`...))), nil, "too much memory")

	spans := schema.Protobuf[*tracepb.ScopeSpans](w.registry, schema.Subject("spans"))
	named := must(spans.Encode(&tracepb.ScopeSpans{SchemaUrl: strings.Repeat("\x12\x00", 3_000_000)}))
	w.ok(errorOf(spans.Decode(named)))
	empty := must(spans.Encode(&tracepb.ScopeSpans{}))
	w.fails(errorOf(spans.Decode(append(empty, strings.Repeat("\x12\x00", 3_000_000)...))), nil, "too much memory")
}

func TestProtobufRefusesValuesThatItWouldMisread(t *testing.T) {
	w := newWorld(t)
	read := func(fields, payload string) (*commonpb.InstrumentationScope, error) {
		text := `syntax = "proto3"; package opentelemetry.proto.common.v1; message InstrumentationScope {` + fields + `}`
		id := wire.SchemaID{ID: int32(must(w.api.CreateSchema(w.ctx, rand.Text(), sr.Schema{Type: sr.TypeProtobuf, Schema: text})).ID)}
		return schema.Protobuf[*commonpb.InstrumentationScope](w.registry).Decode(append(id.Append(nil), "\x00"+payload...))
	}
	const wider = "uint64 dropped_attributes_count = 4;"
	w.same(must(read(wider, "\x20\x05")).DroppedAttributesCount, uint32(5))
	w.fails(errorOf(read(wider, "\x20\x85\x80\x80\x80\x10")), nil, "another type")
	w.fails(errorOf(read("string name = 2; string version = 1;", "\x0a\x01a\x12\x01b")), nil, "another value")
	w.fails(errorOf(read("sint32 dropped_attributes_count = 4;", "\x20\x06")), nil, "another value")
	w.same(must(read("string renamed = 1;"+wider, "\x0a\x01a")).Name, "a")
	w.same(must(read("bytes name = 1;"+wider, "\x0a\x01a")).Name, "a")
}

func TestPlainJSONIsRead(t *testing.T) {
	w := newWorld(t)
	decode := schema.JSON[struct{ N int }](w.registry).Decode
	w.same(must(decode([]byte(`{"N":3}`))).N, 3)
	w.fails(errorOf(decode([]byte("junk"))), nil, "no schema id")
}

func TestAForbiddenIDIsTheRecordsFaultIfTheSubjectIsReadable(t *testing.T) {
	w := newWorld(t)
	server := httptest.NewServer(http.HandlerFunc(func(to http.ResponseWriter, q *http.Request) {
		if q.URL.Path == "/subjects/mine/versions/latest" {
			fmt.Fprint(to, `{"id":1,"version":1,"schema":"\"long\""}`)
		} else {
			http.Error(to, `{"error_code":40301,"message":"forbidden"}`, http.StatusForbidden)
		}
	}))
	defer server.Close()
	registry, record := w.registryAt(server.URL), []byte{0, 0, 0, 0, 2, 0}
	w.fails(errorOf(schema.Avro[int64](registry, schema.Subject("theirs")).Decode(record)), schema.ErrUnavailable)
	if _, err := schema.Avro[int64](registry, schema.Subject("mine")).Decode(record); err == nil || errors.Is(err, schema.ErrUnavailable) {
		t.Errorf("the error is %v", err)
	}
}

func TestJSONReadsNoOtherSpellingOfAProperty(t *testing.T) {
	w := newWorld(t)
	type user struct {
		Admin  bool
		Labels map[string]string `json:"labels"`
		Staff  []struct{ Admin bool }
	}
	text := `{"properties":{"admin":{"const":false},"labels":{}}}`
	id := wire.SchemaID{ID: int32(must(w.api.CreateSchema(w.ctx, rand.Text(), sr.Schema{Type: sr.TypeJSON, Schema: text})).ID)}
	decode := func(s string) (user, error) {
		return schema.JSON[user](w.registry).Decode(append(id.Append(nil), s...))
	}
	w.same(must(decode(`{"admin":false,"labels":{"ADMIN":"a\":"}}`)), user{Labels: map[string]string{"ADMIN": `a":`}})
	for _, s := range []string{`{"admin":false,"Admin":true}`, `{"\u0041dmin" : true}`, `{"Staff":[{"ADMIN":true}]}`} {
		w.fails(errorOf(decode(s)), nil, "differs only in case")
	}
}

func TestAvroKeepsMeanings(t *testing.T) {
	w := newWorld(t)
	type decimal struct {
		V *big.Rat `avro:"V,decimal(10,2)"`
	}
	type millis struct {
		V int64 `avro:"V,timestamp-millis"`
	}
	type micros struct {
		V time.Time `avro:"V,timestamp-micros"`
	}
	type (
		text    struct{ V *string }
		instant struct{ V time.Time }
		wide    struct{ V int64 }
		narrow  struct{ V int32 }
	)
	for _, err := range []error{
		errorOf(reread[decimal](w, text{new("5.00")})),
		errorOf(reread[text](w, decimal{big.NewRat(5, 1)})),
		errorOf(reread[struct{ V *[]byte }](w, decimal{big.NewRat(5, 1)})),
		errorOf(reread[instant](w, wide{1700000000})),
		errorOf(reread[instant](w, struct{ V time.Duration }{time.Second})),
		errorOf(reread[millis](w, micros{time.Unix(1, 0)})),
	} {
		w.fails(err, nil, "the field V", "another meaning")
	}
	w.same(must(reread[wide](w, instant{time.Unix(1, 0)})), wide{1000})
	w.same(must(reread[narrow](w, wide{math.MinInt32})), narrow{math.MinInt32})
	w.same(must(reread[struct{ V []*int32 }](w, struct{ V []*int64 }{[]*int64{nil, new(int64(3))}})), map[string]any{"V": []any{nil, 3}})
	w.fails(errorOf(reread[narrow](w, wide{math.MaxInt32 + 1})), nil, "2147483648")
}

func TestTablesReportMissingRows(t *testing.T) {
	w := newWorld(t)
	type narrow struct {
		Cents int32 `avro:"cents"`
	}
	orders := topic(w, "orders", schema.Avro[order](w.registry))
	table := must(sdk.NewTopic(w.client, "orders", schema.Avro[narrow](w.registry, schema.Name("order"))).Table(w.ctx))
	w.ok(orders.Produce(w.ctx, "k", order{Cents: 1 << 40}))
	w.ok(table.Sync(w.ctx))
	w.fails(table.Err(), sdk.ErrUndecodable, `"k"`)
	w.ok(orders.Produce(w.ctx, "k", order{Cents: 2}))
	w.ok(table.Sync(w.ctx))
	w.ok(table.Err())
	row, _ := table.Get("k")
	w.same(row, narrow{2})
}

type (
	money       struct{ cents int64 }
	page[T any] struct{ Items []T }
	orderPage   page[order]
)

// stamped marshals itself, although it embeds a time.
type stamped struct {
	time.Time
	Zone string
}

func (s stamped) MarshalText() ([]byte, error) { return []byte(s.Zone), nil }

func (s *stamped) UnmarshalText(text []byte) error {
	s.Zone = string(text)
	return nil
}

func TestEmbeddedMarshalersHideNoFields(t *testing.T) {
	w := newWorld(t)
	type booking struct {
		time.Time
		Room string
	}
	type holds struct{ All []*booking }
	type alone struct{ time.Time }
	for _, err := range []error{
		schema.Register(w.ctx, schema.Avro[booking](w.registry), "t"), schema.Register(w.ctx, schema.Avro[holds](w.registry), "t"),
		schema.Register(w.ctx, schema.JSON[booking](w.registry), "t"), schema.Register(w.ctx, schema.JSON[holds](w.registry), "t"),
	} {
		w.fails(err, nil, "give that field a name")
	}
	w.ok(schema.Register(w.ctx, schema.JSON[alone](w.registry), "alone"))
	w.ok(schema.Register(w.ctx, schema.Avro[stamped](w.registry), "stamped"))
}

func TestTypesWithoutAForm(t *testing.T) {
	w := newWorld(t)
	type holds struct{ Prices []money }
	type embeds struct {
		money //lint:ignore U1000 reflection reads it
		N     int
	}
	for _, err := range []error{
		errorOf(schema.Avro[money](w.registry).Encode(money{5})),
		schema.Register(w.ctx, schema.Avro[holds](w.registry), "t"),
		schema.Register(w.ctx, schema.Avro[embeds](w.registry), "t"),
		schema.Register(w.ctx, schema.JSON[holds](w.registry), "t"),
		schema.Register(w.ctx, schema.JSON[embeds](w.registry), "t"),
		schema.Register(w.ctx, schema.JSON[holds](w.registry, schema.Text("{}")), "t"),
	} {
		w.fails(err, nil, "codecs.money has only unexported fields")
	}
	type harmless struct {
		sync.Mutex
		Set     map[string]struct{}
		Skipped money `json:"-"`
	}
	w.ok(schema.Register(w.ctx, schema.JSON[*harmless](w.registry), "harmless"))

	w.ok(schema.Register(w.ctx, schema.Avro[page[order]](w.registry, schema.RecordNameStrategy()), "t"))
	w.same(must(w.api.SubjectVersions(w.ctx, "page_order")), []int{1})
	type nested struct{ P page[order] }
	w.fails(schema.Register(w.ctx, schema.Avro[nested](w.registry), "t"), nil, "needs a name of its own")
	type named struct{ P orderPage }
	w.ok(schema.Register(w.ctx, schema.Avro[named](w.registry), "t"))
}

func TestInvalidText(t *testing.T) {
	w := newWorld(t)
	for name, codec := range map[string]sdk.Codec[order]{"avro": schema.Avro[order](w.registry), "json": schema.JSON[order](w.registry)} {
		orders := topic(w, name, codec)
		w.fails(orders.Produce(w.ctx, "", order{ID: "caf\xe9"}), nil, "cannot encode", "UTF-8")
		w.ok(orders.Produce(w.ctx, "", order{ID: "\ufffd \\ufffd"}))
		w.same(values(records(w, name, codec)), []order{{ID: "\ufffd \\ufffd"}})
	}
}

func TestJSONIntegersOnlyWiden(t *testing.T) {
	w := newWorld(t)
	type (
		narrow   struct{ N int32 }
		wide     struct{ N int64 }
		unsigned struct{ N uint64 }
	)
	w.ok(schema.Register(w.ctx, schema.JSON[narrow](w.registry), "t"))
	w.fails(schema.Check(w.ctx, schema.JSON[struct{ N int16 }](w.registry), "t"), schema.ErrIncompatible)
	w.ok(schema.Register(w.ctx, schema.JSON[wide](w.registry), "t"))
	w.fails(schema.Check(w.ctx, schema.JSON[struct{ N int32 }](w.registry), "t"), schema.ErrIncompatible)
	w.fails(schema.Check(w.ctx, schema.JSON[unsigned](w.registry), "t"), schema.ErrIncompatible)
}
