package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// commentColumns is the longest line of a comment. A tab counts as one column.
const commentColumns = 100

var (
	// banned matches words that hide who does what. A request is sent, a response arrives, a field
	// reports.
	banned = regexp.MustCompile(`(?i)\b(told|heard|hears|said|says|whoever)\b`)

	// bannedNames matches words of names for which Kafka, raft or Go have a word of their own.
	bannedNames = regexp.MustCompile(`(?i)\b(told|heard|office|scribe|sieve|grave|graves|soiled|filthiest|cramped|haunt|onlooker|puppeteer|errand|leveller|doubts)\b`)

	// relativeStart matches a sentence whose subject is a clause.
	relativeStart = regexp.MustCompile(`(?:^|[.:;] )(?:Who|What|Where|Whatever|Wherever) [^?.:;]*(?:[.:;]|$)`)

	// words splits a name such as newISRFor into its words.
	words = regexp.MustCompile(`[A-Z]?[a-z]+|[A-Z]+|\d+`)
)

// TestStyle checks the rules of style that a program can check, in every Go file.
func TestStyle(t *testing.T) {
	checked := 0
	eachSource(t, func(_ string, file *ast.File, files *token.FileSet) {
		checked++
		for _, fault := range styleFaults(file, files) {
			t.Error(fault)
		}
	})
	if checked == 0 {
		t.Fatal("no Go files found")
	}
}

// TestStyleFaults checks that each rule is enforced, and that code which follows it passes.
func TestStyleFaults(t *testing.T) {
	for source, want := range map[string]string{
		"// " + strings.Repeat("é", commentColumns-2) + "\n": "column 100",
		"// The leader is told.\n":                           "told",
		"// It works. What it returns is an error.\n":        "subject",
		"// What does it return? An error.\n":                "",
		"func f(newOffice int) {}\n":                         "newOffice",
		"func f() { a = 1; b = 2 }\n":                        "two statements",
		"func f() {\n\tif a = 1; b {\n\t}\n}\n":              "if",
		"func f() {\n\tif a := 1; a > b {\n\t}\n}\n":         "",
		"func f() {\n\tx.a, x.b = 1, 2\n}\n":                 "fields",
		"func f() {\n\tx.a, x.b = x.b, x.a\n}\n":             "",
		"func f() {\n\tx.a, x.b = g()\n}\n":                  "",
	} {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "example.go", "package p\n\n"+source, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		faults := styleFaults(file, files)
		if want == "" && len(faults) > 0 || want != "" && (len(faults) != 1 || !strings.Contains(faults[0], want)) {
			t.Errorf("%q has the faults %q, want one about %q", source, faults, want)
		}
	}
}

// styleFaults returns a sentence for each violation of a rule.
func styleFaults(file *ast.File, files *token.FileSet) (faults []string) {
	report := func(at token.Pos, fault string) {
		faults = append(faults, files.Position(at).String()+": "+fault)
	}
	for _, group := range file.Comments {
		checkComment(files, group, report)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			if bannedNames.MatchString(strings.Join(words.FindAllString(n.Name, -1), " ")) {
				report(n.Pos(), n.Name+" is not a word of Kafka, raft or Go")
			}
		case *ast.BlockStmt:
			checkLines(files, n.List, report)
		case *ast.CaseClause:
			checkLines(files, n.Body, report)
		case *ast.CommClause:
			checkLines(files, n.Body, report)
		case *ast.IfStmt:
			if a, ok := n.Init.(*ast.AssignStmt); ok && a.Tok != token.DEFINE {
				report(n.Pos(), "an if hides an assignment: write it on the line above")
			}
		case *ast.AssignStmt:
			if setsFields(n) {
				report(n.Pos(), "several fields are set in one line: write one a line")
			}
		}
		return true
	})
	return faults
}

func checkComment(files *token.FileSet, group *ast.CommentGroup, report func(token.Pos, string)) {
	for _, c := range group.List {
		before := files.Position(c.Pos()).Column - 1
		for _, line := range strings.Split(c.Text, "\n") {
			if before+utf8.RuneCountInString(line) > commentColumns && !strings.HasPrefix(line, "//go:") {
				report(c.Pos(), "a comment goes past column 100")
			}
			before = 0
		}
	}
	text := strings.Join(strings.Fields(group.Text()), " ")
	if word := banned.FindString(text); word != "" {
		report(group.Pos(), "a comment has "+word+": name what is sent or reported")
	}
	if sentence := relativeStart.FindString(text); sentence != "" {
		report(group.Pos(), "a sentence does not begin with its subject: "+sentence)
	}
}

// checkLines reports statements that share a line.
func checkLines(files *token.FileSet, list []ast.Stmt, report func(token.Pos, string)) {
	for i, s := range list {
		if i > 0 && files.Position(list[i-1].End()).Line == files.Position(s.Pos()).Line {
			report(s.Pos(), "two statements share a line")
		}
	}
}

// setsFields reports whether an assignment sets several fields to values that could be set one
// after the other. A swap could not.
func setsFields(a *ast.AssignStmt) bool {
	var fields []string
	for _, l := range a.Lhs {
		if _, ok := l.(*ast.SelectorExpr); ok {
			fields = append(fields, types.ExprString(l))
		}
	}
	if len(fields) < 2 || len(a.Rhs) < 2 {
		return false
	}
	return !slices.ContainsFunc(a.Rhs, func(r ast.Expr) bool {
		return slices.Contains(fields, types.ExprString(r))
	})
}
