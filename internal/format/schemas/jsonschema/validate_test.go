package jsonschema

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/tests/long"
)

const orderSchema = `{"title":"Order","type":"object","additionalProperties":false,"required":["id","created","customer","lines"],
"properties":{
	"id":{"type":"string","format":"uuid"},
	"created":{"type":"string","format":"date-time"},
	"state":{"type":"string","enum":["new","paid","shipped"]},
	"customer":{"type":"object","required":["name"],"properties":{
		"number":{"type":"integer","minimum":1},"name":{"type":"string","maxLength":100},"email":{"type":"string","format":"email"},
		"address":{"oneOf":[{"type":"null"},{"$ref":"#/definitions/Address"}]}}},
	"lines":{"type":"array","minItems":1,"items":{"$ref":"#/definitions/Line"}},
	"tags":{"type":"array","uniqueItems":true,"items":{"type":"string"}},
	"note":{"type":["string","null"]}},
"definitions":{
	"Address":{"type":"object","properties":{"street":{"type":"string"},"city":{"type":"string"},
		"country":{"type":"string","pattern":"^[A-Z]{2}$"}}},
	"Line":{"type":"object","required":["article","count"],"properties":{"article":{"type":"string"},"name":{"type":"string"},
		"count":{"type":"integer","minimum":1},"price":{"type":"number","multipleOf":0.01},"gift":{"type":"boolean"}}}}}`

// order has about 1 KiB.
var order = `{"id":"0b9f6a52-77c1-4f0e-9d35-6c2f1e8a4b70","created":"2024-02-29T10:15:30.250+01:00","state":"paid",` +
	`"customer":{"number":9007199254740993,"name":"Zoë Example","email":"zoe@example.org",` +
	`"address":{"street":"12 Long Street","city":"Springfield","country":"NZ"}},"lines":[` +
	repeated(7, `{"article":"A-1000%i","name":"Blue cotton shirt, size %n","count":%n,"price":19.99,"gift":false}`) +
	`],"tags":["web","spring"],"note":"Please ring twice, and leave the parcel with the neighbours.\nThank you!"}`

