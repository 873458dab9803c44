package avro

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// numberBytesMax limits the literal of a number. It leaves room for the longest decimal.
const numberBytesMax = decimalDigitsMax + 100

// scanner reads JSON. Package encoding/json has no comments, and loses the order of keys.
type scanner struct {
	text     string
	at       int
	depthMax int
	// isSchema selects the rules of Java's schema parser: comments are allowed, the last value of a
	// repeated key counts, and numbers take the form in which Java prints them.
	isSchema bool
}

func scanSchema(text string) (value, error) {
	s := scanner{text: text, depthMax: format.SchemaDepthMax, isSchema: true}
	return s.document()
}

func scanRecord(text string) (value, error) {
	// Each level can have the wrapper of a union.
	s := scanner{text: text, depthMax: 2*format.RecordDepthMax + 2}
	return s.document()
}

func (s *scanner) document() (value, error) {
	if !utf8.ValidString(s.text) {
		return value{}, errors.New("the JSON is not UTF-8")
	}
	s.text = strings.TrimPrefix(s.text, "\ufeff")
	v, err := s.value(0)
	if err != nil {
		return v, err
	}
	s.skipSpace()
	if s.at < len(s.text) {
		return v, s.errorf("more text follows the value")
	}
	return v, nil
}

func (s *scanner) errorf(reason string, args ...any) error {
	before := s.text[:s.at]
	line := 1 + strings.Count(before, "\n")
	column := 1 + utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:])
	if s.at == len(s.text) {
		reason += ", but the text ends"
	}
	return fmt.Errorf("invalid JSON at line %d, column %d: %s", line, column, fmt.Sprintf(reason, args...))
}

func (s *scanner) skipSpace() {
	for s.at < len(s.text) {
		rest := s.text[s.at:]
		switch c := rest[0]; {
		case c == ' ', c == '\t', c == '\n', c == '\r':
			s.at++
		case s.isSchema && strings.HasPrefix(rest, "//"):
			end := strings.IndexAny(rest, "\r\n")
			if end < 0 {
				end = len(rest)
			}
			s.at += end
		case s.isSchema && strings.HasPrefix(rest, "/*") && strings.Contains(rest[2:], "*/"):
			s.at += strings.Index(rest[2:], "*/") + len("/**/")
		default:
			return
		}
	}
}

// accept consumes the next byte if it is one of a set.
func (s *scanner) accept(set string) bool {
	found := s.at < len(s.text) && strings.IndexByte(set, s.text[s.at]) >= 0
	if found {
		s.at++
	}
	return found
}

func (s *scanner) acceptToken(token string) bool {
	s.skipSpace()
	return s.accept(token)
}

func (s *scanner) value(depth int) (value, error) {
	switch {
	case s.acceptToken(`"`):
		return s.string()
	case s.accept("["):
		return s.container(jsonArray, "]", depth+1)
	case s.accept("{"):
		return s.container(jsonObject, "}", depth+1)
	}
	for _, literal := range [...]value{{kind: jsonNull, text: "null"}, {kind: jsonBoolean, text: "true"}, {kind: jsonBoolean, text: "false"}} {
		if strings.HasPrefix(s.text[s.at:], literal.text) {
			s.at += len(literal.text)
			return literal, nil
		}
	}
	return s.number()
}

func (s *scanner) container(kind valueKind, end string, depth int) (value, error) {
	v := value{kind: kind}
	if depth > s.depthMax {
		return v, fmt.Errorf("the JSON nests deeper than %d levels", s.depthMax)
	}
	for !s.acceptToken(end) {
		if len(v.items) > 0 && !s.accept(",") {
			return v, s.errorf("a comma or %s is expected", end)
		}
		var key string
		var err error
		if kind == jsonObject {
			key, err = s.key()
			if err != nil {
				return v, err
			}
		}
		item, err := s.value(depth)
		if err != nil {
			return v, err
		}
		item.key = key
		v.items = append(v.items, item)
	}
	if kind == jsonObject && s.isSchema {
		v.items = mergeRepeatedKeys(v.items)
	}
	return v, nil
}

