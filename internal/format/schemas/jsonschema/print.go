package jsonschema

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// style is a way to print a document. None has whitespace.
type style uint8

const (
	// asWritten prints as Confluent's registry does, so that a schema has the same GUID in both.
	asWritten style = iota
	// sorted also sorts the properties.
	sorted
	// canonical also prints equal numbers alike, so that equal values have equal texts.
	canonical
)

// print appends a value.
func (d *document) print(dst []byte, at int32, how style) []byte {
	switch k := d.kind(at); {
	case k == kindString:
		return appendQuoted(dst, d.bytes(at))
	case k&kindNumeric != 0 && how == canonical:
		return d.decimal(at).append(dst)
	case k&kindNumeric != 0:
		return appendLikeJava(dst, d.string(at))
	case k == kindArray:
		dst = append(dst, '[')
		for n, item := range d.children(at) {
			if n > 0 {
				dst = append(dst, ',')
			}
			dst = d.print(dst, item, how)
		}
		return append(dst, ']')
	case k == kindObject:
		dst = append(dst, '{')
		for n, value := range d.printOrder(at, how) {
			if n > 0 {
				dst = append(dst, ',')
			}
			dst = append(appendQuoted(dst, d.bytes(value-1)), ':')
			dst = d.print(dst, value, how)
		}
		return append(dst, '}')
	}
	return append(dst, d.bytes(at)...)
}

// printOrder returns the values of an object. A repeated name has its first place and last value.
func (d *document) printOrder(at int32, how style) []int32 {
	var values []int32
	places := map[string]int{}
	for _, value := range d.children(at) {
		if d.repeated != 0 {
			if place, ok := places[d.string(value-1)]; ok {
				values[place] = value
				continue
			}
			places[d.string(value-1)] = len(values)
		}
		values = append(values, value)
	}
	switch how {
	case canonical: // any order serves, and this one is fast for long names
		slices.SortFunc(values, func(a, b int32) int { return bytes.Compare(d.bytes(a-1), d.bytes(b-1)) })
	case sorted:
		slices.SortFunc(values, func(a, b int32) int { return compareLikeJava(d.bytes(a-1), d.bytes(b-1)) })
	}
	return values
}

// compareLikeJava orders texts by their UTF-16 code units, in which U+E000 to U+FFFF come last.
func compareLikeJava(a, b []byte) int {
	rank := func(b byte) int {
		if b == 0xEE || b == 0xEF {
			return int(b) + 0x100
		}
		return int(b)
	}
	return slices.CompareFunc(a, b, func(x, y byte) int { return cmp.Compare(rank(x), rank(y)) })
}

func appendQuoted(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, b := range text {
		if b >= ' ' && b != '"' && b != '\\' {
			dst = append(dst, b)
		} else if i := strings.IndexByte("\"\\\b\f\n\r\t", b); i >= 0 {
			dst = append(dst, '\\', `"\bfnrt`[i])
		} else {
			dst = append(dst, '\\', 'u', '0', '0', '0'+b>>4, "0123456789ABCDEF"[b&15])
		}
	}
	return append(dst, '"')
}

// appendLikeJava appends a number with all its digits, in the notation of Java's BigDecimal.
func appendLikeJava(dst []byte, number string) []byte {
	mantissa, power, hasPower := strings.Cut(strings.ToUpper(number), "E")
	exponent, err := strconv.ParseInt(power, 10, 32)
	if hasPower && err != nil {
		return append(dst, number...)
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimLeft(whole+fraction, "-0")
	if digits == "" {
		digits = "0"
	} else if number[0] == '-' {
		dst = append(dst, '-')
	}
	scale := int64(len(fraction)) - exponent
	point := int64(len(digits)) - scale
	switch {
	case scale == 0:
		return append(dst, digits...)
	case scale > 0 && point > 0:
		return fmt.Appendf(dst, "%s.%s", digits[:point], digits[point:])
	case scale > 0 && point > -6:
		return fmt.Appendf(dst, "0.%s%s", strings.Repeat("0", int(-point)), digits)
	}
	return fmt.Appendf(dst, "%sE%+d", strings.TrimSuffix(digits[:1]+"."+digits[1:], "."), point-1)
}

// appendCompact appends valid JSON without the whitespace between its tokens.
func appendCompact(dst, text []byte) []byte {
	if !bytes.ContainsAny(text, " \n\t\r") {
		return append(dst, text...)
	}
	inString, escaped := false, false
	for _, b := range text {
		if inString || !isSpace(b) {
			dst = append(dst, b)
		}
		inString = inString != (b == '"' && !escaped)
		escaped = b == '\\' && !escaped
	}
	return dst
}
