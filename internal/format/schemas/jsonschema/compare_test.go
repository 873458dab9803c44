package jsonschema

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

func check(t *testing.T, earlier, next *schema, level format.Level, lenient bool) []format.Finding {
	t.Helper()
	how := format.Comparison{Lenient: lenient, Budget: format.NewBudget(format.CheckSteps)}
	findings, err := format.Check(next, earlier, "version 1", level, how)
	if err != nil {
		t.Fatal(err)
	}
	return findings
}

// kinds lists the kinds of findings. A question mark follows a warning, and "…" is CONTENT_MODEL.
func kinds(findings []format.Finding) string {
	var list []string
	for _, f := range findings {
		kind := strings.Replace(f.Kind, "_CONTENT_MODEL", "…", 1)
		if f.Warning {
			kind += "?"
		}
		list = append(list, kind)
	}
	return strings.Join(list, " ")
}

const (
	aString     = `{"type":"string"}`
	integer     = `{"type":"integer"}`
	number      = `{"type":"number"}`
	null        = `{"type":"null"}`
	closedModel = `,"additionalProperties":false`
)

// object returns a schema with properties and further keywords.
func object(properties, more string) string {
	return `{"type":"object","properties":{` + properties + `}` + more + `}`
}

func list(keyword string, schemas ...string) string {
	return `{"` + keyword + `":[` + strings.Join(schemas, ",") + `]}`
}

