package spec

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	hourMicros = 3600_000_000
	dayMicros  = 24 * hourMicros
)

// Check returns an error unless v is a value of the type. It does not look into nested values.
func (t Type) Check(v any) error {
	var fits bool
	switch v := v.(type) {
	case bool:
		fits = t.Kind == Boolean
	case int32:
		fits = t.Kind == Int || t.Kind == Date
	case int64:
		if t.Kind == Time && uint64(v) >= dayMicros {
			return errors.New("the value is no time of day")
		}
		fits = t.Kind == Long || t.Kind == Time || t.Kind == Timestamp || t.Kind == TimestampTZ
	case float32:
		fits = t.Kind == Float
	case float64:
		fits = t.Kind == Double
	case string:
		if !utf8.ValidString(v) {
			return errors.New("the text is not valid UTF-8")
		}
		fits = t.Kind == String
	case []byte:
		if t.Kind == Decimal && !hasPrecision(v, t.Precision) {
			return fmt.Errorf("the number has too many digits for %s", t)
		}
		isFixed := t.Kind == UUID || t.Kind == Fixed
		if isFixed && len(v) != t.FixedBytes() {
			return fmt.Errorf("the value has %d bytes, and %s needs %d", len(v), t, t.FixedBytes())
		}
		fits = isFixed || t.Kind == Binary || t.Kind == Decimal
	case []any:
		fits = t.Kind == List || (t.Kind == Struct && len(v) <= len(t.Fields))
	case connect.Map:
		fits = t.Kind == Map
	}
	if !fits {
		return fmt.Errorf("a value of type %T does not fit %s", v, t)
	}
	return nil
}

// TrimDecimal returns the shortest form of a decimal.
func TrimDecimal(d []byte) []byte {
	if len(d) == 0 {
		return []byte{0}
	}
	for len(d) > 1 && d[0] == byte(int8(d[1])>>7) {
		d = d[1:]
	}
	return d
}

// AppendDecimal appends a decimal, extended to at least size bytes.
func AppendDecimal(dst, d []byte, size int) []byte {
	d = TrimDecimal(d)
	for range size - len(d) {
		dst = append(dst, byte(int8(d[0])>>7))
	}
	return append(dst, d...)
}

// DecimalWords returns the low 128 bits of a decimal.
func DecimalWords(d []byte) (high int64, low uint64) {
	if len(d) > 0 && int8(d[0]) < 0 {
		high, low = -1, math.MaxUint64
	}
	for _, b := range d {
		high, low = high<<8|int64(low>>56), low<<8|uint64(b)
	}
	return high, low
}

// DecimalOf returns the decimal of an unscaled number.
func DecimalOf(unscaled int64) []byte {
	return TrimDecimal(binary.BigEndian.AppendUint64(nil, uint64(unscaled)))
}

func hasPrecision(d []byte, precision int) bool {
	high, low := DecimalWords(d)
	if high < 0 {
		high, low = ^high, -low
		if low == 0 {
			high++
		}
	}
	limitHigh, limitLow := uint64(0), uint64(1)
	for range precision {
		carry, product := bits.Mul64(limitLow, 10)
		limitHigh, limitLow = limitHigh*10+carry, product
	}
	return len(TrimDecimal(d)) <= 16 && cmp.Or(cmp.Compare(uint64(high), limitHigh), cmp.Compare(low, limitLow)) < 0
}

func bigDecimal(d []byte) *big.Int {
	high, low := DecimalWords(d)
	n := big.NewInt(high)
	return n.Lsh(n, 64).Add(n, new(big.Int).SetUint64(low))
}

// AppendValue appends a primitive value in the form that bounds have.
func AppendValue(dst []byte, t Type, v any) []byte {
	switch v := v.(type) {
	case bool:
		if v {
			return append(dst, 1)
		}
		return append(dst, 0)
	case int32:
		return binary.LittleEndian.AppendUint32(dst, uint32(v))
	case int64:
		return binary.LittleEndian.AppendUint64(dst, uint64(v))
	case float32:
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(v))
	case float64:
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v))
	case string:
		return append(dst, v...)
	case []byte:
		if t.Kind == Decimal {
			v = TrimDecimal(v)
		}
		return append(dst, v...)
	}
	return dst
}

// ParseValue reads a bound, also one from before the column was widened. It returns nil if the
// bound has a wrong length.
func ParseValue(t Type, data []byte) any {
	isReal := t.Kind == Float || t.Kind == Double
	switch {
	case t.Kind == String:
		return string(data)
	case t.Kind > String:
		return append([]byte{}, data...)
	case t.Kind == Boolean && len(data) == 1:
		return data[0] != 0
	case isReal && len(data) == 4:
		return Promote(t, math.Float32frombits(binary.LittleEndian.Uint32(data)))
	case isReal && len(data) == 8:
		return math.Float64frombits(binary.LittleEndian.Uint64(data))
	case len(data) == 4:
		return Promote(t, int32(binary.LittleEndian.Uint32(data)))
	case len(data) == 8:
		return int64(binary.LittleEndian.Uint64(data))
	}
	return nil
}

