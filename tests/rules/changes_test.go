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
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"
)

const (
	// rulesSince is the last commit whose lines are exempt from the rules in this file.
	rulesSince = "795a08f9"
	// codeColumns is the longest line of code. A tab counts as four columns.
	codeColumns = 120
	// longString is the length from which a string does not count towards its line.
	longString = 40
)

// pronoun matches a comment with a pronoun in place of its noun. It accepts a noun that follows,
// as in "has that name".
var pronoun = regexp.MustCompile(`\b(returns?|has|have|holds|lists|counts|gets|sets|is|are) ` +
	`(that (of|for|which)\b|those (of|for|which|that|whose|with|without|in|from)\b|(that|those)[.,:;])` +
	`|\bof one (that|which|whose)\b`)

// TestChangedLines checks the rules that hold only for new lines. It needs the history of git.
func TestChangedLines(t *testing.T) {
	enterRoot(t)
	git := exec.Command("git", "diff-index", "--patch", "--unified=0", "--find-renames", rulesSince, "--", "*.go")
	diff, err := git.CombinedOutput()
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
		{"", "// Status returns that of a connector.", "noun"},
		{"", "// Topics has those that a connector has used.", "noun"},
		{"", "// partition has the records of one that are not written yet.", "noun"},
		{"", "// Topics returns\n// those of a connector.", "noun"},
		{"// Status returns that of a connector.", "// Status returns that of a connector.", ""},
		{"", "// No topic has that name, and Find returns those topics of one node.", ""},
		{"", "var one = 1", "named one"},
		{"", "func f(one int)", "named one"},
		{"", "func f() { one := 1 }", "named one"},
		{"", "func f() { for _, one := range all {} }", "named one"},
		{"", "func f() { one = g(one) }", ""},
	} {
		source := "package p\nvar old = b && c || d\n" + c.added + "\n"
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "p.go", source, parser.ParseComments)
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
		for _, name := range variablesOf(n) {
			if name.Name == "one" {
				report(files.Position(name.Pos()).Line, "a variable is named one: name it after what it holds")
			}
		}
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
	for _, group := range file.Comments {
		checkNouns(group, files.Position(group.Pos()).Line, report)
	}
	for i, line := range lines {
		if columnsOf(line)-exempt[i+1] > codeColumns {
			report(i+1, fmt.Sprintf("the line has %d columns, more than %d", columnsOf(line), codeColumns))
		}
	}
	return faults
}

// checkNouns reports each pronoun at the line where its phrase begins.
func checkNouns(group *ast.CommentGroup, firstLine int, report func(line int, fault string)) {
	text := ""
	for _, c := range group.List {
		text += strings.TrimSpace(strings.TrimPrefix(c.Text, "//")) + "\n"
	}
	for _, at := range pronoun.FindAllStringIndex(strings.ReplaceAll(text, "\n", " "), -1) {
		fault := fmt.Sprintf("a comment has %q: name the noun", wordsOf(text[at[0]:at[1]]))
		report(firstLine+strings.Count(text[:at[0]], "\n"), fault)
	}
}

// variablesOf returns the variables, parameters and fields that a node declares.
func variablesOf(n ast.Node) (names []*ast.Ident) {
	var defined []ast.Expr
	switch n := n.(type) {
	case *ast.ValueSpec:
		return n.Names
	case *ast.Field:
		return n.Names
	case *ast.RangeStmt:
		defined = []ast.Expr{n.Key, n.Value}
	case *ast.AssignStmt:
		if n.Tok == token.DEFINE {
			defined = n.Lhs
		}
	}
	for _, e := range defined {
		if name, ok := e.(*ast.Ident); ok {
			names = append(names, name)
		}
	}
	return names
}
