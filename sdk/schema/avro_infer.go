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
func inferAvro[T any](goType *description, name string) (format.Source, error) {
	t := withoutPointers(goType.root)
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
	d := avroDefaults{structs: goType.structs, named: map[string]object{}, done: map[reflect.Type]bool{}}
	walkAvro(tree, func(o object) {
		if o["fields"] != nil || o["size"] != nil {
			d.named[unqualified(o["name"].(string))] = o
		}
	})
	if err := d.complete(tree, t); err != nil {
		return format.Source{}, err
	}
	text, err := json.Marshal(tree)
	return format.Source{Type: format.Avro, Text: string(text)}, err
}

var (
	genericName = regexp.MustCompile(`the generic type .* has no valid Avro name`)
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
	structs map[reflect.Type]structType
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
func (d avroDefaults) complete(node any, t reflect.Type) error {
	t = withoutPointers(t)
	if union, ok := node.([]any); ok {
		node = union[len(union)-1]
	}
	switch o := d.definition(node); {
	case o["type"] == "array":
		return d.complete(o["items"], t.Elem())
	case o["type"] == "map":
		return d.complete(o["values"], t.Elem())
	case o["type"] == "record" && t.Kind() != reflect.Struct:
		return fmt.Errorf("the record %s would be read into a %v: use a struct or a pointer without a name, and name each field once", o["name"], t)
	case o["type"] == "record" && !d.done[t]:
		d.done[t] = true
		d.zero(o, t)
		for field, own := range d.fieldsOf(o, t) {
			if !strings.Contains(own.tag, ",time-millis") {
				keepNanoseconds(field["type"])
			}
			if err := d.complete(field["type"], own.Type); err != nil {
				return err
			}
		}
	}
	return nil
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
		for field, own := range d.fieldsOf(o, t) {
			if _, tagged := field["default"]; !tagged {
				field["default"] = d.zero(field["type"], own.Type)
			}
			values[own.name] = field["default"]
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

// fieldsOf yields the fields of an inferred record with those of its Go type.
func (d avroDefaults) fieldsOf(record object, t reflect.Type) iter.Seq2[object, field] {
	return func(yield func(object, field) bool) {
		for _, f := range record["fields"].([]any) {
			if own, ok := d.structs[t].byName[f.(object)["name"].(string)]; ok && !yield(f.(object), own) {
				return
			}
		}
	}
}
