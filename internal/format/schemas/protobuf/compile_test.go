package protobuf

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	linked "github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/tests/long"
)

var rulesImport = format.Import{Name: "rules.proto", Text: rulesFile}

func compileWithRules(t *testing.T, text string) linked.Files {
	t.Helper()
	texts := protocompile.SourceAccessorFromMap(map[string]string{"default": text, rulesImport.Name: rulesFile})
	c := protocompile.Compiler{Resolver: protocompile.WithStandardImports(&protocompile.SourceResolver{Accessor: texts})}
	files, err := c.Compile(t.Context(), "default", rulesImport.Name)
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return files
}

func sortByName[T interface{ GetName() string }](items []T) {
	slices.SortFunc(items, func(a, b T) int { return cmp.Compare(a.GetName(), b.GetName()) })
}

func sortRanges[T interface{ GetStart() int32 }](items []T) {
	slices.SortFunc(items, func(a, b T) int { return cmp.Compare(a.GetStart(), b.GetStart()) })
}

// sortDeclarations removes the orders that printing changes.
func sortDeclarations(m *descriptorpb.DescriptorProto) {
	oneofs := slices.Clone(m.OneofDecl)
	sortByName(m.OneofDecl)
	for _, f := range m.Field {
		if f.OneofIndex != nil {
			f.OneofIndex = new(int32(slices.Index(m.OneofDecl, oneofs[*f.OneofIndex])))
		}
	}
	sortByName(m.Field)
	sortByName(m.Extension)
	sortByName(m.NestedType)
	sortRanges(m.ReservedRange)
	sortRanges(m.ExtensionRange)
	slices.Sort(m.ReservedName)
	for _, e := range m.EnumType {
		sortByName(e.Value)
		sortRanges(e.ReservedRange)
	}
	for _, inner := range m.NestedType {
		sortDeclarations(inner)
	}
}

// meaningOf returns a descriptor in base64 as text, with its options and without its orders.
func meaningOf(t *testing.T, encoded string, types linked.Resolver) string {
	t.Helper()
	var d descriptorpb.FileDescriptorProto
	b, _ := decodeBase64(encoded)
	if err := (proto.UnmarshalOptions{Resolver: types}).Unmarshal(b, &d); err != nil {
		t.Fatal(err)
	}
	for _, i := range d.PublicDependency {
		d.Dependency[i] += " public"
	}
	for _, service := range d.Service {
		if m := service.Method[0]; proto.Size(m.Options) == 0 { // empty braces give empty options
			m.Options = nil
		}
	}
	d.PublicDependency = nil
	slices.Sort(d.Dependency)
	sortDeclarations(&descriptorpb.DescriptorProto{NestedType: d.MessageType, EnumType: d.EnumType, Extension: d.Extension})
	return prototext.MarshalOptions{Multiline: true, Resolver: types, EmitUnknown: true}.Format(&d)
}

