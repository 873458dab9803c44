package convert

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func jsonSchemaClass() *class {
	return registryClass("io.confluent.connect.json.JsonSchemaConverter", language{format.JSON, describeJSONSchema, compileJSONSchema},
		decimalFormatSetting(), flag("object.additional.properties", true, "Whether objects are open to further properties."),
		flag("json.fail.invalid.schema", false, "Whether each record is validated against its schema."),
		only("use.optional.for.nonrequired", "true"))
}

func jsonSchemaWriter(c connect.Config) jsonWriter {
	w := jsonWriterOf(c)
	w.hasEntryObjects = true
	return w
}

func describeJSONSchema(c connect.Config, s *connect.Schema) (string, error) {
	if s == nil {
		return "{}", nil
	}
	d := jsonSchemaDescriber{config: c}
	text, err := AppendJSON(nil, connect.Data{Value: d.nullable(s)})
	return string(text), cmp.Or(d.err, err)
}

type jsonSchemaDescriber struct {
	config connect.Config
	err    error
}

func (d *jsonSchemaDescriber) nullable(s *connect.Schema) connect.Map {
	m := withGiven(withGiven(d.bare(s), "title", s.Name), "description", s.Doc)
	m = withGiven(m, "connect.version", int64(s.Version))
	if len(s.Parameters) > 0 {
		m = with(m, "connect.parameters", parametersJSON(s, behaviorOf(d.config).putsColumnLast))
	}
	if s.Default != nil {
		written, err := jsonSchemaWriter(d.config).appendValue(nil, s, s.Default)
		d.err = cmp.Or(d.err, err)
		m = with(m, "default", rawJSON(written))
	}
	if s.Optional {
		return with(nil, "oneOf", []any{with(nil, "type", "null"), m})
	}
	return m
}

func (d *jsonSchemaDescriber) bare(s *connect.Schema) connect.Map {
	typed := func(name string) connect.Map { return with(with(nil, "type", name), "connect.type", s.Type.String()) }
	switch {
	case s.Type <= connect.TypeInt64:
		return typed("integer")
	case s.Type <= connect.TypeFloat64, s.Name == connect.DecimalName && jsonWriterOf(d.config).hasNumericDecimals:
		return typed("number")
	case s.Type == connect.TypeBytes:
		return typed("string")
	case s.Type == connect.TypeArray:
		return with(with(nil, "type", "array"), "items", d.nullable(s.Items))
	case s.Type == connect.TypeMap && hasTextKeys(s):
		return with(typed("object"), "additionalProperties", d.nullable(s.Items))
	case s.Type == connect.TypeMap:
		return with(typed("array"), "items", d.bare(entrySchema(s)))
	case s.Type != connect.TypeStruct:
		return with(nil, "type", s.Type.String())
	}
	properties := connect.Map{}
	for i, f := range s.Fields {
		properties = with(properties, f.Name, with(d.nullable(f.Schema), "connect.index", int64(i)))
	}
	m := with(with(nil, "type", "object"), "properties", properties)
	if !d.config.Bool("object.additional.properties") {
		m = with(m, "additionalProperties", false)
	}
	return m
}

// compileJSONSchema returns a codec without a schema if Kafka Connect's cannot express this one.
func compileJSONSchema(use connect.Use, s format.Schema, message format.Message) (*codec, error) {
	parsed, err := ParseJSON([]byte(s.Text()))
	if err != nil {
		return nil, err
	}
	compiler := jsonSchemaCompiler{root: parsed}
	schema, err := compiler.compile(parsed)
	if err != nil {
		schema = nil
	}
	w, validates := jsonSchemaWriter(use.Config), use.Config.Bool("json.fail.invalid.schema")
	encode := func(dst []byte, d connect.Data) ([]byte, error) {
		out, err := w.appendValue(dst, cmp.Or(schema, d.Schema), d.Value)
		if err == nil && validates {
			err = message.Validate(out[len(dst):])
		}
		return out, err
	}
	found := new(recordLosses)
	decode := func(payload []byte) (any, error) {
		if validates {
			if err := message.Validate(payload); err != nil {
				return nil, err
			}
		}
		var r jsonReader
		value, err := r.read(payload, 0, schema)
		if err == nil && len(r.found) > 0 && use.IsLossless && !hasEncodedValues(schema) {
			value, err = ParseJSON(payload) // plain JSON keeps all properties and digits
			return withoutSchema{value}, err
		}
		*found = r.found
		return value, err
	}
	return &codec{schema, encode, decode, compiler.nodes, found}, nil
}

// hasEncodedValues reports whether JSON means something else without its schema, as a decimal does.
func hasEncodedValues(s *connect.Schema) bool {
	if s == nil {
		return false
	}
	isLogical := s.Type != connect.TypeStruct && strings.Contains(s.Name, ".") && !strings.Contains(s.Name, " ")
	hasPairs := s.Keys != nil && (s.Keys.Type != connect.TypeString || s.Keys.Optional)
	return isLogical || hasPairs || s.Type == connect.TypeBytes || hasEncodedValues(s.Items) ||
		slices.ContainsFunc(s.Fields, func(f connect.Field) bool { return hasEncodedValues(f.Schema) })
}

type jsonSchemaCompiler struct {
	budget
	root any
}

var errInexpressible = errors.New("no schema of Kafka Connect describes it")

