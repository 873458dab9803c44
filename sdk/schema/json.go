package schema

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/sdk"
)

// JSON returns a codec for JSON Schema. Values are converted by encoding/json, and numbers in an
// interface are json.Numbers, so that they stay exact.
//
// The schema of a struct allows no other properties and requires none. So a new field is a
// compatible change, and a removed one is not. With the option Text, each value is checked against
// that schema before it is written. Properties that T lacks are skipped.
//
// Plain JSON without a schema ID is read too. 4.0 is not an integer in Go. JSON follows
// encoding/json: []byte is a base64 string, null leaves the zero value, keys that parse to the same
// value are merged, and embedded fields with conflicting names are omitted.
func JSON[T any](r *Registry, options ...Option) sdk.Codec[T] {
	return newCodec(r, language[T]{kind: format.JSON, dialect: jsonDialect, infer: inferJSON, bind: bindJSON[T]}, options)
}

type jsonSerializer[T any] struct {
	goType *description
	// contract is nil if the schema is that of T.
	contract format.Message
}

func bindJSON[T any](d *description, own format.Schema, inferred bool) (serializer[T], error) {
	if d.loss != nil || inferred {
		return jsonSerializer[T]{goType: d}, d.loss
	}
	if _, err := inferJSON(d, ""); errors.Is(err, errOpaque) {
		return nil, err
	}
	contract, err := own.Message(nil)
	return jsonSerializer[T]{d, contract}, err
}

func (jsonSerializer[T]) indexes() []int { return nil }

func (s jsonSerializer[T]) appendPayload(dst []byte, value T) ([]byte, error) {
	payload, err := s.encodeStored(value)
	switch {
	case err != nil:
	case s.contract != nil:
		err = s.contract.Validate(payload)
	case reflect.TypeFor[T]().Kind() == reflect.Pointer && string(payload) == "null":
		err = errors.New("the value is nil: use Topic.Delete for a tombstone")
	}
	if err != nil {
		return nil, err
	}
	return append(dst, payload...), nil
}

func (s jsonSerializer[T]) reader(writer format.Schema) (readFunc[T], error) {
	names, itemsMax := spellingsOf(writer), s.goType.itemsMax()
	return func(_ []int, payload []byte) (none T, err error) {
		if err := checkJSONItems(payload, itemsMax); err != nil {
			return none, err
		}
		value, err := s.decodeStored(payload)
		if err == nil {
			err = names.check(payload, s.goType)
		}
		if err != nil {
			return none, err
		}
		return value, nil
	}, nil
}

// encodeStored passes a pointer, so that methods of *T count as they do for decoding.
func (jsonSerializer[T]) encodeStored(value T) ([]byte, error) {
	payload, err := json.Marshal(&value)
	if err != nil {
		return nil, err
	}
	return payload, checkJSONText(&value, payload)
}

func (s jsonSerializer[T]) decodeStored(data []byte) (value T, err error) {
	d := s.goType
	if err := unmarshalExactly(data, &value); err != nil {
		return value, err
	}
	mayRound := d.floatBits > 0 && !d.allowsRounding && mayRoundJSON(data, d.floatBits)
	if !mayRound && !d.hasArrays {
		return value, nil
	}
	var tree any
	if err := unmarshalExactly(data, &tree); err != nil {
		return value, err
	}
	return value, d.checkRead(tree, d.root)
}

// unmarshalExactly is json.Unmarshal that rounds no number.
func unmarshalExactly(data []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(into); err != nil {
		return err
	}
	if len(bytes.TrimSpace(data[decoder.InputOffset():])) > 0 {
		return errors.New("there is more after the JSON value")
	}
	return nil
}
