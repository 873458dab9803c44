package protobuf

import (
	"encoding/base64"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

const (
	p2 = `syntax = "proto2"; `
	p3 = `syntax = "proto3"; `
)

var samples = []string{"shop", "legacy", "edition"}

func readTestdata(t testing.TB, name string) string {
	t.Helper()
	b, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func mustParse(t testing.TB, text string, imports ...format.Import) format.Schema {
	t.Helper()
	s, err := Parse(format.Source{Text: text, Imports: imports})
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return s
}

func mustFind(t testing.TB, s format.Schema, name string) format.Message {
	t.Helper()
	indexes, err := s.FindMessage(name)
	if err != nil {
		t.Fatal(err)
	}
	m, err := s.Message(indexes)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// compile returns the descriptor that a compiler makes of a text.
func compile(t testing.TB, text string) protoreflect.FileDescriptor {
	t.Helper()
	texts := protocompile.SourceAccessorFromMap(map[string]string{"some/name.proto": text})
	c := protocompile.Compiler{Resolver: protocompile.WithStandardImports(&protocompile.SourceResolver{Accessor: texts})}
	files, err := c.Compile(t.Context(), "some/name.proto")
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return files[0]
}

func encode(t testing.TB, d *descriptorpb.FileDescriptorProto) string {
	t.Helper()
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	return base64.StdEncoding.EncodeToString(b)
}

// loadSerialized does what a client does with the serialized form.
func loadSerialized(t testing.TB, s format.Schema) protoreflect.FileDescriptor {
	t.Helper()
	text, err := s.Render("serialized")
	if err != nil {
		t.Fatal(err)
	}
	b, _ := decodeBase64(text)
	var d descriptorpb.FileDescriptorProto
	if err := proto.Unmarshal(b, &d); err != nil {
		t.Fatal(err)
	}
	f, err := protodesc.NewFile(&d, protoregistry.GlobalFiles)
	if err != nil {
		t.Fatalf("%v in the descriptor of\n%s", err, s.Text())
	}
	return f
}

// TestPrinting fixes the texts, on which ids and GUIDs depend.
func TestPrinting(t *testing.T) {
	for _, name := range samples {
		text := readTestdata(t, name+".proto")
		for _, text := range []string{text, strings.ReplaceAll(text, "\n", "\r\n")} {
			s := mustParse(t, text)
			got := s.Text() + "-- normalized --\n" + s.Normalized()
			if want := readTestdata(t, name+".printed"); got != want {
				t.Errorf("%s is printed as\n%s\nwant\n%s", name, got, want)
			}
		}
		s := mustParse(t, text)
		compile(t, s.Text())
		compile(t, s.Normalized())
	}
}

func TestDescriptorsAreFoundByTheirText(t *testing.T) {
	for _, name := range samples {
		text := readTestdata(t, name+".proto")
		s := mustParse(t, text)
		serialized, _ := s.Render("serialized")
		loadSerialized(t, s)
		compiled := protodesc.ToFileDescriptorProto(compile(t, text))
		for form, other := range map[string]string{"compiled": encode(t, compiled), "serialized": serialized,
			"printed descriptor": mustParse(t, encode(t, compiled)).Text(), "normalized": s.Normalized()} {
			if got := mustParse(t, other).LookupKey(); got != s.LookupKey() {
				t.Errorf("%s, %s, has the key\n%s\nwant\n%s", name, form, got, s.LookupKey())
			}
		}
	}
}

func TestEntriesArePrintedAsMapsUnlessThatShiftsIndexes(t *testing.T) {
	const entry = `repeated AEntry a = 1; message AEntry { option map_entry = true; string key = 1; int32 value = 2; } `
	if got, want := mustParse(t, p3+"message M {"+entry+"}").Text(), mustParse(t, p3+"message M { map<string, int32> a = 1; }").Text(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := mustParse(t, p3+"message M {"+entry+"message Inner {} }").Text(); !strings.Contains(got, "map_entry") {
		t.Errorf("Inner is no longer the second message:\n%s", got)
	}
}

func TestLookupKey(t *testing.T) {
	for _, c := range []struct {
		a, b  string
		equal bool
	}{
		{p3 + `message M { int32 a_b = 1; }`, p3 + `message M { int32 a_b = 1 [json_name = "aB"]; }`, true},
		{p3 + `message M { int32 a_b = 1; }`, p3 + `message M { int32 a_b = 1 [json_name = "ab"]; }`, false},
		{p3 + `message M { optional int32 a = 1; }`, p3 + `message M { oneof _a { int32 a = 1; } }`, true},
		{p3 + `message M { optional int32 a = 1; }`, p3 + `message M { int32 a = 1; }`, false},
		{p2 + `message M {}`, `message M {}`, true},
		{p3 + `message M {} message N {}`, p3 + `message N {} message M {}`, false},
		{p3 + `message M {}`, p3 + `option go_package = "m"; message M {}`, false},
		{p3 + `option (x).a = 1; option (x).b = 2;`, p3 + `option (x) = {b: 2 a: [1]};`, true},
		{p3 + `message M { map<string, M> m = 1; }`,
			p3 + `message M { repeated mEntry m = 1; message mEntry { option map_entry = true; string key = 1; M value = 2; } }`, true},
	} {
		if got := mustParse(t, c.a).LookupKey() == mustParse(t, c.b).LookupKey(); got != c.equal {
			t.Errorf("the keys of %s and %s: equal is %t", c.a, c.b, got)
		}
	}
}

// TestTolerated has schemas that a compiler refuses. Their records remain readable.
func TestTolerated(t *testing.T) {
	const entry = `message E { option map_entry = true; string key = 1; int32 value = 2; }`
	for _, c := range []struct {
		text                 string
		onlyStored, unloaded bool
	}{
		{text: p3 + `message M { int32 a = 1 [(nowhere.rule) = {x: [1, 2]}, colour = RED, deprecated = 7]; }`},
		{text: p3 + `import "missing.proto"; message M { int32 a = 1; }`},
		{text: p3 + `message M { int32 a = 1 [(confluent.field_meta).doc = "d"]; }`},
		{text: p3 + `message M { int32 a = 1; repeated E e = 2; ` + entry + `}`},
		{text: p3 + `message M { int32 a = 1; repeated E e = 2; E f = 3; } ` + entry},
		{text: p3 + `message M { int32 a = 1; A x = 2; B y = 3; } enum A { NONE = 0; } enum B { NONE = 0; }`, unloaded: true},
		{text: p3 + `message M { int32 a = 1; string b = 1; }`, onlyStored: true},
		{text: p3 + `message M { int32 a = 1; E e = 2; } enum E { ONE = 1; UNO = 1; }`, onlyStored: true, unloaded: true},
		{text: p3 + `message M { reserved 1; oneof a { int32 a = 1; } }`, onlyStored: true, unloaded: true},
	} {
		if _, err := Parse(format.Source{Text: c.text}); (err != nil) != c.onlyStored {
			t.Errorf("%s, as a new schema: %v", c.text, err)
		}
		s, err := Parse(format.Source{Text: c.text, Stored: true})
		if err != nil {
			t.Fatalf("%s: %v", c.text, err)
		}
		if got, err := mustFind(t, s, "M").AppendJSON(nil, []byte{8, 5}); string(got) != `{"a":5}` {
			t.Errorf("%s: got %s, %v", c.text, got, err)
		}
		if !c.unloaded {
			loadSerialized(t, s)
		}
	}
}

func TestRefused(t *testing.T) {
	deep := &descriptorpb.DescriptorProto{Name: new("M")}
	for range 500 {
		deep = &descriptorpb.DescriptorProto{Name: new("M"), NestedType: []*descriptorpb.DescriptorProto{deep}}
	}
	descriptor := func(m *descriptorpb.DescriptorProto) string {
		return encode(t, &descriptorpb.FileDescriptorProto{MessageType: []*descriptorpb.DescriptorProto{m}})
	}
	withField := func(f *descriptorpb.FieldDescriptorProto) string {
		f.Name = new("a")
		f.Number = new(int32(1))
		return descriptor(&descriptorpb.DescriptorProto{Name: new("M"), Field: []*descriptorpb.FieldDescriptorProto{f}})
	}
	imports := []format.Import{
		{Name: "inner.proto", Text: p3 + `message Inner {}`}, {Name: "outer.proto", Text: p3 + `import "inner.proto";`},
		{Name: "a.proto", Text: `import "b.proto";`}, {Name: "b.proto", Text: `import "a.proto";`}, {Name: "bad.proto", Text: "\n}"}}
	for _, c := range [][2]string{
		{"message M {\r\n  optional int32 a = ;\r\n}", "line 2, column 22: syntax error"},
		{p3 + "\nmessage M {\n  Nothing a = 1;\n}", "line 3, column 11: the type Nothing is unknown"},
		{p3 + `message M { int32 a = 1; oneof o { int32 b = 1; } }`, "a and b of M both have the number 1"},
		{p3 + `message M { int32 a = 1; int32 a = 2; }`, "M.a is declared twice"},
		{p3 + `message M {} enum M { A = 0; }`, "M is declared twice"},
		{p3 + `message M { int32 a; }`, "has no number"},
		{p3 + `message M { int32 a = 0; }`, "numbers go from 1"},
		{p3 + `message M { int32 a = 19000; }`, "Protobuf reserves"},
		{p3 + `message M { int32 a = 99999999999; }`, "32 bits"},
		{p3 + `message M { reserved 2 to max; int32 a = 7; }`, "which is reserved"},
		{p3 + `message M { reserved 2 to 9, 9; }`, "in two ranges"},
		{p3 + `message M { required int32 a = 1; }`, "only proto2"},
		{p3 + `message M { int32 a = 1 [default = 1]; }`, "cannot have a default"},
		{p3 + `message M { repeated string a = 1 [packed = true]; }`, "only repeated numbers"},
		{p3 + `enum E { A = 1; }`, "must have the number 0"},
		{p3 + `enum E { A = 0; B = 0; }`, "allow_alias"},
		{`message M { int32 a = 1; }`, `begin the file with syntax = "proto3"`},
		{`message M { optional uint32 a = 1 [default = -1]; }`, "is no uint32"},
		{`message M {} extend M { optional int32 a = 1; }`, "no extension range"},
		{`syntax = "proto4";`, "must be"},
		{`edition = "2024";`, "only \"2023\""},
		{p3 + `import "/etc/passwd"; message M { X x = 1; }`, `no reference has the name of the import "/etc/passwd"`},
		{p3 + `import "outer.proto"; message M { Inner x = 1; }`, `is in "inner.proto": import that file`},
		{p3 + `import "inner.proto"; message Inner {}`, `also declared in "inner.proto"`},
		{`import "a.proto";`, "lead back"},
		{`import "bad.proto";`, `in the import "bad.proto": line 2, column 1`},
		{strings.Repeat("message M {", 40) + strings.Repeat("}", 40), "messages nest deeper"},
		{"option (a) = " + strings.Repeat("{a:", 100000), "brackets nest deeper"},
		{"option (a)" + strings.Repeat(".b", 1000) + " = 1;", "option nests deeper"},
		{"message " + strings.Repeat("M", 1000) + " { message " + strings.Repeat("N", 1000) + " {} }", "longer than"},
		{"aGVsbG8gd29ybGQ=", "neither a .proto file nor"},
		{descriptor(deep), "neither a .proto file nor"},
		{descriptor(&descriptorpb.DescriptorProto{Name: new("M {} message N")}), "invalid name"},
		{withField(&descriptorpb.FieldDescriptorProto{TypeName: new("M"), OneofIndex: new(int32(3))}), "lacks the oneof"},
		{withField(&descriptorpb.FieldDescriptorProto{TypeName: new(".X")}), "the type .X is unknown"},
	} {
		if _, err := Parse(format.Source{Text: c[0], Imports: imports}); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%.100s: got %v, want %s", c[0], err, c[1])
		}
	}
}

// TestLayersOfPublicImports has 2^60 paths to one type.
func TestLayersOfPublicImports(t *testing.T) {
	base := encode(t, protodesc.ToFileDescriptorProto(compile(t, p3+`package base; message T { int32 n = 1; }`)))
	imports := []format.Import{{Name: "a0", Text: base}, {Name: "b0", Text: p3}}
	for i := range 60 {
		text := fmt.Sprintf(`import public "b%d"; import public "a%[1]d";`, i)
		imports = append(imports, format.Import{Name: fmt.Sprint("a", i+1), Text: text}, format.Import{Name: fmt.Sprint("b", i+1), Text: text})
	}
	s := mustParse(t, p3+`import "a60"; message M { base.T t = 1; }`, imports...)
	if got, err := mustFind(t, s, "M").AppendJSON(nil, []byte{10, 2, 8, 1}); string(got) != `{"t":{"n":1}}` {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestBuiltInFiles(t *testing.T) {
	text := p3
	for path := range builtInTexts() {
		text += "import " + quote(path) + ";"
	}
	s := mustParse(t, text+`message M { google.type.Money m = 1; confluent.type.Decimal d = 2; google.protobuf.Value v = 3; }`)
	const want = `{"m":{"units":"3"},"d":{"scale":2},"v":[null,{"k":1.5}]}`
	if got := roundTrip(t, mustFind(t, s, "M"), want); got != want {
		t.Errorf("got %s", got)
	}
	if !IsBuiltIn("google/protobuf/timestamp.proto") || IsBuiltIn("google/api/http.proto") {
		t.Error("IsBuiltIn is wrong")
	}
}

func TestConfluentOptions(t *testing.T) {
	s := mustParse(t, p2+`import "confluent/meta.proto"; option (mine) = 1;
		message M { optional int32 a = 1 [(confluent.field_meta).tags = "PII"]; extensions 2; } extend M { optional int32 b = 2; }`)
	serialized, _ := s.Render("serialized")
	if got := mustParse(t, serialized).Text(); !strings.Contains(got, "(confluent.field_meta) = {\n    tags: [\n      \"PII\"") {
		t.Errorf("the descriptor is printed as\n%s", got)
	}
	got, _ := s.Render("ignore_extensions")
	if !strings.HasSuffix(got, "proto\";\n\nmessage M {\n  optional int32 a = 1 [(confluent.field_meta).tags = \"PII\"];\n}\n") {
		t.Errorf("without extensions it is\n%s", got)
	}
}

func TestMessageIndexes(t *testing.T) {
	const text = p3 + `package p; message A {} message B { map<int32, int32> m = 1; message X { int32 x = 1; } message Y { int32 y = 2; } }`
	asText, asDescriptor := mustParse(t, text), mustParse(t, encode(t, protodesc.ToFileDescriptorProto(compile(t, text))))
	x, y := []byte{8, 1}, []byte{16, 1}
	for _, s := range []format.Schema{asText, asDescriptor} {
		for _, c := range []struct {
			indexes []int
			payload []byte
			want    string
		}{
			{nil, nil, `{}`},
			{[]int{1, 0}, x, `{"x":1}`}, {[]int{1, 1}, y, `{"y":1}`}, // without the entry
			{[]int{1, 1}, x, `{"x":1}`}, {[]int{1, 2}, y, `{"y":1}`}, // with it
		} {
			m, err := s.Message(c.indexes)
			if err != nil {
				t.Fatal(c.indexes, err)
			}
			if got, err := m.AppendJSON(nil, c.payload); string(got) != c.want || m.Validate(c.payload) != nil {
				t.Errorf("%v: got %s, %v, want %s", c.indexes, got, err, c.want)
			}
		}
		for _, indexes := range [][]int{{2}, {-1}, {0, 0}, {1, 3}, {1, 1, 0}} {
			if m, err := s.Message(indexes); err == nil {
				t.Errorf("%v is %s", indexes, m.Name())
			}
		}
		for _, name := range []string{"p.B.Y", ".p.B.Y", "B.Y", "Y"} {
			indexes, err := s.FindMessage(name)
			if err != nil || mustFind(t, s, name).Name() != "p.B.Y" ||
				loadSerialized(t, s).Messages().Get(indexes[0]).Messages().Get(indexes[1]).Name() != "Y" {
				t.Errorf("%s has the indexes %v, %v", name, indexes, err)
			}
		}
	}
	if _, err := mustParse(t, p3+`message A { message X {} } message B { message X {} }`).FindMessage("X"); err == nil {
		t.Error("an ambiguous name is found")
	}
	if _, err := mustParse(t, p3+`enum E { A = 0; }`).Message(nil); err == nil {
		t.Error("a schema without messages has one")
	}
}

func TestFields(t *testing.T) {
	s := mustParse(t, `package p; import "n"; import "google/type/date.proto";
		message M { optional int32 a = 1 [default = 3]; map<string, q.N> m = 2; oneof o { google.type.Date d = 3; } enum E { A = 4; } }`,
		format.Import{Name: "n", Text: p3 + `package q; message N { repeated N next = 1; } message Unused { int32 u = 1; }`})
	want := []format.Field{{Path: "M.a", Type: "optional int32 = 1 [default = 3]"}, {Path: "M.m", Type: "map<string, q.N> = 2"},
		{Path: "M.d", Type: "google.type.Date = 3 in oneof o"}, {Path: "q.N.next", Type: "repeated q.N = 1"},
		{Path: "M.E.A", Type: "enum value = 4"}}
	if got := s.Fields(); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

// FuzzParse checks that printed schemas are parsed to themselves, and that no method panics.
func FuzzParse(f *testing.F) {
	for _, name := range samples {
		text := readTestdata(f, name+".proto")
		serialized, _ := mustParse(f, text).Render("serialized")
		descriptor, _ := decodeBase64(serialized)
		f.Add([]byte(text), false)
		f.Add(descriptor, true)
	}
	f.Add([]byte(p3+`option (a).b = { c: [1, -2.0], [d.e] <f: "\x00"> }; message M { int32 a = 1; int32 b = 1; }`), true)
	f.Add([]byte(`message M { oneof o { group G = 1 {} } repeated E e = 2;
		message E { option map_entry = true; optional bool key = 1; optional M value = 2; } }`), false)
	f.Fuzz(func(t *testing.T, b []byte, stored bool) {
		for _, text := range []string{string(b), base64.StdEncoding.EncodeToString(b)} {
			s, err := Parse(format.Source{Text: text, Stored: stored})
			if err != nil {
				continue
			}
			again, err := Parse(format.Source{Text: s.Text(), Stored: stored})
			if err != nil || again.Text() != s.Text() || again.LookupKey() != s.LookupKey() {
				t.Fatalf("the text changes when it is parsed again (%v):\n%s", err, s.Text())
			}
			again, err = Parse(format.Source{Text: s.Normalized(), Stored: stored})
			if err != nil || again.Text() != s.Normalized() || again.Normalized() != s.Normalized() || again.LookupKey() != s.LookupKey() {
				t.Fatalf("the normalized text changes when it is parsed again (%v):\n%s", err, s.Normalized())
			}
			if problems, err := again.Compare(s, format.Comparison{}); err != nil || len(problems) > 0 && !stored {
				t.Fatalf("the schema differs from its normalized form: %v, %v", problems, err)
			}
			if _, err := s.Render("serialized"); err != nil {
				t.Fatal(err)
			}
			s.Fields()
			if m, err := s.Message(nil); err == nil {
				m.AppendJSON(nil, nil)
			}
		}
	})
}