func (c *jsonSchemaCompiler) compile(described any) (s *connect.Schema, err error) {
	defer c.leave()
	if err := c.enter(); err != nil {
		return nil, err
	}
	has := func(keyword string) bool { return member[any](described, keyword) != nil }
	branches := slices.Concat(member[[]any](described, "oneOf"), member[[]any](described, "anyOf"))
	switch hasOwn := has("properties") || has("items"); {
	case slices.ContainsFunc([]string{"allOf", "if", "patternProperties", "prefixItems", "dependencies", "dependentSchemas"}, has),
		hasOwn && (has("$ref") || len(branches) > 0):
		return nil, errInexpressible
	case has("$ref"):
		s, err = c.compile(c.resolve(member[string](described, "$ref")))
	case len(branches) > 0:
		s, err = c.optional(branches)
	default:
		s, err = c.typed(described)
	}
	if err != nil {
		return nil, err
	}
	c.weigh(member[any](described, "default"), member[any](described, "connect.parameters"))
	s.Name = cmp.Or(member[string](described, "title"), s.Name)
	s.Doc = cmp.Or(member[string](described, "description"), s.Doc)
	s.Version = cmp.Or(int(member[int64](described, "connect.version")), s.Version)
	for name, value := range parametersOf(member[connect.Map](described, "connect.parameters")) {
		setParameter(s, name, value)
	}
	if has("default") {
		if value, err := valueBy(s, member[any](described, "default")); err == nil {
			s.Default = value
		}
	}
	return s, checkDecimal(s)
}

// resolve returns nil for a reference that is no pointer into the same schema.
func (c *jsonSchemaCompiler) resolve(reference string) any {
	path, isLocal := strings.CutPrefix(reference, "#/")
	if !isLocal {
		return nil
	}
	found := c.root
	for name := range strings.SplitSeq(path, "/") {
		found = member[any](found, strings.ReplaceAll(strings.ReplaceAll(name, "~1", "/"), "~0", "~"))
	}
	return found
}

func (c *jsonSchemaCompiler) optional(branches []any) (*connect.Schema, error) {
	others := slices.DeleteFunc(slices.Clone(branches), func(b any) bool { return member[string](b, "type") == "null" })
	if len(others) != 1 {
		return nil, errInexpressible
	}
	s, err := c.compile(others[0])
	if err == nil && len(branches) > 1 {
		s.Optional = true
	}
	return s, err
}

// jsonType returns the one type other than null that a schema allows, or an empty string.
func jsonType(described any) (name string, isOptional bool) {
	names, symbols := member[[]any](described, "type"), member[[]any](described, "enum")
	if single := member[string](described, "type"); single != "" {
		return single, false
	}
	if len(symbols) > 0 && !slices.ContainsFunc(symbols, func(v any) bool { return v != nil && typeOf(v) != connect.TypeString }) {
		return "string", slices.Contains(symbols, nil)
	}
	others := slices.DeleteFunc(slices.Clone(names), func(v any) bool { return v == "null" })
	if len(others) == 1 {
		name, _ = others[0].(string)
	}
	return name, len(others) < len(names)
}

func (c *jsonSchemaCompiler) typed(described any) (s *connect.Schema, err error) {
	name, isOptional := jsonType(described)
	s = &connect.Schema{Optional: isOptional}
	own := typeNamed(member[string](described, "connect.type"))
	switch {
	case own != 0 && own <= connect.TypeBytes:
		s.Type = own
	case name == "integer":
		s.Type = connect.TypeInt64
	case name == "number":
		s.Type = connect.TypeFloat64
	case name == "string", name == "boolean":
		s.Type = typeNamed(name)
	case name == "array":
		s.Type = connect.TypeArray
		s.Items, err = c.compile(member[any](described, "items"))
		if err == nil && own == connect.TypeMap && s.Items.Index("key") == 0 && s.Items.Index("value") == 1 {
			s = &connect.Schema{Type: own, Optional: isOptional, Keys: s.Items.Fields[0].Schema, Items: s.Items.Fields[1].Schema}
		}
	case name != "object":
		err = errInexpressible
	case member[any](described, "properties") == nil:
		s.Type = connect.TypeMap
		s.Keys = &connect.Schema{Type: connect.TypeString}
		s.Items, err = c.compile(member[any](described, "additionalProperties"))
	case len(member[connect.Map](described, "properties")) == 0, member[connect.Map](described, "additionalProperties") != nil:
		err = errInexpressible
	default:
		s.Type = connect.TypeStruct
		s.Fields, err = c.fields(described)
	}
	return s, err
}

// fields makes a property optional unless it is required, or has Confluent's index.
func (c *jsonSchemaCompiler) fields(described any) (fields []connect.Field, err error) {
	index := func(e connect.Entry) int64 {
		if i, ok := member[any](e.Value, "connect.index").(int64); ok {
			return i
		}
		return math.MaxInt64
	}
	properties := slices.Clone(member[connect.Map](described, "properties"))
	slices.SortStableFunc(properties, func(a, b connect.Entry) int { return cmp.Compare(index(a), index(b)) })
	for _, e := range properties {
		s, err := c.compile(e.Value)
		if err != nil {
			return nil, err
		}
		s.Optional = s.Optional || index(e) == math.MaxInt64 && !slices.Contains(member[[]any](described, "required"), e.Key)
		fields = append(fields, connect.Field{Name: e.Key.(string), Schema: s})
	}
	return fields, nil
}
