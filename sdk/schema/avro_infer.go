package schema

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"iter"
	"reflect"
	"regexp"
	"slices"
	"strings"

	library "github.com/twmb/avro"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// box lets the library infer types other than structs.
type box[T any] struct{ Value T }

// inferAvro returns the library's schema for T, with a default for each field.
func inferAvro[T any](name string) (format.Source, error) {
	t := withoutPointers(reflect.TypeFor[T]())
	name = cmp.Or(name, typeName(t))
	namespace := name[:max(strings.LastIndex(name, "."), 0)]
	isRecord := t.Kind() == reflect.Struct && !implements[encoding.TextMarshaler](t)
	var inferred *library.Schema
	var err error
	if isRecord {
		inferred, err = library.SchemaFor[T](library.WithName(unqualified(name)), library.WithNamespace(namespace))
	} else {
		inferred, err = library.SchemaFor[box[T]](library.WithName("_box"), library.WithNamespace(namespace))
	}
	if err != nil && genericName.MatchString(err.Error()) {
		err = fmt.Errorf("a generic type within another needs a name of its own, as in `type IntPair Pair[int]`: %w", err)
	}
	if err != nil {
		return format.Source{}, err
	}
	var tree any
	if err := unmarshalExactly([]byte(inferred.String()), &tree); err != nil {
		return format.Source{}, err
	}
	if !isRecord {
		tree = tree.(object)["fields"].([]any)[0].(object)["type"]
		keepNanoseconds(tree)
	}
	d := avroDefaults{named: map[string]object{}, done: map[reflect.Type]bool{}}
	walkAvro(tree, func(o object) {
		if o["type"] == "record" || o["type"] == "fixed" {
			d.named[unqualified(o["name"].(string))] = o
		}
	})
	d.complete(tree, t)
	text, err := json.Marshal(tree)
	return format.Source{Type: format.Avro, Text: string(text)}, err
}

var (
	genericName = regexp.MustCompile(`invalid .*name.* "[^"]*\]"`)
	packagePath = regexp.MustCompile(`[^\[\],*]*\.|·\d+`)
	nameBreaks  = regexp.MustCompile(`\W+`)
)

// typeName returns the name of a type. That of Page[shop.Order] is Page_Order.
func typeName(t reflect.Type) string {
	if !strings.Contains(t.Name(), "[") {
		return t.Name()
	}
	return strings.TrimRight(nameBreaks.ReplaceAllString(packagePath.ReplaceAllString(t.Name(), ""), "_"), "_")
}

func unqualified(name string) string { return name[strings.LastIndex(name, ".")+1:] }

// walkAvro calls visit for each type and field of a schema that is an object.
func walkAvro(node any, visit func(object)) {
	switch node := node.(type) {
	case []any:
		for _, inner := range node {
			walkAvro(inner, visit)
		}
	case object:
		visit(node)
		for _, key := range []string{"type", "items", "values", "fields"} {
			walkAvro(node[key], visit)
		}
	}
}

// avroDefaults gives the fields of an inferred schema the defaults that read as Go's zero values.
type avroDefaults struct {
	// named has the records and fixed types by their unqualified names.
	named map[string]object
	done  map[reflect.Type]bool
}

// definition returns a type as an object, also if node is only its name.
func (d avroDefaults) definition(node any) object {
	name, ok := node.(string)
	if !ok {
		return node.(object)
	}
	if o := d.named[unqualified(name)]; o != nil {
		return o
	}
	return object{"type": name}
}

// complete adds the defaults within the schema of a Go type.
func (d avroDefaults) complete(node any, t reflect.Type) {
	t = withoutPointers(t)
	if union, ok := node.([]any); ok {
		node = union[len(union)-1]
	}
	switch o := d.definition(node); {
	case o["type"] == "array":
		d.complete(o["items"], t.Elem())
	case o["type"] == "map":
		d.complete(o["values"], t.Elem())
	case o["type"] == "record" && !d.done[t]:
		d.done[t] = true
		d.zero(o, t)
		fields, _ := avroStructFields(t)
		for field, t := range avroFields(o, t) {
			if !strings.Contains(fields[field["name"].(string)].Tag.Get("avro"), ",time-millis") {
				keepNanoseconds(field["type"])
			}
			d.complete(field["type"], t)
		}
	}
}

