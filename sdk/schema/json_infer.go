package schema

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// object is an object of a schema in JSON.
type object = map[string]any

// inferJSON returns a schema of draft 7 that accepts all that encoding/json writes for a type.
// google/jsonschema-go refuses recursive types, and its schemas refuse a []byte and a nil map.
func inferJSON(d *description, name string) (format.Source, error) {
	t := withoutPointers(d.root)
	in := &jsonInference{structs: d.structs, open: map[reflect.Type]bool{}, names: map[reflect.Type]string{}, definitions: object{}}
	root, err := in.schemaOf(t)
	if err != nil {
		return format.Source{}, err
	}
	root = maps.Clone(root)
	if reference, ok := root["$ref"].(string); ok { // draft 7 ignores all beside a $ref
		root = maps.Clone(in.definitions[strings.TrimPrefix(reference, definitionsPath)].(object))
	}
	root["$schema"] = "http://json-schema.org/draft-07/schema#"
	if title := cmp.Or(name, typeName(t)); title != "" {
		root["title"] = title
	}
	if len(in.definitions) > 0 {
		root["definitions"] = in.definitions
	}
	text, err := json.Marshal(root)
	return format.Source{Type: format.JSON, Text: string(text)}, err
}

const definitionsPath = "#/definitions/"

type jsonInference struct {
	structs map[reflect.Type]structType
	// open has the types whose schemas are being made.
	open map[reflect.Type]bool
	// names has the types that contain themselves. Only these are in definitions.
	names       map[reflect.Type]string
	definitions object
}

func (in *jsonInference) schemaOf(t reflect.Type) (object, error) {
	if in.open[t] && in.names[t] == "" {
		in.names[t] = "type" + strconv.Itoa(len(in.names)+1)
	}
	if in.names[t] == "" {
		in.open[t] = t.Name() != "" // each cycle has a named type
		s, err := in.define(t)
		delete(in.open, t)
		if err != nil || in.names[t] == "" {
			return s, err
		}
		in.definitions[in.names[t]] = s
	}
	return object{"$ref": definitionsPath + in.names[t]}, nil
}

func implements[I any](t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[I]())
}

func (in *jsonInference) define(t reflect.Type) (object, error) {
	switch kind := t.Kind(); {
	case t == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}, nil
	case t == reflect.TypeFor[json.Number]():
		return object{"type": "number"}, nil
	case t == reflect.TypeFor[big.Int]():
		return object{"type": "integer"}, nil
	case kind == reflect.Interface, implements[json.Marshaler](t):
		return object{}, nil
	case kind == reflect.String, implements[encoding.TextMarshaler](t):
		return object{"type": "string"}, nil
	case kind == reflect.Bool:
		return object{"type": "boolean"}, nil
	case isInteger(t):
		return integerSchema(t), nil
	case kind == reflect.Float32, kind == reflect.Float64:
		return object{"type": "number"}, nil
	case kind == reflect.Struct:
		return in.structSchema(t)
	case kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8 &&
		!implements[json.Marshaler](t.Elem()) && !implements[encoding.TextMarshaler](t.Elem()):
		return orNull(object{"type": "string"}), nil
	case kind == reflect.Pointer, kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map && isJSONKey(t.Key()):
		return in.containerSchema(t)
	}
	return nil, fmt.Errorf("JSON has no form for a %v", t)
}

func isInteger(t reflect.Type) bool { return t.Kind() >= reflect.Int && t.Kind() <= reflect.Uintptr }

// integerSchema gives an integer its bounds, so that a registry refuses a narrower type. Those of
// 64 bits are left out: other languages would round them, and their schemas have none.
func integerSchema(t reflect.Type) object {
	s, signed := object{"type": "integer"}, t.Kind() <= reflect.Int64
	if !signed {
		s["minimum"] = 0
	}
	switch t.Kind() {
	case reflect.Int8, reflect.Int16, reflect.Int32:
		s["minimum"] = int64(-1) << (t.Bits() - 1)
		s["maximum"] = int64(1)<<(t.Bits()-1) - 1
	case reflect.Uint8, reflect.Uint16, reflect.Uint32:
		s["maximum"] = int64(1)<<t.Bits() - 1
	}
	return s
}

func isJSONKey(t reflect.Type) bool {
	return t.Kind() == reflect.String || isInteger(t) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

func (in *jsonInference) containerSchema(t reflect.Type) (object, error) {
	element, err := in.schemaOf(t.Elem())
	switch {
	case err != nil:
		return nil, err
	case t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct, t.Kind() == reflect.Pointer && element["$ref"] == nil:
		return orNull(element), nil
	case t.Kind() == reflect.Pointer:
		return object{"anyOf": []any{object{"type": "null"}, element}}, nil // the element can be null too
	case t.Kind() == reflect.Map:
		return orNull(object{"type": "object", "additionalProperties": element}), nil
	case t.Kind() == reflect.Slice:
		return orNull(object{"type": "array", "items": element}), nil
	}
	return object{"type": "array", "items": element}, nil
}

// orNull returns a schema that also accepts null, in the form of Confluent's serializer for Java.
func orNull(s object) object {
	if len(s) == 0 || s["oneOf"] != nil || s["anyOf"] != nil {
		return s
	}
	return object{"oneOf": []any{object{"type": "null"}, s}}
}

func (in *jsonInference) structSchema(t reflect.Type) (object, error) {
	if err := in.structs[t].opaque; err != nil {
		return nil, err
	}
	properties := object{}
	for _, f := range in.structs[t].fields {
		s, err := in.schemaOf(f.Type)
		if err != nil {
			return nil, fmt.Errorf("the field %s of %v: %w", f.Name, t, err)
		}
		if isQuoted(f) {
			s = object{"type": "string"}
			if f.Type.Kind() == reflect.Pointer {
				s = orNull(s)
			}
		}
		properties[f.name] = s
	}
	return object{"type": "object", "properties": properties, "additionalProperties": false}, nil
}

func isQuoted(f field) bool {
	t := f.Type
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	scalar := isInteger(t) || slices.Contains([]reflect.Kind{reflect.Bool, reflect.Float32, reflect.Float64}, t.Kind())
	return f.has("string") && (scalar || t == reflect.TypeFor[json.Number]()) && !implements[json.Marshaler](t)
}

// jsonDialect has the rules of encoding/json.
var jsonDialect = dialect{key: "json", isName: isJSONName, promotes: promotesInJSON, choose: chooseJSONFields}

func isJSONName(name string) bool {
	return !strings.ContainsFunc(name, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("!#$%&()*+-./:;<=>?@[]^_{|}~ ", r)
	})
}

func promotesInJSON(f field) bool { return f.Anonymous && f.isStruct() && !f.tagged }

// chooseJSONFields takes the least nested field of a name, and among these one with a tag.
// encoding/json writes none if that leaves several, so the one that is chosen then does no harm.
func chooseJSONFields(all []field) structType {
	s := structType{byName: map[string]field{}}
	for _, f := range all {
		switch i := slices.IndexFunc(s.fields, func(other field) bool { return other.name == f.name }); {
		case !f.isWritten(), !f.IsExported() && !f.isStruct(), promotesInJSON(f):
		case i < 0:
			s.fields = append(s.fields, f)
		case s.fields[i].depth == f.depth && f.tagged:
			s.fields[i] = f
		}
	}
	for _, f := range s.fields {
		s.byName[foldCase(f.name)] = f
	}
	return s
}
