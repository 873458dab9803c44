package schema

import (
	"cmp"
	"encoding"
	"reflect"
	"slices"
	"strings"
)

// description is what a format sees of a Go type. A codec makes it once, and inference and all
// checks read it. It never changes afterwards.
type description struct {
	root reflect.Type
	dialect
	// structs has all structs within root.
	structs map[reflect.Type]structType
	// largestItem is the most bytes that one item of a slice or map takes, with what its pointers
	// lead to.
	largestItem uintptr
	// loss refuses a type that would be written in part, whatever its schema is.
	loss error
	// floatBits is the size of the smallest float within root, or 0 if there is none.
	floatBits int
	// hasArrays is true if root contains an array of a fixed length.
	hasArrays bool
	// allowsRounding is true with the option AllowRounding.
	allowsRounding bool
}

// dialect is how the encoder of a format finds the fields of a struct.
type dialect struct {
	// key is that of the format's tags.
	key string
	// isName reports whether a tag can give a field that name.
	isName func(string) bool
	// promotes reports whether the fields of a field's struct count as those of the outer one.
	promotes func(field) bool
	// choose gets the fields of a struct as flatten returns them, and decides which one a name means.
	choose func([]field) structType
}

// structType is a struct with the fields that it promotes.
type structType struct {
	fields []field
	// byName has the same fields. The names of JSON are folded.
	byName map[string]field
	// hidden is the name of a field that a less nested one hides, if the format refuses that.
	hidden string
	// opaque refuses the struct wherever the schema has its fields.
	opaque error
}

// field is a field of a struct with its tag for one format.
type field struct {
	reflect.StructField
	tag, name string
	options   []string
	// tagged is set if the name is from the tag.
	tagged bool
	// depth is 0 for a field that is not promoted.
	depth int
}

func (f field) isVisible() bool        { return f.IsExported() || f.Anonymous }
func (f field) isWritten() bool        { return f.isVisible() && f.tag != "-" }
func (f field) isStruct() bool         { return withoutPointers(f.Type).Kind() == reflect.Struct }
func (f field) has(option string) bool { return slices.Contains(f.options, option) }

// describe walks a type.
func describe(root reflect.Type, in dialect) *description {
	d := &description{root: root, dialect: in, structs: map[reflect.Type]structType{}, largestItem: 8}
	d.add(root, true, map[visit]bool{})
	return d
}

// visit is a type that describe has reached. It is not written below a skipped field or a
// marshaler.
type visit struct {
	t         reflect.Type
	isWritten bool
}

func (d *description) add(t reflect.Type, isWritten bool, seen map[visit]bool) {
	if seen[visit{t, isWritten}] {
		return
	}
	seen[visit{t, isWritten}] = true
	switch t.Kind() {
	case reflect.Float32, reflect.Float64:
		d.floatBits = min(cmp.Or(d.floatBits, t.Bits()), t.Bits())
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		d.hasArrays = d.hasArrays || (t.Kind() == reflect.Array && !implements[encoding.TextUnmarshaler](t))
		d.largestItem = max(d.largestItem, t.Elem().Size())
		d.add(t.Elem(), isWritten, seen)
	case reflect.Interface:
		d.largestItem = max(d.largestItem, 64)
	case reflect.Struct:
		s := d.choose(d.flatten(t, d.promotes))
		s.opaque = d.checkVisible(t)
		d.structs[t] = s
		own := d.fieldsOf(t, 0)
		if m, marshals := d.marshalerOf(t); marshals && isWritten {
			d.loss = cmp.Or(d.loss, checkMarshaler(t, m, own))
			isWritten = false
		}
		for _, f := range own {
			if f.isVisible() || d.promotes(f) {
				d.add(f.Type, isWritten && f.isWritten(), seen)
			}
		}
	}
}

// fieldsOf returns the fields that a struct declares.
func (in dialect) fieldsOf(t reflect.Type, depth int) (all []field) {
	for declared := range t.Fields() {
		f := field{StructField: declared, tag: declared.Tag.Get(in.key), name: declared.Name, depth: depth}
		parts := strings.Split(f.tag, ",")
		f.options = parts[1:]
		f.tagged = parts[0] != "" && in.isName(parts[0])
		if f.tagged {
			f.name = parts[0]
		}
		all = append(all, f)
	}
	return all
}

// flatten returns the fields of a struct and of the structs that it promotes, the least nested
// first. Each struct counts once.
func (in dialect) flatten(root reflect.Type, promotes func(field) bool) []field {
	all, seen := in.fieldsOf(root, 0), map[reflect.Type]bool{root: true}
	for i := 0; i < len(all); i++ {
		if inner := withoutPointers(all[i].Type); promotes(all[i]) && !seen[inner] {
			seen[inner] = true
			all = append(all, in.fieldsOf(inner, all[i].depth+1)...)
		}
	}
	return all
}

func withoutPointers(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer && t.Name() == "" {
		t = t.Elem()
	}
	return t
}
