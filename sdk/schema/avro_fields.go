package schema

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	library "github.com/twmb/avro"
)

// fieldRules say whether a reader's field takes a writer's. An earlier rule wins. The writer's
// aliases let a program read what a later version has written. The last rule is for inferred
// schemas only.
var fieldRules = []func(w, r *library.SchemaField) bool{
	func(w, r *library.SchemaField) bool { return w.Name == r.Name },
	func(w, r *library.SchemaField) bool { return slices.Contains(r.Aliases, w.Name) },
	func(w, r *library.SchemaField) bool { return slices.Contains(w.Aliases, r.Name) },
	func(w, r *library.SchemaField) bool {
		return slices.ContainsFunc(w.Aliases, func(old string) bool { return slices.Contains(r.Aliases, old) })
	},
	func(w, r *library.SchemaField) bool { return similar(w.Name, r.Name) },
}

// similar reports whether two names differ at most in case and underscores.
func similar(a, b string) bool {
	return strings.EqualFold(strings.ReplaceAll(a, "_", ""), strings.ReplaceAll(b, "_", ""))
}

// matchFields maps the fields of a reader's record to those of a writer's that they take.
func matchFields(writer, reader *avroNode, inferred bool) (map[*library.SchemaField]*library.SchemaField, error) {
	rules := fieldRules
	if !inferred {
		rules = rules[:len(rules)-1]
	}
	matches := map[*library.SchemaField]*library.SchemaField{}
	ruleOf := map[*library.SchemaField]int{} // for the fields of both that have a match
	for rule, takes := range rules {
		for i := range reader.Fields {
			r := &reader.Fields[i]
			if matches[r] != nil {
				continue
			}
			for j := range writer.Fields {
				w := &writer.Fields[j]
				earlier, taken := ruleOf[w]
				switch {
				case taken && earlier < rule, !takes(w, r):
					continue
				case taken, matches[r] != nil:
					return nil, fmt.Errorf("the fields %s and %s match each other, and another one too: choose with a tag such as `avro:%[2]q`",
						r.Name, w.Name)
				}
				matches[r] = w
				ruleOf[w] = rule
			}
		}
	}
	return matches, nil
}

// avroDefinitions has the definition of each type that a schema only names.
type avroDefinitions map[*avroNode]*avroNode

func (d avroDefinitions) of(n *avroNode) *avroNode { return cmp.Or(d[n], n) }

func (d avroDefinitions) add(root *avroNode) {
	named := map[string]*avroNode{}
	var add func(n *avroNode, namespace string)
	add = func(n *avroNode, namespace string) {
		switch {
		case n == nil:
			return
		case n.Type == "record" || n.Type == "enum" || n.Type == "fixed":
			name := fullName(n)
			named[name] = n
			namespace = name[:max(strings.LastIndex(name, "."), 0)]
		default:
			d[n] = cmp.Or(named[namespace+"."+n.Type], named[n.Type])
		}
		add(n.Items, namespace)
		add(n.Values, namespace)
		for i := range n.Fields {
			add(&n.Fields[i].Type, namespace)
		}
		for i := range n.Branches {
			add(&n.Branches[i], namespace)
		}
	}
	add(root, "")
}

// typedNode is a part of a schema with the Go type for its values.
type typedNode struct {
	node   *avroNode
	goType reflect.Type
}

// typedNodes returns the parts of the schema of a Go type.
func (d avroDefinitions) typedNodes(root *avroNode, goType *description) (all []typedNode) {
	seen := map[typedNode]bool{}
	var add func(n *avroNode, t reflect.Type)
	add = func(n *avroNode, t reflect.Type) {
		n, t = d.of(n), withoutPointers(t)
		if seen[typedNode{n, t}] {
			return
		}
		seen[typedNode{n, t}] = true
		all = append(all, typedNode{n, t})
		switch kind := t.Kind(); {
		case n.Type == "array" && (kind == reflect.Slice || kind == reflect.Array):
			add(n.Items, t.Elem())
		case n.Type == "map" && kind == reflect.Map:
			add(n.Values, t.Elem())
		case n.Type == "record" && kind == reflect.Struct:
			for i, f := range n.Fields {
				if own, ok := goType.structs[t].byName[f.Name]; ok {
					add(&n.Fields[i].Type, own.Type)
				}
			}
		}
		for i := range n.Branches {
			add(&n.Branches[i], t)
		}
	}
	add(root, goType.root)
	return all
}

// checkAvroType refuses a Go type whose content the schema would lose by mistake.
func checkAvroType(root *avroNode, goType *description) error {
	d := avroDefinitions{}
	d.add(root)
	for _, typed := range d.typedNodes(root, goType) {
		if s, ok := goType.structs[typed.goType]; ok && typed.node.Type == "record" {
			if err := cmp.Or(s.opaque, checkRecord(typed.node, typed.goType, s)); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkRecord refuses fields of a struct whose values would not arrive.
func checkRecord(record *avroNode, t reflect.Type, s structType) error {
	isLacking := func(f field) bool {
		return !slices.ContainsFunc(record.Fields, func(other library.SchemaField) bool { return other.Name == f.name })
	}
	for _, other := range record.Fields {
		if _, filled := s.byName[other.Name]; filled {
			continue
		}
		if i := slices.IndexFunc(s.fields, func(f field) bool { return similar(f.name, other.Name) && isLacking(f) }); i >= 0 {
			return fmt.Errorf("the field %s of %v is not the schema's %s: give it the tag `avro:%[3]q`", s.fields[i].name, t, other.Name)
		}
	}
	if s.hidden != "" {
		return fmt.Errorf("the field %s of %v hides one of an embedded struct, whose values would be lost: rename one with a tag", s.hidden, t)
	}
	for _, f := range s.fields {
		switch {
		case f.name == "-", f.Anonymous, f.has("inline"):
		case isLacking(f):
			return fmt.Errorf("the schema has no field %s, so its values in %v would be lost: add it, or give it the tag `avro:\"-\"`", f.name, t)
		case f.has("omitzero") && strings.Contains(f.tag, ",default="):
			return fmt.Errorf("the field %s of %v would be written as its default when it is zero: remove omitzero from its tag", f.name, t)
		}
	}
	return nil
}

// avroDialect has the rules of the library.
var avroDialect = dialect{key: "avro", isName: func(string) bool { return true }, choose: chooseAvroFields,
	promotes: func(f field) bool { return f.isStruct() && (f.Anonymous && !f.tagged || f.has("inline")) }}

// chooseAvroFields takes the least nested field of a name. The fields are sorted by name.
func chooseAvroFields(all []field) structType {
	s := structType{byName: map[string]field{}}
	for _, f := range all {
		if outer, taken := s.byName[f.name]; !taken && f.isVisible() {
			s.byName[f.name] = f
			s.fields = append(s.fields, f)
		} else if f.IsExported() && !f.Anonymous && f.name != "-" && !outer.Anonymous {
			s.hidden = f.name
		}
	}
	slices.SortFunc(s.fields, func(a, b field) int { return strings.Compare(a.name, b.name) })
	return s
}