func (s *scanner) key() (string, error) {
	if !s.acceptToken(`"`) {
		return "", s.errorf("a key in double quotes is expected")
	}
	key, err := s.string()
	if err == nil && !s.acceptToken(":") {
		err = s.errorf("a colon is expected")
	}
	return key.text, err
}

// mergeRepeatedKeys keeps the first place and the last value of each key.
func mergeRepeatedKeys(members []value) []value {
	places := map[string]int{}
	merged := members[:0]
	for _, m := range members {
		if place, repeated := places[m.key]; repeated {
			merged[place] = m
			continue
		}
		places[m.key] = len(merged)
		merged = append(merged, m)
	}
	return merged
}

// string reads the rest of a string after its first quote.
func (s *scanner) string() (value, error) {
	var unescaped []byte
	onlyEscapes := true
	for start := s.at; s.at < len(s.text); {
		switch c := s.text[s.at]; {
		case c == '"':
			text := s.text[start:s.at]
			s.at++
			if unescaped == nil {
				return value{kind: jsonString, text: text}, nil
			}
			return value{kind: jsonString, text: string(append(unescaped, text...)), onlyEscapes: onlyEscapes}, nil
		case c == '\\':
			unescaped = append(unescaped, s.text[start:s.at]...)
			s.at++
			r, err := s.escape()
			if err != nil {
				return value{}, err
			}
			unescaped = utf8.AppendRune(unescaped, r)
			start = s.at
		case c < ' ':
			return value{}, s.errorf("a line break or control character in a string needs an escape")
		default:
			onlyEscapes = false
			s.at++
		}
	}
	return value{}, s.errorf("a closing quote is expected")
}

// escape reads the rest of an escape after its backslash.
func (s *scanner) escape() (rune, error) {
	if s.accept("/") {
		return '/', nil
	}
	if s.accept(escapeLetters) {
		return rune(escapedBytes[strings.IndexByte(escapeLetters, s.text[s.at-1])]), nil
	}
	const size = len("u0000")
	first, ok := codeUnit(s.text[s.at:], "u")
	if !ok {
		return 0, s.errorf("an escape is expected after the backslash")
	}
	s.at += size
	if !utf16.IsSurrogate(first) {
		return first, nil
	}
	second, _ := codeUnit(s.text[s.at:], `\u`)
	r := utf16.DecodeRune(first, second)
	if r != utf8.RuneError {
		s.at += 1 + size
	} else if !s.isSchema {
		return 0, s.errorf("the second half of a surrogate pair is expected")
	}
	return r, nil
}

func codeUnit(text, prefix string) (rune, bool) {
	text, found := strings.CutPrefix(text, prefix)
	if !found || len(text) < 4 {
		return 0, false
	}
	unit, err := strconv.ParseUint(text[:4], 16, 16)
	return rune(unit), err == nil
}

func (s *scanner) digits() bool {
	start := s.at
	for s.at < len(s.text) && s.text[s.at]-'0' <= 9 {
		s.at++
	}
	return s.at > start
}

func (s *scanner) number() (value, error) {
	start := s.at
	s.accept("-")
	if !s.accept("0") && !s.digits() {
		return value{}, s.errorf("a value is expected")
	}
	integerEnd := s.at
	if s.accept(".") && !s.digits() {
		return value{}, s.errorf("a digit is expected")
	}
	if s.accept("eE") {
		s.accept("+-")
		if !s.digits() {
			return value{}, s.errorf("a digit is expected")
		}
	}
	text := s.text[start:s.at]
	switch {
	case len(text) > numberBytesMax:
		s.at = start
		return value{}, s.errorf("a number has more than %d characters", numberBytesMax)
	case s.isSchema && s.at > integerEnd:
		f, _ := strconv.ParseFloat(text, 64) // beyond the range it is infinite, as in Java
		return javaFloat(f, 64), nil
	case s.isSchema && text == "-0":
		text = "0"
	}
	return value{kind: jsonNumber, text: text}, nil
}
