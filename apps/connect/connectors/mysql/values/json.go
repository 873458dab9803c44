package values

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"

	protocol "github.com/go-mysql-org/go-mysql/mysql"
)

// The types of MySQL's binary JSON.
const (
	jsonSmallObject = iota
	jsonLargeObject
	jsonSmallArray
	jsonLargeArray
	jsonLiteral
	jsonInt16
	jsonUint16
	jsonInt32
	jsonUint32
	jsonInt64
	jsonUint64
	jsonDouble
	jsonString
	jsonOpaque = 15
)

// jsonWriter turns binary JSON into the server's text, without blanks between the tokens.
type jsonWriter struct {
	out []byte
	// limit bounds out, since the offsets in a damaged document can all point to one value.
	limit       int
	isMalformed bool
}

func readBinaryJSON(cell string) (datum, error) {
	const expansionMax = 8
	if cell == "" { // the implicit default of a column that is NOT NULL
		return datum{text: "null"}, nil
	}
	w := jsonWriter{out: make([]byte, 0, len(cell)+16), limit: expansionMax*len(cell) + 64}
	w.value(cell[0], cell[1:], 0)
	if w.isMalformed {
		return datum{}, errMalformed
	}
	return datum{text: string(w.out)}, nil
}

func (w *jsonWriter) slice(data string, at, size int) string {
	if at < 0 || size < 0 || size > len(data)-at {
		w.isMalformed = true
		return ""
	}
	return data[at : at+size]
}

func (w *jsonWriter) number(data string, at, size int) int {
	return int(littleEndian(w.slice(data, at, size)))
}

// counted returns the bytes that follow their length.
func (w *jsonWriter) counted(data string) string {
	size, n := binary.Uvarint([]byte(data[:min(len(data), binary.MaxVarintLen32)]))
	w.isMalformed = w.isMalformed || n <= 0
	return w.slice(data, n, int(size))
}

func (w *jsonWriter) value(kind byte, data string, depth int) {
	const depthMax = 200
	if depth > depthMax || len(w.out) > w.limit || data == "" {
		w.isMalformed = true
		return
	}
	switch kind {
	case jsonSmallObject, jsonLargeObject, jsonSmallArray, jsonLargeArray:
		w.container(data, kind <= jsonLargeObject, 2<<(kind&1), depth)
	case jsonLiteral:
		w.isMalformed = w.isMalformed || data[0] > 2
		w.out = append(w.out, [...]string{"null", "true", "false"}[data[0]%3]...)
	case jsonInt16, jsonInt32, jsonInt64:
		w.out = strconv.AppendInt(w.out, signed(w.slice(data, 0, 2<<((kind-jsonInt16)/2))), 10)
	case jsonUint16, jsonUint32, jsonUint64:
		w.out = strconv.AppendUint(w.out, littleEndian(w.slice(data, 0, 2<<((kind-jsonUint16)/2))), 10)
	case jsonDouble:
		w.double(math.Float64frombits(littleEndian(w.slice(data, 0, 8))))
	case jsonString:
		w.text(w.counted(data))
	case jsonOpaque:
		w.opaque(data[0], w.counted(data[1:]))
	default:
		w.isMalformed = true
	}
}

// container writes an object or an array whose counts and offsets have a width.
func (w *jsonWriter) container(data string, isObject bool, width, depth int) {
	count := w.number(data, 0, width)
	data = w.slice(data, 0, w.number(data, width, width))
	brackets, keyAt, valueAt := "[]", 2*width, 2*width
	if isObject {
		brackets = "{}"
		valueAt += count * (width + 2)
	}
	w.out = append(w.out, brackets[0])
	for i := 0; i < count && !w.isMalformed; i++ {
		if i > 0 {
			w.out = append(w.out, ',')
		}
		if isObject {
			w.text(w.slice(data, w.number(data, keyAt, width), w.number(data, keyAt+width, 2)))
			w.out = append(w.out, ':')
			keyAt += width + 2
		}
		kind, content := w.number(data, valueAt, 1), w.slice(data, valueAt+1, width)
		// Literals, and integers that fit, stand in the place of their offset.
		if kind < jsonLiteral || kind > jsonLiteral+width {
			at := int(littleEndian(content))
			content = w.slice(data, at, len(data)-at)
		}
		w.value(byte(kind), content, depth+1)
		valueAt += 1 + width
	}
	w.out = append(w.out, brackets[1])
}

