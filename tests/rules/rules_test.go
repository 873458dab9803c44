package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"testing"
)

// TestAssertedInterfacesHaveNames refuses type assertions to unnamed interfaces. No declaration can
// assert that a type implements an unnamed interface, so renaming a method would silently turn off
// the code that relies on it. Troupe's named interfaces are in actors/message/inspect.go.
func TestAssertedInterfacesHaveNames(t *testing.T) {
	eachGoFile(t, func(_ string, file *ast.File, files *token.FileSet) {
		ast.Inspect(file, func(n ast.Node) bool {
			assertion, ok := n.(*ast.TypeAssertExpr)
			if !ok {
				return true
			}
			unnamed, ok := assertion.Type.(*ast.InterfaceType)
			if ok && !isStandardMethod(unnamed) {
				t.Errorf("%s: give the interface a name, and assert that its implementations have it", files.Position(n.Pos()))
			}
			return true
		})
	})
}

// isStandardMethod reports whether an interface has a method that the standard library defines
// without a name for its interface.
func isStandardMethod(i *ast.InterfaceType) bool {
	return len(i.Methods.List) == 1 && len(i.Methods.List[0].Names) == 1 && i.Methods.List[0].Names[0].Name == "Unwrap"
}

// TestOffloadedWorkLeavesItsActorAlone checks the functions that are given to Offload. They run on
// another goroutine while the actor handles messages, so they may use neither the actor nor its
// Context. A value that they need has to be copied into a variable first.
func TestOffloadedWorkLeavesItsActorAlone(t *testing.T) {
	offloads := 0
	eachGoFile(t, func(_ string, file *ast.File, files *token.FileSet) {
		for _, d := range file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || f.Body == nil {
				continue
			}
			for _, work := range offloadedWork(f) {
				offloads++
				for _, use := range usesOf(actorVariables(f), work) {
					t.Errorf("%s: offloaded work uses %s, which belongs to its actor", files.Position(use.Pos()), use.Name)
				}
			}
		}
	})
	if offloads == 0 {
		t.Error("found no offloaded work")
	}
}

// offloadedWork returns the work that a function gives to Offload, be it that of a Context or of a
// Kafka request.
func offloadedWork(f *ast.FuncDecl) (work []ast.Expr) {
	ast.Inspect(f.Body, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return true
		}
		if s, ok := call.Fun.(*ast.SelectorExpr); ok && (s.Sel.Name == "Offload" || s.Sel.Name == "OffloadBacklog") {
			work = append(work, call.Args[len(call.Args)/2]) // (cost, work) or (c, cost, work, then)
		}
		return true
	})
	return work
}

// actorVariables returns the names of a function's receiver, of its Contexts, and of the pointers
// that it takes into one of them.
func actorVariables(f *ast.FuncDecl) map[string]bool {
	names := map[string]bool{}
	add := func(fields []*ast.Field) {
		for _, field := range fields {
			for _, name := range field.Names {
				names[name.Name] = true
			}
		}
	}
	if f.Recv != nil {
		add(f.Recv.List)
	}
	for _, parameter := range f.Type.Params.List {
		if s, ok := parameter.Type.(*ast.SelectorExpr); ok && s.Sel.Name == "Context" {
			add([]*ast.Field{parameter})
		}
	}
	ast.Inspect(f.Body, func(n ast.Node) bool {
		a, ok := n.(*ast.AssignStmt)
		if !ok || len(a.Lhs) != len(a.Rhs) {
			return true
		}
		for i, value := range a.Rhs {
			name, named := a.Lhs[i].(*ast.Ident)
			pointer, taken := value.(*ast.UnaryExpr)
			if named && taken && pointer.Op == token.AND && names[root(pointer.X)] {
				names[name.Name] = true
			}
		}
		return true
	})
	return names
}

// root returns the variable at the beginning of an expression such as d.rounds[i].files; empty if
// there is none.
func root(x ast.Expr) string {
	for {
		switch e := x.(type) {
		case *ast.Ident:
			return e.Name
		case *ast.SelectorExpr:
			x = e.X
		case *ast.IndexExpr:
			x = e.X
		default:
			return ""
		}
	}
}

// usesOf returns where an expression uses one of these variables. Fields and keys of the same name
// do not count.
func usesOf(names map[string]bool, x ast.Expr) (uses []*ast.Ident) {
	ast.Inspect(x, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			uses = append(uses, usesOf(names, n.X)...)
			return false
		case *ast.KeyValueExpr:
			uses = append(uses, usesOf(names, n.Value)...)
			return false
		case *ast.Ident:
			if names[n.Name] {
				uses = append(uses, n)
			}
		}
		return true
	})
	return uses
}

// TestOffloadedWorkIsChecked checks that the rule above finds uses of an actor and its Context.
func TestOffloadedWorkIsChecked(t *testing.T) {
	for _, test := range []struct {
		body string
		want int
	}{
		{"c.Offload(cost, func() any { return a.n })", 1},
		{"c.Offload(cost, func() any { return c.Now() })", 1},
		{"c.Offload(cost, a.work)", 1},
		{"p := &a.parts[0].files; c.Offload(cost, func() any { return p.names })", 1},
		{"n := a.n; c.Offload(cost, func() any { return result{a: n}.c })", 0},
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package x; func (a *Actor) f(c stage.Context) {"+test.body+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		f := file.Decls[0].(*ast.FuncDecl)
		if got := len(usesOf(actorVariables(f), offloadedWork(f)[0])); got != test.want {
			t.Errorf("%s: %d uses found, want %d", test.body, got, test.want)
		}
	}
}
