package convert

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestEnvelopesAreJavas(t *testing.T) {
	t.Run("recorded", func(t *testing.T) {
		for _, text := range recordedEvents(t) {
			equal(t, envelope(t, fromEnvelope(t, text)), text)
		}
	})
	equal(t, envelope(t, fromEnvelope(t, change)), change)
	after, _ := fromEnvelope(t, change).Field("after")
	if got := readable(after); !strings.Contains(got, `"price":12.34,"ratio":3.14159`) {
		t.Error(got)
	}
}

// recordedEvents returns keys and values that Debezium has written, or skips the test.
func recordedEvents(t *testing.T) (all []string) {
	if os.Getenv("TROUPE_SHARED") == "" {
		t.Skip("TROUPE_SHARED names no folder with recorded events")
	}
	for line := range bytes.Lines(must(os.ReadFile(filepath.Join(os.Getenv("TROUPE_SHARED"), "connect", "events.jsonl")))) {
		var event struct{ Key, Value json.RawMessage }
		must(0, json.Unmarshal(line, &event))
		for _, part := range []json.RawMessage{event.Key, event.Value} {
			if len(part) > len("null") {
				all = append(all, string(part))
			}
		}
	}
	if len(all) == 0 {
		t.Fatal("events.jsonl has no events")
	}
	return all
}

func TestJSONRoundTrips(t *testing.T) {
	roundTrips(t, open("Json"), "a", 200, false)
	roundTrips(t, open("Json", "decimal.format=numeric"), "a", 50, false)
}

func TestJSONForms(t *testing.T) {
	const optional = `{"type":"struct","fields":[{"type":"int8","optional":true,"default":7,"field":"a"}]}`
	for _, c := range []struct{ setting, text, want, fault string }{
		{"", "\uFEFF" + `{"b":1.50,"a":[1e400,-0,9223372036854775808],"b":2}` + "\r\n", `{"b":2,"a":[1e400,-0,9223372036854775808]}`, ""},
		{"", `{ "payload" : {"a":1.0,"other":null}, "schema" : ` + optional + ` }`, `{"a":1}`, ""},
		{"", `{"schema":null,"payload":[1]}`, `[1]`, ""},
		{"", `{"schema":"v1","payload":1}`, `{"schema":"v1","payload":1}`, ""},
		{"", `{"schema":` + optional + `,"payload":{"a":null}}`, `{"a":null}`, ""},
		{"replace.null.with.default=true", `{"schema":` + optional + `,"payload":{"a":null}}`, `{"a":7}`, ""},
		{"schema.content=" + optional, `{}`, `{"a":null}`, ""},
		{"schemas.enable=false", `{"schema":null,"payload":1}`, `{"schema":null,"payload":1}`, ""},
		{"schemas.enable=true", `{"a":1}`, "", "set schemas.enable=false"},
		{"", `{"schema":` + optional + `,"payload":{"a":128}}`, "", "128 is no int8"},
		{"", `{"schema":{"type":"struct"},"payload":{}}`, "", `needs an array "fields"`},
		{"", `{"schema":{"type":"string"},"payload":null}`, "", "not optional"},
		{"", "{\n \"ö\": 'a'}", "", "line 2, column 7: expected a value"},
		{"", "\x00\x00\x00\x00\x01\x02", "", "AvroConverter"},
		{"", "", "", "found the end"},
		{"", strings.Repeat("[", 100_000), "", "nested more than 200"},
	} {
		d, err := open("Json", strings.Fields(c.setting)...).Decode(t.Context(), "", []byte(c.text), nil)
		if c.fault != "" {
			fails(t, err, c.fault)
			continue
		}
		equal(t, readable(must(d, err)), c.want)
	}
	plain := connect.Data{Value: connect.Map{{Key: "a", Value: 1e7}}}
	equal(t, envelope(t, plain), `{"a":1.0E7}`)
	equal(t, string(must(open("Json", "schemas.enable=true").Encode(t.Context(), "", plain))), `{"schema":null,"payload":{"a":1.0E7}}`)
	keys := must(tryOpen("Json", connect.Use{IsKey: true, IsDefault: true}))
	equal(t, must(keys.Decode(t.Context(), "", []byte("user-1"), nil)), connect.String("user-1"))
	equal(t, must(keys.Decode(t.Context(), "", []byte(" 1"), nil)), connect.String(" 1"))
	equal(t, must(keys.Decode(t.Context(), "", []byte("\"q\"\n"), nil)).Value, any("q"))
}

func TestKnownSchemasAreShared(t *testing.T) {
	c := open("Json")
	first := must(c.Decode(t.Context(), "a", []byte(change), nil))
	equal(t, must(c.Decode(t.Context(), "a", []byte(change), nil)).Schema, first.Schema)
	equal(t, must(c.Decode(t.Context(), "b", []byte(change), nil)).Schema, first.Schema)
	equal(t, must(c.Decode(t.Context(), "a", []byte(change[:len(change)-1]+`,"third":1}`), nil)).Schema, nil)
}

