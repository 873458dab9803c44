package schema

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// An empty item takes two bytes in a record, and a whole struct in memory. So readers count first.

// itemBytesMax limits the memory for the items of one record's arrays and maps.
const itemBytesMax = 512 << 20

// itemsMax returns how many items a record may have that is read into the type.
func (d *description) itemsMax() int { return int(itemBytesMax / d.largestItem) }

func errTooManyItems(most int) error {
	return fmt.Errorf("the record has more than %d items, which would take too much memory", most)
}

// checkJSONItems counts the values of arrays and objects.
func checkJSONItems(payload []byte, most int) error {
	if len(payload) <= most {
		return nil
	}
	items, inString := 0, false
	for i := 0; i < len(payload); i++ {
		switch c := payload[i]; {
		case c == '"':
			inString = !inString
		case inString && c == '\\':
			i++
		case !inString && (c == ',' || c == '[' || c == '{'):
			items++
		}
	}
	if items > most {
		return errTooManyItems(most)
	}
	return nil
}

// checkProtobufItems counts the messages within a message.
func checkProtobufItems(payload []byte, message protoreflect.MessageDescriptor, most int) error {
	if len(payload) > most && countMessages(payload, message, 0) > most {
		return errTooManyItems(most)
	}
	return nil
}

// countMessages stops at a fault, where decoding stops too. Below the depth limit it counts bytes.
func countMessages(b []byte, message protoreflect.MessageDescriptor, depth int) (count int) {
	if depth > format.RecordDepthMax {
		return len(b)
	}
	for len(b) > 0 {
		number, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			break
		}
		_, _, tagSize := protowire.ConsumeTag(b)
		switch field := message.Fields().ByNumber(number); {
		case field == nil || field.Message() == nil:
		case kind == protowire.BytesType:
			inner, _ := protowire.ConsumeBytes(b[tagSize:])
			count += 1 + countMessages(inner, field.Message(), depth+1)
		case kind == protowire.StartGroupType:
			count += size / 2
		}
		b = b[size:]
	}
	return count
}
