package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
	"testing"
)

func TestDurationFlagsShareTheGrammar(t *testing.T) {
	eachGoFile(t, func(folder string, file *ast.File, files *token.FileSet) {
		if matches([]string{"(tests|examples)/.*"}, folder) {
			return
		}
		for n := range ast.Preorder(file) {
			if definesGoDurationFlag(n) {
				t.Errorf("%s: this flag would refuse 7d and PT5M: use Var with when.Flag", files.Position(n.Pos()))
			}
		}
	})
	for _, planted := range []string{`flag.Duration("wait", 0, "")`, `c.Flags().DurationVarP(&d, "wait", "w", 0, "")`} {
		if call, err := parser.ParseExpr(planted); err != nil || !definesGoDurationFlag(call) {
			t.Errorf("%s is not refused: %v", planted, err)
		}
	}
}

// definesGoDurationFlag recognizes the functions of flag and pflag by their names and arguments.
func definesGoDurationFlag(n ast.Node) bool {
	call, ok := n.(*ast.CallExpr)
	if !ok || len(call.Args) < 3 {
		return false
	}
	function, ok := call.Fun.(*ast.SelectorExpr)
	return ok && strings.HasPrefix(function.Sel.Name, "Duration")
}
