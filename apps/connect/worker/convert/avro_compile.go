package convert

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/avro"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/sdk/connect"
)

type avroKind uint8

const (
	// avroPlain has the encoding that the type of its schema implies.
	avroPlain avroKind = iota
	avroNull
	avroFixed
	avroEnum
	// avroOptional is a union of one type, and perhaps null. avroUnion has more types.
	avroOptional
	avroUnion
)

// avroType is a type of Avro at one of its uses.
type avroType struct {
	kind   avroKind
	schema *connect.Schema
	// name is the full one of a named type, and otherwise that of the kind, such as "long".
	name string
	// children are the fields, the branches, the items, or the keys and the values.
	children []*avroType
	symbols  []string
	size     int
}

func compileAvro(use connect.Use, s format.Schema, _ format.Message) (*codec, error) {
	text, err := s.Render("resolved")
	if err != nil {
		return nil, err
	}
	parsed, err := ParseJSON([]byte(text))
	if err != nil {
		return nil, err
	}
	compiler := avroCompiler{config: use.Config, isLossless: use.IsLossless, defined: map[string]any{}}
	root, err := compiler.compile(parsed, "")
	if err != nil {
		return nil, err
	}
	isRaw := avro.IsRawBytes(s)
	encode := func(dst []byte, d connect.Data) ([]byte, error) {
		if raw, ok := d.Value.([]byte); ok && isRaw {
			return append(dst, raw...), nil
		}
		return root.appendValue(dst, d.Value)
	}
	decode := func(payload []byte) (any, error) {
		if isRaw {
			return payload, nil
		}
		if err := avro.CheckCounts(s, payload, itemsMax); err != nil {
			return nil, err
		}
		return root.decode(payload)
	}
	return &codec{root.schema, encode, decode, compiler.nodes, new(recordLosses)}, nil
}

type avroCompiler struct {
	budget
	config     connect.Config
	isLossless bool
	// defined has the JSON of the named types.
	defined map[string]any
}

func (c *avroCompiler) compile(described any, namespace string) (*avroType, error) {
	defer c.leave()
	if err := c.enter(); err != nil {
		return nil, err
	}
	if branches, ok := described.([]any); ok {
		return c.union(branches, namespace)
	}
	kind, isName := described.(string)
	if !isName {
		kind = member[string](described, "type")
	}
	t := &avroType{name: kind, schema: &connect.Schema{Type: avroPrimitive(kind)}}
	var err error
	switch {
	case t.schema.Type != 0:
	case kind == "null":
		t.kind = avroNull
		t.schema = &connect.Schema{Type: connect.TypeString, Optional: true}
	case isName:
		return c.reference(kind, namespace)
	case kind == "array", kind == "map":
		err = c.collection(t, described, namespace)
	default:
		err = c.define(t, described, namespace)
	}
	if err != nil {
		return nil, err
	}
	c.weigh(member[any](described, "symbols"), member[any](described, "connect.parameters"), member[any](described, "connect.default"))
	t.applyMetadata(described)
	if c.isLossless && member[string](described, "connect.name") == "" {
		markZone(t.schema, member[string](described, "logicalType"))
	}
	return t, checkDecimal(t.schema)
}

func avroPrimitive(name string) connect.Type {
	i := slices.Index([]string{"int", "long", "float", "double", "boolean", "string", "bytes"}, name)
	if i < 0 {
		return 0
	}
	return connect.TypeInt32 + connect.Type(i)
}

func (c *avroCompiler) reference(name, namespace string) (*avroType, error) {
	for _, full := range []string{qualify(name, namespace), name} {
		if described, ok := c.defined[full]; ok {
			return c.compile(described, namespaceOf(full))
		}
	}
	return nil, fmt.Errorf("the type %.100q is unknown", name)
}

func qualify(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return name
	}
	return namespace + "." + name
}

func namespaceOf(name string) string { return name[:max(0, strings.LastIndexByte(name, '.'))] }

func (c *avroCompiler) collection(t *avroType, described any, namespace string) error {
	attribute := "items"
	if t.name == "map" {
		attribute = "values"
	}
	items, err := c.compile(member[any](described, attribute), namespace)
	if err != nil {
		return err
	}
	isEntry := strings.HasPrefix(items.name, avroEntryName) ||
		member[string](member[any](described, attribute), "connect.internal.type") == "MapEntry"
	switch {
	case t.name == "map":
		t.children = []*avroType{{schema: &connect.Schema{Type: connect.TypeString}}, items}
	case isEntry && items.kind == avroPlain && len(items.schema.Fields) == 2:
		t.children = items.children
	default:
		t.children = []*avroType{items}
		t.schema = &connect.Schema{Type: connect.TypeArray, Items: items.schema}
		return nil
	}
	t.schema = &connect.Schema{Type: connect.TypeMap, Keys: t.children[0].schema, Items: t.children[1].schema}
	return nil
}

// define compiles a record, an enum or a fixed.
func (c *avroCompiler) define(t *avroType, described any, namespace string) error {
	if own, ok := member[any](described, "namespace").(string); ok {
		namespace = own
	}
	kind, s := t.name, t.schema
	t.name = qualify(member[string](described, "name"), namespace)
	c.defined[t.name] = described
	if !strings.HasPrefix(t.name, avroNamespace+defaultName) {
		s.Name = t.name
	}
	switch kind {
	case "fixed":
		t.kind = avroFixed
		t.size = int(member[int64](described, "size"))
		s.Type = connect.TypeBytes
		setParameter(s, "connect.fixed.size", strconv.Itoa(t.size))
	case "enum":
		t.kind = avroEnum
		s.Type = connect.TypeString
		setParameter(s, avroEnumName, t.name)
		for _, symbol := range member[[]any](described, "symbols") {
			name, _ := symbol.(string)
			t.symbols = append(t.symbols, name)
			setParameter(s, avroEnumName+"."+name, name)
		}
	default:
		s.Type = connect.TypeStruct
		return c.fields(t, member[[]any](described, "fields"))
	}
	return nil
}

func (c *avroCompiler) fields(t *avroType, fields []any) error {
	for _, f := range fields {
		name := member[string](f, "name")
		child, err := c.compile(member[any](f, "type"), namespaceOf(t.name))
		if err != nil {
			return inField(name, err)
		}
		c.weigh(member[any](f, "default"))
		child.setDefault(member[any](f, "default"))
		t.children = append(t.children, child)
		t.schema.Fields = append(t.schema.Fields, connect.Field{Name: name, Schema: child.schema})
	}
	return nil
}

func (c *avroCompiler) union(branches []any, namespace string) (*avroType, error) {
	t := &avroType{kind: avroUnion, schema: &connect.Schema{Type: connect.TypeStruct, Name: avroUnionName}}
	for _, branch := range branches {
		child, err := c.compile(branch, namespace)
		if err != nil {
			return nil, err
		}
		t.children = append(t.children, child)
		if child.kind == avroNull {
			t.schema.Optional = true
			continue
		}
		name := child.name
		if !c.config.Bool("enhanced.avro.schema.support") && t.schema.Index(simpleName(name)) < 0 {
			name = simpleName(name)
		}
		child.schema.Optional = true
		t.schema.Fields = append(t.schema.Fields, connect.Field{Name: name, Schema: child.schema})
	}
	if len(t.schema.Fields) == 1 {
		t.kind = avroOptional
		t.schema.Fields[0].Schema.Optional = t.schema.Optional
		t.schema = t.schema.Fields[0].Schema
	}
	return t, nil
}
