package schema

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"reflect"
	"sync"

	library "github.com/twmb/avro"

	"github.com/troupe-broker/troupe/internal/format/schemas/avro"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/sdk"
)

// Avro returns a codec for Avro. Types and the tag "avro" follow github.com/twmb/avro: a pointer is
// a union with null, a time.Time is a timestamp-millis unless the tag has timestamp-micros or
// timestamp-nanos, and `avro:"total,alias=sum"` renames a field.
//
// Each field has its zero value as the default, unless the tag has default=VALUE. So adding and
// removing fields are compatible changes in both directions. A record is read if it has the name of
// T, in any namespace: see Name. Each record is resolved by itself, as in Java: a string reads a
// nullable field in the records where it is not null.
//
// If T is map[string]any or any, and there is no option Text, the codec needs no schema of its own.
// It reads each record as it was written, and writes as with UseLatest.
//
// Such a codec gives nil, bool, int32, int64, float32, float64, []byte and string for the primitive
// types, a string for an enum, map[string]any for a record or map, []any for an array, and the
// value of its branch for a union. A date or timestamp is a time.Time, a time of day a
// time.Duration, and a decimal a *big.Rat. Only Avro[any] reads schemas that are not records. These
// codecs write with the subject's latest version, which must exist, and pick up a new version
// within seconds. A missing map key gets the field's default, and an unknown key is rejected. With
// Text, the codec resolves to that schema and registers it instead.
//
// In a struct, a time.Duration is a long of nanoseconds. The generic type Page[Order] is named
// Page_Order. To nest it in another Avro type, give it a name: type OrderPage Page[Order].
//
// The writer's schema is resolved by these rules:
//
//   - Namespaces and the names of nested records are ignored. With Text, any name is accepted.
//     Without it, the outermost record needs the name of the type or schema.Name, unless Kafka
//     Connect or ksqlDB has named it and it has all fields of the type.
//   - If one branch of a union of records has the reader's name, the other branches are
//     undecodable. Java would read them as that type.
//   - A renamed field is found by the aliases of either side, so a program can be rolled back.
//     Readers in other languages know only their own aliases.
//   - unit_price and UNIT_PRICE are read as the field UnitPrice, unless two fields would fit. With
//     Text, the field needs its tag.
//   - A long is read as an int32 if its value fits, and an enum as a string.
//   - time.Time, time.Duration and big.Rat get the right value from other units and scales.
//     Debezium's types, such as MicroTimestamp and ZonedTimestamp, count as times. An int64 without
//     a unit in its tag gets the number as it was written; with another unit it is refused.
func Avro[T any](r *Registry, options ...Option) sdk.Codec[T] {
	l := language[T]{kind: format.Avro, dialect: avroDialect, infer: inferAvro[T], bind: bindAvro[T]}
	given, _ := newOptions(options) // newCodec reports mistakes
	if given.text == "" && isGeneric(reflect.TypeFor[T]()) {
		l.infer = nil
		l.bind = bindGenericAvro[T]
	}
	return newCodec(r, l, options)
}

type avroSerializer[T any] struct {
	own *library.Schema
	// as resolves the schemas of writers.
	as       avro.Reader
	itemsMax int64
	// contract checks what the library does not, such as that strings are UTF-8.
	contract format.Message
	// raw is true for the schema "bytes", whose payloads have no length.
	raw  bool
	rows avroRows
	// sorter returns nil unless the schema has maps.
	sorter func() *mapSorter
	goType *description
	// checksReads and checksWrites are true if a number can be rounded, and the codec must not.
	checksReads, checksWrites bool
}

