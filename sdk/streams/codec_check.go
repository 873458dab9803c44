package streams

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/loss"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// valueSample chooses the values that are decoded again after their encoding.
type valueSample struct{ count atomic.Int64 }

// next reports whether the next value is one of them.
func (s *valueSample) next() bool {
	const first, thenOneIn = 1000, 251
	n := s.count.Add(1)
	return n <= first || n%thenOneIn == 0
}

// mayLose reports whether a codec needs checks. Those of package schema check their types.
func mayLose[T any](codec sdk.Codec[T]) bool {
	return codec.Encode != nil && codec.Decode != nil && internal(codec).schema == nil && loss.Possible(reflect.TypeFor[T]())
}

func cannotStore[T any](kind, name string, reason any) error {
	return sdk.Stop(fmt.Errorf("the codec of the %s %s cannot store a %v: %v", kind, name, reflect.TypeFor[T](), reason))
}

// storing returns a codec for a store or a repartition, which ends the application if it cannot
// keep its type. It judges by values, since a field that is never set does no harm.
func storing[T any](t *Topology, kind, name string, codec sdk.Codec[T]) sdk.Codec[T] {
	if !mayLose(codec) {
		return codec
	}
	var sample valueSample
	return sdk.Codec[T]{Decode: codec.Decode, Encode: func(value T) ([]byte, error) {
		encoded, err := codec.Encode(value)
		if _, unsupported := errors.AsType[*json.UnsupportedTypeError](err); unsupported {
			return nil, cannotStore[T](kind, name, err.Error()+": change the type, or tag its field with `json:\"-\"`")
		}
		if err != nil || !sample.next() {
			return encoded, err
		}
		decoded, err := codec.Decode(slices.Clone(encoded))
		if err != nil && recordAtFault(err) {
			err = cannotStore[T](kind, name, fmt.Sprintf("it cannot decode its own bytes (%v): replace interfaces by concrete types, and "+
				"use pointers to types such as big.Int", err))
		}
		if err != nil {
			return nil, err
		}
		if lost := loss.Find(value, decoded); lost != "" && !slices.Contains(t.graph.LossyCodecs, name) {
			reason := fmt.Sprintf("%s. If no result depends on that, call Topology.AllowLossyCodec(%q)", lost, name)
			return nil, cannotStore[T](kind, name, reason)
		}
		return encoded, nil
	}}
}

// storing returns the stream with such codecs.
func (s Stream[K, V]) storing(kind, name string) Stream[K, V] {
	s.keys = storing(s.flow.topology, kind, name, s.keys)
	s.values = storing(s.flow.topology, kind, name, s.values)
	return s
}

// rowParser is a codec of package schema.
type rowParser interface {
	// ParseStored returns all fields of a row as maps and slices, or nil.
	ParseStored(row []byte) any
}

// updating returns a decodeRow for a step that writes the row back. It ends the application if that
// would drop a field, which another version of the type has filled.
func updating[V any](t *Topology, store string, codec sdk.Codec[V]) func(stored []byte) row[V] {
	if !loss.HasFields(reflect.TypeFor[V]()) {
		return func(stored []byte) row[V] { return decodeRow(codec, store, stored) }
	}
	values, parse := internal(codec), loss.Parse
	if parser, ok := values.schema.(rowParser); ok {
		parse = parser.ParseStored
	}
	return func(stored []byte) row[V] {
		r := decodeRow(codec, store, stored)
		if !r.OK || slices.Contains(t.graph.LossyCodecs, store) {
			return r
		}
		again, err := values.Encode(r.Value)
		if err != nil { // the step fails if the updated value has the same fault
			return r
		}
		if field := loss.Dropped(rowValue(stored), again, parse); field != "" {
			task.Fail(sdk.Stop(fmt.Errorf("a row of the store %s has the field %s, which a %v lacks, so an update would drop it: "+
				"run a version with that field, or call Topology.AllowLossyCodec(%[1]q)", store, field, reflect.TypeFor[V]())))
		}
		return r
	}
}

// attempt calls do, which only checks something, and ends it if it fails. The step that needs the
// same codec, function or store reports that.
func attempt(do func()) {
	defer func() { _ = recover() }()
	do()
}
