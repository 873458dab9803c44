package sdk_test

import (
	"bytes"
	"go/ast"
	"go/doc"
	"go/format"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// examples returns the example functions by their names without "Example", and their
// code as a reader of the page gets it.
func examples(t *testing.T) map[string]string {
	t.Helper()
	names, err := filepath.Glob("example*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for _, name := range names {
		addExamples(t, name, all)
	}
	return all
}

func addExamples(t *testing.T, name string, all map[string]string) {
	t.Helper()
	source, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, source, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range file.Decls {
		f, ok := d.(*ast.FuncDecl)
		if !ok || !strings.HasPrefix(f.Name.Name, "Example") {
			continue
		}
		body := source[files.Position(f.Body.Lbrace).Offset+1 : files.Position(f.Body.Rbrace).Offset]
		code, _, _ := bytes.Cut(body, []byte("\n\t// Output:"))
		formatted, err := format.Source(bytes.TrimSpace(code))
		if err != nil {
			t.Fatal(err)
		}
		all[strings.TrimPrefix(f.Name.Name, "Example")] = string(formatted)
	}
}

var goBlock = regexp.MustCompile("(?s)```go\n(.*?)```")

// TestDocs checks that the code in the manual is that of the examples, which the tests run.
func TestDocs(t *testing.T) {
	checkCodeOf(t, "docs/develop/sdk.md")
	checkCodeOf(t, "docs/develop/sdk-reference.md")
}

func checkCodeOf(t *testing.T, name string) {
	page, err := os.ReadFile("../" + name)
	if err != nil {
		t.Fatal(err)
	}
	known := map[string]bool{}
	for _, code := range examples(t) {
		known[strings.TrimSpace(code)] = true
	}
	blocks := goBlock.FindAllSubmatch(page, -1)
	for _, b := range blocks {
		if !known[strings.TrimSpace(string(b[1]))] {
			t.Errorf("%s has code that no example has:\n%s", name, b[1])
		}
	}
	if len(blocks) == 0 {
		t.Errorf("%s has no code", name)
	}
}

var bashBlock = regexp.MustCompile("(?s)```bash\n(.*?)```")

// TestFirstCommands runs those of docs/develop/sdk.md in this checkout, without a network.
func TestFirstCommands(t *testing.T) {
	page, err := os.ReadFile("../docs/develop/sdk.md")
	if err != nil {
		t.Fatal(err)
	}
	checkout, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	commands := strings.ReplaceAll(string(bashBlock.FindSubmatch(page)[1]), "../", dir+"/")
	shell := exec.Command("bash", "-ec", commands+"go list -deps "+module+"sdk")
	shell.Dir = checkout
	shell.Env = append(os.Environ(), "GOPROXY=off", "GOSUMDB=off")
	if out, err := shell.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

// TestExamplesAreComplete checks that every exported function, type and method has an example.
func TestExamplesAreComplete(t *testing.T) {
	files := token.NewFileSet()
	names, err := os.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	var parsed []*ast.File
	for _, n := range names {
		if !strings.HasSuffix(n.Name(), ".go") || strings.HasSuffix(n.Name(), "_test.go") {
			continue
		}
		file, err := parser.ParseFile(files, n.Name(), nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		parsed = append(parsed, file)
	}
	api, err := doc.NewFromFiles(files, parsed, "github.com/troupe-broker/troupe/sdk")
	if err != nil {
		t.Fatal(err)
	}
	have := examples(t)
	need := func(name string) {
		if have[name] == "" {
			t.Errorf("there is no Example%s", name)
		}
	}
	functions := api.Funcs
	for _, typ := range api.Types {
		need(typ.Name)
		functions = append(functions, typ.Funcs...)
		for _, m := range typ.Methods {
			if m.Name != "Error" && m.Name != "Unwrap" {
				need(typ.Name + "_" + m.Name)
			}
		}
	}
	for _, f := range functions {
		need(f.Name)
	}
}

const module = "github.com/troupe-broker/troupe/"

// clientSide matches the folders that a program with this package may have to compile.
var clientSide = regexp.MustCompile(`^(sdk|internal/(client|format|memory|protocol|renewal))`)

// TestNoBroker checks that programs with this package do not compile the broker, and that their
// go.sum does not get its dependencies because of a test.
func TestNoBroker(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "-test", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	for dependency := range strings.Lines(string(out)) {
		dependency = strings.TrimSpace(dependency)
		if folder, ours := strings.CutPrefix(dependency, module); ours && !clientSide.MatchString(folder) {
			t.Errorf("the package depends on %s", dependency)
		}
	}
}
