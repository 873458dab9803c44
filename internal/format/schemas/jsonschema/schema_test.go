package jsonschema

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// The starts of schemas in drafts other than the default.
const (
	in4    = `{"$schema":"http://json-schema.org/draft-04/schema#",`
	in2019 = `{"$schema":"https://json-schema.org/draft/2019-09/schema",`
	in2020 = `{"$schema":"https://json-schema.org/draft/2020-12/schema",`
)

// sourceOf returns a source with imports, which alternate between name and text.
func sourceOf(text string, imports ...string) format.Source {
	source := format.Source{Type: format.JSON, Text: text}
	for i := 0; i < len(imports); i += 2 {
		source.Imports = append(source.Imports, format.Import{Name: imports[i], Text: imports[i+1]})
	}
	return source
}

func mustParse(t testing.TB, text string, imports ...string) *schema {
	t.Helper()
	s, err := Parse(sourceOf(text, imports...))
	if err != nil {
		t.Fatalf("%.300s: %v", text, err)
	}
	return s.(*schema)
}

// expectError checks that an error contains a text, or that there is none for an empty text.
func expectError(t testing.TB, input string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%.300s: got the error %v, want %q", input, err, want)
	}
}

// repeated joins n copies of a text, in which %i stands for their number and %n for the next.
func repeated(n int, pattern string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = strings.NewReplacer("%i", fmt.Sprint(i), "%n", fmt.Sprint(i+1)).Replace(pattern)
	}
	return strings.Join(parts, ",")
}

func TestTextIsPrintedAsConfluentPrintsIt(t *testing.T) {
	for text, want := range map[string]string{
		"{ \"b\" : 1,\r\n\t\"a\": [ true, null, {} ] }\n":       `{"b":1,"a":[true,null,{}]}`,
		`{"x":[12345678901234567890123,1.10,-0,-0.0,0.000001]}`: `{"x":[12345678901234567890123,1.10,0,0.0,0.000001]}`,
		`{"x":[1e3,1.5e1,-12.50e+3,0.00000012,1e-2,0e5]}`:       `{"x":[1E+3,15,-1.250E+4,1.2E-7,0.01,0E+5]}`,
		`{"x":[1e999999999,1e-999999999,1e99999999999]}`:        `{"x":[1E+999999999,1E-999999999,1e99999999999]}`,
		`{"x":"\/\u00e9\ud83d\ude00<\u001f\u000a\"\\ "}`:        `{"x":"/é😀<\u001F\n\"\\ "}`,
		`{"a":1,"b":2,"a":3}`:                                   `{"a":3,"b":2}`,
		" true ":                                                "true",
	} {
		if got, again := mustParse(t, text).Text(), mustParse(t, want).Text(); got != want || again != want {
			t.Errorf("%s is printed as %s and then %s, want %s", text, got, again, want)
		}
	}
}

func TestNormalizingSortsOnlyKeys(t *testing.T) {
	s := mustParse(t, `{"required":["b","a"],"properties":{"ｚ":{},"😀":{},"b":{"type":"null","default":1.0},"B":{}}}`)
	want := `{"properties":{"B":{},"b":{"default":1.0,"type":"null"},"😀":{},"ｚ":{}},"required":["b","a"]}`
	if s.Normalized() != want || s.LookupKey() != mustParse(t, want).LookupKey() {
		t.Errorf("got %s and the key %s, want %s", s.Normalized(), s.LookupKey(), want)
	}
}

func TestFaultsOfASchemaAreNamedWithTheirPlace(t *testing.T) {
	for text, want := range map[string]string{
		"{\n  \"type\": \"string\",\n}":                      "line 3, column 1: expected a name",
		`{"type":"string"} // note`:                          "column 19: more text follows",
		`{"type":`:                                           "ends too early",
		`"string"`:                                           "a schema is an object or a boolean",
		`{"properties":{"a":{"type":"int"}}}`:                `properties.a.type: "int" is no type`,
		`{"properties":{"a":"string"}}`:                      "properties.a: expected boolean or object, found string",
		`{"type":"object","required":true}`:                  "required: expected array, found boolean",
		`{"oneOf":[{},{"minLength":"1"}]}`:                   "oneOf[1].minLength: expected number",
		`{"maxItems":1.5}`:                                   "maxItems: expected integer",
		`{"minimum":1,"exclusiveMinimum":true}`:              "exclusiveMinimum: expected number",
		`{"multipleOf":0}`:                                   "multipleOf: expected a number above 0",
		`{"items":{"pattern":"(a"}}`:                         "items.pattern: invalid pattern: missing closing )",
		`{"items":{"$ref":"#/definitions/a"}}`:               `items.$ref: "#/definitions/a" points to nothing`,
		`{"$ref":"#/title","title":"a"}`:                     "expected a schema at title",
		`{"$ref":"https://example.invalid/a.json"}`:          "no file or URL is loaded",
		`{"$id":"file:///schemas/","not":{"$ref":"a.json"}}`: "no file or URL is loaded",
		in2020 + `"items":[{}]}`:                             "has prefixItems",
		strings.Repeat(`{"not":`, 201):                       "deeper than 200",

		// Confluent's registry accepts these.
		`{"type":"string","required":true}`:                  "",
		`{"definitions":{"unused":{"type":"int"}}}`:          "",
		`{"$id":"my schema: 100%","required":["a","a"]}`:     "",
		`{"$ref":"http://json-schema.org/draft-07/schema#"}`: "",
	} {
		_, err := Parse(sourceOf(text))
		expectError(t, text, err, want)
	}
}

