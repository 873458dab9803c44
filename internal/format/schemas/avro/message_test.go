package avro

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

func messageOf(t testing.TB, text string) format.Message {
	t.Helper()
	m, err := mustParse(t, text).Message(nil)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func mustEncode(t testing.TB, m format.Message, json string) []byte {
	t.Helper()
	payload, err := m.AppendPayload(nil, []byte(quotes(json)))
	if err != nil {
		t.Fatalf("%.300s: %v", json, err)
	}
	return payload
}

func array(items string) string { return "{'type':'array','items':" + items + "}" }

func mapOf(values string) string { return "{'type':'map','values':" + values + "}" }

func long(n int64) string { return string(binary.AppendVarint(nil, n)) }

// isInvalid reports whether an error is an InvalidRecord whose text begins in a way.
func isInvalid(err error, start string) bool {
	_, ok := errors.AsType[*format.InvalidRecord](err)
	return ok && strings.HasPrefix(err.Error(), start)
}

var (
	price    = logicalType("bytes", "'decimal','precision':6,'scale':2")
	instant  = logicalType("long", "'timestamp-millis'")
	duration = "{'type':'fixed','name':'D','size':12,'logicalType':'duration'}"
	linked   = record("L", "next ['null','L']")

	everyType = record("x.All", "b 'boolean'", "i 'int'", "l 'long'", "f 'float'", "d 'double'", "y 'bytes'", "s 'string'", "n 'null'",
		"e "+enum("['A','B']"), "x {'type':'fixed','name':'F','size':2}", "a "+array("'int'"),
		"m "+mapOf("['null','int','long',"+mapOf("'string'")+"]"), "u ['null','All',"+record("One", "only "+record("Two", "v 'string'"))+"]")
	everyValue = `{'b':true,'i':-1,'l':9007199254740993,'f':0.1,'d':1e+300,'y':'a\u00FF','s':'é','n':null,'e':'B','x':'ab','a':[1,2],` +
		`'m':{'k':{'long':1}},'u':{'x.One':{'only':{'v':''}}}}`
)

// shownValues has a schema, a payload and its JSON.
var shownValues = [][3]string{
	{"'null'", "", "null"},
	{"'long'", long(-1 << 63), "-9223372036854775808"},
	{"'float'", "\xcd\xcc\xcc\x3d", "0.1"},
	{"'float'", "\x00\x00\xc0\x7f", "'NaN'"},
	{"'double'", "\x00\x00\x00\x00\x00\x00\xf0\xff", "'-Infinity'"},
	{"'string'", "\x08\"é\n", `'\'é\n'`},
	{"'bytes'", "\x00a\xff", `'\u0000a\u00FF'`},
	{array("'bytes'"), "\x02\x02a\x00", "['a']"},
	{array(price), "\x06\x04\x04\xd2\x02\xff\x02\x00\x00", "[12.34,-0.01,0.00]"},
	{array(price), "\x02\x06111\x00", `['\u0031\u0031\u0031']`}, // beyond the precision
	{"{'type':'fixed','name':'F','size':3,'logicalType':'decimal','precision':6}", "\xff\xff\x80", "-128"},
	{array(logicalType("bytes", "'big-decimal'")), "\x04\x06\x02\x7d\x02\x06\x02\x01\x05\x00", "[12.5,1e3]"},
	{array(logicalType("bytes", "'decimal'")), "\x02\x021\x00", "['1']"},
	{logicalType("int", "'date'"), long(-1), "'1969-12-31'"},
	{logicalType("int", "'time-millis'"), long(3_600_500), "'01:00:00.5'"},
	{logicalType("long", "'time-micros'"), long(-1), "-1"},
	{instant, long(-1), "'1969-12-31T23:59:59.999Z'"},
	{instant, long(1 << 60), "1152921504606846976"},
	{logicalType("long", "'local-timestamp-nanos'"), long(-1 << 63), "'1677-09-21T00:12:43.145224192'"},
	{"{'type':'fixed','name':'U','size':16,'logicalType':'uuid'}", "0123456789abcdef", "'30313233-3435-3637-3839-616263646566'"},
	{duration, "\x01\x00\x00\x00\x02\x00\x00\x00\x03\x00\x00\x00", "{'months':1,'days':2,'milliseconds':3}"},
	{array("['null','int','string']"), "\x06\x00\x02\x02\x04\x00\x00", "[null,1,'']"},
	{"['int','long']", "\x02\x02", "{'long':1}"},
	{"['null','float']", "\x02\x00\x00\xc0\x7f", "'NaN'"},
	{"['string','float']", "\x02\x00\x00\xc0\x7f", "{'float':'NaN'}"},
	{"[" + record("x.A") + "," + record("x.B") + "]", "\x02", "{'x.B':{}}"},
	{"['string'," + mapOf("'string'") + "]", "\x02\x02\x02k\x00\x00", "{'k':''}"},
	{"['string'," + mapOf("'string'") + "]", "\x02\x02\x0cstring\x00\x00", "{'map':{'string':''}}"},
	{"['int'," + record("R", "int 'int'") + "]", "\x02\x02", "{'R':{'int':1}}"},
	{linked, "\x02\x00", "{'next':{'next':null}}"},
}

func TestPayloadsAsJSON(t *testing.T) {
	for _, test := range shownValues {
		m, payload, want := messageOf(t, test[0]), test[1], quotes(test[2])
		if got, err := m.AppendJSON([]byte(">"), []byte(payload)); string(got) != ">"+want {
			t.Errorf("%s: got %s, %v, want %s", test[0], got, err, want)
		}
		if got, err := m.AppendPayload([]byte(">"), []byte(want)); string(got) != ">"+payload {
			t.Errorf("%s: %s gives %q, %v, want %q", test[0], want, got, err, payload)
		}
	}
}

func TestOtherFormsOfJSON(t *testing.T) {
	events := "[" + record("x.A", "a 'int'") + "," + record("x.B", "b 'int'") + "]"
	for _, test := range [][3]string{
		{array("'int'"), " [2.0, 1e3, -0]\r\n", "[2,1000,0]"},
		{array("['null','string']"), "[{'string':'a'},null]", "['a',null]"},
		{array("['float','double','long']"), "[9007199254740993,0.1]", "[{'long':9007199254740993},{'double':0.1}]"},
		{array(events), "[{'b':1},{'B':{'b':2}}]", "[{'x.B':{'b':1}},{'x.B':{'b':2}}]"},
		{array(price), `[1,1.500,'-2.5',1e-2,'\u0004Ò']`, "[1.00,1.50,-2.50,0.01,12.34]"},
		{array("['null'," + instant + "]"), "[0,{'long':0},'1970-01-01 01:00:00+01:00']",
			"['1970-01-01T00:00:00Z','1970-01-01T00:00:00Z','1970-01-01T00:00:00Z']"},
		{record("R", "a 'int'", "b ['int','null'],'default':null", "c "+price+",'default':'1'", "d 'double','default':'NaN'",
			"e "+record("S", "f 'string','default':'x'")+",'default':{'unknown':1}"),
			"{'a':1}", "{'a':1,'b':null,'c':0.49,'d':'NaN','e':{'f':'x'}}"},
	} {
		m := messageOf(t, test[0])
		if got, err := m.AppendJSON(nil, mustEncode(t, m, test[1])); string(got) != quotes(test[2]) {
			t.Errorf("%s gives %s, %v, want %s", test[1], got, err, test[2])
		}
	}
}

func TestInvalidJSONNamesTheField(t *testing.T) {
	order := record("Order", "items "+array("['null',"+record("Item", "price "+price)+"]"))
	for _, test := range [][3]string{
		{order, "{'items':[],'item':1}", "field item: is no field of record Order"},
		{order, `{'a\nb':1}`, `field ["a\nb"]: is no field`},
		{order, "{'items':[],'items':[]}", "field items: occurs twice"},
		{order, "{'items':[null,{}]}", "field items[1].price: is missing and has no default"},
		{order, "{'items':[{'Item':{'price':0.001}}]}", "field items[0].price: has more than 2 decimal places"},
		{order, "{'items':[{'price':10000}]}", "field items[0].price: has more than 4 digits before"},
		{order, "{'items':[{'price':1e999999999}]}", "field items[0].price: needs more than 1000 digits"},
		{order, `{'items':[{'price':'1,5'}]}`, "field items[0].price: is a string that could be a number or its bytes"},
		{order, `{'items':[{'price':'.5'}]}`, "field items[0].price: is a string that could be a number or its bytes"},
		{order, `{'items':[{'price':'\u00a35'}]}`, "field items[0].price: is a string that could be a number or its bytes"},
		{order, `{'items':[{'price':'N/A'}]}`, "field items[0].price: is a string that could be a number or its bytes"},
		{order, `{'items':[{'price':''}]}`, "field items[0].price: is a string that could be a number or its bytes"},
		{order, `{'items':[{'price':'5.0\r'}]}`, "field items[0].price: is a string that could be a number or its bytes"},
		{order, "{'items':[{'price':'12'}]}", "field items[0].price: is a string that could be a number or its bytes"},
		{order, "{'items':[1]}", "field items[0]: is a number, but its type is [null, Item]"},
		{order, "{'items':[]} // no", "invalid JSON at line 1, column 14"},
		{"'string'", `'\ud83d'`, "invalid JSON"},
		{"'string'", "'\xff'", "the JSON is not UTF-8"},
		{mapOf("'int'"), "{'k':2147483648}", `field ["k"]: is no integer in the range of int`},
		{"'long'", "1.5", "the value is no integer"},
		{"'float'", "1e39", "the value is outside the range of float"},
		{"'double'", "'1'", "the value is a string"},
		{"['int','long']", "0.5", "the value fits no branch of [int, long]"},
		{"'bytes'", "'€'", "the value has a character above"},
		{enum("['A','B']"), "'a'", "the value is none of the symbols A, B"},
		{duration, "'short'", "the value does not have the 12 bytes"},
		{duration, "{'days':1}", "the value is no duration"},
		{instant, "'2030-01-31'", `the value is no timestamp-millis: write a number, or a string such as "2030-01-31T23:59:00Z"`},
		{instant, "'2030-01-31T00:00:00.0001Z'", "the value has more decimal places"},
		{logicalType("long", "'timestamp-nanos'"), "'3000-01-01T00:00:00Z'", "the value is outside the range"},
	} {
		if got, err := messageOf(t, test[0]).AppendPayload(nil, []byte(quotes(test[1]))); !isInvalid(err, test[2]) || len(got) > 0 {
			t.Errorf("%s gives %q, %v, want %s", test[1], got, err, test[2])
		}
	}
}

func TestInvalidPayloadsNameTheField(t *testing.T) {
	nested := record("A", "n 'null'", "b "+record("B", "c "+array(record("C", "d ['null',"+record("D", "e 'boolean'")+"]"))))
	for _, test := range [][3]string{
		{"'boolean'", "\x02", "the value is no boolean"},
		{"'int'", long(1 << 31), "the value is outside the range of an int"},
		{"'long'", strings.Repeat("\xff", 9) + "\x02", "the value has a number of more than 64 bits"},
		{"'string'", "\x01", "the value has a negative length"},
		{"'string'", long(1 << 62), "the value is cut off"},
		{"'null'", "\x00", "the value ends after 0 of"},
		{enum("['A']"), "\x02", "the value is no symbol"},
		{enum("['A']"), "\x01", "the value is no symbol"},
		{record("R", "a 'int'", "u ['null','int']"), "\x00\x04", "field u: is no branch"},
		{nested, "\x02\x00\x02\x02\x07", "field b.c[1].d.e: is no boolean"},
		{array("'int'"), "\x06\x00\x00" + long(1<<40), "field [2]: is outside the range"},
		{array("'int'"), "\x01\x04\x00\x00", "the value has a block that differs"},
		{array("'double'"), long(1e9), "the value claims more items"},
		{array("'int'"), long(-1<<63) + "\x00", "the value claims more items"},
		{mapOf("'null'"), "\x02\x02\xff\x00", "the value has a key that is not UTF-8"},
		{record("R", "m "+mapOf("'string'")), "\x02\x02k\x02\xc3\x00", `field m["k"]: is not UTF-8`},
	} {
		m := messageOf(t, test[0])
		// The validator reads whole words unless it is near the end.
		for _, padding := range []int{0, 16} {
			payload := append([]byte(test[1]), make([]byte, padding)...)
			if err := m.Validate(payload); !isInvalid(err, test[2]) {
				t.Errorf("%s: %q gives %v, want %s", test[0], payload, err, test[2])
			}
			if _, err := m.AppendJSON(nil, payload); !isInvalid(err, test[2]) {
				t.Errorf("%s: %q as JSON gives %v, want %s", test[0], payload, err, test[2])
			}
		}
	}
}

func TestEachTruncationIsRefused(t *testing.T) {
	m := messageOf(t, everyType)
	payload := mustEncode(t, m, everyValue)
	for size := range payload {
		if err := m.Validate(payload[:size]); !isInvalid(err, "field ") {
			t.Errorf("%d of %d bytes give %v", size, len(payload), err)
		}
	}
}

func TestEachByteOfAStringIsChecked(t *testing.T) {
	m := messageOf(t, record("R", "s 'string'", "after {'type':'fixed','name':'F','size':9}"))
	for size := range 80 {
		length := long(int64(size))
		payload := []byte(length + strings.Repeat("a", size) + strings.Repeat("\xff", 9))
		if err := m.Validate(payload); err != nil {
			t.Fatalf("%d bytes: %v", size, err)
		}
		for i := range size {
			broken := slices.Clone(payload)
			broken[len(length)+i] = 0x80
			if m.Validate(broken) == nil {
				t.Fatalf("byte %d of %d is not checked", i, size)
			}
		}
	}
}

func TestBlocksWithASize(t *testing.T) {
	got, err := messageOf(t, array("'int'")).AppendJSON(nil, []byte("\x03\x04\x02\x04\x02\x06\x00"))
	if string(got) != "[1,2,3]" {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestItemsWithoutBytesAreLimited(t *testing.T) {
	for _, item := range []string{"'null'", record("R", "n 'null'"), "{'type':'fixed','name':'F','size':0}"} {
		m := messageOf(t, array(array(item)))
		most := long(emptyItemsMax) + "\x00"
		if err := m.Validate([]byte("\x02" + most + "\x00")); err != nil {
			t.Errorf("%s: %v", item, err)
		}
		for _, payload := range []string{"\x02" + long(1e9) + "\x00\x00", "\x04" + most + most + "\x00"} {
			if _, err := m.AppendJSON(nil, []byte(payload)); err == nil || !strings.Contains(err.Error(), "items that take no bytes") {
				t.Errorf("%s: %q gives %v", item, payload, err)
			}
		}
	}
}

func TestDepthIsLimited(t *testing.T) {
	m := messageOf(t, linked)
	payload := func(depth int) []byte { return append(bytes.Repeat([]byte{2}, depth-1), 0) }
	deepest, err := m.AppendJSON(nil, payload(format.RecordDepthMax))
	if err != nil || !bytes.Equal(mustEncode(t, m, string(deepest)), payload(format.RecordDepthMax)) {
		t.Fatal(err)
	}
	_, tooDeep := m.AppendPayload(nil, fmt.Appendf(nil, `{"next":%s}`, deepest))
	for _, err := range []error{
		tooDeep, m.Validate(payload(format.RecordDepthMax + 1)), m.Validate(payload(1 << 20)),
		messageOf(t, record("R", "self 'R'")).Validate(nil),
	} {
		if !isInvalid(err, "field ") || !strings.HasSuffix(err.Error(), reasonTooDeep) || len(err.Error()) > 200 {
			t.Errorf("got %v", err)
		}
	}
}

func TestSchemasCannotMultiplyTheWork(t *testing.T) {
	m := messageOf(t, doubling(60, ",'default':{}"))
	if err := m.Validate(nil); err != nil {
		t.Error(err)
	}
	if _, err := m.AppendJSON(nil, nil); err == nil || !strings.Contains(err.Error(), "too long") {
		t.Errorf("2^60 values as JSON give %v", err)
	}
	if _, err := m.AppendPayload(nil, []byte("{}")); err == nil {
		t.Error("2^60 defaults are encoded")
	}
	m = messageOf(t, record("A", "n ['null','A',"+record("B", "n ['null','A','B']")+"]"))
	_, err := m.AppendPayload(nil, []byte(strings.Repeat(`{"n":`, 60)+"1"+strings.Repeat("}", 60)))
	if err == nil || !strings.Contains(err.Error(), reasonTooComplex) {
		t.Errorf("2^60 choices of branches give %v", err)
	}
}

// orderPayload returns about 1 KiB with the short fields of a typical event.
func orderPayload(t testing.TB) (format.Message, []byte) {
	item := record("Item", "sku 'string'", "title 'string'", "count 'int'", "price 'double'", "note ['null','string']", "gift 'boolean'")
	m := messageOf(t, record("Order", "id 'long'", "at "+instant, "state "+enum("['A','B']"), "mail 'string'",
		"items "+array(item), "tags "+mapOf("'string'"), "comment 'string'"))
	var items []string
	for i := range 14 {
		items = append(items, fmt.Sprintf("{'sku':'SKU-%06d','title':'%s','count':%d,'price':9.5,'note':%s,'gift':false}",
			i, strings.Repeat("word ", 3+i%5), i*i, []string{"null", "'fragile'"}[i%2]))
	}
	return m, mustEncode(t, m, "{'id':123456789012,'at':1800000000000,'state':'B','mail':'someone@example.com','items':["+
		strings.Join(items, ",")+"],'tags':{'channel':'web','region':'eu-west'},'comment':'Grüße "+strings.Repeat("text ", 45)+"'}")
}

func TestValidateDoesNotAllocate(t *testing.T) {
	m, payload := orderPayload(t)
	allocations := testing.AllocsPerRun(10, func() {
		if err := m.Validate(payload); err != nil {
			t.Fatal(err)
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func BenchmarkValidate(b *testing.B) {
	m, payload := orderPayload(b)
	b.SetBytes(int64(len(payload)))
	for b.Loop() {
		if err := m.Validate(payload); err != nil {
			b.Fatal(err)
		}
	}
}

// FuzzValidate compares the validator with the library, which is less strict in a few points.
func FuzzValidate(f *testing.F) {
	m := messageOf(f, everyType)
	lib, err := Library(mustParse(f, everyType))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(mustEncode(f, m, everyValue))
	f.Add(mustEncode(f, m, strings.Replace(everyValue, "{'x.One':{'only':{'v':''}}}", everyValue, 1)))
	stricter := []string{"UTF-8", "no boolean", "stated size", reasonTooDeep}
	f.Fuzz(func(t *testing.T, payload []byte) {
		var decoded any
		rest, theirs := lib.Decode(payload, &decoded)
		ours := m.Validate(payload)
		if ours != nil && slices.ContainsFunc(stricter, func(reason string) bool { return strings.Contains(ours.Error(), reason) }) {
			return
		}
		if (ours == nil) != (theirs == nil && len(rest) == 0) {
			t.Fatalf("the validator gives %v, the library %v with %d bytes left", ours, theirs, len(rest))
		}
	})
}

// FuzzJSON takes its input as a payload and as JSON. The JSON of a payload must stand for a payload
// with the same JSON, and encoded JSON must be valid.
func FuzzJSON(f *testing.F) {
	var messages []format.Message
	for i, test := range append(slices.Clone(shownValues), [3]string{everyType, "", everyValue}) {
		messages = append(messages, messageOf(f, test[0]))
		f.Add(uint8(i), mustEncode(f, messages[i], test[2]))
		f.Add(uint8(i), []byte(quotes(test[2])))
	}
	f.Fuzz(func(t *testing.T, choice uint8, input []byte) {
		m := messages[int(choice)%len(messages)]
		if payload, err := m.AppendPayload(nil, input); err == nil {
			if err := m.Validate(payload); err != nil || !json.Valid(bytes.TrimPrefix(input, []byte("\ufeff"))) {
				t.Fatalf("%s is encoded as %q: %v", input, payload, err)
			}
		}
		shown, err := m.AppendJSON(nil, input)
		if err != nil {
			return
		}
		payload, err := m.AppendPayload(nil, shown)
		if err != nil || !json.Valid(shown) {
			t.Fatalf("%s: %v", shown, err)
		}
		// A map in several blocks can have a wrapper that it does not need.
		again, err := m.AppendJSON(nil, payload)
		if last, _ := m.AppendPayload(nil, again); err != nil || !bytes.Equal(last, payload) {
			t.Fatalf("%s becomes %s: %v", shown, again, err)
		}
	})
}
