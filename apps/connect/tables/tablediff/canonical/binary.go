package canonical

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
)

func appendHex(dst, raw []byte) []byte { return hex.AppendEncode(append(dst, `\x`...), raw) }

// decodeBytes reads \x with hexadecimal digits, or Base64.
func decodeBytes(text []byte) ([]byte, error) {
	if digits, isHex := bytes.CutPrefix(text, []byte(`\x`)); isHex {
		return hex.AppendDecode(nil, digits)
	}
	return base64.StdEncoding.Strict().AppendDecode(nil, text)
}

// forBytes returns a function that passes the bytes of a cell to appendRaw.
func forBytes(own stored.Kind, appendRaw Func) Func {
	if own == stored.Bytes {
		return appendRaw
	}
	return func(dst, cell []byte) []byte {
		if raw, err := decodeBytes(cell); err == nil {
			return appendRaw(dst, raw)
		}
		return append(dst, cell...)
	}
}

// forBits reads bytes as Debezium's little-endian bits. Only VarBits keep their leading zeros.
func forBits(meaning, own stored.Kind) Func {
	fromBytes := forBytes(own, func(dst, raw []byte) []byte {
		if len(raw) == 0 && meaning == stored.VarBits {
			return dst
		}
		reversed := slices.Clone(raw)
		slices.Reverse(reversed)
		return new(big.Int).SetBytes(reversed).Append(dst, 2)
	})
	return func(dst, cell []byte) []byte {
		switch {
		case own == stored.Bytes:
		case own == stored.Integer, own == stored.Decimal:
			return appendInBase(dst, cell, 10, 2)
		case own == stored.Boolean, string(cell) == "true", string(cell) == "false":
			return appendBoolean(dst, cell)
		case len(cell) > 0 && len(bytes.Trim(cell, "01")) == 0:
			for meaning == stored.Bits && len(cell) > 1 && cell[0] == '0' {
				cell = cell[1:]
			}
			return append(dst, cell...)
		}
		return fromBytes(dst, cell)
	}
}

// appendGeometry reads a point, well-known binary as text, or Debezium's object.
func appendGeometry(dst, cell []byte) []byte {
	if wkb, err := hex.AppendDecode(nil, bytes.TrimPrefix(cell, []byte(`\x`))); err == nil {
		return appendWKB(dst, wkb)
	}
	if x, y, isPair := strings.Cut(strings.Trim(string(cell), "()"), ","); isPair && cell[0] == '(' {
		return appendPoint(dst, x, y)
	}
	var object struct {
		X, Y json.RawMessage
		WKB  string
		SRID uint32
	}
	if json.Unmarshal(cell, &object) != nil {
		return append(dst, cell...)
	}
	wkb, err := decodeBytes([]byte(object.WKB))
	srid, shape := readWKB(wkb)
	point := appendPoint(nil, strings.Trim(string(object.X), `"`), strings.Trim(string(object.Y), `"`))
	isInconsistent := (srid != 0 && srid != object.SRID) || (object.X != nil && string(point) != shape)
	if err != nil || len(wkb) == 0 || isInconsistent {
		return append(dst, cell...)
	}
	return append(appendSRID(dst, object.SRID), shape...)
}

func appendWKB(dst, wkb []byte) []byte {
	srid, shape := readWKB(wkb)
	return append(appendSRID(dst, srid), shape...)
}

func appendSRID(dst []byte, srid uint32) []byte {
	if srid == 0 {
		return dst
	}
	return fmt.Appendf(dst, "SRID=%d;", srid)
}

// readWKB separates the SRID from a little-endian geometry, which is how the servers write it.
func readWKB(wkb []byte) (srid uint32, shape string) {
	const pointHeader, headerBytes, sridFlag = "\x01\x01\x00\x00\x00", 5, 0x20
	if len(wkb) >= headerBytes+4 && wkb[0] == 1 && wkb[headerBytes-1]&sridFlag != 0 {
		srid = binary.LittleEndian.Uint32(wkb[headerBytes:])
		wkb = slices.Concat(wkb[:headerBytes], wkb[headerBytes+4:])
		wkb[headerBytes-1] &^= sridFlag
	}
	coordinates, isPoint := bytes.CutPrefix(wkb, []byte(pointHeader))
	if !isPoint || len(coordinates) != 16 {
		return srid, hex.EncodeToString(wkb)
	}
	coordinate := func(at int) string {
		return strconv.FormatFloat(math.Float64frombits(binary.LittleEndian.Uint64(coordinates[at:])), 'g', -1, 64)
	}
	return srid, string(appendPoint(nil, coordinate(0), coordinate(8)))
}

func appendPoint(dst []byte, x, y string) []byte {
	dst = appendFloat(append(dst, '('), []byte(x), stored.Float64, stored.Float64)
	return append(appendFloat(append(dst, ','), []byte(y), stored.Float64, stored.Float64), ')')
}
