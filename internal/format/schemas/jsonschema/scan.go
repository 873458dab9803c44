package jsonschema

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// padding follows the text of a document, so that the scanner may read ahead. It is no valid JSON
// anywhere, so every loop stops at it.
var padding [16]byte

const byteOrderMark = "\ufeff"

// scanBytesMax keeps the offsets of tokens within their type.
const scanBytesMax = 1 << 30

// scan replaces the document with a text, which must be exactly one JSON value in UTF-8.
func (d *document) scan(text []byte, depthMax int) error {
	if len(text) > scanBytesMax {
		return fmt.Errorf("the text has more than %d bytes", scanBytesMax)
	}
	d.text = append(append(d.text[:0], text...), padding[:]...)
	d.tokens = d.tokens[:0]
	d.spans = d.spans[:0]
	d.repeated = 0
	s := scanner{document: d, depthMax: depthMax}
	end := s.value(s.skipSpace(0), 0)
	if end >= 0 && s.skipSpace(end) < len(text) {
		s.fail(s.skipSpace(end), "more text follows the value")
	}
	if s.fault == "" {
		return nil
	}
	if s.faultAt >= len(text) {
		s.fault = "the text ends too early"
	}
	if bytes.HasPrefix(text, []byte(byteOrderMark)) {
		s.fault = "the text starts with a byte order mark"
	}
	before := text[:min(s.faultAt, len(text))]
	line, column := bytes.Count(before, []byte("\n"))+1, utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:])+1
	return fmt.Errorf("invalid JSON in line %d, column %d: %s", line, column, s.fault)
}

// scanner fills a document. Its methods take the offset at which something starts, and return the
// offset after it, or -1 after a fault.
type scanner struct {
	*document
	depthMax int
	fault    string
	faultAt  int
}

func (s *scanner) fail(at int, fault string) int {
	s.fault = fault
	s.faultAt = at
	return -1
}

func isSpace(b byte) bool { return b == ' ' || b == '\n' || b == '\t' || b == '\r' }

func isDigit(b byte) bool { return b-'0' <= 9 }

func (s *scanner) skipSpace(i int) int {
	for text := s.text; text[i] <= ' ' && isSpace(text[i]); {
		i++
	}
	return i
}

func (s *scanner) add(k kind, start, end int) {
	// The fields are set in place, since the processor stalls on copying a token that was just built.
	n := len(s.tokens)
	s.tokens = append(s.tokens, token{})
	t := &s.tokens[n]
	t.start = int32(start)
	t.end = int32(end)
	t.next = int32(n + 1)
	t.kind = k
}

func (s *scanner) value(i, depth int) int {
	switch s.text[i] {
	case '"':
		return s.quoted(i)
	case '{':
		return s.container(i, depth, kindObject, '}')
	case '[':
		return s.container(i, depth, kindArray, ']')
	case 't':
		return s.word(i, "true", kindBoolean)
	case 'f':
		return s.word(i, "false", kindBoolean)
	case 'n':
		return s.word(i, "null", kindNull)
	}
	return s.number(i)
}

func (s *scanner) word(i int, word string, k kind) int {
	if string(s.text[i:i+len(word)]) != word {
		return s.fail(i, "expected a value")
	}
	s.add(k, i, i+len(word))
	return i + len(word)
}

func (s *scanner) container(i, depth int, k kind, closer byte) int {
	if depth == s.depthMax {
		return s.fail(i, fmt.Sprintf("values nest deeper than %d levels", s.depthMax))
	}
	self, names := len(s.tokens), len(s.spans)
	s.add(k, i, i)
	i = s.skipSpace(i + 1)
	for more := s.text[i] != closer; more; {
		if k == kindObject {
			i = s.name(i)
			if i < 0 {
				return i
			}
		}
		i = s.value(i, depth+1)
		if i < 0 {
			return i
		}
		i = s.skipSpace(i)
		more = s.text[i] == ','
		if more {
			i = s.skipSpace(i + 1)
		} else if s.text[i] != closer {
			return s.fail(i, "expected , or "+string(rune(closer)))
		}
	}
	s.tokens[self].end = int32(i + 1)
	s.tokens[self].next = int32(len(s.tokens))
	if len(s.spans) > names+1 && s.repeated == 0 {
		if n := s.firstRepeat(s.text, s.spans[names:]); n >= 0 {
			s.repeated = s.child(int32(self), n)
		}
	}
	s.spans = s.spans[:names]
	return i + 1
}

