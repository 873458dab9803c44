package convert

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/broker"
)

type registry struct {
	url string
	*rest.Client
}

func (r registry) open(name string, settings ...string) connect.Converter {
	return open(name, append(settings, "schema.registry.url="+r.url)...)
}

// written registers a schema, and returns JSON in it as the registry's own codec writes it.
func (r registry) written(t *testing.T, topic string, typ sr.SchemaType, schema, json string) []byte {
	must(r.API.CreateSchema(t.Context(), topic+"-value", sr.Schema{Type: typ, Schema: schema}))
	return must(must(must(r.ByVersion(t.Context(), topic+"-value", rest.Latest)).Encoder("")).Encode([]byte(json)))
}

func (r registry) shown(t *testing.T, data []byte) string {
	part := rest.Part{Data: data}
	return string(must(must(r.Payload(t.Context(), part)).Schema.Decode(nil, part)).JSON)
}

func TestRegistry(t *testing.T) {
	address := broker.ServeRegistry(t)
	r := registry{address, must(rest.Open(rest.Config{URL: address, NoFile: true}))}
	for _, name := range []string{"Avro", "Protobuf", "JsonSchema"} {
		t.Run(name, func(t *testing.T) { r.testRoundTrips(t, name) })
	}
	t.Run("foreign", r.testForeignSchemas)
	t.Run("settings", r.testSettings)
	t.Run("latest", r.testLatest)
	t.Run("reading", r.testReadingSettings)
	t.Run("java", r.testJavaDefaults)
	t.Run("losses", r.testLosses)
	t.Run("faults", r.testFaults)
	t.Run("access", r.testAccess)
}

func (r registry) testRoundTrips(t *testing.T, name string) {
	writer, reader := r.open(name), r.open(name)
	check := func(t *testing.T, kind string, envelopes ...string) {
		for i, text := range envelopes {
			topic := fmt.Sprint(name, "-", kind, i)
			data := must(writer.Encode(t.Context(), topic, fromEnvelope(t, text)))
			equal(t, envelope(t, must(reader.Decode(t.Context(), topic, data, nil))), text)
			r.shown(t, data)
		}
	}
	t.Run("recorded", func(t *testing.T) { check(t, "recorded", recordedEvents(t)...) })
	check(t, "event", change, `{"schema":{"type":"int16","optional":false},"payload":0}`,
		`{"schema":{"type":"bytes","optional":true,"name":"n"},"payload":"AA=="}`,
		`{"schema":{"type":"bytes","optional":false},"payload":""}`)
	equal(t, must(writer.Encode(t.Context(), "", connect.Data{})) == nil, true)
	equal(t, must(reader.Decode(t.Context(), "", nil, nil)), connect.Data{})
	_, err := writer.Encode(t.Context(), name+"-latin1", connect.String("caf\xe9"))
	fails(t, err, "no UTF-8")
	roundTrips(t, writer, name, 25, name == "Protobuf")
}

func (r registry) testForeignSchemas(t *testing.T) {
	for i, c := range []struct {
		name                     string
		typ                      sr.SchemaType
		schema, json, want, part string
	}{
		{"Avro", sr.TypeAvro, `{"type":"record","name":"a.R","fields":[
			{"name":"e","type":{"type":"enum","name":"E","symbols":["Z","A"]}}, {"name":"again","type":["E","null"],"default":"Z"},
			{"name":"u","type":["null","long","string"]}, {"name":"t","type":{"type":"long","logicalType":"timestamp-micros"}},
			{"name":"d","type":{"type":"fixed","name":"F","size":3,"logicalType":"decimal","precision":5,"scale":2}}]}`,
			`{"e":"A","again":null,"u":{"string":"x"},"t":5,"d":-1.5}`,
			`{"e":"A","again":null,"u":{"long":null,"string":"x"},"t":5,"d":-1.50}`, "io.debezium.time.MicroTimestamp"},
		{"Protobuf", sr.TypeProtobuf, `syntax="proto3"; package a; import "google/protobuf/timestamp.proto";
			import "confluent/type/decimal.proto"; enum E { Z = 0; A = -1; }
			message R { E e = 1; oneof u { sint64 n = 2; string s = 3; } map<string, fixed32> m = 4; repeated sfixed32 l = 5;
			google.protobuf.Timestamp t = 6; confluent.type.Decimal d = 7; uint32 zero = 8; }`,
			`{"e":"A","n":-3,"m":{"k":4294967295},"l":[-1,2],"t":"1970-01-01T00:00:01.500Z","d":{"value":"Dw==","precision":2,"scale":1}}`,
			`{"e":"A","m":{"k":4294967295},"l":[-1,2],"t":1500,"d":1.5,"zero":0,"u_0":{"n":-3,"s":null}}`, connect.TimestampName},
		{"Protobuf", sr.TypeProtobuf, `message R { required int32 a = 1; optional group G = 2 { repeated bool b = 3; } optional bytes c = 4; }`,
			`{"a":0,"G":{"b":[true]}}`, `{"a":0,"c":null,"g":{"b":[true]}}`, `"name":"G"`},
		{"JsonSchema", sr.TypeJSON, `{"type":"object","title":"R","required":["a"],"definitions":{"n":{"type":["integer","null"]}},
			"properties":{"a":{"$ref":"#/definitions/n"},"b":{"enum":["x"]}}}`, `{"a":1}`, `{"a":1,"b":null}`, `"name":"R"`},
		{"JsonSchema", sr.TypeJSON, `{"type":"object","properties":{"a":{"oneOf":[{"type":"string"},{"$ref":"#"}]}}}`,
			`{"a":{"a":"x"}}`, `{"a":{"a":"x"}}`, `{"a":{"a":"x"}}`},
	} {
		topic, converter := fmt.Sprint("foreign", i), r.open(c.name, "use.latest.version=true")
		data := r.written(t, topic, c.typ, c.schema, c.json)
		d := must(converter.Decode(t.Context(), topic, data, nil))
		equal(t, readable(d), c.want)
		equal(t, strings.Contains(envelope(t, d), c.part), true)
		again := must(converter.Encode(t.Context(), topic, d))
		equal(t, readable(must(converter.Decode(t.Context(), topic, again, nil))), c.want)
		if c.typ != sr.TypeJSON {
			equal(t, r.shown(t, again), r.shown(t, data))
		}
	}
}

