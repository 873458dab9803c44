package troupe

import (
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const (
	methodsMax           = 160
	commandLinesMax      = 20_000
	architectureBytesMax = 25_000
)

// TestNoTypeHasManyJobs counts the methods that each type declares.
func TestNoTypeHasManyJobs(t *testing.T) {
	methods := map[string]int{}
	eachGoFile(t, func(folder string, file *ast.File, _ *token.FileSet) {
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil {
				methods[folder+"."+strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*")]++
			}
		}
	})
	if len(methods) == 0 {
		t.Fatal("no methods found")
	}
	for name, count := range methods {
		if count > methodsMax {
			t.Errorf("%s has %d methods, more than %d: give one of its jobs to a type that owns that state", name, count, methodsMax)
		}
	}
}

func TestCommandsStaySmall(t *testing.T) {
	lines := 0
	eachGoFile(t, func(folder string, file *ast.File, files *token.FileSet) {
		if strings.HasPrefix(folder, "cmd/") {
			lines += files.File(file.Pos()).LineCount()
		}
	})
	if lines == 0 || lines > commandLinesMax {
		t.Errorf("cmd has %d lines, want up to %d: it has flags and printing, and the work belongs in internal", lines, commandLinesMax)
	}
}

// namedPath matches a folder or file of the tree in a page, from its root.
var namedPath = regexp.MustCompile("`((?:actors|cmd|docs|internal|node|persistence|sdk|sim|tests|transport)/[a-z0-9_/*]+(?:\\.go|\\.md)?)`")

// TestArchitectureIsShortAndCurrent checks its size, and the paths in it and in the design pages.
func TestArchitectureIsShortAndCurrent(t *testing.T) {
	pages, err := filepath.Glob("docs/design/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("no design pages: %v", err)
	}
	for _, name := range append(pages, "ARCHITECTURE.md") {
		page, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if len(page) > architectureBytesMax {
			t.Errorf("%s has %d bytes, more than %d: give a subsystem a page of its own in docs/design", name, len(page), architectureBytesMax)
		}
		for _, match := range namedPath.FindAllStringSubmatch(string(page), -1) {
			if found, _ := filepath.Glob(strings.TrimSuffix(match[1], "/")); len(found) == 0 {
				t.Errorf("%s names %s, which does not exist", name, match[1])
			}
		}
	}
}
