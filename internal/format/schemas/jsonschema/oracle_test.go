package jsonschema

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	library "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

func pick(r *rand.Rand, choices ...string) string { return choices[r.IntN(len(choices))] }

// generator writes schemas and values from few names and numbers, so that they often meet.
type generator struct {
	*rand.Rand
	draft draft
}

func newGenerator(seed uint64) generator {
	r := rand.New(rand.NewPCG(seed, 0))
	return generator{r, []draft{draft4, draft6, draft7, draft2019, draft2020}[r.IntN(5)]}
}

func (g generator) pick(choices ...string) string { return pick(g.Rand, choices...) }

func (g generator) number() string {
	return g.pick("0", "-0.0", "1", "1.0", "2", "-2", "2.5", "25e-1", "0.1", "0.3", "10", "1E1", "18446744073709551617")
}

// some joins up to three results of a function, which gets a different name each time.
func (g generator) some(least int, part func(name string) string) string {
	var parts []string
	for _, i := range g.Perm(4)[:least+g.IntN(4-least)] {
		parts = append(parts, part([]string{`"a"`, `"b"`, `"ab"`, `"é"`}[i]))
	}
	return strings.Join(parts, ",")
}

func (g generator) value(depth int) string {
	switch n := g.IntN(7); {
	case n < 2 && depth > 0:
		return "{" + g.some(0, func(name string) string { return name + ": " + g.value(depth-1) }) + "}"
	case n < 4 && depth > 0:
		return "[" + g.some(0, func(string) string { return g.value(depth - 1) }) + "]"
	case n%2 == 0:
		return g.number()
	}
	return g.pick("null", "true", "false", `""`, `"a"`, `"\u0061"`, `"ab"`, `"é😀"`, `"1"`)
}

func (g generator) root() string {
	start := map[draft]string{draft4: in4, draft6: `{"$schema":"http://json-schema.org/draft-06/schema#",`, draft7: "{",
		draft2019: in2019, draft2020: in2020}[g.draft]
	return start + `"definitions":{"d":` + g.schema(1, "") + "}," + g.schema(2, "#/definitions/d")[1:]
}

// schema writes an object that may refer to a target. Only the schemas of children refer to the
// root, so there is no cycle.
func (g generator) schema(depth int, target string) string {
	keywords := map[string]bool{"title": true}
	text := `{"title":"t"`
	for range 1 + g.IntN(3) {
		if name, value := g.keyword(depth, target); !keywords[name] && value != "" {
			keywords[name] = true
			text += `,"` + name + `":` + value
		}
	}
	if g.draft >= draft2019 && g.IntN(5) == 0 {
		text += `,"` + g.pick("unevaluatedProperties", "unevaluatedItems") + `":` + g.pick("false", `{"type":"number"}`)
	}
	// The library applies some siblings of $ref, which these drafts ignore.
	if g.draft < draft2019 && keywords["$ref"] {
		return `{"$ref":"` + target + `"}`
	}
	return text + "}"
}

func (g generator) keyword(depth int, target string) (name, value string) {
	same := func(string) string { return g.schema(depth-1, target) }
	child := func(string) string {
		if g.draft > draft4 && g.IntN(5) == 0 {
			return g.pick("true", "false")
		}
		return g.schema(depth-1, "#")
	}
	names := func(string) string { return "[" + g.some(1, func(name string) string { return name }) + "]" }
	byName := func(part func(string) string) string {
		return "{" + g.some(1, func(name string) string { return name + ":" + part("") }) + "}"
	}
	switch g.IntN(9 + 14*min(depth, 1)) {
	case 0, 1:
		return "type", g.pick(`"integer"`, `"number"`, `"string"`, `"object"`, `"array"`, `["null","boolean","integer"]`, `["array","object"]`)
	case 2:
		return g.pick("enum", "const"), "[" + g.value(1) + "]"
	case 3:
		if g.draft == draft4 {
			return "minimum", g.number() + `,"exclusiveMinimum":` + g.pick("true", "false")
		}
		return g.pick("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"), g.number()
	case 4:
		return g.pick("min", "max") + g.pick("Length", "Items", "Properties", "Contains"), g.pick("0", "1", "2")
	case 5:
		return "required", names("")
	case 6:
		name = g.pick("multipleOf", "pattern", "uniqueItems")
		return name, map[string]string{"multipleOf": g.pick("2", "0.1", "2.5"), "pattern": g.pick(`"^a"`, `"^.$"`), "uniqueItems": "true"}[name]
	case 7:
		return g.pick("dependencies", "dependentRequired"), byName(names)
	case 8:
		if target == "" {
			return "", ""
		}
		return "$ref", `"` + target + `"`
	case 9, 10, 11:
		return g.pick("properties", "properties", "patternProperties"), byName(child)
	case 12, 13, 14:
		return g.pick("additionalProperties", "propertyNames", "items", "additionalItems", "contains"), child("")
	case 15:
		if g.draft == draft2020 {
			return "prefixItems", "[" + g.some(1, child) + "]"
		}
		return "items", "[" + g.some(1, child) + "]"
	case 16, 17, 18:
		return g.pick("allOf", "anyOf", "oneOf"), "[" + g.some(1, same) + "]"
	case 19:
		return g.pick("dependencies", "dependentSchemas"), byName(same)
	case 20:
		return "if", same("") + `,"` + g.pick("then", "else") + `":` + same("")
	}
	return "not", same("")
}

