package avro

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

func findings(t *testing.T, earlier, next string, level format.Level) []format.Finding {
	t.Helper()
	found, err := format.Check(mustParse(t, next), mustParse(t, earlier), "version 1", level,
		format.Comparison{Budget: format.NewBudget(format.CheckSteps)})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func enum(rest string) string { return "{'type':'enum','name':'E','symbols':" + rest + "}" }

func logicalType(plain, rest string) string {
	return "{'type':'" + plain + "','logicalType':" + rest + "}"
}

func aliased(text, alias string) string { return "{'aliases':['" + alias + "']," + text[1:] }

func TestVerdicts(t *testing.T) {
	const (
		mismatch  = "TYPE_MISMATCH"
		noBranch  = "MISSING_UNION_BRANCH"
		noDefault = "READER_FIELD_MISSING_DEFAULT_VALUE"
		renamed   = "NAME_MISMATCH"
		scale     = "warning DECIMAL_SCALE_CHANGED"
		precision = "warning DECIMAL_PRECISION_CHANGED"
		unit      = "warning TIME_UNIT_CHANGED"
		meaning   = "warning LOGICAL_TYPE_CHANGED"
		rounded   = "warning NUMBER_ROUNDED"
	)
	money := logicalType("bytes", "'decimal','precision':9,'scale':2")
	millis := logicalType("long", "'timestamp-millis'")
	tree := func(leaf string) string {
		return record("T", "children {'type':'array','items':['null','T']}", "leaf "+leaf)
	}
	for _, test := range []struct{ earlier, next, backward, forward string }{
		{"'int'", "'double'", "", mismatch},
		{"'int'", "'float'", rounded, mismatch},
		{"'long'", "'float'", rounded, mismatch},
		{"'long'", "['null','double']", rounded, mismatch},
		{"'long'", "['double','long']", "", mismatch},
		{"'double'", "'long'", mismatch, rounded},
		{"'float'", "'double'", "", mismatch},
		{"'string'", "'bytes'", "", ""},
		{"'boolean'", "'int'", mismatch, mismatch},
		{"{'type':'map','values':'int'}", "{'type':'map','values':'long'}", "", mismatch},
		{"{'type':'map','values':'int'}", "{'type':'array','items':'int'}", mismatch, mismatch},
		{"'int'", "['null','long']", "", mismatch},
		{"['int','string']", "['string','int','null']", "", noBranch},
		{"[]", "'int'", "", noBranch},
		{enum("['A']"), enum("['B','A']"), "", "MISSING_ENUM_SYMBOLS"},
		{enum("['A'],'default':'A'"), enum("['A','B']"), "", ""},
		{"{'type':'fixed','name':'F','size':1}", "{'type':'fixed','name':'F','size':2}", "FIXED_SIZE_MISMATCH", "FIXED_SIZE_MISMATCH"},
		{record("R"), record("R", "a 'int','default':0"), "", ""},
		{record("R"), record("R", "a ['null','int']"), noDefault, ""},
		{record("R"), record("R", "a "+enum("['A'],'default':'A'")), noDefault, ""},
		{record("R", "a 'int'"), record("R", "b 'int','aliases':['a']"), "", noDefault},
		{record("R", "a 'int','default':0", "b 'int'"), record("R", "b 'int','aliases':['a']"), "AMBIGUOUS_FIELD_ALIAS",
			"warning FIELD_RENAMED"},
		{record("R", "a 'int','default':0"), record("R", "b 'int','aliases':['a']"), "", "warning FIELD_RENAMED"},
		{record("x.R"), record("y.R"), "", ""},
		{record("x.R"), aliased(record("x.S"), "R"), "", renamed},
		{record("x.R"), aliased(record("y.S"), "x.R"), "", renamed},
		{record("x.R"), aliased(record("y.S"), "R"), renamed, renamed},
		{record("R"), aliased(record("y.S"), "R"), renamed, renamed},
		{"['null'," + record("R") + "]", "['null'," + record("R", "a 'int'") + "]", noDefault, ""},
		{record("x.R"), "[" + record("x.R", "a 'int'") + "," + record("y.R") + "]", "", ""},
		{tree("'int'"), tree("'long'"), "", mismatch},
		{money, logicalType("bytes", "'decimal','precision':9"), scale, scale},
		{money, logicalType("bytes", "'decimal','precision':5,'scale':2"), precision, precision},
		{money, "'bytes'", meaning, meaning},
		{millis, logicalType("long", "'local-timestamp-millis'"), meaning, meaning},
		{tree("['null'," + millis + "]"), tree("['null'," + logicalType("long", "'timestamp-micros'") + "]"), unit, unit},
		{"'long'", millis, "", ""},
	} {
		for level, want := range map[format.Level]string{"BACKWARD": test.backward, "FORWARD": test.forward} {
			var kinds []string
			for _, f := range findings(t, test.earlier, test.next, level) {
				if f.Warning {
					kinds = append(kinds, "warning")
				}
				kinds = append(kinds, f.Kind)
			}
			if got := strings.Join(kinds, " "); got != want {
				t.Errorf("%s from %s to %s: got %q, want %q", level, test.earlier, test.next, got, want)
			}
		}
	}
}

func TestFindingsNameFieldAndRemedy(t *testing.T) {
	earlier := record("Order", "buyer ['null',"+record("Buyer", "mail 'string'")+"]", "state "+enum("['A']"), "n 'int'")
	next := record("Order", "buyer ['null',"+record("Buyer", "email 'string'")+"]", "state "+enum("['A','B']"), "n 'long'")
	const (
		backward = ", so consumers with the new schema cannot read records of version 1: "
		forward  = ", so consumers with version 1 cannot read records of the new schema: "
	)
	want := []string{
		"Buyer.email is new and has no default" + backward + `give it a default, or "aliases": ["mail"] if that was its name`,
		"Buyer.mail is removed and had no default" + forward + "keep it",
		"Order.state adds B to enum E" + forward + `add symbols only after the enum has a "default"`,
		"Order.n changes from int to long" + forward + "keep the type, or add a field",
	}
	got := findings(t, earlier, next, "FULL")
	if len(got) != len(want) {
		t.Fatalf("got %v", got)
	}
	for i, f := range got {
		if !strings.HasPrefix(f.String(), want[i]) {
			t.Errorf("got  %s\nwant %s", f, want[i])
		}
	}
}

func TestWarningsHideNoProblem(t *testing.T) {
	var earlier, next []string
	for i := range 2 * format.ProblemsMax {
		earlier = append(earlier, fmt.Sprintf("f%d %s", i, logicalType("long", "'timestamp-millis'")))
		next = append(next, fmt.Sprintf("f%d %s", i, logicalType("long", "'timestamp-micros'")))
	}
	got := findings(t, record("R", earlier...), record("R", append(next, "last 'int'")...), "BACKWARD")
	if len(got) != format.ProblemsMax || format.Compatible(got) {
		t.Errorf("%d findings, the first is %v", len(got), got[0])
	}
}

func TestComparisonIsBounded(t *testing.T) {
	s := mustParse(t, doubling(60, ""))
	if problems, err := s.Compare(s, format.Comparison{Budget: format.NewBudget(10_000)}); len(problems) > 0 || err != nil {
		t.Errorf("shared types give %v, %v", problems, err)
	}
	if _, err := s.Compare(s, format.Comparison{Budget: format.NewBudget(100)}); !errors.Is(err, format.ErrTooComplex) {
		t.Errorf("a small budget gives %v", err)
	}

	// In two cycles of records with one simple name, each record meets each of the other cycle.
	cycle := func(length int) format.Schema {
		var records []string
		for i := length - 1; i >= 0; i-- {
			records = append(records, record(fmt.Sprintf("n%d.R", i), fmt.Sprintf("next ['null','n%d.R']", (i+1)%length)))
		}
		return mustParse(t, "'n0.R'", "["+strings.Join(records, ",")+"]", record("n0.R", "next ['null','n1.R']"))
	}
	if _, err := cycle(200).Compare(cycle(201), format.Comparison{Budget: format.NewBudget(1 << 30)}); !errors.Is(err, format.ErrTooComplex) {
		t.Errorf("a path of 40,200 records gives %v", err)
	}
}