func TestStoredSchemaKeepsItsSoundKeywords(t *testing.T) {
	s, err := Parse(format.Source{Stored: true, Text: `{"required":["a"],"additionalProperties":false,"patternProperties":{"(":{}},
		"properties":{"a":{"$ref":"https://example.invalid/a"},"b":{"type":"int","maximum":5},"c":7}}`})
	if err != nil {
		t.Fatal(err)
	}
	for record, want := range map[string]string{`{"a":1,"b":"x","c":1,"d":1}`: "", `{"a":1,"b":6}`: "field b", `{}`: "field a"} {
		expectError(t, record, s.(*schema).Validate([]byte(record)), want)
	}
}

func TestDraftsAsPeopleTypeThem(t *testing.T) {
	for uri, want := range map[string]draft{
		"https://json-schema.org/draft-04/schema":       draft4,
		"http://json-schema.org/draft-6/schema#":        draft6,
		"http://json-schema.org/draft/2019-09/schema#":  draft2019,
		"https://json-schema.org/Draft-2020-12/schema/": draft2020,
		"http://json-schema.org/schema#":                draft7,
		"https://example.invalid/our-dialect":           draft7,
	} {
		if got := draftOf(uri, draft7); got != want {
			t.Errorf("%s is draft %d, want %d", uri, got, want)
		}
	}
}

func TestReferences(t *testing.T) {
	for _, c := range [][]string{
		{`{"$ref":"n.json"}`, "n.json", "\ufeff" + integer},
		{`{"$ref":"./n.json"}`, "n.json", integer},
		{`{"$ref":"../my types/100%.json"}`, "../my types/100%.json", integer},
		{`{"$id":"https://example.invalid/a/b","allOf":[{"$ref":"n"}]}`, "n", integer},
		{`{"$id":"https://example.invalid/a/b","allOf":[{"$ref":"../n"}]}`, "https://example.invalid/n", integer},
		{`{"$id":"https://example.invalid/a/b","allOf":[{"$ref":"/a/n"}]}`, "n", integer},
		{`{"$id":"urn:shop:order","allOf":[{"$ref":"com.shop.N"}]}`, "com.shop.N", integer, "com.shop.M", "false"},
		{`{"$ref":"urn:shop:n"}`, "n.json", `{"$id":"urn:shop:n","type":"integer"}`},
		{`{"$ref":"t.json#/$defs/a~1b%20c"}`, "t.json", `{"$defs":{"a/b c":{"$ref":"#/$defs/n"},"n":` + integer + `}}`},
		{`{"$ref":"sub/a.json"}`, "n.json", integer, "sub/a.json", `{"$ref":"n.json"}`},
		{`{"$ref":"sub/a.json"}`, "sub/n.json", integer, "sub/a.json", `{"$ref":"n.json"}`},
		{in2020 + `"$ref":"old"}`, "old", in4 + `"type":"integer","minimum":0,"exclusiveMinimum":true}`},
		{`{"$ref":"#n","definitions":{"a":{"$id":"#n","type":"integer"}}}`},
		{in2019 + `"$ref":"#n","$defs":{"a":{"$anchor":"n","type":"integer"}}}`},
		{`{"allOf":[{"$id":"inner","allOf":[{"$ref":"#/definitions/n"}]}],"definitions":{"n":` + integer + `}}`},
	} {
		s := mustParse(t, c[0], c[1:]...)
		expectError(t, c[0], s.Validate([]byte("1")), "")
		expectError(t, c[0], s.Validate([]byte(`"1"`)), "expected integer")
	}
}

func TestCostlySchemasAreRefused(t *testing.T) {
	// Each of the nested constants is also a schema, which holds a copy of all below it.
	nested := strings.Repeat(`{"const":`, 150) + `"` + strings.Repeat("x", 700_000) + `"` + strings.Repeat("}", 150)
	var refs []string
	for i := range 150 {
		refs = append(refs, `{"$ref":"#/not`+strings.Repeat("/const", i)+`"}`)
	}
	for _, text := range []string{
		`{"not":` + nested + `,"anyOf":[` + strings.Join(refs, ",") + `]}`,
		`{"pattern":"` + strings.Repeat(`\\pL`, 100_000) + `"}`,
		`{"pattern":"(?i)` + strings.Repeat(`[B-\\u{1e942}]`, 1000) + `"}`,
	} {
		_, err := Parse(sourceOf(text))
		expectError(t, text, err, "MiB of memory")
	}
}

func TestFieldsAndName(t *testing.T) {
	s := mustParse(t, `{"title":"Order","required":["id"],"definitions":{"Line":{"type":"object","additionalProperties":false,
		"properties":{"count":{"type":"integer","minimum":1,"default":1},"parent":{"$ref":"#"}}}},"properties":{
		"id":{"type":"string","format":"uuid"},"lines":{"type":"array","items":{"$ref":"#/definitions/Line"}},
		"pay":{"oneOf":[{"type":"null"},{"properties":{"by":{"enum":["card","cash"]}}}]}}}`)
	want := []format.Field{
		{Path: "id", Type: `string, format "uuid", required`},
		{Path: "lines", Type: "array, items (object, closed)"},
		{Path: "lines[].count", Type: "integer, minimum 1, default 1"},
		{Path: "lines[].parent", Type: "any"},
		{Path: "pay", Type: "oneOf (null; any)"},
		{Path: "pay.by", Type: `one of ("card", "cash")`},
	}
	if got := s.Fields(); !slices.Equal(got, want) {
		t.Errorf("got the fields %q", got)
	}
	_, err := s.FindMessage("Order")
	expectError(t, "Order", err, "")
	_, err = s.FindMessage("Line")
	expectError(t, "Line", err, `its title is "Order"`)
	if m, _ := s.Message(nil); m.Name() != "Order" {
		t.Errorf("the name is %q", m.Name())
	}
}
