package avro

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// quotes lets the tests write JSON with single quotes.
func quotes(text string) string { return strings.ReplaceAll(text, "'", `"`) }

func sourceOf(text string, imports ...string) format.Source {
	source := format.Source{Type: format.Avro, Text: quotes(text)}
	for i, text := range imports {
		source.Imports = append(source.Imports, format.Import{Name: fmt.Sprint("import", i), Text: quotes(text)})
	}
	return source
}

func mustParse(t testing.TB, text string, imports ...string) format.Schema {
	t.Helper()
	s, err := Parse(sourceOf(text, imports...))
	if err != nil {
		t.Fatalf("%.300s: %v", text, err)
	}
	return s
}

// record returns the text of a record. A field is a name, a space, and all that follows "type".
func record(name string, fields ...string) string {
	var texts []string
	for _, f := range fields {
		name, rest, _ := strings.Cut(f, " ")
		texts = append(texts, "{'name':'"+name+"','type':"+rest+"}")
	}
	return "{'type':'record','name':'" + name + "','fields':[" + strings.Join(texts, ",") + "]}"
}

// doubling returns a record without bytes that has 2^levels values.
func doubling(levels int, byDefault string) string {
	text := record("D0")
	for i := 1; i <= levels; i++ {
		text = record(fmt.Sprint("D", i), "a "+text+byDefault, fmt.Sprintf("b 'D%d'%s", i-1, byDefault))
	}
	return text
}

var printedTexts = [][2]string{
	{`{ 'type': 'string' }`, `'string'`},
	{"\ufeff/* a */ ['null', // b\r\n {'type':'int','doc':'dropped'}]", `['null','int']`},
	{`{'scale':2,'type':'bytes','logicalType':'decimal'}`, `{'type':'bytes','scale':2,'logicalType':'decimal'}`},
	{`{'p':1,'items':'int','type':'array','q':2,'p':3}`, `{'type':'array','items':'int','p':3,'q':2}`},
	{`{'type':'int','p':[-0,1.50,1e2,1e7,0.0001,4.9e-324,1e999,12345678901234567890]}`,
		`{'type':'int','p':[0,1.5,100.0,1.0E7,1.0E-4,4.9E-324,'Infinity',12345678901234567890]}`},
	{`{'type':'int','p':'\u00e9\/\u001f\n\ud83d\ude00<'}`, `{'type':'int','p':'é/\u001F\n😀<'}`},
	{`{'aliases':['a.X','b.Y','X'],'p':1,'default':'B','symbols':['A','B'],'doc':'d','namespace':'z','name':'a.E','type':'enum'}`,
		`{'type':'enum','name':'E','namespace':'a','doc':'d','symbols':['A','B'],'default':'B','p':1,'aliases':['X','b.Y']}`},
	{`{'size':1,'name':'Größe','namespace':'db-1.public','type':'fixed'}`,
		`{'type':'fixed','name':'Größe','namespace':'db-1.public','size':1}`},
	{`{'type':'error','name':'R','fields':[{'p':1,'aliases':['b'],'order':'IGNORE','default':1,'doc':'','type':'int','name':'a'}]}`,
		`{'type':'error','name':'R','fields':[{'name':'a','type':'int','doc':'','default':1,'order':'ignore','aliases':['b'],'p':1}]}`},
	{record("R", "a 'float','default':' 2.50f','order':'ascending'", "b 'double','default':'NaN'", "c ['int','null'],'default':null"),
		record("R", "a 'float','default':2.5", "b 'double','default':'NaN'", "c ['int','null'],'default':null")},
	{record("a.R", "f "+record("a.S"), "g "+record("b.T", "s 'a.S'"), "h "+record(".U"), "i {'type':'a.S'}", "j 'U'"),
		`{'type':'record','name':'R','namespace':'a','fields':[{'name':'f','type':{'type':'record','name':'S','fields':[]}},` +
			`{'name':'g','type':{'type':'record','name':'T','namespace':'b','fields':[{'name':'s','type':'a.S'}]}},` +
			`{'name':'h','type':{'type':'record','name':'U','namespace':'','fields':[]}},{'name':'i','type':'S'},{'name':'j','type':'U'}]}`},
	{record("R", "used 'S'", "defined "+record("S"), "again "+record("S")), record("R", "used "+record("S"), "defined 'S'", "again 'S'")},
}

