package main

import (
	"go/ast"
	"go/build"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// test is a top-level test, a fuzz target or an example with output.
type test struct {
	folder, name string
	// tag is the build tag that the test's file needs: none, one of tags, or unknownTag.
	tag string
	// calls has the functions of tests/long and tests/servers that the test may reach.
	calls []string
}

const unknownTag = "unknown"

// tags are the build tags that jobs use. Each comes with those before it.
var tags = []string{"", "integration", "synctests"}

func (t test) String() string { return t.folder + " " + t.name }

// isQuick reports whether "go test" without a tag runs all rounds of the test.
func (t test) isQuick() bool {
	asksForTier := func(call string) bool { return strings.HasPrefix(call, "long.") }
	return t.tag == "" && !slices.ContainsFunc(t.calls, asksForTier)
}

// findTests reads the tests below the working directory, without compiling them.
func findTests() (all []test, err error) {
	err = filepath.WalkDir(".", func(folder string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		if folder != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata") {
			return filepath.SkipDir
		}
		tests, err := testsIn(folder)
		all = append(all, tests...)
		return err
	})
	return all, err
}

var testName = regexp.MustCompile(`^(Test|Fuzz)($|\P{Ll})`)

func testsIn(folder string) (tests []test, _ error) {
	paths, err := filepath.Glob(filepath.Join(folder, "*_test.go"))
	if err != nil {
		return nil, err
	}
	graph := references{}
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		tag := tagOf(path)
		for _, d := range file.Decls {
			graph.add(file, d)
			f, ok := d.(*ast.FuncDecl)
			if ok && f.Recv == nil && f.Name.Name != "TestMain" && testName.MatchString(f.Name.Name) {
				tests = append(tests, test{folder: folder, name: f.Name.Name, tag: tag})
			}
		}
		for _, e := range doc.Examples(file) {
			if e.Output != "" || e.EmptyOutput {
				tests = append(tests, test{folder: folder, name: "Example" + e.Name, tag: tag})
			}
		}
	}
	graph.setCalls(tests)
	return tests, nil
}

func tagOf(path string) string {
	system := build.Default
	system.GOOS = "linux"
	for _, tag := range tags {
		system.BuildTags = append(slices.Clip(system.BuildTags), tag)
		if isBuilt, _ := system.MatchFile(filepath.Split(path)); isBuilt {
			return tag
		}
	}
	return unknownTag
}

// references has, for each name in a package's tests, the functions and variables that mention it.
// It knows no types, so it may find too many callers.
type references map[string][]string

func (r references) add(file *ast.File, declaration ast.Decl) {
	var users []*ast.Ident
	ast.Inspect(declaration, func(n ast.Node) bool {
		used := ""
		switch n := n.(type) {
		case *ast.FuncDecl:
			users = []*ast.Ident{n.Name}
		case *ast.ValueSpec:
			if _, isGlobal := declaration.(*ast.GenDecl); isGlobal {
				users = append(users, n.Names...)
			}
		case *ast.Ident:
			used = n.Name
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok && isFollowed(file, x.Name) {
				used = x.Name + "." + n.Sel.Name
			}
		}
		for _, user := range users {
			if used != "" {
				r[used] = append(r[used], user.Name)
			}
		}
		return true
	})
}

// isFollowed reports whether a name in a file stands for tests/long or tests/servers.
func isFollowed(file *ast.File, name string) bool {
	isImported := func(i *ast.ImportSpec) bool { return strings.HasSuffix(i.Path.Value, "/tests/"+name+`"`) }
	return (name == "long" || name == "servers") && slices.ContainsFunc(file.Imports, isImported)
}

func (r references) setCalls(tests []test) {
	for call := range r {
		if !strings.Contains(call, ".") {
			continue
		}
		callers := map[string]bool{}
		r.collectCallers(call, callers)
		for i, t := range tests {
			if callers[t.name] || callers["init"] || callers["TestMain"] {
				tests[i].calls = append(t.calls, call)
			}
		}
	}
}

func (r references) collectCallers(name string, callers map[string]bool) {
	for _, caller := range r[name] {
		if !callers[caller] {
			callers[caller] = true
			r.collectCallers(caller, callers)
		}
	}
}
