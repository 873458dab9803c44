package convert

import (
	"errors"

	"github.com/troupe-broker/troupe/internal/format/schemas/avro"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// AvroCodec reads and writes the records of an Avro container file, with AvroConverter's mapping.
type AvroCodec struct {
	// Text is the Avro schema.
	Text   string
	parsed format.Schema
	// root is nil for values without a schema.
	root *avroType
}

// NewAvroCodec returns the codec for a schema, which can be nil. hasMetadata keeps the names,
// versions and parameters of Kafka Connect in the Avro schema.
func NewAvroCodec(s *connect.Schema, hasMetadata bool) (*AvroCodec, error) {
	if s == nil {
		return ParseAvroCodec(anythingSchema())
	}
	described, err := describeAvro(avroFileConfig(hasMetadata), s)
	if err != nil {
		return nil, err
	}
	// The metadata has the types of the values, such as int8, so the encoder always needs it.
	typed, err := describeAvro(avroFileConfig(true), s)
	if err != nil {
		return nil, err
	}
	c, err := ParseAvroCodec(typed)
	if err == nil {
		c.Text = described
	}
	return c, err
}

func avroFileConfig(hasMetadata bool) connect.Config {
	c, _ := connect.NewConfig([]connect.Setting{flag("connect.meta.data", hasMetadata, ""), flag("enhanced.avro.schema.support", true, ""),
		flag("scrub.invalid.names", true, "")}, nil) // defaults are valid
	return c
}

// ParseAvroCodec returns the codec for the schema in the header of a file.
func ParseAvroCodec(schema string) (*AvroCodec, error) {
	parsed, err := avro.Parse(format.Source{Type: format.Avro, Text: schema, Stored: true})
	if err != nil {
		return nil, err
	}
	resolved, err := parsed.Render("resolved")
	if err != nil {
		return nil, err
	}
	c := &AvroCodec{Text: schema, parsed: parsed}
	described, err := ParseJSON([]byte(resolved))
	if err != nil || qualify(member[string](described, "name"), member[string](described, "namespace")) == anythingName {
		return c, err
	}
	compiler := avroCompiler{config: avroFileConfig(true), defined: map[string]any{}}
	c.root, err = compiler.compile(described, "")
	if errors.Is(err, errTooComplex) {
		err = errTooComplex // without the long path
	}
	return c, err
}

// Append appends a value.
func (c *AvroCodec) Append(dst []byte, value any) ([]byte, error) {
	if c.root == nil {
		return appendAnything(dst, value)
	}
	return c.root.appendValue(dst, value)
}

// Read returns the first value in data, and its size. The value can refer to data.
func (c *AvroCodec) Read(data []byte) (d connect.Data, size int, err error) {
	if err := avro.CheckCounts(c.parsed, data, itemsMax); err != nil {
		return d, 0, err
	}
	r := avroReader{rest: data, allowance: allowanceFor(data)}
	if c.root == nil {
		d.Value = r.anything(0)
	} else {
		d = connect.Data{Schema: c.root.schema, Value: r.value(c.root)}
	}
	if r.hasFailed {
		return connect.Data{}, 0, errMisfit
	}
	return d, len(data) - len(r.rest), nil
}