func decode(t *testing.T, text string) any {
	value, err := library.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return value
}

// compareWithLibrary validates random values against a random schema, and counts those that fit.
func compareWithLibrary(t *testing.T, seed uint64) (fitting, all int) {
	g := newGenerator(seed)
	text := g.root()
	compiler := library.NewCompiler()
	compiler.UseLoader(library.SchemeURLLoader{})
	compiler.DefaultDraft(library.Draft7)
	if err := compiler.AddResource("schema:///test", decode(t, text)); err != nil {
		t.Fatal(err)
	}
	oracle, err := compiler.Compile("schema:///test")
	if err != nil {
		t.Fatalf("seed %d: %s: %v", seed, text, err)
	}
	s := mustParse(t, text)
	for all = 0; all < 30; all++ {
		record := g.value(3)
		got, want := s.Validate([]byte(record)), oracle.Validate(decode(t, record))
		if (got == nil) != (want == nil) {
			t.Fatalf("seed %d: %s with %s: got %v, want %v", seed, text, record, got, want)
		}
		if got == nil {
			fitting++
		}
	}
	return fitting, all
}

func TestValidationAgreesWithTheLibrary(t *testing.T) {
	fitting, all := 0, 0
	for seed := range uint64(1500) {
		f, a := compareWithLibrary(t, seed)
		fitting += f
		all += a
	}
	if fitting < all/4 || fitting > all*3/4 {
		t.Errorf("%d of %d values fit, so one outcome is hardly tested", fitting, all)
	}
}

func FuzzValidationAgreesWithTheLibrary(f *testing.F) {
	f.Add(uint64(1 << 40))
	f.Fuzz(func(t *testing.T, seed uint64) { compareWithLibrary(t, seed) })
}

// FuzzScan compares the scanner with Go's, and checks that printing keeps the value.
func FuzzScan(f *testing.F) {
	for _, seed := range []string{order, `[-0.0e-1, 1E+2, "\ud83d\ude00\ud83d\/", {"a":1,"a":2}]`, "01", "1.", "-", "tru", `"\u12"`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var d, again document
		err := d.scan(text, 10_000)
		if (err == nil) != (json.Valid(text) && utf8.Valid(text)) {
			t.Fatalf("%q: %v", text, err)
		}
		if err != nil {
			return
		}
		var compact bytes.Buffer
		if err := json.Compact(&compact, text); err != nil || !bytes.Equal(appendCompact(nil, text), compact.Bytes()) {
			t.Fatalf("%q is compacted to %q", text, appendCompact(nil, text))
		}
		if want := ""; d.kind(0) == kindString && (json.Unmarshal(text, &want) != nil || d.string(0) != want) {
			t.Fatalf("%q is read as %q", text, d.string(0))
		}
		printed := d.print(nil, 0, asWritten)
		if again.scan(printed, 10_000) != nil || !bytes.Equal(d.print(nil, 0, canonical), again.print(nil, 0, canonical)) {
			t.Fatalf("%q is printed as %q", text, printed)
		}
	})
}

// FuzzSchemas checks that no schemas and record make a method panic or run without end.
func FuzzSchemas(f *testing.F) {
	f.Add(orderSchema, `{"$ref":"other#/definitions/Line"}`, order)
	for seed := range uint64(10) {
		g := newGenerator(seed)
		f.Add(g.root(), g.root(), g.value(3))
	}
	f.Fuzz(func(t *testing.T, earlier, next, record string) {
		first, err := Parse(format.Source{Text: earlier, Stored: true})
		if err != nil {
			return
		}
		if again, err := Parse(format.Source{Text: first.Text(), Stored: true}); err != nil || again.Text() != first.Text() {
			t.Fatalf("%s changes when it is parsed again: %v", first.Text(), err)
		}
		first.Fields()
		_ = first.(*schema).Validate([]byte(record))
		if second, err := Parse(sourceOf(next, "other", earlier)); err == nil {
			_ = second.(*schema).Validate([]byte(record))
			_, _ = format.Check(second, first, "version 1", "FULL", format.Comparison{Budget: format.NewBudget(100_000)})
		}
	})
}
