package protobuf

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// values has a value for the first message of each sample, as AppendJSON writes it.
var values = map[string]string{
	"shop": `{"order_id":"9007199254740993","token":"AAE=","by_sku":{"a":{"sku":"<ä>"},"b":{}},"note":"",` +
		`"items":[{},{"price":{"cents":"-1"}}],"at":"2020-01-02T03:04:05Z","counts":["1","18446744073709551615","300"],` +
		`"ratios":[0.1,"NaN"],"level":"LOW","parent":{"level":77},"stamp":"1"}`,
	"legacy": `{"query":"q","page":0,"corpus":"GONE","others":["WEB","NEWS"],"Result":[{"url":"u"}],"scores":{"-1":2},` +
		`"[old.Search.similar]":{"query":""},"[old.marks]":[1,2]}`,
	"edition": `{"count":1,"id":0,"Part":{"name":"n"},"loose":[1,2],"raw":{"k":"v"},"kind":"ONE"}`,
}

func firstMessage(t testing.TB, sample string) format.Message {
	t.Helper()
	m, err := mustParse(t, readTestdata(t, sample+".proto")).Message(nil)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func mustEncode(t testing.TB, m format.Message, json string) []byte {
	t.Helper()
	b, err := m.AppendPayload([]byte("x"), []byte(json))
	if err != nil {
		t.Fatalf("%s: %v", json, err)
	}
	return b[1:]
}

func roundTrip(t *testing.T, m format.Message, json string) string {
	t.Helper()
	b, err := m.AppendJSON([]byte("x"), mustEncode(t, m, json))
	if err != nil {
		t.Fatalf("%s: %v", json, err)
	}
	return string(b[1:])
}

// compiled returns the first message of a sample and its extensions, as a compiler makes them.
func compiled(t testing.TB, sample string) (protoreflect.MessageDescriptor, *dynamicpb.Types) {
	t.Helper()
	file, files := compile(t, readTestdata(t, sample+".proto")), new(protoregistry.Files)
	if err := files.RegisterFile(file); err != nil {
		t.Fatal(err)
	}
	return file.Messages().Get(0), dynamicpb.NewTypes(files)
}

func TestJSON(t *testing.T) {
	for sample, json := range values {
		m := firstMessage(t, sample)
		if got := roundTrip(t, m, json); got != json {
			t.Errorf("got  %s\nwant %s", got, json)
		}
		d, types := compiled(t, sample)
		value := dynamicpb.NewMessage(d)
		if err := (protojson.UnmarshalOptions{Resolver: types}).Unmarshal([]byte(json), value); err != nil {
			t.Fatal(err)
		}
		want, _ := proto.MarshalOptions{Deterministic: true}.Marshal(value)
		if got := mustEncode(t, m, json); !bytes.Equal(got, want) {
			t.Errorf("%s: got %x, want %x", sample, got, want)
		}
		if n := testing.AllocsPerRun(10, func() { m.Validate(want) }); n > 0 {
			t.Errorf("%s: Validate allocates %v times", sample, n)
		}
	}
	m := firstMessage(t, "shop")
	for json, want := range map[string]string{
		`{"ID": 9007199254740993, "bySku": {}, "level": "NONE"}`:        `{"order_id":"9007199254740993"}`,
		`{"extra":{"@type":"x/shop.v1.Rule","min":1}}`:                  `{"extra":{"@type":"x/shop.v1.Rule","min":1}}`,
		`{"extra":{"@type":"x/google.protobuf.Duration","value":"1s"}}`: `{"extra":{"@type":"x/google.protobuf.Duration","value":"1s"}}`,
	} {
		if got := roundTrip(t, m, json); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if got, err := m.AppendJSON(nil, []byte("\x10\x01\x78\x01")); string(got) != `{"order_id":"1"}` {
		t.Errorf("with an unknown field: %s, %v", got, err)
	}
}

func wantInvalid(t *testing.T, input string, err error, want string) {
	t.Helper()
	if _, ok := errors.AsType[*format.InvalidRecord](err); want != "" && (!ok || !strings.Contains(err.Error(), want)) ||
		want == "" && err != nil {
		t.Errorf("%.80q: got %v, want %q", input, err, want)
	}
}

func TestInvalidJSON(t *testing.T) {
	for _, c := range [][3]string{
		{"shop", "{\"note\": \"ää\",\n\"items\": [{}, {\"price\": {\"cents\": \"secret\"}}]}",
			"field items[1].price.cents: the value is no valid sint64"},
		{"shop", `{"note": "ää", "colour": "secret"}`, "field colour: the schema has no such field"},
		{"shop", `{"items": {"secret": 1}}`, "field items: the value does not fit"},
		{"shop", `{"at": "secret"}`, "field at: the value is no valid google.protobuf.Timestamp"},
		{"shop", `{"card": "secret", "token": ""}`, "field token: another field of its oneof"},
		{"shop", `{"extra": {"@type": "secret"}}`, "no such type"},
		{"shop", `{"note": secret}`, "not valid JSON"},
		{"shop", `{} {}`, "not valid JSON"},
		{"shop", strings.Repeat(`{"parent":`, 1000) + "{}" + strings.Repeat("}", 1000), "nest deeper"},
		{"legacy", `{"query": "", "Result": [{}]}`, "field result[0].url: it is required"},
		{"legacy", `{"query": "", "corpus": 2}`, "field corpus: the number is no value"},
	} {
		_, err := firstMessage(t, c[0]).AppendPayload(nil, []byte(c[1]))
		wantInvalid(t, c[1], err, c[2])
		if strings.Contains(fmt.Sprint(err), "secret") {
			t.Errorf("%v repeats the value", err)
		}
	}
}

func enclosed(number protowire.Number, value string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), value))
}