func bindAvro[T any](d *description, own format.Schema, inferred bool) (_ serializer[T], err error) {
	if d.loss != nil {
		return nil, d.loss
	}
	s := &avroSerializer[T]{itemsMax: int64(d.itemsMax()), raw: avro.IsRawBytes(own), goType: d}
	s.own, err = avro.Library(own)
	if err != nil {
		return nil, err
	}
	s.sorter = sync.OnceValue(func() *mapSorter { return newMapSorter(s.own) })
	s.contract, err = own.Message(nil)
	if err != nil {
		return nil, err
	}
	parts := typedNodes(s.own.Root(), d)
	if err := checkAvroType(parts, d); err != nil {
		return nil, err
	}
	for _, part := range parts {
		inReading, inWriting := avroRounding(part)
		s.checksReads = s.checksReads || (inReading && !d.allowsRounding)
		s.checksWrites = s.checksWrites || (inWriting && !d.allowsRounding)
	}
	s.as = avro.Reader{Schema: own, Inferred: inferred, Exact: !d.allowsRounding, Holders: holdersOf(parts)}
	return s, s.rows.init(s.own, s.as)
}

func (*avroSerializer[T]) indexes() []int { return nil }

func (s *avroSerializer[T]) appendPayload(dst []byte, value T) ([]byte, error) {
	encoded, err := s.own.AppendEncode(dst, &value)
	if err == nil {
		err = s.checkWritten(&value, encoded[len(dst):])
	}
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

// checkWritten refuses a value of which a payload has rounded a number.
func (s *avroSerializer[T]) checkWritten(value *T, payload []byte) error {
	if !s.checksWrites {
		return nil
	}
	tree, err := decodeAvro[any](s.own, payload)
	if err != nil {
		return err
	}
	return s.goType.checkWritten(reflect.ValueOf(value), tree)
}

func (s *avroSerializer[T]) reader(writer format.Schema) (readFunc[T], error) {
	conversion, err := s.as.Convert(writer)
	if err != nil {
		return nil, err
	}
	return func(_ []int, payload []byte) (T, error) { return s.convert(conversion, payload) }, nil
}

// convert is convertAvro that rounds no number.
func (s *avroSerializer[T]) convert(conversion *avro.Conversion, payload []byte) (T, error) {
	value, err := convertAvro[T](conversion, payload, s.itemsMax)
	if err != nil || !s.checksReads {
		return value, err
	}
	tree, err := convertAvro[any](conversion, payload, s.itemsMax)
	if err != nil {
		return value, err
	}
	return value, s.goType.checkRead(tree, s.goType.root)
}

func avroReader[T any](as avro.Reader, writer format.Schema, itemsMax int64) (readFunc[T], error) {
	conversion, err := as.Convert(writer)
	if err != nil {
		return nil, err
	}
	return func(_ []int, payload []byte) (T, error) { return convertAvro[T](conversion, payload, itemsMax) }, nil
}

// avroBuffers has buffers for converted payloads. Decoded values do not refer to them.
var avroBuffers = sync.Pool{New: func() any { return new([]byte) }}

func convertAvro[T any](conversion *avro.Conversion, payload []byte, itemsMax int64) (none T, err error) {
	const pooledBytesMax = 1 << 20
	if conversion.Copies() {
		payload, err = conversion.Apply(nil, payload, itemsMax)
	} else {
		buffer := avroBuffers.Get().(*[]byte)
		defer avroBuffers.Put(buffer)
		payload, err = conversion.Apply((*buffer)[:0], payload, itemsMax)
		if err == nil && cap(payload) <= pooledBytesMax {
			*buffer = payload
		}
	}
	if err != nil {
		return none, err
	}
	return decodeAvro[T](conversion.Schema, payload)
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
	row, err := s.own.AppendEncode(append(make([]byte, 0, len(s.rows.header)+usualSize), s.rows.header...), &value)
	if err != nil {
		return nil, err
	}
	if err := s.checkWritten(&value, row[len(s.rows.header):]); err != nil {
		return nil, sdk.Stop(err) // the type is at fault, and not the record that has led to the row
	}
	return row, nil
}

func (s *avroSerializer[T]) decodeStored(data []byte) (value T, err error) {
	if payload, ok := bytes.CutPrefix(data, s.rows.header); ok {
		return decodeAvro[T](s.own, payload)
	}
	conversion, payload, err := s.rows.cutOther(data)
	if err != nil {
		return value, err
	}
	if conversion.IsRaw() { // a row has the length of its bytes
		_, size := binary.Varint(payload)
		payload = payload[max(size, 0):]
	}
	return s.convert(conversion, payload)
}
