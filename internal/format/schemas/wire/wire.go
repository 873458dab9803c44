// Package wire reads and writes how a record names its schema, in Confluent's format. Broker and
// client share it; it is no stable API.
//
//	key or value:  0x00 │ id, 4 bytes    │ indexes │ payload
//	or a header:   0x01 │ GUID, 16 bytes │ indexes            (the payload is bare)
//
// Both places can have both forms. Only Protobuf has indexes, which choose a message of the schema.
package wire

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// The headers that name the schema of a bare key or value. Readers try them first.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

// GUID identifies a schema in all registries and contexts.
type GUID [16]byte

// String returns the form of a UUID.
func (g GUID) String() string {
	h := hex.EncodeToString(g[:])
	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]
}

// ParseGUID reads the form of a UUID.
func ParseGUID(s string) (g GUID, ok bool) {
	b, err := hex.DecodeString(strings.ReplaceAll(s, "-", ""))
	if err != nil || len(b) != len(g) {
		return g, false
	}
	return GUID(b), true
}

// SchemaID names a schema by its id or by its GUID.
type SchemaID struct {
	IsGUID bool
	ID     int32
	GUID   GUID
}

// Cut splits the start of a key, value or header from its rest. It fails if that names no schema.
func Cut(b []byte) (id SchemaID, rest []byte, ok bool) {
	switch {
	case len(b) >= 5 && b[0] == 0:
		return SchemaID{ID: int32(binary.BigEndian.Uint32(b[1:]))}, b[5:], true
	case len(b) >= 17 && b[0] == 1:
		return SchemaID{IsGUID: true, GUID: GUID(b[1:17])}, b[17:], true
	}
	return id, b, false
}

// Append appends what Cut reads.
func (id SchemaID) Append(dst []byte) []byte {
	if id.IsGUID {
		return append(append(dst, 1), id.GUID[:]...)
	}
	return binary.BigEndian.AppendUint32(append(dst, 0), uint32(id.ID))
}

var errIndexes = errors.New("the message indexes after the schema id are invalid")

// CutIndexes splits Protobuf's message indexes from the rest. It returns nil for the short form of
// the first message.
func CutIndexes(b []byte) (indexes []int, rest []byte, err error) {
	count, size := binary.Varint(b)
	if size <= 0 || count < 0 || count > format.SchemaDepthMax {
		return nil, b, errIndexes
	}
	rest = b[size:]
	for range count {
		index, size := binary.Varint(rest)
		if size <= 0 || index < 0 || index > format.SourceBytesMax {
			return nil, b, errIndexes
		}
		indexes = append(indexes, int(index))
		rest = rest[size:]
	}
	return indexes, rest, nil
}

// AppendIndexes appends what CutIndexes reads.
func AppendIndexes(dst []byte, indexes []int) []byte {
	if len(indexes) == 1 && indexes[0] == 0 {
		indexes = nil
	}
	dst = binary.AppendVarint(dst, int64(len(indexes)))
	for _, index := range indexes {
		dst = binary.AppendVarint(dst, int64(index))
	}
	return dst
}
