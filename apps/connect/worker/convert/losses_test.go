package convert

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func accepting(patterns string) *connect.Losses {
	return must(connect.NewLosses(must(connect.NewConfig([]connect.Setting{{Name: connect.AcceptLossSetting}},
		map[string]string{connect.AcceptLossSetting: patterns}))))
}

func stopsAt(t *testing.T, err error, name string) {
	t.Helper()
	if loss, ok := errors.AsType[*connect.LossError](err); !ok || loss.Name() != name {
		t.Errorf("got %v, want a stop at %s", err, name)
	}
}

func TestANullInAJavaKeyNeedsADecision(t *testing.T) {
	use, key := connect.Use{IsJava: true, IsKey: true}, fromEnvelope(t, nulls)
	encode := func(settings ...string) (string, error) {
		data, err := must(tryOpen("Json", use, append(settings, "schemas.enable=false")...)).Encode(t.Context(), "t",
			key)
		return string(data), err
	}
	_, err := encode()
	stopsAt(t, err, "t.a")
	_, err = must(tryOpen("Json", use)).Decode(t.Context(), "t", []byte(nulls), nil)
	stopsAt(t, err, "t.a")
	equal(t, must(encode("replace.null.with.default=false")), `{"a":null,"b":null}`)
	equal(t, must(encode("replace.null.with.default=true")), `{"a":"d","b":null}`)
	use.Losses = accepting("t.a")
	equal(t, must(encode()), `{"a":"d","b":null}`)
}

func TestJavasJSONReadsADefaultOnlyForAnAbsentMember(t *testing.T) {
	c := openJava("Json")
	equal(t, readable(must(c.Decode(t.Context(), "t", []byte(nulls), nil))), `{"a":null,"b":null}`)
	absent := strings.Replace(nulls, `"a":null,`, "", 1)
	equal(t, readable(must(c.Decode(t.Context(), "t", []byte(absent), nil))), `{"a":"d","b":null}`)
}

func TestJSONThatItsSchemaCannotHoldStops(t *testing.T) {
	const schema = `schema.content={"type":"struct","fields":[{"type":"double","optional":true,"field":"d"},` +
		`{"type":"float","optional":true,"field":"f"}]}`
	c := must(tryOpen("Json", connect.Use{Losses: accepting("t.spare")}, schema))
	for payload, name := range map[string]string{
		`{"spare":1,"other":null}`: "", `{"other":1,"spare":1}`: "t.other",
		`{"d":0.1,"f":0.1}`: "", `{"d":-0.10000000000000001,"f":0.10000000149011612}`: "",
		`{"d":100000000000000000000000,"f":16777216}`: "", `{"d":0.000000000000000000000}`: "",
		`{"d":9007199254740993}`: "t.d", `{"d":12345678901234567.891}`: "t.d", `{"f":16777217}`: "t.f",
		`{"d":9007199254740993.0}`: "t.d", `{"d":9.007199254740993E15}`: "t.d", `{"d":90071992547409.93}`: "t.d",
		`{"d":1e-400}`: "t.d", `{"f":1e-46}`: "t.f", `{"f":1.2345e-44}`: "t.f", `{"f":16777217.0}`: "t.f",
		`{"f":123456.788}`: "t.f", `{"f":1234567.89}`: "t.f", `{"f":0.123456789}`: "t.f",
		// These are from C's %.17g and %.9g, Java, RapidJSON, and a float that was printed as a double.
		`{"d":1700000000.1234567,"f":123456.789}`: "", `{"d":2.82879384806159008E17,"f":1.23456792E8}`: "",
		`{"d":1.9400994884341944E25,"f":1.17549435E-38}`: "", `{"d":4.9E-324,"f":1.4E-45}`: "",
		`{"d":0.30000000000000007,"f":5.684341886080802e-14}`: "", `{"d":-0.0,"f":0e-400}`: "",
	} {
		if _, err := c.Decode(t.Context(), "t", []byte(payload), nil); name != "" {
			stopsAt(t, err, name)
		} else if err != nil {
			t.Errorf("%s: %v", payload, err)
		}
	}
}