func TestRulesOfCompatibility(t *testing.T) {
	const a, required = `"a":` + aString, `,"required":["a"]`
	// A row has the earlier and the new schema, and the findings backward and forward.
	for _, c := range [][4]string{
		{integer, number, "", "TYPE_NARROWED"},
		{"false", aString, "", "TYPE_CHANGED"},
		{aString, `{"description":"anything"}`, "", "TYPE_CHANGED"},
		{`{"minimum":1}`, `{"type":"number","minimum":1.0}`, "TYPE_ADDED?", ""},
		{`{"minimum":1,"maximum":1e999999999}`, `{"minimum":2}`, "MINIMUM_INCREASED", "MAXIMUM_ADDED"},
		{`{"exclusiveMaximum":3}`, `{"exclusiveMaximum":2.5}`, "EXCLUSIVE_MAXIMUM_DECREASED", ""},
		{in4 + `"minimum":1}`, in4 + `"minimum":1,"exclusiveMinimum":true}`, "EXCLUSIVE_MINIMUM_ADDED?", ""},
		{`{"multipleOf":0.3}`, `{"multipleOf":0.1}`, "", "MULTIPLE_OF_EXPANDED"},
		{`{"maxLength":8}`, `{"maxLength":9,"pattern":"a"}`, "PATTERN_ADDED", "MAX_LENGTH_DECREASED"},
		{aString, `{"type":"string","format":"email"}`, "FORMAT_ADDED?", ""},
		{`{"enum":[1,{"a":1,"b":2}]}`, `{"enum":[{"b":2,"a":1},1.0,3]}`, "", "ENUM_ARRAY_NARROWED"},
		{`{"const":1}`, `{"const":2}`, "ENUM_ARRAY_CHANGED", "ENUM_ARRAY_CHANGED"},
		{`{"type":"string","enum":["x"]}`, aString, "", "TYPE_CHANGED"},
		{`{"type":"string","connect.type":"bytes"}`, `{"type":"number","connect.type":"bytes"}`, "TYPE_CHANGED?", "TYPE_CHANGED?"},

		{object("", ""), object(a, ""), "OPTIONAL_PROPERTY_ADDED_TO_OPEN…", ""},
		{object("", ""), object(`"a":{}`, ""), "", ""},
		{object("", closedModel), object(a, closedModel), "", "PROPERTY_REMOVED_FROM_CLOSED…"},
		{object("", closedModel), object(a, closedModel+required),
			"REQUIRED_PROPERTY_ADDED_TO_UNOPEN…", "PROPERTY_REMOVED_FROM_CLOSED…"},
		{object(`"a":false`, closedModel), object("", closedModel), "", ""},
		{object("", closedModel), object("", ""), "", "ADDITIONAL_PROPERTIES_REMOVED"},
		{object("", ""), object("", `,"additionalProperties":`+aString), "ADDITIONAL_PROPERTIES_NARROWED", ""},
		{object("", `,"patternProperties":{"^a":`+integer+`}`), object(`"a":`+number, `,"patternProperties":{"^a":`+integer+`}`),
			"", "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN…"},
		{in2020 + `"unevaluatedProperties":false}`, in2020 + `"unevaluatedProperties":false,"properties":{` + a + `}}`,
			"", "PROPERTY_REMOVED_FROM_CLOSED…"},
		{object(a, ""), object(a, required), "REQUIRED_ATTRIBUTE_ADDED", ""},
		{object(a, ""), object(`"a":{"type":"string","default":""}`, required), "REQUIRED_ATTRIBUTE_WITH_DEFAULT_ADDED?", ""},
		{object("", ""), object("", required), "REQUIRED_ATTRIBUTE_ADDED?", ""},
		{object("", ""), object("", `,"propertyNames":{"maxLength":3}`), "PROPERTY_NAMES_ADDED?", ""},
		{`{"patternProperties":{"a":` + integer + `}}`, `{"patternProperties":{"a":` + number + `}}`, "", "PATTERN_PROPERTY_CHANGED?"},
		{`{"dependencies":{"a":["b"]}}`, in2019 + `"dependentRequired":{"a":["b","c"]}}`, "DEPENDENCY_ARRAY_EXTENDED", ""},
		{`{"format":"date"}`, `{"format":"time"}`, "FORMAT_CHANGED?", "FORMAT_CHANGED?"},
		{`{"dependencies":{"a":{"minProperties":2}}}`, `{"dependencies":{"a":{"minProperties":3},"b":{}}}`,
			"MIN_PROPERTIES_INCREASED DEPENDENCY_SCHEMA_ADDED", ""},

		{`{"type":"array","uniqueItems":true}`, `{"items":` + aString + `}`, "SCHEMA_ADDED", "TYPE_ADDED? UNIQUE_ITEMS_ADDED"},
		{list("items", aString), list("items", aString, null), "ITEM_ADDED_TO_OPEN…", ""},
		{`{"items":[{}],"additionalItems":false}`, in2020 + `"prefixItems":[{},{}],"items":false}`, "", "ITEM_REMOVED_FROM_CLOSED…"},
		{`{"items":[{}],"additionalItems":` + number + `}`, `{"items":[{},` + integer + `],"additionalItems":` + number + `}`,
			"ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN…", ""},
		{in2019 + `"contains":` + integer + `}`, in2019 + `"contains":` + number + `,"maxContains":2}`,
			"MAX_CONTAINS_ADDED", "CONTAINS_CHANGED?"},

		{aString, `{"type":["null","string"]}`, "", "TYPE_CHANGED"},
		{aString, list("allOf", aString), "", ""},
		{list("oneOf", aString, null), list("oneOf", null, integer, aString), "", "SUM_TYPE_NARROWED"},
		{list("oneOf", aString, null), `{"type":["null","string"]}`, "", "COMBINED_TYPE_CHANGED"},
		{list("anyOf", aString, aString, null), list("anyOf", null, aString), "", ""},
		{list("allOf", aString), list("allOf", aString, `{"minLength":1}`), "PRODUCT_TYPE_EXTENDED", ""},
		{list("anyOf", aString, null), list("anyOf", integer, null),
			"COMBINED_TYPE_SUBSCHEMAS_CHANGED", "COMBINED_TYPE_SUBSCHEMAS_CHANGED"},
		// The first choice for the integer must make room for the number.
		{list("anyOf", integer, number), list("anyOf", number, integer), "", ""},
		{list("anyOf", `{"minimum":1,"maximum":2}`, `{"maximum":2,"minimum":1}`), list("anyOf", `{"minimum":1,"maximum":2}`), "", ""},
		{`{"not":` + number + `}`, `{"not":` + integer + `}`, "", "NOT_TYPE_EXTENDED"},
		{`{"if":` + aString + `,"then":{"minLength":1}}`, `{"if":` + aString + `,"then":{"minLength":2}}`, "THEN_CHANGED?", ""},
		{object(`"next":{"$ref":"#"},"v":`+integer, ""), object(`"next":{"$ref":"#"},"v":`+number, ""), "", "TYPE_NARROWED"},
		{`{"$ref":"#"}`, `{"$ref":"#"}`, "", ""},
		{fanOut("oneOf", integer), fanOut("oneOf", integer), "", ""},
	} {
		earlier, next := mustParse(t, c[0]), mustParse(t, c[1])
		for i, level := range []format.Level{"BACKWARD", "FORWARD"} {
			if got := kinds(check(t, earlier, next, level, false)); got != c[2+i] {
				t.Errorf("%s from %.200s to %.200s: got %q, want %q", level, c[0], c[1], got, c[2+i])
			}
		}
	}
}

func TestKeywordsForAnotherTypeAreNamed(t *testing.T) {
	findings := check(t, mustParse(t, integer), mustParse(t, `{"type":"integer","format":"int32"}`), "BACKWARD", false)
	if len(findings) != 1 || findings[0].Change != "the record changes its type from integer to integer with keywords for strings" {
		t.Errorf("got %v", findings)
	}
}