func TestValuesWithoutJSON(t *testing.T) {
	nested := ""
	for range anyDepthMax + 1 {
		nested = enclosed(11, enclosed(1, "x/shop.v1.Order")) + enclosed(11, enclosed(2, nested))
	}
	m := firstMessage(t, "shop")
	for payload, want := range map[string]string{
		nested:                            "nests deeper",
		enclosed(11, enclosed(1, "x/No")): "a type that the schema lacks",
		enclosed(6, "\x08\xff\xff\xff\xff\xff\xff\x7f"): "out of range",
	} {
		_, err := m.AppendJSON(nil, []byte(payload))
		wantInvalid(t, payload, err, want)
	}
	_, err := mustFind(t, mustParse(t, p3+`package google.protobuf; message Any {}`), "Any").AppendJSON(nil, nil)
	wantInvalid(t, "a false Any", err, "no form in JSON")
}

func TestValidate(t *testing.T) {
	nest := func(levels int) (payload string) {
		for range levels - 1 {
			payload = enclosed(12, payload)
		}
		return payload
	}
	const query, nine = "\x0a\x00", "\xff\xff\xff\xff\xff\xff\xff\xff\xff"
	messages := map[string]format.Message{}
	for _, name := range samples {
		messages[name] = firstMessage(t, name)
	}
	for _, c := range [][3]string{
		{"shop", "", ""},
		{"shop", "\x38\x01" + enclosed(8, "1234") + enclosed(7, nine+"\x01\x01"), ""},
		{"shop", nest(format.RecordDepthMax), ""},
		{"shop", nest(format.RecordDepthMax + 1), "nest deeper"},
		{"shop", `{"note": "JSON"}`, "no field with the number 15"},
		{"shop", "\x00", "a tag is invalid"},
		{"shop", "\x0c", "a tag is invalid"},
		{"shop", "\x80", "a tag is cut off"},
		{"shop", "\x12\x00", "field order_id: the value has the wire type LEN, and int64 has VARINT"},
		{"shop", "\x10", "field order_id: the value is cut off"},
		{"shop", "\x10" + nine + "\x02", "field order_id: the value is cut off"},
		{"shop", "\x0a" + nine + "\x01", "field note: the value is cut off"},
		{"shop", "\x45123", "field ratios: the value is cut off"},
		{"shop", enclosed(8, "12345"), "field ratios: the value is cut off"},
		{"shop", enclosed(7, "\x01\x80"), "field counts: the value is cut off"},
		{"shop", enclosed(7, "\x01"+nine+"\x80\x01"), "field counts: the value is cut off"},
		{"shop", enclosed(5, "") + enclosed(5, enclosed(1, "12345678\xff")), "field items[1].sku: the string is not UTF-8"},
		{"shop", enclosed(4, enclosed(2, enclosed(2, "\x0d1234"))), "field by_sku[0].value.price.cents: the value has the wire type I32"},
		{"legacy", "", "field query: it is required and missing"},
		{"legacy", query + "\x28\x02", "field corpus: the number is no value of enum old.Search.Corpus"},
		{"legacy", query + enclosed(6, "\x01\x03"), "field others: the number is no value"},
		{"legacy", query + "\x3b\x3c", "field result[0].url: it is required"},
		{"legacy", query + "\x3b\x42\x00", "field result[0]: the group does not end"},
		{"legacy", query + "\x3b\x42\x00\x44", "field result[0]: a tag is invalid"},
		{"legacy", query + enclosed(150, "an extension of another file"), ""},
		{"legacy", query + enclosed(101, ""), "field similar.query: it is required"},
		{"edition", "\x08\x01", "field id: it is required"},
		{"edition", "\x10\x00" + enclosed(5, enclosed(1, "\xff")), ""},
		{"edition", "\x10\x00" + enclosed(3, ""), "field part: the value has the wire type LEN"},
	} {
		wantInvalid(t, c[1], messages[c[0]].Validate([]byte(c[1])), c[2])
	}
}

