// Package canonical gives values of different systems one spelling, so that equal texts mean equal
// values. It shares no code with the captures and sinks, whose mistakes it must reveal. It has no
// stable API.
package canonical

import (
	"bytes"
	"fmt"
	"net/netip"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
)

// Func appends the spelling of a cell that is not null. A cell that it does not understand stays as
// it is.
type Func func(dst, cell []byte) []byte

// Pair returns the functions for a column and its copy. The source's type decides on the meaning,
// so the text 01 is never a number.
func Pair(source, target stored.Type) (forSource, forTarget Func) {
	meaning := source
	if source.Kind == stored.Text && target.Kind == stored.JSON { // MariaDB's JSON is a text
		meaning = target
	}
	return choose(meaning, source, target), choose(meaning, target, source)
}

// KeepsCells reports whether a column's cells are their own spelling, so that a server can search
// for a spelling. own is the source's or the target's type.
func KeepsCells(source, target, own stored.Type) bool {
	if own.Kind == stored.Integer {
		return source.Kind == stored.Integer
	}
	isText := func(t stored.Type) bool { return t.Kind == stored.Text || t.Kind == stored.UUID }
	return isText(own) && isText(source) && target.Kind != stored.JSON
}

func choose(meaning, own, other stored.Type) Func {
	if own.Kind == stored.Padded || meaning.Kind == stored.Padded {
		inner := forMeaning(meaning, stored.Type{}, other)
		return func(dst, cell []byte) []byte { return inner(dst, bytes.TrimRight(cell, " ")) }
	}
	return forMeaning(meaning, own, other)
}

func forMeaning(meaning, own, other stored.Type) Func {
	switch meaning.Kind {
	case stored.Boolean, stored.Integer, stored.Decimal, stored.Float32, stored.Float64:
		return forNumbers(meaning.Kind, own.Kind)
	case stored.Bytes:
		return forBytes(own.Kind, appendHex)
	case stored.Bits, stored.VarBits:
		return forBits(meaning.Kind, own.Kind)
	case stored.Timestamp:
		return appendTimestamp
	case stored.Duration:
		return appendDuration
	case stored.ZonedTime:
		if own.Kind != other.Kind {
			return appendTimeInUTC
		}
	case stored.JSON:
		return appendJSON
	case stored.Array:
		return newArrays(meaning, own, other).appendArray
	case stored.Geometry:
		if own.Kind == stored.Bytes {
			return appendWKB
		}
		return appendGeometry
	case stored.Address:
		return appendAddress
	case stored.UUID:
		if own.Kind == stored.Bytes {
			return appendUUID
		}
	}
	return Verbatim
}

// Verbatim appends a cell as it is.
func Verbatim(dst, cell []byte) []byte { return append(dst, cell...) }

func appendUUID(dst, b []byte) []byte {
	if len(b) != 16 {
		return append(dst, b...)
	}
	return fmt.Appendf(dst, "%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

func appendAddress(dst, cell []byte) []byte {
	if address, err := netip.ParseAddr(string(cell)); err == nil {
		return address.AppendTo(dst)
	}
	return append(dst, cell...)
}