// name scans the name of a property and the colon.
func (s *scanner) name(i int) int {
	if s.text[i] != '"' {
		return s.fail(i, "expected a name in double quotes")
	}
	i = s.quoted(i)
	if i < 0 {
		return i
	}
	t := &s.tokens[len(s.tokens)-1]
	s.spans = append(s.spans, span{t.start, t.end})
	i = s.skipSpace(i)
	if s.text[i] != ':' {
		return s.fail(i, "expected a colon")
	}
	return s.skipSpace(i + 1)
}

func (s *scanner) number(start int) int {
	i := start
	if s.text[i] == '-' {
		i++
	}
	if s.text[i] == '0' {
		i++
	} else {
		i = s.digits(i, "expected a value")
	}
	k := kindInteger
	if i >= 0 && s.text[i] == '.' {
		k = kindNumber
		i = s.digits(i+1, "expected a digit")
	}
	if i >= 0 && s.text[i]|0x20 == 'e' {
		k = kindNumber
		if s.text[i+1] == '+' || s.text[i+1] == '-' {
			i++
		}
		i = s.digits(i+1, "expected a digit")
	}
	s.add(k, start, i)
	return i
}

func (s *scanner) digits(i int, fault string) int {
	text := s.text
	if !isDigit(text[i]) {
		return s.fail(i, fault)
	}
	for isDigit(text[i]) {
		i++
	}
	return i
}

// skipPlain returns the offset of the next quote, backslash, control character or byte beyond
// ASCII. It tests eight bytes at once.
func skipPlain(text []byte, i int) int {
	const ones = 0x0101010101010101
	for ; ; i += 8 {
		w := binary.LittleEndian.Uint64(text[i:])
		if found := (w | (w - ones*' ') | (w ^ ones*'"' - ones) | (w ^ ones*'\\' - ones)) & (ones * 0x80); found != 0 {
			return i + bits.TrailingZeros64(found)/8
		}
	}
}

func (s *scanner) quoted(quote int) int {
	i := skipPlain(s.text, quote+1)
	if s.text[i] != '"' {
		return s.decode(quote, i)
	}
	s.add(kindString, quote+1, i)
	return i + 1
}

// decode scans the rest of a string that is not plain, and replaces its escapes in place.
func (s *scanner) decode(quote, i int) int {
	text, end := s.text, i
	for text[i] != '"' {
		r, size := utf8.DecodeRune(text[i:])
		switch {
		case r < ' ':
			return s.fail(i, "a string has a control character without an escape")
		case r == utf8.RuneError && size == 1:
			return s.fail(i, "a string is not UTF-8")
		case r == '\\':
			r, size = unescape(text[i:])
			if size == 0 {
				return s.fail(i, "a string has an unknown escape")
			}
		}
		end += utf8.EncodeRune(text[end:], r)
		plain := i + size
		i = skipPlain(text, plain)
		if end != plain {
			copy(text[end:], text[plain:i])
		}
		end += i - plain
	}
	s.add(kindString, quote+1, end)
	return i + 1
}

// unescape returns the character of the escape at the start of a padded text, and the length of the
// escape, which is 0 if it is invalid. Half a surrogate pair stands for U+FFFD.
func unescape(text []byte) (r rune, size int) {
	if i := bytes.IndexByte([]byte(`"\/bfnrt`), text[1]); i >= 0 {
		return rune("\"\\/\b\f\n\r\t"[i]), 2
	}
	r = codeUnit(text)
	switch {
	case r < 0:
		return 0, 0
	case !utf16.IsSurrogate(r):
		return r, 6
	}
	if pair := utf16.DecodeRune(r, codeUnit(text[6:])); pair != utf8.RuneError {
		return pair, 12
	}
	return utf8.RuneError, 6
}

// codeUnit returns the value of the \uXXXX at the start of a text, or -1.
func codeUnit(text []byte) rune {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return -1
	}
	n, err := strconv.ParseUint(string(text[2:6]), 16, 16)
	if err != nil {
		return -1
	}
	return rune(n)
}
