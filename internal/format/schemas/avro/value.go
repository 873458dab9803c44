package avro

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

type valueKind uint8

const (
	jsonNull valueKind = iota
	jsonBoolean
	jsonNumber
	jsonString
	jsonArray
	jsonObject
)

var valueKindNames = [...]string{"null", "a boolean", "a number", "a string", "an array", "an object"}

func (k valueKind) String() string { return valueKindNames[k] }

// value is a JSON value. It keeps the order of keys and the digits of numbers.
type value struct {
	kind valueKind
	// onlyEscapes is set for a string whose every character was written with a backslash.
	onlyEscapes bool
	// key is set for a member of an object.
	key string
	// text is the content of a string, or the literal of another scalar.
	text string
	// items has the items of an array, or the members of an object.
	items []value
}

// member returns the member of an object with a key, or nil.
func (v *value) member(key string) *value {
	if v.kind == jsonObject {
		for i := range v.items {
			if v.items[i].key == key {
				return &v.items[i]
			}
		}
	}
	return nil
}

// optionalText returns the member with a key if it is a string, or nil.
func (v *value) optionalText(key string) *string {
	if m := v.member(key); m != nil && m.kind == jsonString {
		return new(m.text)
	}
	return nil
}

// integer returns a number that has no fraction or exponent, and fits a number of bits.
func (v *value) integer(bits int) (int64, bool) {
	if v == nil || v.kind != jsonNumber {
		return 0, false
	}
	n, err := strconv.ParseInt(v.text, 10, bits)
	return n, err == nil
}

// count returns the number of values at all depths.
func (v *value) count() int {
	n := 1
	for i := range v.items {
		n += v.items[i].count()
	}
	return n
}

func sortedByKey(members []value) []value {
	return slices.SortedFunc(slices.Values(members), func(a, b value) int { return strings.Compare(a.key, b.key) })
}

// javaFloat returns a floating-point number as Java prints it into JSON.
func javaFloat(f float64, bits int) value {
	if name := nonFiniteName(f); name != "" {
		return value{kind: jsonString, text: name}
	}
	if size := math.Abs(f); size == 0 || size >= 1e-3 && size < 1e7 {
		text := strconv.FormatFloat(f, 'f', -1, bits)
		if !strings.Contains(text, ".") {
			text += ".0"
		}
		return value{kind: jsonNumber, text: text}
	}
	text := strconv.FormatFloat(f, 'E', -1, bits)
	if !strings.Contains(text, ".") {
		text = strconv.FormatFloat(f, 'E', 1, bits)
	}
	digits, exponent, _ := strings.Cut(text, "E")
	power, _ := strconv.Atoi(exponent)
	return value{kind: jsonNumber, text: digits + "E" + strconv.Itoa(power)}
}

// nonFiniteName returns the string that stands for a number which JSON lacks, or "".
func nonFiniteName(f float64) string {
	switch {
	case math.IsNaN(f):
		return "NaN"
	case math.IsInf(f, 1):
		return "Infinity"
	case math.IsInf(f, -1):
		return "-Infinity"
	}
	return ""
}

func isNonFiniteName(text string) bool {
	return text == "NaN" || text == "Infinity" || text == "-Infinity"
}

// appendQuoted appends UTF-8 as a JSON string, with the escapes that Java's Avro writes.
func appendQuoted[T string | []byte](dst []byte, text T) []byte {
	dst = append(dst, '"')
	start := 0
	for i := range len(text) {
		if c := text[i]; c < ' ' || c == '"' || c == '\\' {
			dst = appendEscape(append(dst, text[start:i]...), c)
			start = i + 1
		}
	}
	return append(append(dst, text[start:]...), '"')
}

// The characters with a short escape, and their letters.
const (
	escapedBytes  = "\"\\\b\f\n\r\t"
	escapeLetters = `"\bfnrt`
)

func appendEscape(dst []byte, c byte) []byte {
	if i := strings.IndexByte(escapedBytes, c); i >= 0 {
		return append(dst, '\\', escapeLetters[i])
	}
	const digits = "0123456789ABCDEF"
	return append(dst, '\\', 'u', '0', '0', digits[c>>4], digits[c&15])
}
