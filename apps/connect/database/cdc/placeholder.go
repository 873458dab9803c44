package cdc

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Unavailable stands for a long value that an update has left unchanged, which PostgreSQL does not
// send. A string has this text, and bytes other than a decimal have its bytes. A column of any
// other type is named by a header.
const Unavailable = "__debezium_unavailable_value"

// Further forms in which Debezium writes [Unavailable].
const (
	unavailableBase64 = "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="
	unavailableHex    = "5f5f646562657a69756d5f756e617661696c61626c655f76616c7565"
	unavailableHstore = `{"` + Unavailable + `":"` + Unavailable + `"}`
	unavailableUUID   = "b68a35a7-17ad-35b3-af2a-ae46edb4545a"
)

// IsPlaceholder reports whether a value is a form of [Unavailable]. A real one that is has a
// header with its text.
func IsPlaceholder(value any) bool {
	switch v := value.(type) {
	case string:
		return v == Unavailable || v == unavailableBase64 || v == unavailableHex || v == unavailableHstore
	case []byte:
		return string(v) == Unavailable
	case connect.Map:
		return len(v) == 1 && v[0].Key == Unavailable
	case []any:
		if len(v) == 1 {
			return v[0] == unavailableUUID || IsPlaceholder(v[0])
		}
		return slices.EqualFunc(v, []byte(Unavailable), func(item any, b byte) bool {
			return item == int16(b) || item == int32(b) || item == int64(b)
		})
	}
	return false
}
