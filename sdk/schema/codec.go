package schema

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/registry/cache"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/sdk"
)

// Limits of each codec's caches.
const (
	topicsMax   = 10_000
	readerBytes = 32 << 20
)

// language is one of Avro, JSON Schema and Protobuf for the type T.
type language[T any] struct {
	kind format.Type
	// dialect describes T for infer and bind.
	dialect dialect
	// infer returns the schema of T. name is that of the option Name. It is nil if T needs no schema,
	// and bind then gets nil for one.
	infer func(d *description, name string) (format.Source, error)
	// bind returns the serializer of T for its schema, which is inferred or the user's.
	bind func(d *description, own format.Schema, inferred bool) (serializer[T], error)
}

// serializer converts between T and payloads. It is safe for concurrent use.
type serializer[T any] interface {
	// indexes chooses T among the messages of a Protobuf schema.
	indexes() []int
	appendPayload(dst []byte, value T) ([]byte, error)
	// reader returns the function for payloads of a writer's schema in the same language.
	reader(writer format.Schema) (readFunc[T], error)
	encodeStored(value T) ([]byte, error)
	decodeStored(data []byte) (T, error)
}

type readFunc[T any] func(indexes []int, payload []byte) (T, error)

// binding is a codec's own schema.
type binding[T any] struct {
	serializer[T]
	// size estimates the memory of the schema.
	size int
	// name is the full name of T in the schema, or empty.
	name string
	// plain reads JSON that names no schema, as validated topics accept it; nil for other types.
	plain readFunc[T]
	// ownReader returns the function for payloads of the schema itself.
	ownReader func() (readFunc[T], error)
}

// reader reads the records of one schema id.
type reader[T any] struct {
	read   readFunc[T]
	writer *rest.Schema
	size   int
}

type (
	partKey struct {
		topic string
		isKey bool
	}
	readerKey struct {
		partKey
		id wire.SchemaID
	}
)

// codec implements link.SchemaCodec.
type codec[T any] struct {
	registry *Registry
	language language[T]
	goType   *description
	options  options
	source   format.Source
	// oneOf is nil unless the codec is one of OneOf. Its own binding then has no serializer.
	oneOf *oneOf[T]
	// mistake is the error of each use, or nil.
	mistake error

	// own is nil until the references of the user's text are fetched, which binding does.
	own           atomic.Pointer[binding[T]]
	binding       cache.Cache[struct{}, *binding[T]]
	registrations cache.Cache[partKey, *registration[T]]
	rechecker     rechecker
	readers       cache.Cache[readerKey, reader[T]]
	// asWritten reads Avro rows with all of their fields.
	asWritten avroRows
}

func newCodec[T any](r *Registry, l language[T], given []Option) sdk.Codec[T] {
	c := &codec[T]{registry: r, language: l, goType: describe(reflect.TypeFor[T](), l.dialect)}
	return c.attach(c.prepare(given))
}

// attach completes a codec, and returns its functions.
func (c *codec[T]) attach(mistake error) sdk.Codec[T] {
	c.binding.ErrorAge = errorAge
	c.rechecker = c.recheckAll
	c.asWritten.limitCache()
	c.registrations.ErrorAge = errorAge
	c.registrations.Limit = topicsMax
	c.readers.ErrorAge = errorAge
	c.readers.Limit = readerBytes
	c.readers.Weight = func(r reader[T]) int { return r.size }
	c.mistake = c.programError(mistake)
	var functions sdk.Codec[T]
	functions.Encode, functions.Decode = link.Attach[T](c)
	return functions
}

// errorAge keeps the error for an unknown id for longer than a group pauses.
func errorAge(err error) time.Duration {
	if errors.Is(err, rest.ErrUnknownID) {
		return time.Second
	}
	return rest.ErrorAge(err)
}

func (c *codec[T]) prepare(given []Option) (err error) {
	if c.registry == nil {
		return errors.New("the registry is nil: get one from schema.Connect")
	}
	c.options, err = newOptions(given)
	if err != nil {
		return err
	}
	c.goType.allowsRounding = c.options.rounds
	if c.language.infer == nil {
		c.options.useLatest = true
		b := &binding[T]{name: c.options.name}
		b.serializer, err = c.language.bind(c.goType, nil, true)
		c.own.Store(b)
		return err
	}
	// Imported schemas have wrong defaults. The registry decides whether it takes them.
	c.source = format.Source{Type: c.language.kind, Text: c.options.text, Stored: c.language.kind == format.Avro}
	if c.options.text == "" {
		c.source, err = c.language.infer(c.goType, c.options.name)
	}
	if err == nil && len(c.options.references) == 0 {
		_, err = c.bind(c.source)
	}
	return err
}

