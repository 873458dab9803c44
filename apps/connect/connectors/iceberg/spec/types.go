// Package spec is Apache Iceberg's table format, without input or output: schemas, partitions,
// table metadata and manifests. It is no stable API.
//
// A row is a []any with one value for each field of its schema. [Kind] lists the Go types of the
// values, and nil is null.
package spec

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// Kind is a type without its parameters.
type Kind uint8

// The kinds of formats 1 and 2. Each comment has the Go type of the values.
const (
	Unknown     Kind = iota // a type of a later format, which cannot be read or written
	Boolean                 // bool
	Int                     // int32
	Long                    // int64
	Float                   // float32
	Double                  // float64
	Date                    // int32, days since 1970
	Time                    // int64, microseconds since midnight
	Timestamp               // int64, microseconds since 1970
	TimestampTZ             // int64, microseconds since 1970 in UTC
	String                  // string, in UTF-8
	UUID                    // []byte of length 16
	Binary                  // []byte
	Fixed                   // []byte
	Decimal                 // []byte, the unscaled number in big-endian two's complement
	Struct                  // []any, by position
	List                    // []any
	Map                     // connect.Map
)

const (
	// PrecisionMax is the most digits of a decimal.
	PrecisionMax = 38
	// nestingMax bounds the depth of the types that are read.
	nestingMax = 100
)

var kindNames = [...]string{"unknown", "boolean", "int", "long", "float", "double", "date", "time", "timestamp",
	"timestamptz", "string", "uuid", "binary", "fixed", "decimal", "struct", "list", "map"}

// Type is the type of a field.
type Type struct {
	Kind Kind
	// Precision and Scale are those of a decimal.
	Precision, Scale int
	// Length is that of a Fixed.
	Length int
	// Fields has the fields of a struct, the element of a list, or the key and the value of a map.
	Fields []Field
	// unknown is the name of an Unknown type.
	unknown string
}

// Field is a column, or a part of a nested type.
type Field struct {
	ID       int
	Name     string
	Required bool
	Type     Type
	Doc      string
	// initialDefault and writeDefault belong to format 3. They are only passed on.
	initialDefault, writeDefault any
}

// IsNested reports whether the type is a struct, a list or a map.
func (t Type) IsNested() bool { return t.Kind >= Struct }

// String returns the name in table metadata, such as "decimal(9, 2)" or "list".
func (t Type) String() string {
	switch t.Kind {
	case Decimal:
		return fmt.Sprintf("decimal(%d, %d)", t.Precision, t.Scale)
	case Fixed:
		return fmt.Sprintf("fixed[%d]", t.Length)
	case Unknown:
		return t.unknown
	}
	return kindNames[t.Kind]
}

// PromotesTo reports whether a column may be widened from t to another type.
func (t Type) PromotesTo(wider Type) bool {
	switch t.Kind {
	case Int:
		return wider.Kind == Long
	case Float:
		return wider.Kind == Double
	case Decimal:
		return wider.Kind == Decimal && wider.Scale == t.Scale && wider.Precision > t.Precision
	}
	return false
}

// FixedBytes returns the stored length of a decimal, a UUID or a Fixed.
func (t Type) FixedBytes() int {
	switch t.Kind {
	case Decimal:
		return int(math.Ceil((float64(t.Precision)*math.Log2(10) + 1) / 8))
	case UUID:
		return 16
	}
	return t.Length
}

// PartName returns the name of a nested type's i-th field. Lists and maps have fixed names.
func (t Type) PartName(i int) string {
	switch t.Kind {
	case List:
		return "element"
	case Map:
		return [...]string{"key", "value"}[i]
	}
	return t.Fields[i].Name
}

// ParseType returns the primitive type of a name, or an Unknown one.
func ParseType(name string) Type {
	plain := strings.ToLower(strings.ReplaceAll(name, " ", ""))
	if i := slices.Index(kindNames[:Fixed], plain); i > 0 {
		return Type{Kind: Kind(i)}
	}
	var a, b int
	if _, err := fmt.Sscanf(plain, "decimal(%d,%d)", &a, &b); err == nil && a > 0 && a <= PrecisionMax && b >= 0 {
		return Type{Kind: Decimal, Precision: a, Scale: b}
	}
	if _, err := fmt.Sscanf(plain, "fixed[%d]", &a); err == nil && a > 0 && a <= math.MaxInt32 {
		return Type{Kind: Fixed, Length: a}
	}
	return Type{unknown: name}
}

// object is a JSON object.
type object = map[string]any

// tree returns the type's form in JSON.
func (t Type) tree() any {
	if !t.IsNested() {
		return t.String()
	}
	o := object{"type": t.String()}
	if t.Kind == Struct {
		o["fields"] = fieldTrees(t.Fields)
		return o
	}
	for i, f := range t.Fields {
		name := t.PartName(i)
		o[name] = f.Type.tree()
		o[name+"-id"] = f.ID
		if name != "key" {
			o[name+"-required"] = f.Required
		}
	}
	return o
}

func fieldTrees(fields []Field) []object {
	trees := make([]object, len(fields))
	for i, f := range fields {
		trees[i] = object{"id": f.ID, "name": f.Name, "required": f.Required, "type": f.Type.tree()}
		if f.Doc != "" {
			trees[i]["doc"] = f.Doc
		}
		if f.initialDefault != nil {
			trees[i]["initial-default"] = f.initialDefault
		}
		if f.writeDefault != nil {
			trees[i]["write-default"] = f.writeDefault
		}
	}
	return trees
}

var errSchema = errors.New("a schema is malformed, or nested too deeply")

func parseTree(tree any, depth int) (t Type, err error) {
	if name, ok := tree.(string); ok {
		return ParseType(name), nil
	}
	o, _ := tree.(object)
	part := func(name string) any {
		isRequired := name == "key" || o[name+"-required"] == true
		return object{"id": o[name+"-id"], "name": name, "required": isRequired, "type": o[name]}
	}
	parts, _ := o["fields"].([]any)
	switch o["type"] {
	case "struct":
		t.Kind = Struct
	case "list":
		t.Kind = List
		parts = []any{part("element")}
	case "map":
		t.Kind = Map
		parts = []any{part("key"), part("value")}
	default:
		return t, errSchema
	}
	t.Fields, err = parseFields(parts, depth+1)
	return t, err
}

func parseFields(trees []any, depth int) ([]Field, error) {
	var fields []Field
	for _, tree := range trees {
		o, _ := tree.(object)
		number, _ := o["id"].(json.Number)
		id, err := number.Int64()
		name, hasName := o["name"].(string)
		if err != nil || id < 0 || id > math.MaxInt32 || !hasName || depth > nestingMax {
			return nil, errSchema
		}
		t, err := parseTree(o["type"], depth)
		if err != nil {
			return nil, err
		}
		doc, _ := o["doc"].(string)
		fields = append(fields, Field{ID: int(id), Name: name, Required: o["required"] == true, Type: t, Doc: doc,
			initialDefault: o["initial-default"], writeDefault: o["write-default"]})
	}
	return fields, nil
}