// Promote converts a value from before its column was widened to t. Other values stay.
func Promote(t Type, v any) any {
	if n, ok := v.(int32); ok && t.Kind == Long {
		return int64(n)
	}
	if n, ok := v.(float32); ok && t.Kind == Double {
		return float64(n)
	}
	return v
}

// AppendKey appends a primitive value or null. Sequences of values are equal if and only if their
// bytes are, also after a column was widened.
func AppendKey(dst []byte, t Type, v any) []byte {
	if v == nil {
		return append(dst, 0)
	}
	dst = append(dst, 1)
	switch v := v.(type) {
	case int32:
		return binary.BigEndian.AppendUint64(dst, uint64(v))
	case int64:
		return binary.BigEndian.AppendUint64(dst, uint64(v))
	case float32:
		return binary.BigEndian.AppendUint64(dst, uint64(orderOfReal(float64(v))))
	case float64:
		return binary.BigEndian.AppendUint64(dst, uint64(orderOfReal(v)))
	case string:
		return append(binary.AppendUvarint(dst, uint64(len(v))), v...)
	case []byte:
		if t.Kind == Decimal {
			v = TrimDecimal(v)
		}
		return append(binary.AppendUvarint(dst, uint64(len(v))), v...)
	}
	return AppendValue(dst, t, v)
}

// orderOfReal returns an integer that sorts like a number, with -0 before 0 and NaN last.
func orderOfReal(f float64) int64 {
	if math.IsNaN(f) {
		return math.MaxInt64
	}
	n := int64(math.Float64bits(f))
	return n ^ (n >> 63 & math.MaxInt64)
}

func isNaN(v any) bool {
	f, _ := Promote(Type{Kind: Double}, v).(float64)
	return math.IsNaN(f)
}

// Compare orders two values of a primitive type. Neither may be null.
func Compare(t Type, a, b any) int {
	switch a := a.(type) {
	case int32:
		return cmp.Compare(a, b.(int32))
	case int64:
		return cmp.Compare(a, b.(int64))
	case float32:
		return cmp.Compare(orderOfReal(float64(a)), orderOfReal(float64(b.(float32))))
	case float64:
		return cmp.Compare(orderOfReal(a), orderOfReal(b.(float64)))
	case string:
		return cmp.Compare(a, b.(string))
	case []byte:
		if t.Kind == Decimal {
			return CompareDecimals(a, b.([]byte))
		}
	}
	return bytes.Compare(AppendValue(nil, t, a), AppendValue(nil, t, b))
}

// CompareDecimals orders two decimals of one scale.
func CompareDecimals(a, b []byte) int {
	highA, lowA := DecimalWords(a)
	highB, lowB := DecimalWords(b)
	return cmp.Or(cmp.Compare(highA, highB), cmp.Compare(lowA, lowB))
}

// FullWidth is the width of bounds that are not cut.
const FullWidth = math.MaxInt32

// Bounds returns the stored bounds of a column's least and greatest value. Strings and binaries
// are cut to width characters or bytes. Both are nil if no bounds hold for every reader.
func Bounds(t Type, least, greatest any, width int) (lower, upper []byte) {
	lower, upper = AppendValue([]byte{}, t, least), AppendValue([]byte{}, t, greatest)
	switch t.Kind {
	case UUID: // Java compares the two halves as signed numbers, and others compare bytes
		if (lower[0]^upper[0])&0x80 != 0 || (bytes.Equal(lower[:8], upper[:8]) && (lower[8]^upper[8])&0x80 != 0) {
			return nil, nil
		}
	case String:
		lower = []byte(truncateText(least.(string), width))
		if cut := truncateText(greatest.(string), width); len(cut) < len(upper) {
			upper = textAbove(cut)
		}
	case Binary:
		lower = bytes.Clone(lower[:min(len(lower), width)])
		if len(upper) > width {
			upper = bytesAbove(upper[:width])
		}
	}
	if upper == nil {
		return nil, nil
	}
	return lower, upper
}

// textAbove returns a text that is greater than all with a prefix, or nil.
func textAbove(prefix string) []byte {
	const beforeSurrogates, afterSurrogates = 0xD7FF, 0xE000
	for prefix != "" {
		last, size := utf8.DecodeLastRuneInString(prefix)
		prefix = prefix[:len(prefix)-size]
		if last == beforeSurrogates {
			last = afterSurrogates - 1
		}
		if last < utf8.MaxRune {
			return utf8.AppendRune([]byte(prefix), last+1)
		}
	}
	return nil
}

func bytesAbove(prefix []byte) []byte {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < math.MaxUint8 {
			return append(prefix[:i:i], prefix[i]+1)
		}
	}
	return nil
}