// keepNanoseconds makes a time.Duration a long, except within records. The library infers a time of
// day in milliseconds, which rounds, and which other languages refuse from 24 hours on.
func keepNanoseconds(node any) {
	switch node := node.(type) {
	case []any:
		for _, branch := range node {
			keepNanoseconds(branch)
		}
	case object:
		if node["logicalType"] == "time-millis" {
			delete(node, "logicalType")
			node["type"] = "long"
		}
		keepNanoseconds(node["items"])
		keepNanoseconds(node["values"])
	}
}

// zero returns the default for a Go type. For a record it also sets those of its fields.
func (d avroDefaults) zero(node any, t reflect.Type) any {
	if _, union := node.([]any); union {
		return nil
	}
	o := d.definition(node)
	switch o["type"] {
	case "map":
		return object{}
	case "array":
		if t.Kind() == reflect.Array {
			return slices.Repeat([]any{d.zero(o["items"], t.Elem())}, t.Len())
		}
		return []any{}
	case "record":
		values := object{}
		for field, t := range avroFields(o, t) {
			if _, tagged := field["default"]; !tagged {
				field["default"] = d.zero(field["type"], t)
			}
			values[field["name"].(string)] = field["default"]
		}
		return values
	}
	// The library knows what the zero value of a time, a decimal or a TextMarshaler is.
	var value any
	text, _ := json.Marshal(o) // it was JSON
	leaf, err := library.Parse(string(text))
	if err == nil {
		text, err = leaf.EncodeJSON(reflect.New(t).Interface())
	}
	switch {
	case err == nil && unmarshalExactly(text, &value) == nil && value != nil:
		return value
	case o["type"] == "string" || o["type"] == "bytes":
		return ""
	}
	return 0 // the year 1 is beyond the range of timestamp-nanos
}

// avroFieldTypes returns the types of a struct's fields by their names in Avro.
func avroFieldTypes(t reflect.Type) map[string]reflect.Type {
	types := map[string]reflect.Type{}
	fields, _ := avroStructFields(t)
	for name, f := range fields {
		types[name] = f.Type
	}
	return types
}

// avroStructFields also returns the name of a field that a less nested one hides, if there is one.
func avroStructFields(t reflect.Type) (fields map[string]reflect.StructField, hidden string) {
	fields = map[string]reflect.StructField{}
	seen := map[reflect.Type]bool{t: true}
	// The least nested field of a name counts.
	for queue := []reflect.Type{t}; len(queue) > 0; queue = queue[1:] {
		for f := range queue[0].Fields() {
			tag, inner := strings.Split(f.Tag.Get("avro"), ","), withoutPointers(f.Type)
			name := cmp.Or(tag[0], f.Name)
			if inner.Kind() == reflect.Struct && (f.Anonymous && tag[0] == "" || slices.Contains(tag[1:], "inline")) && !seen[inner] {
				seen[inner] = true
				queue = append(queue, inner)
			}
			if fields[name].Type == nil && (f.IsExported() || f.Anonymous) {
				fields[name] = f
			} else if f.IsExported() && !f.Anonymous && name != "-" && !fields[name].Anonymous {
				hidden = name
			}
		}
	}
	return fields, hidden
}

// avroFields yields the fields of an inferred record with their Go types.
func avroFields(record object, t reflect.Type) iter.Seq2[object, reflect.Type] {
	types := avroFieldTypes(t)
	return func(yield func(object, reflect.Type) bool) {
		for _, f := range record["fields"].([]any) {
			if t := types[f.(object)["name"].(string)]; t != nil && !yield(f.(object), t) {
				return
			}
		}
	}
}
