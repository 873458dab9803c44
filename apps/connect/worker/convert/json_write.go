package convert

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// AppendJSON appends data as JsonConverter writes a payload. Bytes and decimals are base64. NaN and
// the infinities are strings. A map with other keys than strings is an array of pairs.
func AppendJSON(dst []byte, d connect.Data) ([]byte, error) {
	return jsonWriter{}.appendData(dst, d)
}

// AppendReadableJSON is like [AppendJSON], but decimals are exact numbers, also those with a
// variable scale.
func AppendReadableJSON(dst []byte, d connect.Data) ([]byte, error) {
	return jsonWriter{hasNumericDecimals: true, hasNumericVariables: true}.appendData(dst, d)
}

type jsonWriter struct {
	hasNumericDecimals  bool
	hasNumericVariables bool
	prefersDefault      bool
	putsColumnLast      bool
	// hasEntryObjects writes {"key":…,"value":…} in place of pairs, as JsonSchemaConverter does.
	hasEntryObjects bool
}

func (w jsonWriter) appendData(dst []byte, d connect.Data) ([]byte, error) {
	if d.Value == nil {
		return append(dst, "null"...), nil
	}
	return w.appendValue(dst, d.Schema, d.Value)
}

func (w jsonWriter) appendValue(dst []byte, s *connect.Schema, value any) ([]byte, error) {
	value, err := checked(s, value, w.prefersDefault)
	if err != nil {
		return nil, err
	}
	switch v := value.(type) {
	case nil:
		return append(dst, "null"...), nil
	case string:
		return appendString(dst, v)
	case bool:
		return strconv.AppendBool(dst, v), nil
	case int8, int16, int32, int64:
		n, _ := Int64(v)
		return strconv.AppendInt(dst, n, 10), nil
	case float32:
		return appendFloat(dst, float64(v), 32), nil
	case float64:
		return appendFloat(dst, v, 64), nil
	case connect.Number:
		return append(dst, v...), nil
	case []byte:
		if w.hasNumericDecimals && s != nil && s.Name == connect.DecimalName {
			return appendDecimal(dst, s, value)
		}
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), v), '"'), nil
	case []any:
		return w.appendArray(dst, Items(s), v)
	case connect.Map:
		return w.appendMap(dst, s, v)
	case *connect.Struct:
		if s == nil {
			s = v.Schema
		}
		if w.hasNumericVariables && s.Name == VariableDecimalName {
			return appendDecimal(dst, s, value)
		}
		return w.appendStruct(dst, s, v)
	}
	return nil, fmt.Errorf("%T is no type of Kafka Connect", value)
}

func appendDecimal(dst []byte, s *connect.Schema, value any) ([]byte, error) {
	unscaled, scale, ok := Decimal(connect.Data{Schema: s, Value: value})
	if !ok {
		return nil, fmt.Errorf("a decimal needs a scale, and has at most %d bytes", decimalBytesMax)
	}
	return append(dst, DecimalText(unscaled, scale)...), nil
}

func (w jsonWriter) appendArray(dst []byte, ofItems *connect.Schema, items []any) (_ []byte, err error) {
	dst = append(dst, '[')
	for _, item := range items {
		dst, err = w.appendValue(dst, ofItems, item)
		if err != nil {
			return nil, err
		}
		dst = append(dst, ',')
	}
	return closeWith(dst, ']'), nil
}

func (w jsonWriter) appendMap(dst []byte, s *connect.Schema, entries connect.Map) (_ []byte, err error) {
	var keys, items *connect.Schema
	isObject := !slices.ContainsFunc(entries, func(e connect.Entry) bool { return typeOf(e.Key) != connect.TypeString })
	if s != nil {
		keys, items = s.Keys, s.Items
		isObject = isObject && keys.Type == connect.TypeString && !(w.hasEntryObjects && keys.Optional)
	}
	open, before, between, after, end := "[", "[", ",", "],", byte(']')
	if isObject {
		open, before, between, after, end = "{", "", ":", ",", '}'
	} else if w.hasEntryObjects {
		before, between, after = `{"key":`, `,"value":`, "},"
	}
	dst = append(dst, open...)
	for _, e := range entries {
		dst, err = w.appendValue(append(dst, before...), keys, e.Key)
		if err != nil {
			return nil, err
		}
		dst, err = w.appendValue(append(dst, between...), items, e.Value)
		if err != nil {
			return nil, err
		}
		dst = append(dst, after...)
	}
	return closeWith(dst, end), nil
}

func (w jsonWriter) appendStruct(dst []byte, s *connect.Schema, v *connect.Struct) (_ []byte, err error) {
	dst = append(dst, '{')
	for i, f := range s.Fields {
		dst, err = appendString(dst, f.Name)
		if err == nil {
			dst, err = w.appendValue(append(dst, ':'), f.Schema, v.Values[i])
		}
		if err != nil {
			return nil, inField(f.Name, err)
		}
		dst = append(dst, ',')
	}
	return closeWith(dst, '}'), nil
}

// closeWith ends an array or an object, in place of the comma after its last member.
func closeWith(dst []byte, end byte) []byte {
	if dst[len(dst)-1] == ',' {
		dst = dst[:len(dst)-1]
	}
	return append(dst, end)
}

// appendString escapes as Jackson does.
func appendString(dst []byte, s string) ([]byte, error) {
	const short, letters, hex = "\"\\\b\f\n\r\t", `"\bfnrt`, "0123456789ABCDEF"
	dst = append(dst, '"')
	start := 0
	for i := 0; i < len(s); i++ {
		c := s[i]
		if isPlain(c) {
			continue
		}
		if c >= utf8.RuneSelf {
			_, size := utf8.DecodeRuneInString(s[i:])
			if size == 1 {
				return nil, errNoUTF8
			}
			i += size - 1
			continue
		}
		dst = append(dst, s[start:i]...)
		start = i + 1
		if k := bytes.IndexByte([]byte(short), c); k >= 0 {
			dst = append(dst, '\\', letters[k])
		} else {
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
	}
	return append(append(dst, s[start:]...), '"'), nil
}

// isPlain reports whether a byte is ASCII that stands for itself in a string.
func isPlain(c byte) bool { return c-' ' < utf8.RuneSelf-' ' && c != '"' && c != '\\' }

func appendFloat(dst []byte, f float64, bits int) []byte {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return append(AppendJavaFloat(append(dst, '"'), f, bits), '"')
	}
	return AppendJavaFloat(dst, f, bits)
}

// AppendJavaFloat writes as Java's Double.toString does: 1.0, 0.001, 1.0E-4, 1.0E7, NaN.
func AppendJavaFloat(dst []byte, f float64, bits int) []byte {
	var buffer [32]byte
	format := byte('E')
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		return append(dst, "NaN"...)
	case math.IsInf(f, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(f, -1):
		return append(dst, "-Infinity"...)
	case size == 0 || size >= 1e-3 && size < 1e7:
		format = 'f'
	}
	digits, exponent, hasExponent := bytes.Cut(strconv.AppendFloat(buffer[:0], f, format, -1, bits), []byte("E"))
	dst = append(dst, digits...)
	if bytes.IndexByte(digits, '.') < 0 {
		dst = append(dst, ".0"...)
	}
	if hasExponent {
		n, _ := strconv.Atoi(string(exponent))
		dst = strconv.AppendInt(append(dst, 'E'), int64(n), 10)
	}
	return dst
}