func (c *codec[T]) bind(source format.Source) (b *binding[T], err error) {
	own, err := parse.Schema(source)
	if err != nil {
		return nil, fmt.Errorf("its schema is not valid: %w", err)
	}
	b = &binding[T]{size: own.Size()}
	b.serializer, err = c.language.bind(c.goType, own, c.options.text == "")
	if err != nil {
		return nil, err
	}
	message, err := own.Message(b.indexes())
	if err != nil {
		return nil, err
	}
	b.name = message.Name()
	b.ownReader = sync.OnceValues(func() (readFunc[T], error) { return b.reader(own) })
	if source.Type == format.JSON {
		b.plain, err = b.reader(own)
		if err != nil {
			return nil, err
		}
	}
	c.own.Store(b)
	return b, nil
}

// programError marks an error as one that ends a group or an application, unless a wait can cure
// it. It returns nil for nil.
func (c *codec[T]) programError(err error) error {
	err = c.postpone(err)
	if err == nil || fault.VerdictOf(err) != (fault.Verdict{}) {
		return err
	}
	return sdk.Stop(fmt.Errorf("the %s codec of %v: %w", cmp.Or(c.language.kind, "OneOf"), reflect.TypeFor[T](), err))
}

// postpone is that of the registry, for an error without a verdict.
func (c *codec[T]) postpone(err error) error {
	if err == nil || fault.VerdictOf(err) != (fault.Verdict{}) {
		return err
	}
	return c.registry.postpone(err)
}

// Err implements link.SchemaCodec.
func (c *codec[T]) Err() error { return c.mistake }

// bound returns the codec's own schema.
func (c *codec[T]) bound(ctx context.Context) (*binding[T], error) {
	if b := c.own.Load(); b != nil || c.mistake != nil {
		return b, c.mistake
	}
	b, err := c.binding.Get(ctx, struct{}{}, func() (_ *binding[T], err error) {
		source := c.source
		subject, _ := c.options.subjectFor("", false, "") // only Subject can name a context
		source.Imports, err = c.registry.client.Imports(c.registry.life, subject, c.options.references)
		if err != nil {
			return nil, err
		}
		return c.bind(source)
	})
	return b, c.programError(err)
}

// proposal returns the codec's schema for the subject of a topic's keys or values.
func (c *codec[T]) proposal(b *binding[T], part partKey) (proposal, error) {
	subject, err := c.options.subjectFor(part.topic, part.isKey, b.name)
	return proposal{client: c.registry.client, options: &c.options, subject: subject, source: c.source}, err
}

// register registers or looks up the codec's schema.
func (c *codec[T]) register(ctx context.Context, b *binding[T], part partKey) (*registration[T], error) {
	p, err := c.proposal(b, part)
	if err != nil {
		return nil, err
	}
	r := &registration[T]{appendPayload: b.appendPayload}
	r.trusted.Store(time.Now().UnixNano())
	indexes := b.indexes()
	if c.options.useLatest {
		indexes, err = c.useLatest(ctx, r, p.subject, b.name)
	} else {
		r.id, err = p.id(ctx, !c.options.lookupOnly)
	}
	if err != nil {
		return nil, err
	}
	r.prefix = wire.SchemaID{ID: r.id}.Append(nil)
	if c.language.kind == format.Protobuf {
		r.prefix = wire.AppendIndexes(r.prefix, indexes)
	}
	c.registry.watch(&c.rechecker)
	return r, nil
}

// registered is register with the cache.
func (c *codec[T]) registered(ctx context.Context, b *binding[T], at link.Place) (*registration[T], error) {
	part := partKey{at.Topic, at.IsKey}
	if r, ok := c.registrations.Peek(part); ok && !c.recheckAfter(at.Refused, part, r) {
		return r, nil
	}
	r, err := c.registrations.Get(ctx, part, func() (*registration[T], error) { return c.register(c.registry.life, b, part) })
	return r, c.programError(err)
}

