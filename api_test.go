package troupe

import (
	"flag"
	"fmt"
	"go/types"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

var updateAPI = flag.Bool("update-api", false, "write api.txt anew, for a release")

// public are the packages that other programs may use. Of those with a list, only these names are
// public. "T.*" is a type with all its fields and methods.
var public = map[string][]string{
	"sdk":         nil,
	"sdk/admin":   nil,
	"sdk/embed":   nil,
	"sdk/chaos":   nil,
	"sdk/streams": nil,
	"sdk/schema":  nil,

	"sdk/connect":             nil,
	"sdk/connect/worker":      nil,
	"sdk/connect/builtin":     nil,
	"sdk/connect/program":     nil,
	"sdk/connect/connecttest": nil,

	"sdk/vitals": {"Report.*", "Disk.*", "Syncs.*", "Certificate.*", "Port.*", "Process.*", "Rates.*", "GroupLag.*", "Client.*",
		"PortKind", "KafkaPort", "HTTPPort", "NATSPort", "LeafPort", "RegistryPort", "ClusterPort"},
	"node": {"NewConfig", "Start", "Config", "Node", "Node.Close", "Node.Kafka"},
	"sim":  {"Draw", "Run", "Options", "Result", "Result.Violation"},
}

// TestPublicAPI compares what these packages export with api.txt, which has the API of the last
// release. Additions are no difference. Before a release, -update-api adds them to the file.
func TestPublicAPI(t *testing.T) {
	now := exported(t)
	if *updateAPI {
		if err := os.WriteFile("api.txt", []byte(strings.Join(now, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	released, err := os.ReadFile("api.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(released)) {
		line = strings.TrimSuffix(line, "\n")
		if !slices.Contains(now, line) {
			t.Errorf("%s\nwas released and is gone or different: programs that use it would not compile", line)
		}
	}
}

// exported returns a line for everything that the public packages export.
func exported(t *testing.T) (all []string) {
	var paths []string
	for path := range public {
		paths = append(paths, module+path)
	}
	loaded, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedExportFile}, paths...)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range loaded {
		for _, problem := range p.Errors {
			t.Fatal(problem)
		}
		l := &apiLister{pkg: p.Types, names: public[strings.TrimPrefix(p.PkgPath, module)]}
		for _, name := range p.Types.Scope().Names() {
			l.object(p.Types.Scope().Lookup(name))
		}
		all = append(all, l.lines...)
	}
	slices.Sort(all)
	return all
}

// apiLister lists the API of a package.
type apiLister struct {
	pkg   *types.Package
	names []string // nil: all
	lines []string
}

func (l *apiLister) add(name, format string, args ...any) {
	owner, _, _ := strings.Cut(name, ".")
	if l.names == nil || slices.Contains(l.names, name) || slices.Contains(l.names, owner+".*") {
		l.lines = append(l.lines, strings.TrimPrefix(l.pkg.Path(), module)+": "+fmt.Sprintf(format, args...))
	}
}

func (l *apiLister) object(o types.Object) {
	if !o.Exported() {
		return
	}
	switch o := o.(type) {
	case *types.Func:
		l.add(o.Name(), "func %s%s", o.Name(), l.signature(o.Signature()))
	case *types.TypeName:
		l.typeName(o)
	default:
		l.add(o.Name(), "%s", types.ObjectString(o, l.qualifier))
	}
}

func (l *apiLister) typeName(o *types.TypeName) {
	name := o.Name()
	if s, ok := o.Type().Underlying().(*types.Struct); ok {
		l.add(name, "type %s struct", name)
		for f := range s.Fields() {
			if f.Exported() {
				l.add(name+"."+f.Name(), "type %s struct, %s %s", name, f.Name(), l.text(f.Type()))
			}
		}
	} else {
		l.add(name, "type %s %s", name, l.text(o.Type().Underlying()))
	}
	methods := types.NewMethodSet(types.NewPointer(o.Type()))
	for m := range methods.Methods() {
		if f := m.Obj().(*types.Func); f.Exported() {
			l.add(name+"."+f.Name(), "method (%s) %s%s", name, f.Name(), l.signature(f.Signature()))
		}
	}
}

// signature returns a function's parameters and results without their names.
func (l *apiLister) signature(s *types.Signature) string {
	list := func(all *types.Tuple) string {
		var each []string
		for v := range all.Variables() {
			each = append(each, l.text(v.Type()))
		}
		return "(" + strings.Join(each, ", ") + ")"
	}
	parameters := list(s.Params())
	if s.Variadic() {
		last := l.text(s.Params().At(s.Params().Len() - 1).Type())
		parameters = strings.TrimSuffix(parameters, last+")") + "..." + strings.TrimPrefix(last, "[]") + ")"
	}
	return strings.TrimSuffix(parameters+" "+list(s.Results()), " ()")
}

func (l *apiLister) text(t types.Type) string { return types.TypeString(t, l.qualifier) }

func (l *apiLister) qualifier(p *types.Package) string {
	if p == l.pkg {
		return ""
	}
	return p.Name()
}