func mustRender(t *testing.T, s format.Schema, style string) string {
	t.Helper()
	text, err := s.Render(style)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func mustParseStored(t *testing.T, text string) format.Schema {
	t.Helper()
	s, err := Parse(format.Source{Text: text, Imports: []format.Import{rulesImport}, Stored: true})
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return s
}

func TestGeneratedFilesComeBackWithTheirMeaning(t *testing.T) {
	// protocompile seeks a name in brackets from the file's package, and protoc does not.
	relative := regexp.MustCompile(`\[(postcode|more)\]`)
	for seed := range long.Rounds[uint64](t, 40, 4) {
		text := generateFile(seed)
		files := compileWithRules(t, text)
		descriptor := encode(t, protodesc.ToFileDescriptorProto(files[0]))
		want := meaningOf(t, descriptor, files.AsResolver())
		for _, sent := range []string{text, descriptor} {
			s := mustParse(t, sent, rulesImport)
			for _, storedText := range []string{s.Text(), s.Normalized()} {
				stored := mustParseStored(t, storedText)
				returned := mustRender(t, stored, "")
				compiled := encode(t, protodesc.ToFileDescriptorProto(compileWithRules(t, returned)[0]))
				for form, encoded := range map[string]string{"compiled": compiled, "serialized": mustRender(t, stored, "serialized")} {
					if got := meaningOf(t, encoded, files.AsResolver()); got != want {
						t.Errorf("seed %d, %s: %s", seed, form, firstDifference(got, want))
					}
				}
				compileWithRules(t, mustRender(t, stored, "ignore_extensions"))
				again := mustParse(t, returned, rulesImport)
				switch {
				case files[0].Package() != "" && relative.MatchString(returned):
					t.Fatalf("seed %d has a name that protoc does not find:\n%s", seed, returned)
				case returned != storedText && !MayNeedRewriting(storedText):
					t.Fatalf("seed %d would be returned as it is stored:\n%s", seed, storedText)
				case mustRender(t, again, "") != returned:
					t.Fatalf("seed %d changes when it is registered again: %s", seed, firstDifference(mustRender(t, again, ""), returned))
				case again.LookupKey() != s.LookupKey():
					t.Fatalf("seed %d is not found by what is returned: %s", seed, firstDifference(again.LookupKey(), s.LookupKey()))
				}
			}
		}
	}
}

func firstDifference(got, want string) string {
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	i = max(i-200, 0)
	return "got\n" + got[i:min(i+400, len(got))] + "\nwant\n" + want[i:min(i+400, len(want))]
}

func TestStoredSpellingsAreRewrittenForProtoc(t *testing.T) {
	const head = p2 + `package shop; import "rules.proto"; extend .rules.Text { optional bool postcode = 100; } `
	const entry = `message E { option map_entry = true; optional string key = 1; optional int32 value = 2; } `
	for stored, want := range map[string]string{
		`message M { repeated E e = 1; ` + entry + `message Line {} }`: "map<string, int32> e = 1;\n\n  message Line",
		`message M { optional E e = 1; } ` + entry:                     "message E {\n  optional string key",
		`option (rules.file) = {text: {[postcode]: true}};`:            "[shop.postcode]: true",
		`option (rules.file) = {text: {[strict]: true}};`:              "[strict]: true",
		`option (rules.file).text.(postcode) = true;`:                  "option (rules.file).text.(postcode) = true",
		`option (rules.file) = {}; message rules {}`:                   "option (.rules.file)",
		`option (confluent.file_meta).doc = "d";`:                      `import "confluent/meta.proto";`,
		`enum K { A = -1; Z = 0; } message M { map<int32, K> m = 1; }`: "Z = 0;\n  A = -1;",
		`enum K { A = -1; Z = 0; }`:                                    "A = -1;\n  Z = 0;",
	} {
		s := mustParseStored(t, head+stored)
		if got := mustRender(t, s, ""); !strings.Contains(got, want) || mustParseStored(t, got).LookupKey() != s.LookupKey() {
			t.Errorf("%s lacks %q, or is not found by\n%s", stored, want, got)
		}
	}
}

func TestIndexesOfTheSerializedFormAreAdopted(t *testing.T) {
	const text = p3 + `message M { map<int32, int32> m = 1; message X { int32 a = 1; } message Y { int32 b = 1; } }`
	stored := mustParse(t, encode(t, protodesc.ToFileDescriptorProto(compile(t, text))))
	returned := mustParse(t, mustRender(t, stored, ""))
	if !HidesIndexes(returned) || HidesIndexes(mustParse(t, p3+`message M { map<int32, int32> m = 1; }`)) {
		t.Error("HidesIndexes is wrong")
	}
	AdoptIndexes(returned, mustRender(t, stored, "serialized"))
	indexes, _ := returned.FindMessage("X")
	if m, err := returned.Message([]int{0, 1}); err != nil || m.Name() != "M.X" || !slices.Equal(indexes, []int{0, 1}) {
		t.Errorf("X has the indexes %v: %v", indexes, err)
	}
}
