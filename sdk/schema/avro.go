package schema

import (
	"bytes"
	"encoding/binary"
	"fmt"

	library "github.com/twmb/avro"

	"github.com/troupe-broker/troupe/internal/format/schemas/avro"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/sdk"
)

// Avro returns a codec for Avro. Types and the tag "avro" are those of github.com/twmb/avro: a
// pointer is a union with null, a time.Time is a timestamp-millis unless the tag has
// timestamp-micros or timestamp-nanos, and `avro:"total,alias=sum"` renames a field.
//
// Each field has its zero value as the default, unless the tag has default=VALUE. So adding and
// removing fields are compatible changes in both directions. A record is read if it has the name of
// T, in any namespace: see Name.
func Avro[T any](r *Registry, options ...Option) sdk.Codec[T] {
	return newCodec(r, language[T]{kind: format.Avro, dialect: avroDialect, infer: inferAvro[T], bind: bindAvro[T]}, options)
}

// avroType is a Go type with its schema.
type avroType struct {
	goType   *description
	own      *library.Schema
	inferred bool
}

type avroSerializer[T any] struct {
	avroType
	// contract checks what the library does not, such as that strings are UTF-8.
	contract format.Message
	// raw is true for the schema "bytes", whose payloads have no length.
	raw  bool
	rows avroRows
}

func bindAvro[T any](d *description, own format.Schema, inferred bool) (_ serializer[T], err error) {
	if d.loss != nil {
		return nil, d.loss
	}
	s := &avroSerializer[T]{avroType: avroType{goType: d, inferred: inferred}, raw: avro.IsRawBytes(own)}
	s.own, err = avro.Library(own)
	if err != nil {
		return nil, err
	}
	s.contract, err = own.Message(nil)
	if err != nil {
		return nil, err
	}
	if err := checkAvroType(s.own.Root(), d); err != nil {
		return nil, err
	}
	return s, s.rows.init(s.avroType)
}

func (*avroSerializer[T]) indexes() []int { return nil }

func (s *avroSerializer[T]) appendPayload(dst []byte, value T) ([]byte, error) {
	encoded, err := s.own.AppendEncode(dst, &value)
	if err != nil {
		return nil, err
	}
	if s.raw {
		_, size := binary.Varint(encoded[len(dst):])
		encoded = append(encoded[:len(dst)], encoded[len(dst)+size:]...)
	}
	if err := s.contract.Validate(encoded[len(dst):]); err != nil {
		return nil, err
	}
	return encoded, nil
}

func (s *avroSerializer[T]) reader(writer format.Schema) (readFunc[T], error) {
	written, err := avro.Library(writer)
	if err != nil {
		return nil, err
	}
	if err := checkSameRecord(written.Root(), s.own.Root(), s.inferred); err != nil {
		return nil, err
	}
	resolved, err := s.resolve(written)
	if err != nil {
		return nil, err
	}
	raw := avro.IsRawBytes(writer)
	itemsMax := int64(s.goType.itemsMax())
	return func(_ []int, payload []byte) (none T, err error) {
		if raw {
			payload = append(binary.AppendVarint(nil, int64(len(payload))), payload...)
		}
		if err := avro.CheckCounts(writer, payload, itemsMax); err != nil {
			return none, err
		}
		return decodeAvro[T](resolved, payload)
	}, nil
}

func decodeAvro[T any](resolved *library.Schema, payload []byte) (value T, err error) {
	rest, err := resolved.Decode(payload, &value, library.SkipUnknown())
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d bytes follow the value", len(rest))
	}
	return value, err
}

func (s *avroSerializer[T]) encodeStored(value T) ([]byte, error) {
	const usualSize = 128
	return s.own.AppendEncode(append(make([]byte, 0, len(s.rows.header)+usualSize), s.rows.header...), &value)
}

func (s *avroSerializer[T]) decodeStored(data []byte) (value T, err error) {
	if payload, ok := bytes.CutPrefix(data, s.rows.header); ok {
		return decodeAvro[T](s.own, payload)
	}
	resolved, payload, err := s.rows.cutOther(data)
	if err != nil {
		return value, err
	}
	return decodeAvro[T](resolved, payload)
}