func TestEmptyStructsCannotExhaustMemory(t *testing.T) {
	var fields []string
	for i := range 2000 {
		fields = append(fields, fmt.Sprintf(`{"type":"int8","optional":true,"field":"%d"}`, i))
	}
	text := `{"schema":{"type":"array","items":{"type":"struct","fields":[` + strings.Join(fields, ",") + `]}},"payload":[` +
		strings.Repeat("{},", 100_000) + `{}]}`
	_, err := open("Json").Decode(t.Context(), "", []byte(text), nil)
	fails(t, err, "too many values")
}

func TestParseJSONAgreesWithTheLibrary(t *testing.T) {
	const seed, alphabet = `{"a":[1,-2.5e+3,true,false,null,{}],"b\u00e9":"\ud83d\ude00\n\ud7ffö","c":0}`, `{}[]",:\u019.eE-+ nt` + "\x00\n"
	random := rand.New(rand.NewPCG(3, 4))
	for range 20_000 {
		data := []byte(seed)
		for range random.IntN(3) {
			data[random.IntN(len(data))] = alphabet[random.IntN(len(alphabet))]
		}
		value, err := ParseJSON(data)
		if strings.Contains(fmt.Sprint(err), "surrogate") {
			var text any
			if json.Unmarshal(data, &text) != nil || strings.Contains(fmt.Sprint(text), "\ufffd") {
				continue
			}
		}
		if (err == nil) != (json.Valid(data) && utf8.Valid(data)) {
			t.Fatalf("%q: %v", data, err)
		}
		var got, want any
		if err == nil && json.Unmarshal(data, &want) == nil {
			must(0, json.Unmarshal([]byte(readable(connect.Data{Value: value})), &got))
			equal(t, fmt.Sprint(got), fmt.Sprint(want))
		}
	}
}

func TestDecimals(t *testing.T) {
	for _, c := range []struct {
		text        string
		scale       int
		bytes, want string
	}{
		{"-1234.56", 2, "fe1dc0", "-1234.56"}, {"128", 0, "0080", "128"}, {"-1.280", 2, "80", "-1.28"}, {"-.05", 3, "ce", "-0.050"},
		{"0e9999", 1, "00", "0.0"}, {"+12E2", -2, "0c", "1200"}, {"-18446744073709551616", 0, "ff0000000000000000", "-18446744073709551616"},
	} {
		unscaled := must(ParseDecimal(c.text, c.scale))
		equal(t, fmt.Sprintf("%x", unscaled), c.bytes)
		equal(t, DecimalText(unscaled, c.scale), c.want)
	}
	for text, fault := range map[string]string{"1.234": "more than 2 decimal places", "1e999999": "digits", "1e99999999999": "no decimal",
		"NaN": "no decimal", "1x2": "no decimal", "": "no decimal"} {
		_, err := ParseDecimal(text, 2)
		fails(t, err, fault)
	}
	equal(t, DecimalText([]byte{1}, 1<<30), "1E-1073741824")
}

func TestPlainConverters(t *testing.T) {
	for name, c := range map[string]struct {
		value any
		bytes string
	}{"Short": {int16(-2), "fffe"}, "Integer": {int32(1), "00000001"}, "Long": {int64(256), "0000000000000100"}, "Boolean": {true, "01"},
		"Float": {float32(1), "3f800000"}, "Double": {2.0, "4000000000000000"}, "String": {"", ""}} {
		data := must(open(name).Encode(t.Context(), "", connect.Data{Value: c.value}))
		equal(t, fmt.Sprintf("%x", data), c.bytes)
		equal(t, must(open(name).Decode(t.Context(), "", data, nil)).Value, c.value)
	}
	_, err := open("Long").Decode(t.Context(), "", []byte{1}, nil)
	fails(t, err, "reads 8 bytes, not 1")
	before, _ := fromEnvelope(t, change).Field("before")
	equal(t, string(must(open("String").Encode(t.Context(), "", before))), "Struct{id=0,small=0,time=0,flags={}}")
	_, err = open("ByteArray").Encode(t.Context(), "", before)
	fails(t, err, "use JsonConverter")
}

func BenchmarkEnvelope(b *testing.B) {
	c, text := open("Json"), []byte(change)
	d := fromEnvelope(b, change)
	b.Run("encode", func(b *testing.B) {
		for b.Loop() {
			must(c.Encode(b.Context(), "", d))
		}
	})
	b.Run("decode", func(b *testing.B) {
		for b.Loop() {
			must(c.Decode(b.Context(), "", text, nil))
		}
	})
}

// TestNoTextIsReplaced checks texts that would all become U+FFFD, so that keys would merge.
func TestNoTextIsReplaced(t *testing.T) {
	for _, text := range []string{`"a\ud800b"`, `"a\udc00"`, `"a\ud800\ud800"`, `{"\ud800":1}`} {
		_, err := ParseJSON([]byte(text))
		fails(t, err, "JSON at column 3: "+text[2:8]+" is half of a surrogate pair")
	}
	_, err := AppendJSON(nil, connect.String("caf\xe9"))
	fails(t, err, "no UTF-8")
}