const order = `{"schema":{"type":"struct","name":"shop.Order","fields":[{"type":"int16","optional":true,"default":3,"field":"unit count"}]},` +
	`"payload":{"unit count":null}}`

func (r registry) testSettings(t *testing.T) {
	_, err := r.open("Avro").Encode(t.Context(), "t", fromEnvelope(t, order))
	fails(t, err, "scrub.invalid.names=true")
	for i, c := range []struct{ name, setting, want string }{
		{"Avro", "connect.meta.data=false", "null"}, {"Avro", "replace.null.with.default=true", "3"},
		{"Protobuf", "wrapper.for.nullables=true", "null"}, {"Protobuf", "optional.for.nullables=false", "0"},
	} {
		converter := r.open(c.name, c.setting, "scrub.invalid.names=true", "value.subject.name.strategy="+topicRecordStrategy)
		data := must(converter.Encode(t.Context(), fmt.Sprint("s", i), fromEnvelope(t, order)))
		equal(t, readable(must(converter.Decode(t.Context(), "", data, nil))), `{"unit_count":`+c.want+`}`)
		must(r.ByVersion(t.Context(), fmt.Sprint("s", i, "-shop.Order"), 1))
	}
	data := must(r.open("Avro", "scrub.invalid.names=true").Encode(t.Context(), "header", fromEnvelope(t, order)))
	equal(t, must(r.ByVersion(t.Context(), "header-value", 1)).Text(), `{"type":"record","name":"Order","namespace":"shop","fields":[`+
		`{"name":"unit_count","type":[{"type":"int","connect.default":3,"connect.type":"int16"},"null"],"default":3}],"connect.name":"shop.Order"}`)
	d := must(r.open("Avro").Decode(t.Context(), "header", data[5:], []connect.Header{{Key: wire.ValueHeader, Value: data[:5]}}))
	equal(t, readable(d), `{"unit_count":null}`)
}

func (r registry) testLatest(t *testing.T) {
	r.written(t, "latest", sr.TypeAvro, `{"type":"record","name":"R","fields":[{"name":"a","type":"int"},
		{"name":"b","type":["string","double"],"default":"x"},{"name":"c","type":"string","default":"none"}]}`, `{"a":1}`)
	c := r.open("Avro", "auto.register.schemas=false", "use.latest.version=true")
	data := must(c.Encode(t.Context(), "latest", fromEnvelope(t, `{"b":1.5,"a":2,"other":null}`)))
	equal(t, readable(must(c.Decode(t.Context(), "latest", data, nil))), `{"a":2,"b":{"string":null,"double":1.5},"c":"none"}`)
	for text, fault := range map[string]string{`{"a":1,"other":2}`: `"other": the schema lacks it`, `{"a":3000000000}`: "is no int32",
		`{}`: `"a": it is null or missing`} {
		_, err := c.Encode(t.Context(), "latest", fromEnvelope(t, text))
		fails(t, err, fault)
		equal(t, connect.IsUnavailable(err), false)
	}
}

