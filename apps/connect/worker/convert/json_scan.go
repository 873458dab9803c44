package convert

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// scanner reads tokens of JSON. The strings that it returns share the memory of text.
type scanner struct {
	text string
	at   int
	// before is the part of the document before text. Only errors read it.
	before []byte
	depth  int
	// keepsHalfPairs leaves half of a surrogate pair in a value for [EscapeHalfPairs].
	keepsHalfPairs bool
}

// JSONError is a fault at a position of a JSON text.
type JSONError struct {
	// Line and Column count from 1, the column in characters.
	Line   int
	Column int
	Cause  string
}

func (e *JSONError) Error() string {
	if e.Line == 1 {
		return fmt.Sprintf("JSON at column %d: %s", e.Column, e.Cause)
	}
	return fmt.Sprintf("JSON at line %d, column %d: %s", e.Line, e.Column, e.Cause)
}

func (s *scanner) fault(format string, args ...any) error {
	read := string(s.before) + s.text[:s.at]
	column := utf8.RuneCountInString(read[strings.LastIndexByte(read, '\n')+1:]) + 1
	return &JSONError{strings.Count(read, "\n") + 1, column, fmt.Sprintf(format, args...)}
}

func (s *scanner) expected(what string) error {
	if s.at >= len(s.text) {
		return s.fault("expected %s, found the end", what)
	}
	return s.fault("expected %s, found %q", what, s.text[s.at:min(len(s.text), s.at+12)])
}

// peek skips blanks and returns the next byte, 0 at the end.
func (s *scanner) peek() byte {
	for ; s.at < len(s.text); s.at++ {
		if c := s.text[s.at]; !isBlank(c) {
			return c
		}
	}
	return 0
}

func isBlank(c byte) bool { return c <= ' ' && (c == ' ' || c == '\n' || c == '\t' || c == '\r') }

// accept skips a token if it is the next.
func (s *scanner) accept(token string) bool {
	if s.peek() != token[0] || !strings.HasPrefix(s.text[s.at:], token) {
		return false
	}
	s.at += len(token)
	return true
}

func (s *scanner) end() error {
	if s.peek(); s.at < len(s.text) {
		return s.expected("the end")
	}
	return nil
}

// members reads an array or an object. It calls read for each member, with its name if it has one.
func (s *scanner) members(open byte, read func(name string) error) error {
	end, kind := open+2, "an array"
	if open == '{' {
		kind = "an object"
	}
	if s.peek() != open {
		return s.expected(kind)
	}
	if s.depth >= depthMax {
		return s.fault("it is nested more than %d deep", depthMax)
	}
	s.at++
	s.depth++
	for isFirst := true; s.peek() != end; isFirst = false {
		if !isFirst {
			if s.peek() != ',' {
				return s.expected("a comma or " + string(end))
			}
			s.at++
		}
		name, err := s.name(open)
		if err == nil {
			err = read(name)
		}
		if err != nil {
			return err
		}
	}
	s.at++
	s.depth--
	return nil
}

func (s *scanner) name(open byte) (string, error) {
	if open != '{' {
		return "", nil
	}
	name, err := s.quoted()
	if err != nil {
		return "", err
	}
	if s.peek() != ':' {
		return "", s.expected("a colon")
	}
	s.at++
	if s.keepsHalfPairs {
		name = EscapeHalfPairs(name)
	}
	return name, nil
}

func (s *scanner) quoted() (string, error) {
	if s.peek() != '"' {
		return "", s.expected("a string in double quotes")
	}
	s.at++
	var unescaped []byte
	for start := s.at; ; {
		text, i := s.text, s.at
		for i < len(text) && isPlain(text[i]) {
			i++
		}
		s.at = i
		switch {
		case i == len(text) || text[i] < ' ':
			return "", s.expected("the closing quote")
		case text[i] == '"':
			s.at++
			if unescaped == nil {
				return text[start:i], nil
			}
			return string(append(unescaped, text[start:i]...)), nil
		case text[i] == '\\':
			r, ok := s.escape()
			if !ok {
				return "", s.expected(`an escape such as \\ or \n`)
			}
			if utf16.IsSurrogate(r) && s.keepsHalfPairs {
				unescaped = appendHalfPair(append(unescaped, text[start:i]...), r)
				start = s.at
				continue
			}
			if utf16.IsSurrogate(r) { // UTF-8 has no form for it, and a replacement would merge keys
				s.at = i
				return "", s.fault("%s is half of a surrogate pair", text[i:i+6])
			}
			unescaped = utf8.AppendRune(append(unescaped, text[start:i]...), r)
			start = s.at
		default:
			_, size := utf8.DecodeRuneInString(text[i:])
			if size == 1 {
				return "", s.expected("UTF-8")
			}
			s.at += size
		}
	}
}

func (s *scanner) escape() (r rune, ok bool) {
	rest := s.text[s.at:]
	if len(rest) >= 2 {
		if i := strings.IndexByte(`"\/bfnrt`, rest[1]); i >= 0 {
			s.at += 2
			return rune("\"\\/\b\f\n\r\t"[i]), true
		}
	}
	r, ok = codeUnit(rest)
	if !ok {
		return 0, false
	}
	s.at += 6
	if low, _ := codeUnit(rest[6:]); utf16.DecodeRune(r, low) != utf8.RuneError {
		s.at += 6
		return utf16.DecodeRune(r, low), true
	}
	return r, true
}

func codeUnit(text string) (r rune, ok bool) {
	if len(text) < 6 || text[:2] != `\u` {
		return 0, false
	}
	n, err := strconv.ParseUint(text[2:6], 16, 16)
	return rune(n), err == nil
}

// number returns the text of a number. what names the expected value in an error.
func (s *scanner) number(what string) (number string, isWhole bool, err error) {
	s.peek()
	start := s.at
	s.skipOne('-', '-')
	if !s.skipOne('0', '0') && !s.skipDigits() {
		s.at = start
		return "", false, s.expected(what)
	}
	whole := s.at
	if s.skipOne('.', '.') && !s.skipDigits() {
		return "", false, s.expected("a digit")
	}
	if s.skipOne('e', 'E') {
		s.skipOne('+', '-')
		if !s.skipDigits() {
			return "", false, s.expected("a digit")
		}
	}
	return s.text[start:s.at], s.at == whole, nil
}

func (s *scanner) skipOne(a, b byte) bool {
	if s.at == len(s.text) || s.text[s.at] != a && s.text[s.at] != b {
		return false
	}
	s.at++
	return true
}

func (s *scanner) skipDigits() bool {
	start := s.at
	for s.at < len(s.text) && s.text[s.at]-'0' <= 9 {
		s.at++
	}
	return s.at > start
}