// EncodeAt implements link.SchemaCodec.
func (c *codec[T]) EncodeAt(ctx context.Context, at link.Place, value T) ([]byte, error) {
	if c.oneOf != nil && c.mistake == nil {
		return c.oneOf.encodeAt(ctx, at, value)
	}
	b, err := c.bound(ctx)
	if err != nil {
		return nil, err
	}
	r, err := c.registered(ctx, b, at)
	if err != nil {
		return nil, err
	}
	const usualSize = 128
	return r.appendPayload(append(make([]byte, 0, usualSize), r.prefix...), value)
}

// DecodeAt implements link.SchemaCodec.
func (c *codec[T]) DecodeAt(ctx context.Context, at link.Place, data []byte) (value T, err error) {
	b, err := c.bound(ctx)
	if err != nil {
		return value, err
	}
	part := rest.Part{IsKey: at.IsKey, Data: data, Headers: at.Headers}
	id, err := part.SchemaID()
	if err != nil && b.plain != nil && json.Valid(data) {
		return b.plain(nil, data)
	}
	if err != nil {
		return value, err
	}
	key := readerKey{partKey{at.Topic, at.IsKey}, id}
	r, ok := c.readers.Peek(key)
	if ok && r.writer.Retired() {
		c.readers.Forget(key)
		ok = false
	}
	if !ok {
		r, err = c.readers.Get(ctx, key, func() (reader[T], error) { return c.newReader(b, key) })
		if err != nil {
			return value, c.postpone(err)
		}
	}
	indexes, payload, err := part.Payload(c.language.kind)
	if err == nil {
		value, err = r.read(indexes, payload)
	}
	if err != nil {
		return *new(T), fmt.Errorf("a record of schema %s cannot be read as %v: %w", rest.Name(id), reflect.TypeFor[T](), err)
	}
	return value, nil
}

// unknownPauses are the pauses after which an unknown id is requested again. The node of a registry
// can lag behind the one that has just given out the id.
var unknownPauses = []time.Duration{300 * time.Millisecond, 700 * time.Millisecond}

func (c *codec[T]) newReader(b *binding[T], key readerKey) (r reader[T], err error) {
	life := c.registry.life
	subject, _ := c.options.subjectFor(key.topic, key.isKey, b.name) // an id is found without one, too
	writer, err := c.registry.client.ByID(life, key.id, subject)
	for _, pause := range unknownPauses {
		if !errors.Is(err, rest.ErrUnknownID) {
			break
		}
		if !delay.For(life, pause) {
			err = life.Err()
			break
		}
		writer, err = c.registry.client.ByID(life, key.id, subject)
	}
	if err != nil {
		return r, err
	}
	switch {
	case writer.Type() != c.language.kind:
		err = fmt.Errorf("it is %s, and the codec is for %s", writer.Type(), c.language.kind)
	case c.oneOf != nil:
		r.read, err = c.oneOf.reader(life, writer)
	default:
		r.read, err = b.reader(writer.Schema)
	}
	if err != nil {
		return r, fmt.Errorf("records of schema %s cannot be read as %v: %w", rest.Name(key.id), reflect.TypeFor[T](), err)
	}
	r.writer = writer
	r.size = writer.Size() + b.size
	return r, nil
}

// EncodeStored implements link.SchemaCodec.
func (c *codec[T]) EncodeStored(value T) ([]byte, error) {
	b, err := c.bound(context.Background())
	if err != nil {
		return nil, err
	}
	if c.oneOf != nil {
		return c.oneOf.encodeStored(value)
	}
	return b.encodeStored(value)
}

// DecodeStored implements link.SchemaCodec.
func (c *codec[T]) DecodeStored(data []byte) (value T, err error) {
	b, err := c.bound(context.Background())
	if err != nil {
		return value, err
	}
	if c.oneOf != nil {
		return c.oneOf.decodeStored(data)
	}
	return b.decodeStored(data)
}

// ParseStored returns a row as maps and slices, also with the fields that T lacks. It returns nil
// for Protobuf and for maps without a schema, which keep all fields. Package streams calls it.
func (c *codec[T]) ParseStored(row []byte) (tree any) {
	if c.oneOf != nil {
		_, row, _ = cutSized(row[min(1, len(row)):])
	}
	switch c.language.kind {
	case format.JSON:
		_ = json.Unmarshal(row, &tree) // the row was decoded before
	case format.Avro:
		if conversion, payload, err := c.asWritten.cutOther(row); err == nil {
			tree, _ = decodeAvro[any](conversion.Schema, payload)
		}
	}
	return tree
}