func TestEveryPrintedFloatIsExact(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		double := math.Float64frombits(random.Uint64N(0x7ff << 52))
		single := math.Float32frombits(random.Uint32N(0xff << 23))
		for _, verb := range []string{"%v", "%.17g", "%.25e"} {
			equal(t, IsFloatText(fmt.Sprintf(verb, double), double, 64), true)
			equal(t, IsFloatText(fmt.Sprintf(verb, single), float64(single), 32), true)
			equal(t, IsFloatText(fmt.Sprintf(verb, float64(single)), float64(single), 32), true)
		}
	}
}

func (r registry) testLosses(t *testing.T) {
	url := "schema.registry.url=" + r.url
	for _, name := range []string{"Avro", "Protobuf", "JsonSchema"} {
		keys := must(tryOpen(name, connect.Use{IsJava: true, IsKey: true}, url))
		_, err := keys.Encode(t.Context(), "key"+name, fromEnvelope(t, nulls))
		stopsAt(t, err, "key"+name+".a")
	}
	values := must(tryOpen("Protobuf", connect.Use{IsJava: true, Losses: accepting("zero.a")}, url))
	_, err := values.Encode(t.Context(), "zero", fromEnvelope(t, nulls))
	stopsAt(t, err, "zero.b")
	const note = `{"type":"struct","fields":[{"type":"string","optional":true,"field":"note"}],"optional":true,"name":`
	const event = `{"schema":{"type":"struct","name":"t.Envelope","fields":[` + note + `"t.Value","field":"before"},` +
		note + `"t.Value","field":"after"},` + note + `"io.debezium.connector.mysql.Source","field":"source"}]},` +
		`"payload":{"before":{},"source":{},"after":`
	must(values.Encode(t.Context(), "event", fromEnvelope(t, event+`{"note":""}}}`)))
	_, err = values.Encode(t.Context(), "event", fromEnvelope(t, event+`{}}}`))
	stopsAt(t, err, "event.note")

	const timed = `syntax="proto3"; import "google/protobuf/timestamp.proto"; message R { google.protobuf.Timestamp at = 1; }`
	exact := r.written(t, "times", sr.TypeProtobuf, timed, `{"at":"1970-01-01T00:00:00.001Z"}`)
	for name, c := range map[string]struct {
		converter, want string
		data            []byte
	}{
		"t.at": {"Protobuf", `{"at":1}`, r.written(t, "times", sr.TypeProtobuf, timed,
			`{"at":"1970-01-01T00:00:00.0015Z"}`)},
		"t.2": {"Protobuf", `{"at":1}`, append(exact, 0x10, 1)},
		"t.b": {"JsonSchema", `{"a":1}`,
			r.written(t, "open", sr.TypeJSON, `{"type":"object","properties":{"a":{"type":"integer"}}}`, `{"a":1,"b":2}`)},
	} {
		_, err := r.open(c.converter).Decode(t.Context(), "t", c.data, nil)
		stopsAt(t, err, name)
		lenient := must(tryOpen(c.converter, connect.Use{Losses: accepting(name)}, url))
		equal(t, readable(must(lenient.Decode(t.Context(), "t", c.data, nil))), c.want)
	}
	must(r.open("Protobuf").Decode(t.Context(), "t", exact, nil))

	r.written(t, "float", sr.TypeAvro, `{"type":"record","name":"F","fields":[{"name":"f","type":"float"}]}`, `{"f":1}`)
	latest := r.open("Avro", "use.latest.version=true")
	must(latest.Encode(t.Context(), "float", fromEnvelope(t, `{"f":0.1}`)))
	_, err = latest.Encode(t.Context(), "float", fromEnvelope(t, `{"f":1234567.89}`))
	stopsAt(t, err, "float.f")
}