func TestRefusalNamesTheField(t *testing.T) {
	s := mustParse(t, orderSchema)
	for _, c := range [][3]string{
		{"", "", ""},
		{`"count":3`, `"count":3.0`, ""},
		{`"state"`, `"st\u0061te"`, ""},
		{`"count":3`, `"count":"3"`, "field lines[2].count: expected integer, found string"},
		{`"count":3`, `"count":0`, "field lines[2].count: expected at least 1"},
		{`"count":3,`, ``, "field lines[2].count: the property is required and missing"},
		{`19.99`, `19.999`, "field lines[0].price: expected a multiple of 0.01"},
		{`"NZ"`, `"secret"`, "field customer.address.country: expected a match of the pattern `^[A-Z]{2}$`"},
		{`"address":`, `"address":5,"x":`, "field customer.address: found integer, which fits none"},
		{`"paid"`, `"secret"`, `field state: expected one of "new", "paid", "shipped"`},
		{`2024-02-29`, `2023-02-29`, "field created: expected the format date-time"},
		{`"spring"`, `"w\u0065b"`, "field tags[1]: the item equals an earlier one"},
		{`"note"`, `"a.b\n"`, `field "a.b\n": the schema does not allow it`},
		{`"city"`, `"str\u0065et"`, "field customer.address.street: the property occurs twice"},
		{`Zoë`, "Zo\xeb", "a string is not UTF-8"},
		{`Zoë`, "Zo\n", "control character"},
		{`you!"}`, `you!"}{}`, "more text follows"},
		{`you!"}`, "you!\"}\x00", "more text follows"},
		{`you!"}`, `you!\`, "unknown escape"},
		{"", byteOrderMark, "byte order mark"},
		{order, ``, "ends too early"},
		{order, strings.Repeat("[", 1<<20), "deeper than 200"},
	} {
		err := s.Validate([]byte(strings.Replace(order, c[0], c[1], 1)))
		expectError(t, c[1], err, c[2])
		if invalid := (*format.InvalidRecord)(nil); err != nil && (!errors.As(err, &invalid) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%.40s: got %#v", c[1], err)
		}
	}
}

func TestRefusalFollowsTheAlternativeThatWasMeant(t *testing.T) {
	s := mustParse(t, `{"oneOf":[`+repeated(3, `{"properties":{"kind":{"const":"k%i"},"v":{"maximum":%i}}}`)+`]}`)
	expectError(t, "k1", s.Validate([]byte(`{"kind":"k1","v":5}`)), "field v: expected at most 1")
}

func TestNumbersAreExact(t *testing.T) {
	for _, c := range [][3]string{ // a schema, a number that fits, and one that does not
		{`{"maximum":9007199254740992}`, "9007199254740992.0", "9007199254740993"},
		{`{"type":"integer"}`, "1e999999999", "1e-999999999"},
		{`{"minimum":1e999999999}`, "10e999999998", "9.9e999999998"},
		{`{"exclusiveMinimum":0}`, "1e-99999999999999999999999", "-0e99999999999999999999999"},
		{`{"multipleOf":7}`, "14e999999999", "1e999999999"},
		{`{"multipleOf":1e-999999999}`, "3", "1e-1000000000"},
		{`{"multipleOf":1024}`, "1e10", "1e9"},
		{`{"multipleOf":11111111111111111111}`, strings.Repeat("1", 100_000), strings.Repeat("1", 100_001)},
		{`{"enum":[1e999999999,100]}`, "1.00e2", "1e999999998"},
		{`{"maxLength":1e999999999,"minLength":2}`, `"éé"`, `"😀"`},
	} {
		s := mustParse(t, c[0])
		expectError(t, c[0], s.Validate([]byte(c[1])), "")
		expectError(t, c[0], s.Validate([]byte(c[2])), "expected")
	}
}

// fanOut returns a schema in which each of 100 definitions refers twice to the next.
func fanOut(keyword, last string) string {
	link := `"d%i":{"` + keyword + `":[{"$ref":"#/$defs/d%n"},{"title":"other","$ref":"#/$defs/d%n"}]}`
	return `{"$ref":"#/$defs/d0","$defs":{` + repeated(100, link) + `,"d100":` + last + `}}`
}

// Without a bound on the steps, most of these would not end.
func TestCostOfARecordIsBounded(t *testing.T) {
	const tooCostly = "too many steps"
	expression := `{"oneOf":[{"type":"integer"},` +
		repeated(3, `{"type":"object","properties":{"of":{"$ref":"#"},"op":{"const":%i}}}`) + `]}`
	for _, c := range [][3]string{
		{fanOut("allOf", `{"type":"string"}`), `"a"`, ""},
		{fanOut("anyOf", `{"minimum":2}`), `1`, "expected at least 2"},
		{fanOut("oneOf", `{}`), `1`, "more than one"},
		{in2020 + `"unevaluatedProperties":false,` + fanOut("anyOf", `{}`)[1:], `{"a":1}`, tooCostly},
		{expression, strings.Repeat(`{"of":`, 150) + "1" + strings.Repeat(`,"op":2}`, 150), ""},
		{`{"$ref":"#"}`, `1`, tooCostly},
		{`{"not":{"$ref":"#"}}`, `[` + repeated(10_000, "%i") + `]`, tooCostly},
		{`{"uniqueItems":true}`, `[` + repeated(30_000, `{"a":[%i]}`) + `]`, ""},
		{`{"uniqueItems":true}`, `[` + repeated(30_000, `%i`) + `,2e4]`, "field [30000]"},
		{`{}`, `{` + repeated(30_000, `"%i":0`) + `,"7":0}`, "field 7: the property occurs twice"},
		{`{"items":{"allOf":[` + repeated(5000, `{"minimum":-%i}`) + `]}}`, `[` + repeated(5000, "%i") + `]`, tooCostly},
		{`{"items":{"oneOf":[` + repeated(100, `{"const":"c%i"}`) + `]}}`, `[` + repeated(1000, `"c99"`) + `]`, ""},
		{`{"items":{"anyOf":[` + repeated(10, `{"pattern":"^%i[a-z]{1,90}$"}`) + `]}}`, `[` + repeated(100, `"9abcdefghijkl"`) + `]`, ""},
		{`{"pattern":"^(a{1,20})+b|c$"}`, `"` + strings.Repeat("a", 1000) + `c"`, ""},
		{`{"pattern":"^(a+)+$"}`, `"` + strings.Repeat("a", 10_000) + `b"`, "expected a match"},
		{`{"not":{"pattern":"^(?=a)(a+)+$"}}`, `"` + strings.Repeat("a", 100) + `b"`, tooCostly},
		{`{"pattern":"^(?=a)(a|bb)*$"}`, `"` + strings.Repeat("a", 1<<20) + `"`, ""},
	} {
		expectError(t, c[0], mustParse(t, c[0]).Validate([]byte(c[1])), c[2])
	}
}

func TestStepsOfALargeRecordAreCapped(t *testing.T) {
	// Each minLength counts the characters, at a step for 8 bytes: 60 steps a byte in all.
	s := mustParse(t, `{"allOf":[`+repeated(480, `{"minLength":60000,"title":"%i"}`)+`]}`)
	expectError(t, "small", s.Validate([]byte(`"`+strings.Repeat("a", 60_000)+`"`)), "")
	s = mustParse(t, `{"allOf":[`+repeated(480, `{"minLength":1000000,"title":"%i"}`)+`]}`)
	expectError(t, "large", s.Validate([]byte(`"`+strings.Repeat("a", 1_000_000)+`"`)), "too many steps")
}

func TestLargestRecords(t *testing.T) {
	long.Skip(t)
	const size = 32 << 20
	list := func(item string) string { return "[" + strings.Repeat(item+",", size/(len(item)+1)) + item + "]" }
	text := `"` + strings.Repeat("a", size) + `"`
	for _, c := range [][3]string{
		{`{"items":{"$id":"urn:order",` + orderSchema[1:] + `}`, list(order), ""},
		{`{"items":{"type":"integer","minimum":0}}`, list("1"), ""},
		{`{"items":{"oneOf":[{"type":"null"},{"type":"number"}]}}`, list("1.5"), ""},
		{`{"pattern":"` + base64Pattern + `"}`, text, ""},
		{`{"pattern":"^((?!foo).)*$"}`, text, ""},
		{`{"pattern":"^(a+)+\\1b"}`, text, "too many steps"},
		{`{"pattern":"(.?){30}b"}`, text, "too many steps"},
	} {
		expectError(t, c[0], mustParse(t, c[0]).Validate([]byte(c[1])), c[2])
	}
}

func TestDynamicReferences(t *testing.T) {
	for _, c := range [][3]string{
		{in2019, `"$recursiveAnchor":true`, `"$recursiveRef":"#"`},
		{in2020, `"$dynamicAnchor":"node"`, `"$dynamicRef":"#node"`},
	} {
		tree := c[0] + c[1] + `,"properties":{"kids":{"items":{` + c[2] + `}}}}`
		strict := mustParse(t, c[0]+c[1]+`,"$ref":"tree","unevaluatedProperties":false}`, "tree", tree)
		record := []byte(`{"kids":[{"kids":[]},{"kdis":[]}]}`)
		expectError(t, tree, mustParse(t, tree).Validate(record), "")
		expectError(t, tree, strict.Validate(record), "field kids[1].kdis")
	}
}

func TestFormats(t *testing.T) {
	for name, c := range map[string][2][]string{ // those that fit, and those that do not
		"date-time": {{"2020-01-31t23:59:59.1z", "1998-12-31T15:59:60-08:00"}, {"2020-01-31T10:00:00", "2020-01-31 10:00:00Z", ""}},
		"date":      {{"2000-02-29"}, {"1900-02-29", "2020-13-01", "2020-01-00", "2020-1-1"}},
		"time":      {{"23:59:60Z"}, {"22:59:60Z", "24:00:00Z", "10:00:00.Z", "10:00:00+24:00"}},
		"uuid":      {{"0B9F6A52-77c1-4f0e-9d35-6c2f1e8a4b70"}, {"0b9f6a52-77c1-4f0e-9d35-6c2f1e8a4b7g"}},
		"email":     {{"a+b_c@example.org", `"a b"@example.org`}, {"a", "a.@example.org", "A <a@example.org>", "@"}},
		"hostname":  {{"a-1.example.org"}, {"-a", "a-.b", "a..b", "", strings.Repeat("a", 64)}},
		"ipv4":      {{"192.0.2.1"}, {"192.0.2", "2001:db8::1"}},
		"ipv6":      {{"2001:db8::1"}, {"192.0.2.1", "2001:db8::1%a"}},
		"uri":       {{"urn:a:b"}, {"/a"}},
		"int32":     {{"x"}},
	} {
		checked, annotated := mustParse(t, `{"format":"`+name+`"}`), mustParse(t, in2020+`"format":"`+name+`"}`)
		for i, want := range []string{"", "expected the format " + name} {
			for _, text := range c[i] {
				expectError(t, text, checked.Validate(fmt.Appendf(nil, "%q", text)), want)
				expectError(t, text, annotated.Validate(fmt.Appendf(nil, "%q", text)), "")
			}
		}
	}
}

func TestAppendingCompactsAndChangesNoValue(t *testing.T) {
	s := mustParse(t, `{"type":"array"}`)
	text := []byte("[ 12345678901234567890,\r\n 1.0e2, \"a \\\" \\\\\" , {\t} ]\n")
	want := `>[12345678901234567890,1.0e2,"a \" \\",{}]`
	for _, appendTo := range []func(dst, text []byte) ([]byte, error){s.AppendJSON, s.AppendPayload} {
		if got, err := appendTo([]byte(">"), text); string(got) != want || err != nil {
			t.Errorf("got %s, %v", got, err)
		}
		_, err := appendTo(nil, []byte("[1,]"))
		expectError(t, "[1,]", err, "invalid JSON")
	}
	_, err := s.AppendPayload(nil, []byte(byteOrderMark+"{}"))
	expectError(t, "{}", err, "expected array")
}

func BenchmarkValidate(b *testing.B) {
	s, record := mustParse(b, orderSchema), []byte(order)
	b.SetBytes(int64(len(record)))
	b.ReportAllocs()
	for b.Loop() {
		if err := s.Validate(record); err != nil {
			b.Fatal(err)
		}
	}
}
