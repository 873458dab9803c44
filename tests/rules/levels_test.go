package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"strconv"
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// floorKeepers are the only files that may compare a feature level with the floor or a lower one:
// they refuse what is below it, or migrate it.
var floorKeepers = regexp.MustCompile(`^(actors/controller/floor/.*|actors/controller/metadata/migrations\.go|` +
	`actors/message/setting/edition\.go|internal/client/level/level\.go|sim/.*)$`)

// levelNames matches the names of variables, fields and methods with a feature level.
var levelNames = regexp.MustCompile(`^(Level|RecordedLevel|FeatureLevel|clusterLevel)$`)

// levelTests matches the functions that take a feature level which must be in force.
var levelTests = regexp.MustCompile(`^(HasLevel|Require|IsBelow|Lacking)$`)

// TestNoGateIsAtOrBelowTheFloor refuses checks of levels that every cluster has. A release that
// raises the floor finds the checks here that it has to delete.
func TestNoGateIsAtOrBelowTheFloor(t *testing.T) {
	known := numbers{}
	eachGoFile(t, func(_ string, file *ast.File, _ *token.FileSet) { known.add(file) })
	eachGoFile(t, func(_ string, file *ast.File, files *token.FileSet) {
		if floorKeepers.MatchString(files.File(file.Pos()).Name()) {
			return
		}
		for _, gate := range known.oldGates(file) {
			t.Errorf("%s: every cluster has this feature level, so delete the check", files.Position(gate))
		}
	})
}

func TestOldGatesAreRecognized(t *testing.T) {
	for code, want := range map[string]int{
		"img.Level() >= message.Level7":       1,
		"message.FloorLevel > img.Level()":    1,
		"cluster.Level < int16(oldLevel)":     1,
		"task.HasLevel(oldLevel + 1)":         1,
		`img.Require(message.Level7, "This")`: 1,
		"img.Level() >= message.Level99":      0,
		"cluster.Level == 0":                  0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; const oldLevel = 5; var _ = "+code, 0)
		if err != nil {
			t.Fatal(err)
		}
		known := numbers{}
		known.add(file)
		if got := len(known.oldGates(file)); got != want {
			t.Errorf("%s has %d old gates, want %d", code, got, want)
		}
	}
}

// numbers has the expression of each constant whose name ends in Level or begins with Release.
type numbers map[string]ast.Expr

var (
	levelConstant = regexp.MustCompile(`.[lL]evel$|^Release\d+$`)
	numberedLevel = regexp.MustCompile(`^Level(\d+)$`)
)

func (n numbers) add(file *ast.File) {
	for _, d := range file.Decls {
		if g, ok := d.(*ast.GenDecl); ok && g.Tok == token.CONST {
			for _, spec := range g.Specs {
				v := spec.(*ast.ValueSpec)
				for i, value := range v.Values {
					if name := v.Names[i].Name; levelConstant.MatchString(name) && name != "FloorLevel" {
						n[name] = value
					}
				}
			}
		}
	}
}

// value returns the level that an expression names; 0 if it is no constant.
func (n numbers) value(e ast.Expr) int {
	switch x := e.(type) {
	case *ast.BasicLit:
		level, _ := strconv.Atoi(x.Value)
		return level
	case *ast.CallExpr: // a conversion
		if len(x.Args) == 1 {
			return n.value(x.Args[0])
		}
	case *ast.BinaryExpr:
		if left := n.value(x.X); left > 0 && x.Op == token.ADD {
			return left + n.value(x.Y)
		}
	}
	name := lastName(e)
	if parts := numberedLevel.FindStringSubmatch(name); parts != nil {
		level, _ := strconv.Atoi(parts[1])
		return level
	}
	if name == "FloorLevel" {
		return protocol.FloorLevel
	}
	if definition := n[name]; definition != nil && lastName(definition) != name {
		return n.value(definition)
	}
	return 0
}

// lastName returns the name of a variable, of a field, or of a function that is called.
func lastName(e ast.Expr) string {
	switch x := e.(type) {
	case *ast.Ident:
		return x.Name
	case *ast.SelectorExpr:
		return x.Sel.Name
	case *ast.CallExpr:
		return lastName(x.Fun)
	}
	return ""
}

// oldGates returns the checks of levels up to the floor.
func (n numbers) oldGates(file *ast.File) (gates []token.Pos) {
	check := func(isLevel bool, with ast.Expr) {
		if level := n.value(with); isLevel && level > 0 && level <= protocol.FloorLevel {
			gates = append(gates, with.Pos())
		}
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch x := node.(type) {
		case *ast.BinaryExpr:
			if x.Op.Precedence() == token.EQL.Precedence() {
				check(levelNames.MatchString(lastName(x.X)), x.Y)
				check(levelNames.MatchString(lastName(x.Y)), x.X)
			}
		case *ast.CallExpr:
			for _, argument := range x.Args {
				check(levelTests.MatchString(lastName(x)), argument)
			}
		}
		return true
	})
	return gates
}
