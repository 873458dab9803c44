package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	methodsMax           = 160
	commandLinesMax      = 21_000
	architectureBytesMax = 25_000
	// A type with fewer than partMethods is a part of those that embed it, such as their options.
	partMethods = 10
)

// oversized has the types above methodsMax, with their exact counts. They may only shrink.
var oversized = map[string]int{
	"actors/partition.Partition": 165,
}

// TestNoTypeHasManyJobs counts the methods of each type, with those of its wrappers.
func TestNoTypeHasManyJobs(t *testing.T) {
	all := typeSizes{}
	eachGoFile(t, all.add)
	for name, limit := range oversized {
		if count := all.methods(name, nil); count < limit {
			t.Errorf("%s has shrunk to %d methods: lower or remove its entry in oversized", name, count)
		}
	}
	for name, size := range all {
		if size.declared < partMethods {
			continue
		}
		if count, limit := all.methods(name, nil), max(methodsMax, oversized[name]); count > limit {
			t.Errorf("%s and its wrappers %v have %d methods, more than %d: give a job to a type that owns its state",
				name, size.wrappers, count, limit)
		}
	}
	if len(all) == 0 {
		t.Fatal("no methods found")
	}
}

func TestWrappersCount(t *testing.T) {
	for wrapper, want := range map[string]int{
		"type w struct{ *Whole }":                      2,
		"type w struct{ *Whole; more int }":            2,
		"type w struct{ whole *Whole }":                2,
		"type w struct{ *Whole[int] }":                 2,
		"type w Whole":                                 2,
		"type v struct{ *Whole }; type w struct{ *v }": 2,
		"type w struct{ *w; *Whole }":                  2,
		"type w struct{ Whole; more int }":             1,
	} {
		source := "package p; func (*Whole) a() {}; func (w) b() {}; " + wrapper
		file, err := parser.ParseFile(token.NewFileSet(), "p.go", source, 0)
		if err != nil {
			t.Fatal(err)
		}
		all := typeSizes{}
		all.add("p", file, nil)
		if got := all.methods("p.Whole", nil); got != want {
			t.Errorf("%s: %d methods, want %d", wrapper, got, want)
		}
	}
}

// typeSizes are by folder and name.
type typeSizes map[string]*typeSize

type typeSize struct {
	declared int
	// wrappers embed a pointer to the type, have it as their only field, or are defined as it.
	wrappers []string
}

func (all typeSizes) add(folder string, file *ast.File, _ *token.FileSet) {
	sizeOf := func(e ast.Expr) *typeSize {
		name, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(e), "*"), "[")
		name = folder + "." + name
		if all[name] == nil {
			all[name] = &typeSize{}
		}
		return all[name]
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv != nil {
				sizeOf(n.Recv.List[0].Type).declared++
			}
			return false
		case *ast.TypeSpec:
			for _, e := range wrappedBy(n) {
				size := sizeOf(e)
				size.wrappers = append(size.wrappers, folder+"."+n.Name.Name)
			}
		}
		return true
	})
}

func wrappedBy(spec *ast.TypeSpec) (wrapped []ast.Expr) {
	s, ok := spec.Type.(*ast.StructType)
	if !ok {
		return []ast.Expr{spec.Type}
	}
	for _, field := range s.Fields.List {
		_, isPointer := field.Type.(*ast.StarExpr)
		if (isPointer && len(field.Names) == 0) || s.Fields.NumFields() == 1 {
			wrapped = append(wrapped, field.Type)
		}
	}
	return wrapped
}

// methods counts those of a type and of its wrappers. within has the types that are being counted.
func (all typeSizes) methods(name string, within []string) int {
	size := all[name]
	if size == nil || slices.Contains(within, name) {
		return 0
	}
	count := size.declared
	for _, wrapper := range size.wrappers {
		count += all.methods(wrapper, append(within, name))
	}
	return count
}

func TestCommandsStaySmall(t *testing.T) {
	lines := 0
	eachGoFile(t, func(folder string, file *ast.File, files *token.FileSet) {
		if strings.HasPrefix(folder, "cmd/") {
			lines += files.File(file.Pos()).LineCount()
		}
	})
	if lines == 0 || lines > commandLinesMax {
		t.Errorf("cmd has %d lines, want up to %d: it has flags and printing, and the work belongs in apps", lines, commandLinesMax)
	}
}

// namedPath matches a folder or file of the tree in a page, from its root.
var namedPath = regexp.MustCompile("`((?:actors|apps|cmd|docs|internal|node|persistence|sdk|sim|tests|transport)/[a-z0-9_/*]+(?:\\.go|\\.md)?)`")

// TestArchitectureIsShortAndCurrent checks its size, and the paths in it and in the design pages.
func TestArchitectureIsShortAndCurrent(t *testing.T) {
	enterRoot(t)
	pages, err := filepath.Glob("docs/design/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("no design pages: %v", err)
	}
	for _, name := range append(pages, "ARCHITECTURE.md") {
		page, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		// The protocol's page is a catalog of statements, which nobody reads from start to end.
		if len(page) > architectureBytesMax && filepath.Base(name) != "protocol.md" {
			t.Errorf("%s has %d bytes, more than %d: give a subsystem a page of its own in docs/design", name, len(page), architectureBytesMax)
		}
		for _, match := range namedPath.FindAllStringSubmatch(string(page), -1) {
			if found, _ := filepath.Glob(strings.TrimSuffix(match[1], "/")); len(found) == 0 {
				t.Errorf("%s names %s, which does not exist", name, match[1])
			}
		}
	}
}
