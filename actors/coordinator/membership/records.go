package membership

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// A key is the record's type and strings of the classic encoding. A value is its version, 0, and a
// body of the flexible encoding with tagged fields.

// GroupKey is the key of a record that a group has once.
func GroupKey(kind int16, group string) []byte {
	return kbin.AppendString(kbin.AppendInt16(nil, kind), group)
}

// MemberKey is the key of a record for a member, or a pattern, of a group.
func MemberKey(kind int16, group, member string) []byte {
	return kbin.AppendString(GroupKey(kind, group), member)
}

// NewValue returns the beginning of a value.
func NewValue() []byte { return []byte{0, 0} }

// AppendTag appends a struct's only tagged field, with number 0; nil: there is none.
func AppendTag(to []byte, field []byte) []byte {
	if field == nil {
		return kbin.AppendUvarint(to, 0)
	}
	to = kbin.AppendUvarint(to, 1)
	to = kbin.AppendUvarint(to, 0)
	return append(kbin.AppendUvarint(to, uint32(len(field))), field...)
}

// EncodeInt64 returns the bytes of a tagged field with a number.
func EncodeInt64(n int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }

// AppendNullable appends a string, or null for an empty one.
func AppendNullable(to []byte, s string) []byte {
	if s == "" {
		return kbin.AppendCompactNullableString(to, nil)
	}
	return protocol.AppendCompactString(to, s)
}

// AppendArray appends the number of elements, and then each of them.
func AppendArray[T any](to []byte, all []T, each func(to []byte, one T) []byte) []byte {
	to = kbin.AppendCompactArrayLen(to, len(all))
	for _, one := range all {
		to = each(to, one)
	}
	return to
}

// AppendStrings appends an array of strings.
func AppendStrings(to []byte, texts []string) []byte {
	return AppendArray(to, texts, protocol.AppendCompactString)
}

// Runs splits a list wherever the key of its elements changes.
func Runs[T any, K comparable](all []T, key func(T) K) (runs [][]T) {
	for len(all) > 0 {
		n := 1
		for n < len(all) && key(all[n]) == key(all[0]) {
			n++
		}
		runs = append(runs, all[:n])
		all = all[n:]
	}
	return runs
}

// AppendPartitions appends topics with their partitions, which are adjacent in the list. Each topic
// also gets the epochs of since, unless that is nil.
func AppendPartitions(to []byte, all []message.PartitionID, since map[message.PartitionID]int32) []byte {
	byTopic := Runs(all, func(p message.PartitionID) message.TopicID { return p.Topic })
	return AppendArray(to, byTopic, func(to []byte, partitions []message.PartitionID) []byte {
		to = kbin.AppendUuid(to, partitions[0].Topic)
		to = AppendArray(to, partitions, func(to []byte, p message.PartitionID) []byte { return kbin.AppendInt32(to, p.Index) })
		if since == nil {
			return AppendTag(to, nil)
		}
		return AppendTag(to, AppendArray(nil, partitions, func(to []byte, p message.PartitionID) []byte { return kbin.AppendInt32(to, since[p]) }))
	})
}

// Decoder decodes untrusted bytes: lengths are checked against the bytes that are left.
type Decoder struct{ kbin.Reader }

// NewDecoder returns a decoder of some bytes.
func NewDecoder(b []byte) *Decoder { return &Decoder{kbin.Reader{Src: b}} }

// DecodeValue returns a decoder of a value's body; nil for a tombstone.
func DecodeValue(value []byte) (*Decoder, error) {
	if value == nil {
		return nil, nil
	}
	d := NewDecoder(value)
	if version := d.Int16(); version != 0 || !d.Ok() {
		return nil, fmt.Errorf("unknown version %d", version)
	}
	return d, nil
}

// End reports an error if bytes were missing or are left over.
func (d *Decoder) End() error {
	if err := d.Complete(); err != nil {
		return err
	}
	if n := len(d.Src); n > 0 {
		return fmt.Errorf("%d bytes are left over", n)
	}
	return nil
}

// Tags reads the tagged fields at the end of a struct. Field 0 is passed to zero; others are
// skipped.
func (d *Decoder) Tags(zero func(field *Decoder)) {
	for n := d.Uvarint(); n > 0 && d.Ok(); n-- {
		number, size := d.Uvarint(), int(d.Uvarint())
		field := NewDecoder(d.Span(size))
		if number != 0 || zero == nil || !d.Ok() {
			continue
		}
		zero(field)
		if field.End() != nil {
			d.Span(-1)
		}
	}
}

// Nullable reads a string, which is empty for null.
func (d *Decoder) Nullable() string {
	if s := d.CompactNullableString(); s != nil {
		return *s
	}
	return ""
}

// ReadArray reads an array. It is nil if it is empty or null.
func ReadArray[T any](d *Decoder, each func() T) (all []T) {
	for n := d.CompactArrayLen(); n > 0 && d.Ok(); n-- {
		all = append(all, each())
	}
	return all
}

// Strings reads an array of strings.
func (d *Decoder) Strings() []string { return ReadArray(d, d.CompactString) }

// Partitions reads topics with their partitions, and the epochs in which they were assigned, if
// there are any.
func (d *Decoder) Partitions() (all []message.PartitionID, since map[message.PartitionID]int32) {
	since = map[message.PartitionID]int32{}
	for n := d.CompactArrayLen(); n > 0 && d.Ok(); n-- {
		topic, first := message.TopicID(d.Uuid()), len(all)
		for _, index := range ReadArray(d, d.Int32) {
			all = append(all, message.PartitionID{Topic: topic, Index: index})
		}
		d.Tags(func(field *Decoder) {
			for i, at := range ReadArray(field, field.Int32) {
				if first+i < len(all) {
					since[all[first+i]] = at
				}
			}
		})
	}
	return all, since
}