func TestManyRequiredFields(t *testing.T) {
	text, payload := "message M {", ""
	for i := range protowire.Number(70) {
		text += fmt.Sprintf("required string f%d = %[1]d;", i+1)
		payload += enclosed(i+1, "")
	}
	m := mustFind(t, mustParse(t, text+"}"), "M")
	wantInvalid(t, payload, m.Validate([]byte(payload)), "")
	wantInvalid(t, payload, m.Validate([]byte(strings.TrimSuffix(payload, enclosed(70, "")))), "field f70: it is required")
	wantInvalid(t, payload, m.Validate([]byte(strings.TrimPrefix(payload, enclosed(1, "")))), "field f1: it is required")
}

// A check that reads a message again for its required fields reads the innermost group 200 times.
func TestNestedGroupsAreReadOnce(t *testing.T) {
	text, fields := `edition = "2023"; message M { M m = 1 [features.message_encoding = DELIMITED];`, ""
	for i := range protowire.Number(70) {
		text += fmt.Sprintf("string f%d = %[1]d [features.field_presence = LEGACY_REQUIRED];", i+2)
		fields += enclosed(i+2, "")
	}
	const levels = format.RecordDepthMax - 1
	payload := []byte(strings.Repeat(fields+"\x0b", levels) + fields + strings.Repeat("\x0c", levels))
	m := mustFind(t, mustParse(t, text+"}"), "M")
	// Such a reading would need a table of the numbers, which takes several allocations.
	if n := testing.AllocsPerRun(1, func() { wantInvalid(t, "groups", m.Validate(payload), "") }); n > 2*levels {
		t.Errorf("Validate allocates %v times", n)
	}
}

// FuzzValidate checks that the library reads all that is valid, that all it writes is valid, and
// that JSON survives a round trip.
func FuzzValidate(f *testing.F) {
	var messages []format.Message
	var descriptors []protoreflect.MessageDescriptor
	var types []*dynamicpb.Types
	for i, sample := range samples {
		d, t := compiled(f, sample)
		messages, descriptors, types = append(messages, firstMessage(f, sample)), append(descriptors, d), append(types, t)
		f.Add(uint8(i), mustEncode(f, messages[i], values[sample]))
	}
	f.Fuzz(func(t *testing.T, which uint8, payload []byte) {
		i := int(which) % len(samples)
		m, value := messages[i], dynamicpb.NewMessage(descriptors[i])
		invalid := m.Validate(payload)
		// A panic of the library counts as its refusal.
		err := guarded(func() error {
			return proto.UnmarshalOptions{Resolver: types[i], DiscardUnknown: true, AllowPartial: true}.Unmarshal(payload, value)
		})
		if invalid == nil && err != nil {
			t.Fatalf("the payload is valid, and the library cannot read it: %v", err)
		}
		// The other samples have closed enums, which the library does not check.
		if samples[i] == "shop" && err == nil && len(payload) < format.RecordDepthMax {
			if written, _ := proto.Marshal(value); m.Validate(written) != nil {
				t.Fatalf("the library writes %x: %v", written, m.Validate(written))
			}
		}
		if json, err := m.AppendJSON(nil, payload); err == nil && !bytes.Contains(json, []byte("@type")) {
			if again := roundTrip(t, m, string(json)); again != string(json) {
				t.Fatalf("%s becomes %s", json, again)
			}
		}
	})
}

func BenchmarkValidate(b *testing.B) {
	m := firstMessage(b, "shop")
	const item = `{"sku":"SKU-12345678","price":{"cents":129900}}`
	for name, json := range map[string]string{
		"small fields": `{"items":[` + strings.Repeat(item+",", 45) + item + `]}`,
		"mixed": `{"order_id":123456789,"card":"4111-1111-1111-1111","at":"2020-01-02T03:04:05.678Z","level":"HIGH","note":"` +
			strings.Repeat("some text ", 70) + `","counts":[` + strings.Repeat("300,", 19) + `1],"items":[` +
			strings.Repeat(item+",", 9) + item + `]}`,
	} {
		payload := mustEncode(b, m, json)
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(payload)))
			for b.Loop() {
				if err := m.Validate(payload); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
