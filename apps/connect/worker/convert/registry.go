package convert

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// language maps between the schemas of Kafka Connect and those of one type in a registry.
type language struct {
	typ format.Type
	// describe returns the text to register.
	describe func(connect.Config, *connect.Schema) (string, error)
	compile  func(connect.Use, format.Schema, format.Message) (*codec, error)
}

// codec reads and writes the payloads of one schema of a registry.
type codec struct {
	// schema is nil if the values have none.
	schema *connect.Schema
	encode func(dst []byte, d connect.Data) ([]byte, error)
	decode func(payload []byte) (any, error)
	// nodes is the number of types in it.
	nodes int
	// found collects the losses of encode and decode. The caller empties it first.
	found *recordLosses
}

// withoutSchema is a decoded value that has more than its codec's schema describes.
type withoutSchema struct{ value any }

// nodeBytes estimates the memory of a type in a codec.
const nodeBytes = 300

func registryClass(name string, l language, settings ...connect.Setting) *class {
	made := &class{Name: name, Settings: append(registrySettings(), settings...), IsComplete: true, New: func(use connect.Use) (connect.Converter, error) {
		client, err := openRegistry(use)
		if err != nil {
			return nil, err
		}
		c := &registryConverter{language: l, client: client, config: use.Config, part: "value",
			isLossless: use.IsLossless, losses: use.Losses, fillsKey: use.IsKey && LeavesNullOpen(use),
			prefersDefault: use.Config.Bool("replace.null.with.default")}
		c.writesDefault = c.prefersDefault || !use.Config.Has("replace.null.with.default") && !use.Config.Bool("ignore.default.for.nullables")
		if use.IsKey {
			c.part = "key"
		}
		c.strategy = use.Config.Text(c.part + ".subject.name.strategy")
		return c, nil
	}}
	SetJavaDefaults(made, map[string]string{"optional.for.nullables": "false"})
	return made
}

type registryConverter struct {
	language
	client *rest.Client
	config connect.Config
	// part is "key" or "value".
	part           string
	strategy       string
	prefersDefault bool
	isLossless     bool
	// writesDefault replaces null only in writing, and prefersDefault also in reading.
	writesDefault bool
	// fillsKey applies [FillKey] in writing.
	fillsKey bool
	losses   *connect.Losses
	writers  cache[writerKey, *writer]
	// targets spares requests for equal schemas at other addresses.
	targets cache[targetKey, *target]
	readers cache[readerKey, *codec]
	buffer  []byte
}

type readerKey struct {
	schema  *rest.Schema
	indexes string
	// subject is empty unless the schema gets its version there.
	subject string
}

func (c *registryConverter) codec(s format.Schema, indexes []int) (*codec, format.Message, error) {
	if s.Type() != c.typ {
		names := map[format.Type]string{format.Avro: "Avro", format.Protobuf: "Protobuf", format.JSON: "JsonSchema"}
		return nil, nil, fmt.Errorf("the schema has the type %s: use %sConverter", s.Type(), names[s.Type()])
	}
	message, err := s.Message(indexes)
	if err != nil {
		return nil, nil, err
	}
	compiled, err := c.compile(connect.Use{Config: c.config, IsLossless: c.isLossless}, s, message)
	if errors.Is(err, errTooComplex) {
		err = errTooComplex // without the long path
	}
	return compiled, message, err
}

func (c *registryConverter) Decode(ctx context.Context, topic string, data []byte, headers []connect.Header) (connect.Data, error) {
	if data == nil {
		return connect.Data{}, nil
	}
	part := rest.Part{IsKey: c.part == "key", Data: data}
	if c.strategy == topicStrategy {
		part.Subject = topic + "-" + c.part
	}
	for _, h := range headers {
		if h.Key == wire.KeyHeader || h.Key == wire.ValueHeader {
			part.Headers = append(part.Headers, kgo.RecordHeader(h))
		}
	}
	p, err := c.client.Payload(ctx, part)
	if err != nil {
		return connect.Data{}, readError(ctx, err)
	}
	d, err := c.read(ctx, p, topic, part.Subject)
	if err != nil {
		return connect.Data{}, fmt.Errorf("schema %s: %w", rest.Name(p.ID), err)
	}
	return d, nil
}

// readError marks the errors that are not the record's fault.
func readError(ctx context.Context, err error) error {
	_, isAccess := errors.AsType[*rest.AccessError](err)
	switch {
	case isAccess, rest.Code(err) != 0, ctx.Err() != nil, errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return connect.Unavailable(err)
	case errors.Is(err, rest.ErrNoSchemaID):
		return fmt.Errorf("%w: for data without a registry, use JsonConverter, StringConverter or ByteArrayConverter", err)
	}
	return err
}

func (c *registryConverter) read(ctx context.Context, p rest.Payload, topic, subject string) (
	d connect.Data, err error,
) {
	key := readerKey{schema: p.Schema, indexes: string(wire.AppendIndexes(nil, p.Indexes))}
	if behaviorOf(c.config).readsSubjectVersion {
		key.subject = subject
	}
	reader := c.readers.entries[key]
	if reader == nil {
		reader, _, err = c.codec(p.Schema.Schema, p.Indexes)
		if err != nil { // it is kept, so that a flood of records does not repeat the work
			cause := err
			reader = &codec{decode: func([]byte) (any, error) { return nil, cause }, found: new(recordLosses)}
		}
		if err := c.setVersion(ctx, reader.schema, key); err != nil {
			return d, err
		}
		c.readers.put(key, reader, p.Schema.Size()+reader.nodes*nodeBytes)
	}
	d.Schema = reader.schema
	*reader.found = nil
	d.Value, err = reader.decode(p.Data)
	if plain, isPlain := d.Value.(withoutSchema); isPlain {
		d = connect.Data{Value: plain.value}
	}
	if err == nil && c.prefersDefault && d.Schema != nil {
		d.Value, err = conformer{prefersDefault: true, found: reader.found}.value(d.Schema, d)
	}
	if err == nil {
		err = reader.found.check(c.losses, topic)
	}
	return d, err
}

// setVersion gives a new struct without a version the one that it has in its subject, as
// Confluent's converters do. It stays 0 if the registry does not reveal it.
func (c *registryConverter) setVersion(ctx context.Context, s *connect.Schema, key readerKey) error {
	if key.subject == "" || s == nil || s.Type != connect.TypeStruct || s.Version != 0 {
		return nil
	}
	uses, err := c.client.API.SchemaVersionsByID(ctx, int(key.schema.ID))
	if response, ok := errors.AsType[*sr.ResponseError](err); ok && response.StatusCode/100 == 4 && response.StatusCode != http.StatusTooManyRequests {
		return nil
	}
	if err != nil {
		return connect.Unavailable(c.client.Explain(err))
	}
	for _, use := range uses {
		if use.Subject == key.subject {
			s.Version = use.Version
		}
	}
	return nil
}
