package canonical

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// appendJSON sorts the members of objects, and keeps repeated names and every digit.
func appendJSON(dst, cell []byte) []byte {
	if !json.Valid(cell) { // this also bounds the depth
		return append(dst, cell...)
	}
	dst, _ = appendValue(dst, skipSeparators(cell))
	return dst
}

func skipSeparators(text []byte) []byte {
	for len(text) > 0 && (text[0] <= ' ' || text[0] == ',' || text[0] == ':') {
		text = text[1:]
	}
	return text
}

// appendValue appends the first value of valid JSON. rest begins with the next value or bracket.
func appendValue(dst, text []byte) (_, rest []byte) {
	switch text[0] {
	case '"':
		content, rest := cutString(text)
		return appendQuoted(dst, content), skipSeparators(rest)
	case '{':
		return appendObject(dst, text)
	case '[':
		dst = append(dst, '[')
		for text = skipSeparators(text[1:]); text[0] != ']'; {
			dst, text = appendValue(dst, text)
			dst = append(dst, ',')
		}
		return closeList(dst, ']'), skipSeparators(text[1:])
	}
	end := 0
	for end < len(text) && text[end] > ' ' && text[end] != ',' && text[end] != ']' && text[end] != '}' {
		end++
	}
	return appendNumber(dst, text[:end]), skipSeparators(text[end:])
}

// closeList replaces the comma after the last item with a bracket.
func closeList(dst []byte, bracket byte) []byte {
	return append(bytes.TrimSuffix(dst, []byte(",")), bracket)
}

func appendObject(dst, text []byte) (_, rest []byte) {
	type member struct{ start, nameEnd, end int }
	members := make([]member, 0, 8)
	dst = append(dst, '{')
	start := len(dst)
	for text = skipSeparators(text[1:]); text[0] != '}'; {
		m := member{start: len(dst)}
		dst, text = appendValue(dst, text)
		m.nameEnd = len(dst)
		dst, text = appendValue(append(dst, ':'), text)
		dst = append(dst, ',')
		m.end = len(dst)
		members = append(members, m)
	}
	byName := func(a, b member) int { return bytes.Compare(dst[a.start:a.nameEnd], dst[b.start:b.nameEnd]) }
	if end := len(dst); !slices.IsSortedFunc(members, byName) {
		slices.SortStableFunc(members, byName)
		for _, m := range members {
			dst = append(dst, dst[m.start:m.end]...)
		}
		dst = append(dst[:start], dst[end:]...)
	}
	return closeList(dst, '}'), skipSeparators(text[1:])
}

// cutString decodes the string at the start of valid JSON. Unlike Go's decoder, it keeps different
// halves of surrogate pairs different.
func cutString(text []byte) (content, rest []byte) {
	text = text[1:]
	if end := bytes.IndexByte(text, '"'); bytes.IndexByte(text[:end], '\\') < 0 {
		return text[:end], text[end+1:]
	}
	for text[0] != '"' {
		size := 1
		switch r := escapedRune(text); {
		case text[0] != '\\':
			content = append(content, text[0])
		case r < 0:
			content, size = append(content, "\"\\/\b\f\n\r\t"[strings.IndexByte(`"\/bfnrt`, text[1])]), 2
		case !utf16.IsSurrogate(r):
			content, size = utf8.AppendRune(content, r), 6
		case utf16.DecodeRune(r, escapedRune(text[6:])) != utf8.RuneError:
			content, size = utf8.AppendRune(content, utf16.DecodeRune(r, escapedRune(text[6:]))), 12
		default:
			content, size = fmt.Appendf(content, "\xff%x", r), 6
		}
		text = text[size:]
	}
	return content, text[1:]
}

// escapedRune returns -1 unless the rest of a valid string begins with \u.
func escapedRune(text []byte) rune {
	if text[0] != '\\' || text[1] != 'u' {
		return -1
	}
	n, _ := strconv.ParseUint(string(text[2:6]), 16, 16) // the JSON is valid
	return rune(n)
}

func appendQuoted(dst, content []byte) []byte {
	dst = append(dst, '"')
	for _, b := range content {
		switch {
		case b == '"', b == '\\':
			dst = append(dst, '\\', b)
		case b < ' ':
			dst = fmt.Appendf(dst, `\u%04x`, b)
		default:
			dst = append(dst, b)
		}
	}
	return append(dst, '"')
}