func TestTextIsThatOfJava(t *testing.T) {
	for _, test := range printedTexts {
		if got, want := mustParse(t, test[0]).Text(), quotes(test[1]); got != want {
			t.Errorf("%s is printed as\n%s, want\n%s", test[0], got, want)
		}
	}
}

var invalidTexts = [][2]string{
	{"{\n  'type': 'int',\n}", "line 3, column 1: a key in double quotes is expected"},
	{`{'type':'int'`, "but the text ends"},
	{`'int' 'int'`, "more text follows"},
	{`/* 'int'`, "a value is expected"},
	{`{'type':'int','p':01}`, "a comma or } is expected"},
	{`{'type':'int','p':'\x'}`, "an escape is expected"},
	{strings.Repeat("[", format.SchemaDepthMax+1), "nests deeper than 200"},
	{`{'type':{'type':'int'}}`, `needs a "type" that is a string`},
	{`{'type':'array'}`, `the array has no "items"`},
	{`{'type':'record','name':'R'}`, `R: a record needs "fields"`},
	{`{'type':'fixed','name':'F','size':-1}`, `needs a "size"`},
	{`{'type':'fixed','name':'F','size':1,'aliases':'G'}`, "array of strings"},
	{`{'type':'enum','name':'E','symbols':['A','A']}`, "symbol A twice"},
	{`{'type':'enum','name':'E','symbols':['1']}`, `the name "1" is invalid`},
	{`{'type':'enum','name':'E','symbols':['A'],'default':'B'}`, "no symbol"},
	{`['int',{'type':'int','logicalType':'date'}]`, "branch int twice"},
	{`[['int']]`, "a union cannot be the branch"},
	{`[null]`, `write "null" in quotes`},
	{record("int"), "name of the primitive type"},
	{record(strings.Repeat("a", nameBytesMax) + ".R"), "more than 1024 bytes"},
	{record("R", "a-b 'int'"), `the name "a-b" is invalid`},
	{record("R", "a 'int'", "a 'long'"), "field a twice"},
	{record("R", "a 'int','order':'up'"), `field R.a: "order" must be`},
	{record("x.R", "a 'S'"), `field R.a: the type "x.S" is not defined`},
	{record("R", "a 'array','items':'int'"), `"array" alone is no type`},
	{record("R", "a "+record("S"), "b "+record("S", "c 'int'")), "S has two different definitions"},
	{record("R", "a 'string','default':null"), `use a union with "null"`},
	{record("R", "a 'int','default':2147483648"), "field R.a: the default is a number that does not fit int"},
	{record("R", "a 'long','default':1.0"), "does not fit long"},
	{record("R", "a 'double','default':'inf'"), "does not fit double"},
	{record("R", "a {'type':'array','items':'int'},'default':[1,'2']"), "does not fit array of int"},
	{record("R", "a "+record("S", "b 'int'")+",'default':{'c':1}"), "does not fit record S"},
}

func TestInvalidSchemasAreExplained(t *testing.T) {
	for _, test := range invalidTexts {
		if _, err := Parse(sourceOf(test[0])); err == nil || !strings.Contains(err.Error(), test[1]) {
			t.Errorf("%.200s: got %v, want %s", test[0], err, test[1])
		}
	}
}

func TestStoredSchemasKeepTheirFaults(t *testing.T) {
	source := sourceOf(record("R", "a-b 'string','default':null", "e {'type':'enum','name':'E','symbols':['A'],'default':'B'}"))
	source.Stored = true
	s, err := Parse(source)
	if err != nil || s.Text() != source.Text {
		t.Fatal(s, err)
	}
	if _, err := Library(s); err != nil {
		t.Error(err)
	}
	m, _ := s.Message(nil)
	if json, err := m.AppendJSON(nil, []byte{2, 'x', 0}); string(json) != `{"a-b":"x","e":"A"}` {
		t.Errorf("got %s, %v", json, err)
	}
	if _, err := m.AppendPayload(nil, []byte(`{"e":"A"}`)); err == nil || !strings.Contains(err.Error(), "a-b: is missing, and") {
		t.Errorf("an invalid default gives %v", err)
	}
}

