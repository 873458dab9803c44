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

func cannotStore[T any](place string, reason any) error {
	return sdk.Stop(fmt.Errorf("the codec of %s cannot store a %v: %v", place, reflect.TypeFor[T](), reason))
}

// storing returns a codec for a store or a repartition, which ends the application if it cannot
// keep its type. It judges by values, since a field that is never set does no harm. A struct that
// loses only some fields is logged, and processing goes on: these can be a cache.
func storing[T any](t *Topology, place string, codec sdk.Codec[T]) sdk.Codec[T] {
	if !mayLose(codec) {
		return codec
	}
	var sample valueSample
	return sdk.Codec[T]{Decode: codec.Decode, Encode: func(value T) ([]byte, error) {
		encoded, err := codec.Encode(value)
		if _, unsupported := errors.AsType[*json.UnsupportedTypeError](err); unsupported {
			return nil, cannotStore[T](place, err.Error()+": change the type, or tag its field with `json:\"-\"`")
		}
		if err != nil || !sample.next() {
			return encoded, err
		}
		decoded, err := codec.Decode(slices.Clone(encoded))
		if err != nil && recordAtFault(err) {
			err = cannotStore[T](place, fmt.Sprintf("it cannot decode its own bytes (%v): replace interfaces by concrete types, and "+
				"use pointers to types such as big.Int", err))
		}
		if err != nil {
			return nil, err
		}
		switch lost := loss.Find(value, decoded); {
		case lost == nil:
		case lost.Total:
			return nil, cannotStore[T](place, lost.Detail)
		default:
			t.graph.Losses.LoadOrStore(place, cannotStore[T](place, lost.Detail))
		}
		return encoded, nil
	}}
}

// storing returns the stream with such codecs.
func (s Stream[K, V]) storing(place string) Stream[K, V] {
	s.keys = storing(s.flow.topology, place, s.keys)
	s.values = storing(s.flow.topology, place, s.values)
	return s
}

// proofsMax limits the values for which an aggregate's function is called again.
const proofsMax = 3

// newAggregateCheck returns a function that ends the application if an aggregate accumulates in a
// field that its codec loses. It is nil if the codec needs no check. The function adds the last
// record again to two copies of the aggregate, of which one was stored in between. A cache is then
// equal in both, and a count is not.
func newAggregateCheck[A any](name string, codec sdk.Codec[A]) func(sum A, add func(A) A) {
	if !mayLose(codec) {
		return nil
	}
	var sample valueSample
	var proofs atomic.Int32
	stored := func(sum A) A { return decodeStored(codec, name, encode(codec, sum)) }
	return func(sum A, add func(A) A) {
		var lost *loss.Loss
		matters := false
		if proofs.Load() < proofsMax && sample.next() {
			attempt(func() {
				copied := stored(sum)
				lost = loss.Find(sum, copied)
				if lost != nil && proofs.Add(1) <= proofsMax {
					kept := add(copied)
					restored := stored(kept)
					matters = loss.Diverge(add(kept), add(restored))
				}
			})
		}
		if matters {
			task.Fail(cannotStore[A]("the store "+name, lost.Detail))
		}
	}
}

// attempt calls do, which only checks something, and ends it if it fails. The step that needs the
// same codec, function or store reports that.
func attempt(do func()) {
	defer func() { _ = recover() }()
	do()
}
