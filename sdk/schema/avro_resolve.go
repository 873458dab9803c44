package schema

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	library "github.com/twmb/avro"
)

type avroNode = library.SchemaNode

// checkSameRecord refuses a writer's record of another kind. Each field of an inferred schema has a
// default, so Avro would read any record as a value without content.
func checkSameRecord(writer, reader *avroNode, inferred bool) error {
	if !inferred || reader.Type != "record" {
		return nil
	}
	candidates := []avroNode{*writer}
	if writer.Type == "union" {
		candidates = writer.Branches
	}
	for _, w := range candidates {
		if w.Type == "record" && !hasName(&w, reader.Name) {
			return fmt.Errorf("they are of the type %s: if that is meant, give the codec schema.Name(%[1]q)", fullName(&w))
		}
	}
	return nil
}

func fullName(n *avroNode) string {
	if n.Namespace == "" || strings.Contains(n.Name, ".") {
		return n.Name
	}
	return n.Namespace + "." + n.Name
}

// resolve returns the schema that reads a writer's payloads as values of the reader.
//
// Avro's rules would read microseconds as milliseconds, so the reader takes the writer's units of
// time first. A Go type implies no enum, no scale of a decimal and no name of a nested record, so
// an inferred reader takes these from the writer too.
func (t avroType) resolve(writer *library.Schema) (*library.Schema, error) {
	reader := t.own
	w, r := writer.Root(), reader.Root()
	a := &avroAdapter{inferred: t.inferred, root: r, definitions: avroDefinitions{}, visited: map[[2]*avroNode]bool{},
		units: map[*avroNode]string{}, counted: map[*avroNode]bool{}, durations: map[*avroNode]bool{}}
	a.definitions.add(w)
	a.definitions.add(r)
	for _, typed := range a.definitions.typedNodes(r, t.goType) {
		if typed.goType == reflect.TypeFor[time.Duration]() {
			a.durations[typed.node] = typed.node.Type == "long" && typed.node.LogicalType == ""
		} else if isInteger(typed.goType) {
			a.counted[typed.node] = true
		}
	}
	a.adapt(w, r)
	if a.err == nil && a.changes > 0 {
		for _, f := range a.written {
			f.Default = nil // it may not fit the new type
			f.HasDefault = false
		}
		reader, a.err = r.Schema(library.WithLaxNames(func(string) error { return nil }))
	}
	if a.err != nil {
		return nil, a.err
	}
	return library.Resolve(writer, reader)
}

// avroAdapter changes a reader's schema for one writer.
type avroAdapter struct {
	inferred    bool
	root        *avroNode // the reader's
	definitions avroDefinitions
	// counted has the reader's types that are integers in Go, and so cannot change their unit.
	counted map[*avroNode]bool
	// durations has the reader's longs that are nanoseconds of a time.Duration.
	durations map[*avroNode]bool
	// field names the field that is being adapted.
	field string
	// visited has pairs of a writer's and a reader's record.
	visited map[[2]*avroNode]bool
	// units has the unit that each of the reader's times is read in.
	units map[*avroNode]string
	// written has the reader's fields whose types have changed.
	written []*library.SchemaField
	changes int
	err     error
}

func (a *avroAdapter) adapt(w, r *avroNode) {
	w, r = a.definitions.of(w), a.definitions.of(r)
	switch {
	case w.Type == "union":
		for i := range w.Branches {
			a.adapt(&w.Branches[i], r)
		}
	case r.Type == "union":
		a.adaptBranches(w, r)
	case w.Type == "record" && r.Type == "record":
		a.adaptRecord(w, r)
	case w.Type == "array" && r.Type == "array":
		a.adapt(w.Items, r.Items)
	case w.Type == "map" && r.Type == "map":
		a.adapt(w.Values, r.Values)
	case a.durations[r] && isTimestamp(w):
		a.refuse(w, r)
	case isTimestamp(w) && isTimestamp(r), isTimeOfDay(w) && isTimeOfDay(r), a.durations[r] && (w.Type == "int" || w.Type == "long"):
		a.adaptTime(w, r)
	case a.changesMeaning(w, r):
		a.refuse(w, r)
	case !a.inferred:
	case w.Type == "enum" && r.Type == "string", w.LogicalType == "decimal" && r.LogicalType == "decimal":
		a.replace(w, r)
	case w.Type == "long" && r.Type == "int": // decoding refuses a value that does not fit
		a.replace(&avroNode{Type: "long"}, r)
	case w.Type == "fixed" && r.Type == "fixed":
		a.alias(w, r)
	}
}