func TestNormalizing(t *testing.T) {
	s := mustParse(t, `{'type':'record','name':'R','z':{'b':1,'a':2},'y':1,'aliases':['T','S'],'fields':[`+
		`{'name':'b','type':'double','default':1,'aliases':['y','x'],'q':1,'p':2},{'name':'a','type':'int'}]}`)
	want := quotes(`{'type':'record','name':'R','fields':[{'name':'b','type':'double','default':1.0,'aliases':['x','y'],'p':2,'q':1},` +
		`{'name':'a','type':'int'}],'y':1,'z':{'a':2,'b':1},'aliases':['S','T']}`)
	if s.Normalized() != want {
		t.Errorf("got  %s\nwant %s", s.Normalized(), want)
	}
	if s.LookupKey() != mustParse(t, want).LookupKey() {
		t.Error("the schema and its normalized form have different lookup keys")
	}
	if mustParse(t, record("R", "a 'int','doc':'d'")).LookupKey() == mustParse(t, record("R", "a 'int'")).LookupKey() {
		t.Error("a lookup ignores documentation")
	}
}

func TestReferences(t *testing.T) {
	const color = `{'type':'enum','name':'Color','symbols':['RED']}`
	car := record("Car", "color "+color)
	imports := []string{car, record("Van", "color "+color)}
	// Java knows only the outermost types of references by name, and defines the others again.
	s := mustParse(t, record("R", "a 'Color'", "b 'Car'"), imports...)
	if want := quotes(record("R", "a "+color, "b 'Car'")); s.Text() != want || mustParse(t, want, imports...).Text() != want {
		t.Errorf("got %s, want %s", s.Text(), want)
	}
	s = mustParse(t, record("R", "b 'Car'"), imports...)
	inline := mustParse(t, record("R", "b "+car))
	if resolved, _ := s.Render("resolved"); resolved != inline.Text() || s.LookupKey() != inline.LookupKey() {
		t.Errorf("%s differs from %s", resolved, inline.Text())
	}
	if other, _ := s.Render("serialized"); other != s.Text() {
		t.Errorf("an unknown style gives %s", other)
	}
	_, err := Parse(sourceOf("'Car'", car, record("Bus", "color "+strings.Replace(color, "RED", "BLUE", 1))))
	if err == nil || !strings.Contains(err.Error(), `reference "import1": field Bus.color: the type Color has two different`) {
		t.Errorf("references that disagree give %v", err)
	}
}