func TestLenientPolicy(t *testing.T) {
	const a = `"a":` + aString
	for _, c := range [][3]string{
		{object("", ""), object(a, ""), ""},
		{list("oneOf", null, object("", "")), list("oneOf", null, object(a, "")), ""},
		{object(a, closedModel), object("", closedModel), ""},
		{object("", ""), object("", closedModel), ""},
		{object("", ""), object(a, `,"required":["a"]`), "REQUIRED_PROPERTY_ADDED_TO_OPEN…"},
		{object(a, ""), object(`"a":`+integer, ""), "TYPE_CHANGED"},
	} {
		earlier, next := mustParse(t, c[0]), mustParse(t, c[1])
		got := kinds(check(t, earlier, next, "BACKWARD", true))
		if got != c[2] || format.Compatible(check(t, earlier, next, "BACKWARD", false)) {
			t.Errorf("from %s to %s: got %q, want %q and a refusal by the strict policy", c[0], c[1], got, c[2])
		}
	}
}

func TestFindingsNameFieldChangeAndRemedy(t *testing.T) {
	version := func(customer string) *schema {
		return mustParse(t, object(`"buyers":{"items":`+list("oneOf", null, `{"$ref":"customer"}`)+`}`, ""), "customer", customer)
	}
	earlier := version(object(`"name":{"maxLength":9},"tier":{"type":"string","enum":["a"]}`, ""))
	next := version(object(`"name":{"maxLength":5},"tier":{"type":"string","enum":["a","b"]},"phone":`+aString, ""))
	var got []string
	for _, f := range check(t, earlier, next, "FULL", false) {
		got = append(got, f.Path+" "+f.Change+": "+f.Remedy)
	}
	want := []string{
		"buyers[].name changes its maxLength from 9 to 5: keep 9 or more",
		"buyers[].phone is new in an open content model, which allowed any value under that name: set the subject's " +
			`compatibilityPolicy to LENIENT, or use a closed model ("additionalProperties": false) from the first version on`,
		`buyers[].tier now allows "b": add no values, or use the level BACKWARD and upgrade consumers first`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
}

// The first alternative fails only after the pair in "inner" has relied on it.
func TestFailedAssumptionIsForgotten(t *testing.T) {
	version := func(v string) *schema {
		return mustParse(t, `{"properties":{"x":`+list("anyOf", `{"$ref":"#/$defs/outer"}`, "{}")+`,"y":{"$ref":"#/$defs/inner"}},
			"$defs":{"outer":`+object(`"inner":{"$ref":"#/$defs/inner"},"v":`+v, "")+
			`,"inner":`+object(`"outer":{"$ref":"#/$defs/outer"}`, "")+`}}`)
	}
	earlier, next := version(aString), version(integer)
	c := comparer{Comparison: format.Comparison{Budget: format.NewBudget(10_000)}, shapes: shapes{}, outcomes: map[pair]outcome{}}
	for _, name := range []string{"x", "y"} {
		if c.nodeFits(earlier.root.object.property(name).schema, next.root.object.property(name).schema) {
			t.Errorf("%s fits", name)
		}
	}
}

func TestComparisonIsBounded(t *testing.T) {
	up := mustParse(t, list("oneOf", repeated(2000, `{"const":%i}`)))
	down := mustParse(t, list("oneOf", repeated(2000, `{"const":-%n}`)))
	if _, err := up.Compare(down, format.Comparison{Budget: format.NewBudget(200_000)}); !errors.Is(err, format.ErrTooComplex) {
		t.Errorf("disjoint alternatives: got %v", err)
	}
	if _, err := up.Compare(up, format.Comparison{Budget: format.NewBudget(200_000)}); err != nil {
		t.Errorf("equal alternatives: got %v", err)
	}
	earlier := mustParse(t, object(repeated(300, `"p%i":`+aString), ""))
	next := mustParse(t, object(repeated(300, `"p%i":{"type":"string","format":"date"}`)+","+repeated(300, `"q%i":`+aString), ""))
	if findings := check(t, earlier, next, "BACKWARD", false); len(findings) != format.ProblemsMax || format.Compatible(findings) {
		t.Errorf("got %d findings, compatible: %v", len(findings), format.Compatible(findings))
	}
}

// Each schema is its own successor, and a report has the verdict of a probe.
func TestRandomSchemasAreComparedConsistently(t *testing.T) {
	for seed := range uint64(1000) {
		g := newGenerator(seed)
		earlier := mustParse(t, g.root())
		if findings := check(t, earlier, mustParse(t, earlier.Normalized()), "FULL", false); findings != nil {
			t.Fatalf("%s differs from itself: %v", earlier.text, findings)
		}
		next := mustParse(t, strings.Replace(earlier.text, g.pick(`"integer"`, `"string"`), `"number"`, 1+g.IntN(2)))
		c := comparer{Comparison: format.Comparison{Budget: format.NewBudget(1 << 20)}, shapes: shapes{}, outcomes: map[pair]outcome{}}
		if findings := check(t, earlier, next, "BACKWARD", false); format.Compatible(findings) != c.nodeFits(earlier.root, next.root) {
			t.Fatalf("from %s to %s: the probe contradicts %v", earlier.text, next.text, findings)
		}
	}
}
