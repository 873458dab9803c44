package avro

import (
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// Fields also lists each enum and fixed, and an outermost type without a name, since a change to
// them shows in no field.
func (s *schema) Fields() []format.Field {
	l := fieldLister{listed: map[string]bool{}}
	if !s.root.isNamed() {
		l.add("", newPrinter(byName, nil).print(s.root))
	}
	l.visit(s.root)
	return l.fields
}

type fieldLister struct {
	fields []format.Field
	listed map[string]bool
}

func (l *fieldLister) add(path, typ string) {
	l.fields = append(l.fields, format.Field{Path: path, Type: typ})
}

func (l *fieldLister) visit(n *node) {
	for _, child := range n.children {
		l.visit(child)
	}
	if !n.isNamed() || l.listed[n.name.full] {
		return
	}
	l.listed[n.name.full] = true
	switch {
	case n.kind == kindEnum && n.defaultSymbol != nil:
		l.add(n.pathName, "enum ["+strings.Join(n.symbols, ", ")+"] = "+*n.defaultSymbol)
	case n.kind == kindEnum:
		l.add(n.pathName, "enum ["+strings.Join(n.symbols, ", ")+"]")
	case n.kind == kindFixed && n.logical.kind == logicalDecimal:
		l.add(n.pathName, describe(n)+" of "+strconv.Itoa(n.size)+" bytes")
	case n.kind == kindFixed:
		l.add(n.pathName, strings.TrimSpace(n.logical.name+" fixed of "+strconv.Itoa(n.size)+" bytes"))
	}
	for i := range n.fields {
		f := &n.fields[i]
		l.add(n.pathName+"."+f.name, describeField(f, n.name.space))
		l.visit(f.typ)
	}
}

func describeField(f *field, space string) string {
	typ := newPrinter(byName, nil)
	typ.node(f.typ, space)
	text := string(typ.out)
	if f.byDefault != nil {
		byDefault := newPrinter(byName, nil)
		byDefault.defaultValue(f)
		text += " = " + string(byDefault.out)
	}
	if len(f.aliases) > 0 {
		text += " (also " + strings.Join(f.aliases, ", ") + ")"
	}
	return text
}
