package tablediff

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/canonical"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// A record has a field for each compared column, with the key first. A field is a byte with the
// length, and the value's canonical spelling. A long value is its beginning and a digest.
const (
	valueBytesMax = 100
	digestBytes   = 16
	nullField     = 255
)

func appendFields(dst []byte, spell []canonical.Func, cells [][]byte) []byte {
	for i, cell := range cells {
		dst = append(dst, nullField)
		if cell == nil {
			continue
		}
		start := len(dst)
		dst = spell[i](dst, cell)
		if len(dst)-start > valueBytesMax {
			digest := sha256.Sum256(dst[start:])
			dst = append(dst[:start+valueBytesMax], digest[:digestBytes]...)
		}
		dst[start-1] = byte(len(dst) - start)
	}
	return dst
}

// cutFields splits a record after some fields.
func cutFields(record []byte, count int) (fields, rest []byte) {
	end := 0
	for range count {
		end += 1 + int(record[end]%nullField)
	}
	return record[:end], record[end:]
}

// valueAt returns a field for a report, or nil for NULL.
func valueAt(record []byte, place int) *string {
	_, rest := cutFields(record, place)
	field, _ := cutFields(rest, 1)
	value := string(field[1:])
	switch {
	case field[0] == nullField:
		return nil
	case len(value) > valueBytesMax:
		value = fmt.Sprintf("%s (SHA-256 %.4x)", text.Clip(value, valueBytesMax-1), value[valueBytesMax:])
	}
	return new(strings.ToValidUTF8(value, "\ufffd"))
}
