package subject

import (
	"strings"
	"unicode/utf8"
)

// Prefix is what the subjects of a topic have before the key, with the dot: "orders." maps the
// subject orders.eu.17 to the key eu.17. It may be empty.
//
// The mapping is reversible. Each key has one subject and each subject one key:
//
//	subject        key           because
//	orders.eu.17   eu.17         the rest of the subject is the key
//	orders.%a%20b  "a b"         the key is no valid rest, so that it is escaped after a %
//	orders.%-      none (null)   a record without a key
//	returns.5      .returns.5    a subject without the prefix has a dot in front of it
//	orders.%2Fa    .orders.%2Fa  so has one whose rest begins with % and is no escaped key
type Prefix string

// noKey is the rest of the subject of a record without a key.
const noKey = "%-"

// PrefixOf returns the prefix for a topic that accepts these subjects: the tokens that all of them
// begin with. At least one token is left for the key.
func PrefixOf(filters []string) Prefix {
	if len(filters) == 0 {
		return ""
	}
	common := filters[0][:strings.LastIndexByte(filters[0], '.')+1]
	if i := strings.IndexAny(common, "*>"); i >= 0 {
		common = common[:i]
	}
	for _, f := range filters[1:] {
		for !strings.HasPrefix(f, common) {
			common = common[:strings.LastIndexByte(strings.TrimSuffix(common, "."), '.')+1]
		}
	}
	return Prefix(common)
}

// Key returns the key of a subject; nil if it stands for none. ok is false if no key has this
// subject: it is no valid UTF-8, or it escapes a key that has another subject.
func (p Prefix) Key(s string) (key []byte, ok bool) {
	if p.keepsWhole(s) {
		return []byte("." + s), utf8.ValidString(s)
	}
	rest := s[len(p):]
	switch {
	case rest == noKey:
		return nil, true
	case !strings.HasPrefix(rest, "%"):
		return []byte(rest), rest != "" && utf8.ValidString(rest)
	}
	key = unescape(rest[1:])
	return key, p.Subject(key) == s
}

// Subject returns the subject of a key; nil is a record without a key.
func (p Prefix) Subject(key []byte) string {
	switch {
	case key == nil:
		return string(p) + noKey
	case plain(string(key)):
		return string(p) + string(key)
	case len(key) > 1 && key[0] == '.' && Literal(string(key[1:])) && utf8.Valid(key) && p.keepsWhole(string(key[1:])):
		return string(key[1:])
	}
	return string(p) + "%" + escape(key)
}

// keepsWhole reports whether the key of a subject is the whole subject after a dot.
func (p Prefix) keepsWhole(s string) bool {
	rest, under := strings.CutPrefix(s, string(p))
	escaped, marked := strings.CutPrefix(rest, "%")
	if !under || !marked || rest == noKey {
		return !under
	}
	key := unescape(escaped)
	return plain(string(key)) || escape(key) != escaped
}

// plain reports whether a key can stand in a subject as it is.
func plain(key string) bool { return Literal(key) && key[0] != '%' && utf8.ValidString(key) }

const hexDigits = "0123456789ABCDEF"

// escape writes a key as one token. Bytes that a token cannot have are written as % and two digits.
func escape(key []byte) string {
	out := make([]byte, 0, len(key)+8)
	for len(key) > 0 {
		r, n := utf8.DecodeRune(key)
		if r <= ' ' || r == '%' || r == '.' || r == '*' || r == '>' || r == utf8.RuneError && n == 1 {
			out = append(out, '%', hexDigits[key[0]>>4], hexDigits[key[0]&15])
		} else {
			out = append(out, key[:n]...)
		}
		key = key[n:]
	}
	return string(out)
}

// unescape reads what escape has written. It leaves everything else as it is.
func unescape(s string) []byte {
	out := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] == '%' && i+2 < len(s) {
			high, low := strings.IndexByte(hexDigits, s[i+1]), strings.IndexByte(hexDigits, s[i+2])
			if high >= 0 && low >= 0 {
				out = append(out, byte(high<<4|low))
				i += 2
				continue
			}
		}
		out = append(out, s[i])
	}
	return out
}
