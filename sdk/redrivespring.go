package sdk

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The headers in which Spring's JSON serializer names a Java class.
const (
	springKeyType   = "__Key_TypeId__"
	springValueType = "__TypeId__"
)

// neighboursMax limits the records on each side of an original that are compared with its letter.
const neighboursMax = 100

// springRecord returns the original of a letter if it still exists. Spring serializes a letter
// anew, which drops the fields that the listener's class lacks, and can add quotes. It returns nil
// if it has set the letter's Err.
func (r *redrive) springRecord(ctx context.Context, from *kgo.Record, letter *Letter) (*kgo.Record, error) {
	original, err := r.source(ctx, letter)
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, err
	}
	record := *from
	h := headersOf(from)
	millis, err := h.number(lastHeader(from, h.timestamp), 64)
	// A topic that was created again has another record at the offset.
	if original == nil || err != nil || original.Timestamp.UnixMilli() != millis ||
		countChanges(from.Key, original.Key) > 0 {
		r.note("some originals in %s are gone, have other keys or may not be read: their letters return as "+
			"Spring has serialized them, which can drop fields and add quotes", letter.Topic)
		record.Key = unquoteSpringBytes(&record, springKeyType, from.Key)
		record.Value = unquoteSpringBytes(&record, springValueType, from.Value)
		return &record, nil
	}
	rival, err := r.findRival(ctx, from, original)
	if err != nil {
		return nil, err
	}
	if rival != nil {
		letter.Err = fmt.Errorf("its original could be at offset %d or %d: export and import the right record",
			original.Offset, rival.Offset)
		return nil, nil
	}
	if !bytes.Equal(from.Key, original.Key) || !bytes.Equal(from.Value, original.Value) {
		r.note("some letters differ from their originals in %s, which return in their place", letter.Topic)
	}
	record.Key = original.Key
	record.Value = original.Value
	setSpringType(&record, springKeyType, lastHeader(original, springKeyType))
	setSpringType(&record, springValueType, lastHeader(original, springValueType))
	return &record, nil
}

// findRival returns a neighbour with the original's key and timestamp that resembles a changed
// letter at least as much. A listener can change values, but an import or a copy can also shift
// another record of the same millisecond to the letter's offset.
func (r *redrive) findRival(ctx context.Context, from, original *kgo.Record) (*kgo.Record, error) {
	changes := countChanges(from.Value, original.Value)
	if changes == 0 {
		return nil, nil
	}
	for _, step := range []int64{-1, 1} {
		for distance := int64(1); distance <= neighboursMax; distance++ {
			other, err := r.recordAt(ctx, original.Topic, original.Partition, original.Offset+step*distance)
			if err != nil {
				return nil, err
			}
			if other == nil || !other.Timestamp.Equal(original.Timestamp) {
				break
			}
			isAlternative := bytes.Equal(other.Key, original.Key) && !bytes.Equal(other.Value, original.Value)
			if isAlternative && countChanges(from.Value, other.Value) <= changes {
				return other, nil
			}
		}
	}
	return nil, nil
}

// unquoteSpringBytes decodes a key or value that could not be deserialized. Spring's JSON
// serializer writes it in Base64.
func unquoteSpringBytes(letter *kgo.Record, typeHeader string, part []byte) []byte {
	const javaBytes = "[B"
	var raw []byte
	isQuoted := lastHeader(letter, typeHeader) == javaBytes && bytes.HasPrefix(part, []byte(`"`))
	if !isQuoted || json.Unmarshal(part, &raw) != nil {
		return part
	}
	setSpringType(letter, typeHeader, "")
	return raw
}

// setSpringType replaces a type header. An empty class removes it.
func setSpringType(r *kgo.Record, header, class string) {
	r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), func(h kgo.RecordHeader) bool { return h.Key == header })
	if class != "" {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: header, Value: []byte(class)})
	}
}
