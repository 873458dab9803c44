//go:build integration

package rules

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"
)

const (
	// rulesSince is the last commit whose lines are exempt from the rules in this file.
	rulesSince = "073f6910"
	// codeColumns is the longest line of code. A tab counts as four columns.
	codeColumns = 120
	// longString is the length from which a string does not count towards its line.
	longString = 40
)

// TestChangedLines checks the rules that hold only for new lines. It needs the history of git.
func TestChangedLines(t *testing.T) {
	enterRoot(t)
	diff, err := exec.Command("git", "diff-index", "--patch", "--unified=0", rulesSince, "--", "*.go").CombinedOutput()
	if err != nil {
		t.Fatalf("this test needs a clone with the whole history: %v: %s", err, diff)
	}
	changed := changedLines(string(diff))
	eachSource(t, func(p string, file *ast.File, files *token.FileSet) {
		lines := changed[filepath.ToSlash(p)]
		if len(lines) == 0 {
			return
		}
		source, err := os.ReadFile(p)
		if err != nil {
			t.Fatal(err)
		}
		for _, fault := range lineFaults(string(source), file, files, lines) {
			t.Errorf("%s:%s", p, fault)
		}
	})
}

func TestFaultsOfChangedLines(t *testing.T) {
	wide := "var a = " + strings.Repeat("b + ", 30) + "c"
	for _, c := range []struct{ removed, added, want string }{
		{"", wide, "columns"},
		{"\t" + wide, wide, ""},
		{"", strings.Repeat("\t", 29) + "var a = 1", "columns"},
		{"", `var a = "` + strings.Repeat("é", 200) + `"`, ""},
		{"", wide + ` + "` + strings.Repeat("é", 200) + `"`, "columns"},
		{"", "var a = b && c || d", "parentheses"},
		{"", "var a = b || c && d", "parentheses"},
		{"", "var a = b || (c && d)", ""},
	} {
		source := "package p\nvar old = b && c || d\n" + c.added + "\n"
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "p.go", source, 0)
		if err != nil {
			t.Fatal(err)
		}
		changed := changedLines("--- a/p.go\n+++ b/p.go\n@@ -3 +3 @@\n-" + c.removed + "\n+" + c.added + "\n")
		got := strings.Join(lineFaults(source, file, files, changed["p.go"]), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%q has the faults %q, want one about %q", c.added, got, c.want)
		}
	}
}

// changedLines returns, by file, the words of the lines that a diff adds. A line that has only been
// moved or aligned is not among them.
func changedLines(diff string) map[string]map[string]bool {
	removed := map[string]bool{}
	for line := range strings.Lines(diff) {
		if text, ok := strings.CutPrefix(line, "-"); ok {
			removed[wordsOf(text)] = true
		}
	}
	changed, file := map[string]map[string]bool{}, map[string]bool{}
	for line := range strings.Lines(diff) {
		if name, ok := strings.CutPrefix(line, "+++ "); ok {
			file = map[string]bool{}
			changed[strings.TrimPrefix(wordsOf(name), "b/")] = file
		} else if text, ok := strings.CutPrefix(line, "+"); ok && !removed[wordsOf(text)] {
			file[wordsOf(text)] = true
		}
	}
	return changed
}

func wordsOf(line string) string { return strings.Join(strings.Fields(line), " ") }

func columnsOf(text string) int { return utf8.RuneCountInString(text) + 3*strings.Count(text, "\t") }

// lineFaults returns a line number and a sentence for each violation in the changed lines.
func lineFaults(source string, file *ast.File, files *token.FileSet, changed map[string]bool) (faults []string) {
	lines := strings.Split(source, "\n")
	report := func(line int, fault string) {
		if changed[wordsOf(lines[line-1])] {
			faults = append(faults, fmt.Sprintf("%d: %s", line, fault))
		}
	}
	exempt := map[int]int{} // the longest of each line's long strings
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BasicLit:
			for i, part := range strings.Split(n.Value, "\n") {
				if line := files.Position(n.Pos()).Line + i; columnsOf(part) >= longString {
					exempt[line] = max(exempt[line], columnsOf(part))
				}
			}
		case *ast.BinaryExpr:
			for _, side := range []ast.Expr{n.X, n.Y} {
				if and, ok := side.(*ast.BinaryExpr); ok && n.Op == token.LOR && and.Op == token.LAND {
					report(files.Position(and.OpPos).Line, "&& and || are mixed without parentheses: name the parts")
				}
			}
		}
		return true
	})
	for i, line := range lines {
		if columnsOf(line)-exempt[i+1] > codeColumns {
			report(i+1, fmt.Sprintf("the line has %d columns, more than %d", columnsOf(line), codeColumns))
		}
	}
	return faults
}