func (r registry) testReadingSettings(t *testing.T) {
	const schema = `syntax="proto3"; enum E { Z = 0; A = 5; } message R { oneof u { E e = 1; } }`
	data := r.written(t, "reading", sr.TypeProtobuf, schema, `{"e":"A"}`)
	for setting, want := range map[string]string{"int.for.enums=true": `{"u_0":{"e":5}}`, "flatten.unions=true": `{"e":"A"}`,
		"generate.index.for.unions=false": `{"u":{"e":"A"}}`} {
		equal(t, readable(must(r.open("Protobuf", setting).Decode(t.Context(), "reading", data, nil))), want)
	}
	id, _, _ := wire.Cut(r.written(t, "valid", sr.TypeJSON, `{"type":"integer","maximum":5}`, `1`))
	c := r.open("JsonSchema", "json.fail.invalid.schema=true", fmt.Sprint("use.schema.id=", id.ID))
	equal(t, string(must(c.Encode(t.Context(), "valid", connect.Data{Value: int64(5)}))), string(id.Append(nil))+"5")
	_, err := c.Encode(t.Context(), "valid", connect.Data{Value: int64(6)})
	fails(t, err, "5")
	_, err = c.Decode(t.Context(), "valid", append(id.Append(nil), '6'), nil)
	fails(t, err, "5")
}

func (r registry) testFaults(t *testing.T) {
	c := r.open("Avro")
	text := must(c.Encode(t.Context(), "faults", connect.String("a")))
	recursive := r.written(t, "recursive", sr.TypeAvro, `{"type":"record","name":"L","fields":[{"name":"next","type":["null","L"]}]}`,
		`{"next":null}`)
	nulls := r.written(t, "nulls", sr.TypeAvro, `{"type":"array","items":"null"}`, `[]`)
	for fault, data := range map[string][]byte{"no schema id": []byte("{}"), "no such schema": {0, 1, 0, 0, 0, 0}, "recursive": recursive,
		"does not fit": append(text, 0), "items": append(appendLong(nulls[:5], 1<<40), 0),
		"use ProtobufConverter": must(r.open("Protobuf").Encode(t.Context(), "other", connect.String("a")))} {
		_, err := c.Decode(t.Context(), "faults", data, nil)
		fails(t, err, fault)
		equal(t, connect.IsUnavailable(err), false)
	}
	for fault, setting := range map[string]string{"incompatible": "auto.register.schemas=true", "lacks the": "auto.register.schemas=false"} {
		_, err := r.open("Avro", setting).Encode(t.Context(), "faults", connect.Data{Value: true})
		fails(t, err, fault)
		equal(t, connect.IsUnavailable(err), true)
	}
}

// testAccess puts a proxy with TLS before the registry, which can fail and shows the login.
func (r registry) testAccess(t *testing.T) {
	var status atomic.Int32
	var login atomic.Value
	forward := httputil.NewSingleHostReverseProxy(must(url.Parse(r.url)))
	proxy := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		login.Store(q.Header.Get("Authorization"))
		q.Header.Del("Authorization")
		if status.Load() != 0 {
			w.WriteHeader(int(status.Load()))
			return
		}
		forward.ServeHTTP(w, q)
	}))
	defer proxy.Close()
	dir := t.TempDir()
	t.Chdir(dir)
	must(0, os.WriteFile("client.properties", []byte("basic.auth.user.info=worker:secret\n"), 0o600))
	must(0, os.WriteFile("ca.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw}), 0o600))
	use := connect.Use{Directories: connect.Directories{dir}}
	base := []string{"schema.registry.url=" + proxy.URL, "schema.registry.ssl.truststore.location=" + filepath.Join(dir, "ca.pem")}
	var data []byte
	for setting, want := range map[string]string{"max.retries=1": "", "basic.auth.user.info=a:b": "Basic YTpi",
		"schema.registry.bearer.auth.token=t": "Bearer t"} {
		data = must(must(tryOpen("Avro", use, append(base, setting)...)).Encode(t.Context(), "access", connect.String("a")))
		equal(t, login.Load(), any(want))
	}
	for _, code := range []int32{http.StatusServiceUnavailable, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound} {
		status.Store(code)
		c := must(tryOpen("Avro", use, base...))
		_, encodeErr := c.Encode(t.Context(), "access", connect.String("a"))
		_, decodeErr := c.Decode(t.Context(), "access", data, nil)
		equal(t, connect.IsUnavailable(encodeErr) && connect.IsUnavailable(decodeErr), true)
		status.Store(0)
		must(c.Encode(t.Context(), "access", connect.String("a")))
	}
	for setting, fault := range map[string]string{"basic.auth.credentials.source=SASL_INHERIT": "not supported",
		issuerURL + "=file://" + filepath.Join(dir, "token"): "https://", "max.retries=1": "outside the directories",
		"schema.registry.url=" + strings.Replace(proxy.URL, "//", "//a:b@", 1): "move it to basic.auth.user.info"} {
		_, err := tryOpen("Avro", connect.Use{}, append(base, setting)...)
		fails(t, err, fault)
	}
}