func TestNamesOfMessages(t *testing.T) {
	s := mustParse(t, record("shop.Order"))
	if m, err := s.Message(nil); err != nil || m.Name() != "shop.Order" {
		t.Error(m, err)
	}
	if m, _ := mustParse(t, "'int'").Message(nil); m.Name() != "" {
		t.Errorf("int has the name %s", m.Name())
	}
	if _, err := s.Message([]int{1}); err == nil {
		t.Error("an index is accepted")
	}
	for name, found := range map[string]bool{"shop.Order": true, "Order": true, "Other": false} {
		if _, err := s.FindMessage(name); (err == nil) != found {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestFields(t *testing.T) {
	got := mustParse(t, record("a.R", "next ['null','R'],'default':null", "other "+record("b.R", "n 'int','aliases':['m']"),
		"e {'type':'array','items':{'type':'enum','name':'E','symbols':['A','B']}}", "again 'b.R'")).Fields()
	want := []format.Field{
		{Path: "R.next", Type: `["null","R"] = null`}, {Path: "R.other", Type: `"b.R"`}, {Path: "b.R.n", Type: `"int" (also m)`},
		{Path: "R.e", Type: `{"type":"array","items":"E"}`}, {Path: "E", Type: "enum [A, B]"}, {Path: "R.again", Type: `"b.R"`},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func TestLibraryReadsWhatItWouldRefuse(t *testing.T) {
	s := mustParse(t, "/* a comment */"+record("db-1.R", "a {'type':'bytes','logicalType':'decimal'},'aliases':['a']",
		"b {'type':'enum','name':'E','symbols':['A']},'default':'B'", "c 'S'"), record("S", "n 'long'"))
	lib, err := Library(s)
	if err != nil {
		t.Fatal(err)
	}
	var got any
	want := map[string]any{"a": []byte{7}, "b": "A", "c": map[string]any{"n": int64(-1)}}
	if _, err := lib.Decode([]byte{2, 7, 0, 1}, &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	if again, _ := Library(s); again != lib {
		t.Error("the library's schema is built twice")
	}
	if IsRawBytes(s) || !IsRawBytes(mustParse(t, "'bytes'")) {
		t.Error("IsRawBytes is wrong")
	}
}

// chain returns records that each contain the next, and are used before they are defined.
func chain(length int) string {
	var records []string
	for i := range length {
		records = append(records, record(fmt.Sprint("C", i), fmt.Sprintf("next ['null','C%d']", (i+1)%length)))
	}
	return "[" + strings.Join(records, ",") + "]"
}

func TestSchemasThatGrowAreRefused(t *testing.T) {
	ambiguous := record("A", "n ['null','A',"+record("B", "n ['null','A','B']")+"]")
	for _, test := range [][2]string{
		{chain(100), "nests deeper than 200 levels if each type is defined at its first use"},
		{chain(typeDepthMax/2 + 1), "nest deeper than 10000 levels"},
		{record("R", "a "+ambiguous+",'default':"+strings.Repeat("{'n':", 60)+"1"+strings.Repeat("}", 60)), "too complex to check"},
	} {
		if _, err := Parse(sourceOf(test[0])); err == nil || !strings.Contains(err.Error(), test[1]) {
			t.Errorf("got %v, want %s", err, test[1])
		}
	}
}

func TestParsingIsLinearInTheReferences(t *testing.T) {
	allocated := func(count int) uint64 {
		imports := []string{record("T0")}
		for i := 1; i < count; i++ {
			imports = append(imports, record(fmt.Sprint("T", i), fmt.Sprintf("a 'T%d'", i-1), fmt.Sprintf("b 'T%d'", i-1)))
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		s := mustParse(t, record("R", fmt.Sprintf("a 'T%d'", count-1)), imports...)
		s.LookupKey()
		s.Fields()
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	if few, many := allocated(format.ImportsMax/10), allocated(format.ImportsMax); many > 20*few {
		t.Errorf("ten times the references allocate %d bytes instead of %d", many, few)
	}
}

// FuzzParse checks that each printed form of a schema stands for the same schema.
func FuzzParse(f *testing.F) {
	for _, test := range slices.Concat(printedTexts, invalidTexts) {
		f.Add(quotes(test[0]), false)
	}
	f.Add(quotes(everyType), true)
	imports := sourceOf("", record("x.Imported", "e {'type':'enum','name':'Inner','symbols':['A']}")).Imports
	f.Add(quotes(record("x.R", "a 'Inner'", "b 'Imported'")), false)
	f.Fuzz(func(t *testing.T, text string, stored bool) {
		s, err := Parse(format.Source{Text: text, Imports: imports, Stored: stored})
		if err != nil {
			return
		}
		s.Fields()
		for _, printed := range []string{s.Text(), s.Normalized()} {
			again, err := Parse(format.Source{Text: printed, Imports: imports, Stored: stored})
			if err != nil || again.Text() != printed || again.LookupKey() != s.LookupKey() {
				t.Fatalf("%s does not stay the same: %v", printed, err)
			}
			problems, err := again.Compare(s, format.Comparison{Budget: format.NewBudget(format.CheckSteps)})
			if err != nil || slices.ContainsFunc(problems, func(p format.Problem) bool { return p.Kind != "AMBIGUOUS_FIELD_ALIAS" }) {
				t.Fatalf("%s cannot read its source: %v, %v", printed, problems, err)
			}
		}
	})
}