func (w *jsonWriter) text(s string) {
	w.out = append(w.out, '"')
	for _, b := range []byte(s) {
		if b >= ' ' && b != '"' && b != '\\' {
			w.out = append(w.out, b)
		} else if i := strings.IndexByte("\"\\\b\f\n\r\t", b); i >= 0 {
			w.out = append(w.out, '\\', `"\bfnrt`[i])
		} else {
			w.out = fmt.Appendf(w.out, `\u%04x`, b)
		}
	}
	w.out = append(w.out, '"')
}

func (w *jsonWriter) double(f float64) {
	start, size := len(w.out), math.Abs(f)
	isWhole := f == math.Trunc(f)
	switch {
	case size >= 1e15 && isWhole, size < 1e-15 && f != 0:
		w.out = strconv.AppendFloat(w.out, f, 'e', -1, 64)
		w.out = append(w.out[:start], bytes.Replace(w.out[start:], []byte("+"), nil, 1)...)
	case isWhole:
		w.out = strconv.AppendFloat(w.out, f, 'f', 1, 64)
	default:
		w.out = strconv.AppendFloat(w.out, f, 'f', -1, 64)
	}
}

// opaque writes a value of an SQL type that JSON does not have.
func (w *jsonWriter) opaque(sqlType byte, data string) {
	switch sqlType {
	case protocol.MYSQL_TYPE_NEWDECIMAL:
		digits, err := unpackDecimal(w.slice(data, 2, len(data)-2), w.number(data, 0, 1), w.number(data, 1, 1))
		w.isMalformed = w.isMalformed || err != nil
		w.out = append(w.out, digits...)
	case protocol.MYSQL_TYPE_TIME:
		w.text(clockText(unpackTime(signed(w.slice(data, 0, 8)))))
	case protocol.MYSQL_TYPE_DATE:
		w.text(unpackDateTime(signed(w.slice(data, 0, 8))).dateText())
	case protocol.MYSQL_TYPE_DATETIME, protocol.MYSQL_TYPE_TIMESTAMP:
		d := unpackDateTime(signed(w.slice(data, 0, 8)))
		w.text(d.dateText() + " " + clockText(d.number))
	case protocol.MYSQL_TYPE_VAR_STRING:
		w.text(data)
	default:
		const lineBytes = 57
		w.out = fmt.Appendf(w.out, `"base64:type%d:`, sqlType)
		for ; len(data) > lineBytes; data = data[lineBytes:] {
			w.out = append(base64.StdEncoding.AppendEncode(w.out, []byte(data[:lineBytes])), `\n`...)
		}
		w.out = append(base64.StdEncoding.AppendEncode(w.out, []byte(data)), '"')
	}
}

// readTextJSON removes the blanks that the server writes after commas and colons.
func readTextJSON(cell string) (datum, error) {
	var out strings.Builder
	out.Grow(len(cell))
	start, isQuoted := 0, false
	for i := 0; i < len(cell); i++ {
		switch b := cell[i]; {
		case b == '\\':
			i++
		case b == '"':
			isQuoted = !isQuoted
		case b == ' ' && !isQuoted:
			out.WriteString(cell[start:i])
			start = i + 1
		case b == '\n' && isQuoted: // some versions do not escape it in base64
			out.WriteString(cell[start:i] + `\n`)
			start = i + 1
		}
	}
	out.WriteString(cell[start:])
	return datum{text: out.String()}, nil
}
