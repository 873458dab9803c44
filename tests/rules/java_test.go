package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const javaMakers = "(java|confluent|aiven|debezium)"

var (
	// javaMaker matches a name that mentions Java or a maker of its connectors.
	javaMaker = regexp.MustCompile("(?i)" + javaMakers)

	// javaIdentity matches a name for the class that is followed: isJava, JavaClass, aivenSinkClass.
	javaIdentity = regexp.MustCompile("(?i)^((is|as|like|follows|uses)" + javaMakers + "(sink|source|class)?|" +
		javaMakers + `\w*class|(sink|source)class)$`)
)

// TestJavaBehaviorIsData checks that only a package's java.go knows which Java class is followed,
// so that this file lists all that a class changes.
func TestJavaBehaviorIsData(t *testing.T) {
	checked := 0
	eachGoFile(t, func(folder string, file *ast.File, files *token.FileSet) {
		if !strings.HasPrefix(folder, "apps/connect/") && folder != "sdk/connect/worker" {
			return
		}
		checked++
		for _, fault := range javaFaults(file, files) {
			t.Error(fault)
		}
	})
	if checked == 0 {
		t.Fatal("no files of connectors found")
	}
}

// TestJavaFaults plants each violation, and checks that code which follows the rule passes.
func TestJavaFaults(t *testing.T) {
	for _, c := range []struct{ file, source, want string }{
		{"sink.go", `var a = c.JavaClass() != ""`, "JavaClass"},
		{"javatypes.go", `var a = c.JavaClass`, "JavaClass"},
		{"sink.go", `var a = use.IsJava`, "IsJava"},
		{"sink.go", `func f() { isAiven := g() }`, "isAiven"},
		{"sink.go", `var a = name == aivenSinkClass`, "aivenSinkClass"},
		{"sink.go", `var a = c.Text("connector.class")`, "connector.class"},
		{"sink.go", `var a = T{Class: c.JavaClass()}`, "JavaClass"},
		{"sink.go", `type options struct{ javaClass string }`, "javaClass"},
		{"sink.go", `type options struct{ hasJavaText bool }`, "hasJavaText"},
		{"sink.go", `func f(java bool) {}`, "java"},
		{"java.go", `type behavior struct{ debezium bool }`, "debezium"},
		{"java.go", `var a = behavior{rotatesOnSchema: c.JavaClass() == aivenClass || use.IsJava}`, ""},
		{"sink.go", `var a = behaviorOf(c).rotatesOnSchema && isDebeziumOffset(o)`, ""},
		{"sink.go", `var a = connect.Connector{Class: aivenClass, Java: []connect.JavaClass{aivenSink()}}`, ""},
	} {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, c.file, "package p\n"+c.source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(javaFaults(file, files), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s with %q has the faults %q, want %q", c.file, c.source, got, c.want)
		}
	}
}

// javaFaults returns a sentence for each place that depends on a class instead of a behavior.
func javaFaults(file *ast.File, files *token.FileSet) (faults []string) {
	report := func(n ast.Expr) {
		faults = append(faults, files.Position(n.Pos()).String()+": "+types.ExprString(n)+
			" stands for a class: add a field to the package's behavior, named after its effect")
	}
	checkFlags := func(fields *ast.FieldList) {
		for _, field := range fields.List {
			for _, name := range field.Names {
				if types.ExprString(field.Type) == "bool" && javaMaker.MatchString(name.Name) {
					report(name)
				}
			}
		}
	}
	knowsClass := filepath.Base(files.File(file.Pos()).Name()) == "java.go"
	ast.Inspect(file, func(n ast.Node) bool {
		if knowsClass {
			if s, isStruct := n.(*ast.StructType); isStruct { // other files can read its fields
				checkFlags(s.Fields)
			}
			return true
		}
		switch n := n.(type) {
		case *ast.FieldList:
			checkFlags(n)
		case *ast.SelectorExpr:
			return types.ExprString(n) != "connect.JavaClass" // the type
		case *ast.KeyValueExpr:
			_, isName := n.Value.(*ast.Ident)
			return !isName || types.ExprString(n.Key) != "Class" // a connector declares its name
		case *ast.CallExpr:
			if len(n.Args) == 1 && types.ExprString(n.Args[0]) == `"connector.class"` {
				report(n)
			}
		case *ast.Ident:
			if javaIdentity.MatchString(n.Name) {
				report(n)
			}
		}
		return true
	})
	return faults
}
