package rules

import (
	"flag"
	"fmt"
	"go/types"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/tools/go/packages"

	"github.com/troupe-broker/troupe/tests/long"
)

var updateAPI = flag.Bool("update-api", false, "write api.txt anew, for a release")

// public are the packages that other programs may use. Of those with a list, only these names are
// public. A type of any other package is public too if a public name exposes it.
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

	"sdk/vitals": {"KafkaPort", "HTTPPort", "NATSPort", "LeafPort", "RegistryPort", "ClusterPort"},
	"node":       {"NewConfig", "Start", "Config", "Node", "Node.Close", "Node.Kafka"},
	"sim":        {"Draw", "Run", "Options", "Result", "Result.Violation"},
}

// opaque are the packages whose exposed types are public only as far as the list above names them.
var opaque = []string{"node", "sim", "sim/check"}

// TestPublicAPI compares what these packages export with api.txt, which has the API of the last
// release. Additions are no difference. Before a release, -update-api adds them to the file.
func TestPublicAPI(t *testing.T) {
	long.Skip(t)
	now := listAPI(loadPublic(t), nil)
	if *updateAPI {
		if err := os.WriteFile("api.txt", []byte(strings.Join(now, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, line := range brokenPromises(t, now) {
		t.Errorf("%s\nwas released and is gone or different: programs that use it would not compile", line)
	}
}

// TestRemovedNamesAreNoticed takes a released name out of each public package.
func TestRemovedNamesAreNoticed(t *testing.T) {
	long.Skip(t)
	all := loadPublic(t)
	for _, p := range all {
		noticed := slices.ContainsFunc(p.Scope().Names(), func(name string) bool {
			removed := p.Scope().Lookup(name)
			return removed.Exported() && len(brokenPromises(t, listAPI(all, removed))) > 0
		})
		if !noticed {
			t.Errorf("api.txt has no name of %s", p.Path())
		}
	}
}

// brokenPromises returns the lines of api.txt that a sorted list lacks.
func brokenPromises(t *testing.T, now []string) (gone []string) {
	released, err := os.ReadFile("api.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(released)) {
		line = strings.TrimSuffix(line, "\n")
		if _, found := slices.BinarySearch(now, line); !found {
			gone = append(gone, line)
		}
	}
	return gone
}

var loadOnce = sync.OnceValues(func() ([]*packages.Package, error) {
	var paths []string
	for path := range public {
		paths = append(paths, module+path)
	}
	return packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedTypes}, paths...)
})

func loadPublic(t *testing.T) (all []*types.Package) {
	enterRoot(t)
	loaded, err := loadOnce()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range loaded {
		for _, problem := range p.Errors {
			t.Fatal(problem)
		}
		all = append(all, p.Types)
	}
	return all
}

// listAPI returns a sorted line for everything that the packages export or expose, as if they
// lacked the object removed.
func listAPI(all []*types.Package, removed types.Object) []string {
	l := &apiLister{listed: map[types.Object]bool{removed: true}}
	for _, p := range all {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() && isPromised(p, name) {
				l.object(o)
			}
		}
	}
	slices.Sort(l.lines)
	return slices.Compact(l.lines)
}

func folderOf(p *types.Package) string { return strings.TrimPrefix(p.Path(), module) }

// isPromised reports whether the table of public packages has a name, or a member "Type.Name".
func isPromised(p *types.Package, name string) bool {
	names, ok := public[folderOf(p)]
	return ok && (names == nil || slices.Contains(names, name))
}

// apiLister lists objects, and the types of this module that they expose.
type apiLister struct {
	listed map[types.Object]bool
	lines  []string
}

// add writes a line about an object. A package that nobody may import stands there by its name, so
// that it can move.
func (l *apiLister) add(o types.Object, format string, args ...any) {
	place := folderOf(o.Pkg())
	if _, ok := public[place]; !ok {
		place = "exposed " + o.Pkg().Name()
	}
	l.lines = append(l.lines, place+": "+fmt.Sprintf(format, args...))
}

func (l *apiLister) object(o types.Object) {
	if l.listed[o] || o.Pkg() == nil || !strings.HasPrefix(o.Pkg().Path(), module) {
		return
	}
	l.listed[o] = true
	switch o := o.(type) {
	case *types.Func:
		l.add(o, "func %s%s%s", o.Name(), l.typeParameters(o, o.Signature().TypeParams()), l.text(o, o.Signature())[len("func"):])
	case *types.TypeName:
		l.typeName(o)
	case *types.Const:
		l.add(o, "const %s %s = %s", o.Name(), l.text(o, o.Type()), o.Val().ExactString())
	default:
		l.add(o, "var %s %s", o.Name(), l.text(o, o.Type()))
	}
}

func (l *apiLister) typeName(o *types.TypeName) {
	name := o.Name()
	isListed := func(member types.Object) bool {
		return member.Exported() && (!slices.Contains(opaque, folderOf(o.Pkg())) || isPromised(o.Pkg(), name+"."+member.Name()))
	}
	declared := name
	if named, ok := o.Type().(*types.Named); ok {
		declared += l.typeParameters(o, named.TypeParams())
	}
	if s, ok := o.Type().Underlying().(*types.Struct); ok {
		l.add(o, "type %s struct", declared)
		for _, f := range visibleFields(s) {
			if isListed(f) {
				l.add(o, "type %s struct, %s %s", name, f.Name(), l.text(o, f.Type()))
			}
		}
	} else {
		l.add(o, "type %s %s", declared, l.text(o, o.Type().Underlying()))
	}
	for m := range types.NewMethodSet(types.NewPointer(o.Type())).Methods() {
		if isListed(m.Obj()) {
			l.add(o, "method (%s) %s%s", name, m.Obj().Name(), l.text(o, m.Type())[len("func"):])
		}
	}
}

// visibleFields returns the fields of a struct, and those of the unexported structs that it embeds.
func visibleFields(s *types.Struct) (all []*types.Var) {
	for f := range s.Fields() {
		all = append(all, f)
		if inner, ok := f.Type().Underlying().(*types.Struct); ok && f.Embedded() && !f.Exported() {
			all = append(all, visibleFields(inner)...)
		}
	}
	return all
}

func (l *apiLister) typeParameters(in types.Object, all *types.TypeParamList) string {
	var each []string
	for p := range all.TypeParams() {
		each = append(each, p.Obj().Name()+" "+l.text(in, p.Constraint()))
	}
	if each == nil {
		return ""
	}
	return "[" + strings.Join(each, ", ") + "]"
}

// text returns a type as the package of an object would write it, without names of parameters. It
// lists the named types in it.
func (l *apiLister) text(in types.Object, t types.Type) string {
	return types.TypeString(l.expose(t), func(p *types.Package) string {
		if p == in.Pkg() {
			return ""
		}
		return p.Name()
	})
}

// expose lists the named types within a type, and returns the type without names of parameters.
func (l *apiLister) expose(t types.Type) types.Type {
	switch t := t.(type) {
	case *types.Alias:
		l.object(t.Obj())
	case *types.Named:
		l.object(t.Obj())
		for argument := range t.TypeArgs().Types() {
			l.expose(argument)
		}
	case *types.Signature:
		return types.NewSignatureType(nil, nil, nil, l.unnamed(t.Params()), l.unnamed(t.Results()), t.Variadic())
	case *types.Interface:
		for m := range t.Methods() {
			if m.Exported() {
				l.expose(m.Type())
			}
		}
	case *types.Struct:
		for f := range t.Fields() {
			l.expose(f.Type())
		}
	case *types.Map:
		return types.NewMap(l.expose(t.Key()), l.expose(t.Elem()))
	case container:
		l.expose(t.Elem())
	}
	return t
}

// container is a pointer, slice, array or channel.
type container interface {
	types.Type
	Elem() types.Type
}

func (l *apiLister) unnamed(all *types.Tuple) *types.Tuple {
	var each []*types.Var
	for v := range all.Variables() {
		each = append(each, types.NewParam(v.Pos(), v.Pkg(), "", l.expose(v.Type())))
	}
	return types.NewTuple(each...)
}
