package manifest

import (
	"encoding/base64"
	"strconv"
	"strings"
	"unicode/utf8"
)

// emitter writes YAML that means the same to this package and to Helm, which reads YAML 1.1. It
// leaves out zero values. The library's encoder loses some texts with leading white space.
type emitter struct {
	out    strings.Builder
	indent string
	// beginsItem is set if the next line needs a dash.
	beginsItem bool
}

// keyBytesMax is below the length at which YAML needs a question mark before a key.
const keyBytesMax = 1000

// line writes a key and a value that are YAML already.
func (e *emitter) line(key, encoded string) {
	start := e.indent
	if e.beginsItem {
		start = e.indent[2:] + "- "
		e.beginsItem = false
	}
	if len(key) > keyBytesMax {
		key = "? " + key + "\n" + e.indent
	}
	e.out.WriteString(strings.TrimSuffix(start+key+": "+encoded, " ") + "\n")
}

func (e *emitter) indented(write func()) {
	e.indent += "  "
	write()
	e.indent = e.indent[2:]
}

func (e *emitter) mapping(key string, write func()) {
	if e.indent == "" && e.out.Len() > 0 {
		e.out.WriteByte('\n')
	}
	e.line(key, "")
	e.indented(write)
}

func emitList[T any](e *emitter, key string, items []T, write func(T)) {
	if len(items) == 0 {
		return
	}
	e.mapping(key, func() {
		for _, item := range items {
			e.beginsItem = true
			e.indented(func() { write(item) })
		}
	})
}

func (e *emitter) name(key, name string) {
	if name != "" {
		e.line(key, quoteName(name))
	}
}

func (e *emitter) number(key string, n int) {
	if n != 0 {
		e.line(key, strconv.Itoa(n))
	}
}

func (e *emitter) boolean(key string, b *bool) {
	if b != nil {
		e.line(key, strconv.FormatBool(*b))
	}
}

// text writes several lines as a block, if an editor that trims lines would not change them.
func (e *emitter) text(key, s string) {
	body, hasLineEnd := strings.CutSuffix(s, "\n")
	isBlock := strings.Contains(body, "\n") && body == strings.TrimSpace(body) && !strings.Contains(body, " \n") &&
		isPrintable(strings.ReplaceAll(body, "\n", " "))
	switch {
	case !isBlock:
		e.line(key, quote(s))
		return
	case hasLineEnd:
		e.line(key, "|")
	default:
		e.line(key, "|-")
	}
	for line := range strings.SplitSeq(body, "\n") {
		e.out.WriteString(strings.TrimRight(e.indent+"  "+line, " ") + "\n")
	}
}

func isPrintable(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !strconv.IsPrint(r) })
}

var (
	// plainText matches words, rates, and numbers that a float64 holds exactly.
	plainText = pattern(`^(_*[A-Za-z/][\w./=@-]*|0|-?[1-9]\d{0,14}|[1-9][\d.]*(%|([KMGT]i?)?B?/s))$`)
	// reservedWord matches the words that YAML 1.1 takes for booleans or null.
	reservedWord = pattern(`^(?i:y|n|yes|no|on|off|true|false|null)$`)
)

func quote(s string) string {
	switch {
	case !utf8.ValidString(s) || isFromHelm(s):
		return quoteExactly(s)
	case s == "true", s == "false", plainText().MatchString(s) && !reservedWord().MatchString(s):
		return s
	case strings.ContainsAny(s, `"\`) && isPrintable(s):
		return "'" + strings.ReplaceAll(s, "'", "''") + "'"
	}
	return strconv.Quote(s) // YAML has all of Go's escapes
}

// quoteName is for values in which the reader refuses placeholders, or drops "User:".
func quoteName(s string) string {
	if strings.HasPrefix(s, "User:") || placeholder().MatchString(s) {
		return quoteExactly(s)
	}
	return quote(s)
}

func quoteExactly(s string) string {
	if !utf8.ValidString(s) {
		return "!!binary " + base64.StdEncoding.EncodeToString([]byte(s))
	}
	return "!!str " + strconv.Quote(s)
}
