package rest

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
)

// Part is the key or the value of a record.
type Part struct {
	// Subject chooses the context of ids. It is usually TOPIC-key or TOPIC-value, and can be empty.
	Subject string
	IsKey   bool
	Data    []byte
	Headers []kgo.RecordHeader
}

// SchemaID returns the schema that the part names, in a header or else in its first bytes.
func (p Part) SchemaID() (wire.SchemaID, error) {
	id, _, _, ok := p.cut()
	if !ok {
		return id, ErrNoSchemaID
	}
	return id, nil
}

// Payload returns the part without the name of its schema, and for Protobuf the message's indexes.
func (p Part) Payload(of format.Type) (indexes []int, payload []byte, err error) {
	_, rest, inHeader, _ := p.cut()
	if of == format.Protobuf && (len(rest) > 0 || !inHeader) {
		indexes, rest, err = wire.CutIndexes(rest)
	}
	if inHeader {
		rest = p.Data
	}
	return indexes, rest, err
}

// LikelySchemaID is SchemaID for bytes that may have none. No registry gives out an ID below 1.
func (p Part) LikelySchemaID() (id wire.SchemaID, ok bool) {
	id, _, _, ok = p.cut()
	return id, ok && p.Data != nil && (id.IsGUID || id.ID > 0)
}

func (p Part) cut() (id wire.SchemaID, rest []byte, inHeader, ok bool) {
	start := link.Place{IsKey: p.IsKey, Headers: p.Headers}.SchemaHeader()
	inHeader = len(start) > 0
	if !inHeader {
		start = p.Data
	}
	id, rest, ok = wire.Cut(start)
	return id, rest, inHeader, ok
}

// Payload is a part without the name of its schema.
type Payload struct {
	ID     wire.SchemaID
	Schema *Schema
	// Indexes chooses the message of a Protobuf schema.
	Indexes []int
	Data    []byte
}

// Payload fetches the schema that a part names.
func (c *Client) Payload(ctx context.Context, part Part) (p Payload, err error) {
	p.ID, err = part.SchemaID()
	if err == nil {
		p.Schema, err = c.ByID(ctx, p.ID, part.Subject)
	}
	if err == nil {
		p.Indexes, p.Data, err = part.Payload(p.Schema.Type())
	}
	return p, err
}

// Encoder makes keys or values of one type from JSON.
type Encoder struct {
	prefix  []byte
	message format.Message
}

// Encoder returns the encoder for a schema that has an ID. message names a type of a Protobuf
// schema. If it is empty, the first counts.
func (s *Schema) Encoder(message string) (*Encoder, error) {
	if s.encrypts {
		return nil, errors.New("a rule of the schema demands encryption, which this client does not have")
	}
	var indexes []int
	var err error
	if message != "" {
		indexes, err = s.FindMessage(message)
		if err != nil {
			return nil, err
		}
	}
	e := &Encoder{prefix: wire.SchemaID{ID: s.ID}.Append(nil)}
	if s.Type() == format.Protobuf {
		e.prefix = wire.AppendIndexes(e.prefix, indexes)
	}
	e.message, err = s.Message(indexes)
	return e, err
}

// Encode returns a key or value with the schema's id in front.
func (e *Encoder) Encode(json []byte) ([]byte, error) {
	return e.message.AppendPayload(slices.Clip(e.prefix), json)
}

// EncodeStrictly is Encode for programs, which may use the format's own JSON encoding.
func (e *Encoder) EncodeStrictly(json []byte) ([]byte, error) {
	if strict, is := e.message.(format.Strict); is {
		return strict.AppendStrictPayload(slices.Clip(e.prefix), json)
	}
	return e.Encode(json)
}