// adaptBranches adapts those branches of a reader's union that can get the writer's values.
func (a *avroAdapter) adaptBranches(w, union *avroNode) {
	exact := slices.ContainsFunc(union.Branches, func(r avroNode) bool { return r.Type == w.Type && r.Name == "" })
	for i := range union.Branches {
		if r := &union.Branches[i]; !exact || r.Type == w.Type {
			a.adapt(w, r)
		}
	}
}

// changesMeaning reports whether Avro's rules would read the bytes of one logical type as another.
// A time can be read as its number. A number is read as a time only if the user's schema has one.
func (a *avroAdapter) changesMeaning(w, r *avroNode) bool {
	both := func(types ...string) bool { return slices.Contains(types, w.Type) && slices.Contains(types, r.Type) }
	isTime := func(n *avroNode) bool { return isTimestamp(n) || isTimeOfDay(n) }
	isPacked := func(n *avroNode) bool {
		return strings.HasSuffix(n.LogicalType, "decimal") || n.LogicalType == "duration"
	}
	switch {
	case both("int", "long"):
		return isTime(r) && (isTime(w) || a.inferred)
	case both("bytes", "string"), both("fixed") && (a.inferred || hasName(r, w.Name)):
		return (isPacked(w) || isPacked(r)) && (w.LogicalType != r.LogicalType || !a.inferred && w.Scale != r.Scale)
	}
	return false
}

func (a *avroAdapter) refuse(w, r *avroNode) {
	a.err = cmp.Or(a.err, fmt.Errorf("%s was written as %s, and would have another meaning as %s: give it the writer's type, or a new name",
		cmp.Or(a.field, "the value"), cmp.Or(w.LogicalType, w.Type), cmp.Or(r.LogicalType, r.Type)))
}

func isTimestamp(n *avroNode) bool {
	return n.LogicalType == "date" || strings.Contains(n.LogicalType, "timestamp-")
}

func isTimeOfDay(n *avroNode) bool { return strings.HasPrefix(n.LogicalType, "time-") }

func (a *avroAdapter) adaptRecord(w, r *avroNode) {
	if a.visited[[2]*avroNode{w, r}] {
		return
	}
	a.visited[[2]*avroNode{w, r}] = true
	matches, err := matchFields(w, r, a.inferred)
	if a.inferred && len(matches) > 0 || hasName(w, r.Name) {
		a.alias(w, r)
	}
	if !hasName(r, w.Name) {
		return
	}
	if err == nil && a.inferred && r == a.root && len(matches) == 0 && len(w.Fields) > 0 && len(r.Fields) > 0 {
		err = fmt.Errorf("the two have no field in common: name the fields with tags such as `avro:%q`", w.Fields[0].Name)
	}
	a.err = cmp.Or(a.err, err)
	defer func(outer string) { a.field = outer }(a.field)
	for i := range r.Fields {
		own := &r.Fields[i]
		f := matches[own]
		if f == nil {
			continue
		}
		if f.Name != own.Name && !slices.Contains(own.Aliases, f.Name) {
			own.Aliases = append(own.Aliases, f.Name)
			a.changes++
		}
		before := a.changes
		a.field = "the field " + f.Name
		a.adapt(&f.Type, &own.Type)
		if a.changes > before {
			a.written = append(a.written, own)
		}
	}
}

func hasName(n *avroNode, name string) bool {
	return slices.ContainsFunc(append([]string{n.Name}, n.Aliases...), func(own string) bool { return unqualified(own) == unqualified(name) })
}

func (a *avroAdapter) alias(w, r *avroNode) {
	if !hasName(r, w.Name) {
		r.Aliases = append(r.Aliases, fullName(w))
		a.changes++
	}
}

func (a *avroAdapter) adaptTime(w, r *avroNode) {
	if unit, set := a.units[r]; set && unit != w.LogicalType {
		a.err = errors.New("one field would get times in two units: give each of the writer's records a type of its own")
	}
	a.units[r] = w.LogicalType
	switch {
	case w.LogicalType == r.LogicalType:
	case a.counted[r]:
		a.refuse(w, r)
	default:
		a.replace(w, r)
	}
}

// replace gives the reader a type of the writer that has no types within.
func (a *avroAdapter) replace(w, r *avroNode) {
	a.changes++
	*r = avroNode{Type: w.Type, LogicalType: w.LogicalType, Symbols: w.Symbols, Size: w.Size, Precision: w.Precision, Scale: w.Scale}
	if w.Name != "" {
		r.Name = "_written" + strconv.Itoa(a.changes) // a name can be defined only once
		r.Aliases = []string{fullName(w)}
	}
}
