package streams

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// Int64 stores a number as decimal text.
func Int64() sdk.Codec[int64] {
	return sdk.Codec[int64]{
		Encode: func(n int64) ([]byte, error) { return strconv.AppendInt(nil, n, 10), nil },
		Decode: func(b []byte) (int64, error) { return strconv.ParseInt(string(b), 10, 64) },
	}
}

// encode returns the bytes of a value for a store or an internal topic, which are never nil. It
// fails the step if the codec does.
func encode[T any](codec sdk.Codec[T], value T) []byte {
	encoded, err := internal(codec).Encode(value)
	return checkEncoded(value, encoded, err)
}

func checkEncoded[T any](value T, encoded []byte, err error) []byte {
	if err != nil {
		err = fmt.Errorf("a %T cannot be encoded: %w", value, err)
		if recordAtFault(err) {
			err = sdk.Final(err)
		}
		task.Fail(err)
	}
	if encoded == nil {
		return []byte{}
	}
	return encoded
}

// decodeInput decodes a part of an input record. If that fails, the record goes to the dead
// letters.
func decodeInput[T any](codec sdk.Codec[T], what string, encoded []byte) T {
	value, err := internal(codec).Decode(encoded)
	if err != nil {
		failDecoding("its "+what, err)
	}
	return value
}

// failDecoding fails the step for bytes of an input that a codec has not decoded.
func failDecoding(what string, err error) {
	if !recordAtFault(err) {
		task.Fail(fmt.Errorf("%s: %w", what, err))
	}
	task.Fail(sdk.Final(fmt.Errorf("%w: %s: %w", sdk.ErrUndecodable, what, err)))
}

// recordAtFault reports whether a codec's error asks neither to wait nor to stop.
func recordAtFault(err error) bool {
	verdict := fault.VerdictOf(err)
	return verdict.Pause == 0 && !verdict.Stop
}

// decodeStored decodes bytes of a store. The result shares no memory with the store. A failure ends
// the application: the record that meets the row is not at fault.
func decodeStored[T any](codec sdk.Codec[T], store string, encoded []byte) T {
	value, err := internal(codec).Decode(slices.Clone(encoded))
	if err != nil && !recordAtFault(err) {
		task.Fail(err)
	}
	if err != nil {
		task.Fail(sdk.Stop(fmt.Errorf("a row of the store %s cannot be decoded as %T: use the codec that has written it, "+
			"or give the store a new name (%w)", store, value, err)))
	}
	return value
}

// encodeRow returns the stored form of a value with its event time.
func encodeRow[V any](codec sdk.Codec[V], value V, at int64) []byte {
	encoded := encode(codec, value)
	return append(state.AppendTime(make([]byte, 0, state.TimeSize+len(encoded)), at), encoded...)
}

// decodeRow is the opposite of encodeRow. It returns a missing row for nil.
func decodeRow[V any](codec sdk.Codec[V], store string, encoded []byte) row[V] {
	if encoded == nil {
		return row[V]{time: state.NoTime}
	}
	if len(encoded) < state.TimeSize {
		task.Fail(sdk.Stop(fmt.Errorf("a row of the store %s has no time: another kind of store has had its name", store)))
	}
	return row[V]{Some(decodeStored(codec, store, encoded[state.TimeSize:])), state.TimeAt(encoded)}
}

// rowValue returns the bytes of the value in an encodeRow, or nil for nil.
func rowValue(encoded []byte) []byte { return encoded[min(state.TimeSize, len(encoded)):] }

// rowKey appends the key of a table's row in its store.
func rowKey(to, key []byte) []byte { return append(append(to, state.Rows), key...) }
