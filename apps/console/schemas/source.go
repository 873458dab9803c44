package schemas

import (
	"encoding/json"
	"iter"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// Limits of the layout of JSON.
const (
	// lineColumns is the width up to which an object or an array stays in one line.
	lineColumns = 76
	indentMax   = 24
	// readableBytesMax is the size from which a text stays as it is.
	readableBytesMax = 4 << 20
)

// token is a piece of a schema's text. Kind is "key", "string", "word", "comment" or empty.
type token struct{ Kind, Text string }

func isWordByte(b byte) bool {
	return b >= 0x80 || b >= '0' && b <= '9' || b|' ' >= 'a' && b|' ' <= 'z' || strings.IndexByte("_.+-", b) >= 0
}

// tokens splits JSON or Protobuf. Every byte is in one token.
func tokens(s string) iter.Seq[token] {
	return func(yield func(token) bool) {
		for s != "" {
			kind, end := "", 1
			switch {
			case s[0] == '"':
				for end < len(s) && s[end] != '"' {
					if s[end] == '\\' {
						end++
					}
					end++
				}
				kind, end = "string", min(end+1, len(s))
				if strings.HasPrefix(s[end:], ":") {
					kind = "key"
				}
			case strings.HasPrefix(s, "//"):
				line, _, _ := strings.Cut(s, "\n")
				kind, end = "comment", len(line)
			case isWordByte(s[0]):
				for kind = "word"; end < len(s) && isWordByte(s[end]); {
					end++
				}
			}
			if !yield(token{kind, s[:end]}) {
				return
			}
			s = s[end:]
		}
	}
}

// readable returns the text of a schema in lines. A registry stores JSON in one.
func readable(v version) string {
	if v.Type != format.Protobuf && json.Valid([]byte(v.Text)) {
		if text, fits := layOut(v.Text); fits {
			return text
		}
	}
	return strings.TrimSpace(strings.ReplaceAll(v.Text, "\r\n", "\n"))
}

// layOut indents valid JSON. Unlike json.Indent it keeps a short field in one line, and bounds its
// result.
func layOut(source string) (text string, fits bool) {
	flat := spaced(source)
	var out strings.Builder
	depth, inline := 0, 0 // inline is the depth inside a value that stays in one line
	newline := func() { out.WriteString("\n" + strings.Repeat("  ", min(depth, indentMax))) }
	at, last := 0, ""
	for t := range tokens(flat) {
		opens, closes := t.Text == "{" || t.Text == "[", t.Text == "}" || t.Text == "]"
		switch {
		case opens && (inline > 0 || depth > 0 && isShort(flat[at:], max(lineColumns-2*depth, 2))):
			inline++
			out.WriteString(t.Text)
		case closes && inline > 0:
			inline--
			out.WriteString(t.Text)
		case opens:
			depth++
			out.WriteString(t.Text)
			newline()
		case closes:
			depth--
			newline()
			out.WriteString(t.Text)
		case last == "," && inline == 0:
			newline()
		default:
			out.WriteString(t.Text)
		}
		at += len(t.Text)
		last = t.Text
		if out.Len() > readableBytesMax {
			return "", false
		}
	}
	return out.String(), true
}

// spaced returns JSON in one line, with a blank after each comma and colon.
func spaced(source string) string {
	var flat strings.Builder
	for t := range tokens(source) {
		if t.Text == "," || t.Text == ":" {
			flat.WriteString(t.Text + " ")
		} else if t.Kind != "" || strings.TrimSpace(t.Text) != "" {
			flat.WriteString(t.Text)
		}
	}
	return flat.String()
}

// isShort reports whether the object or array at the start of a text ends within some columns, and
// has no list of objects, whose items are easier to compare in lines of their own.
func isShort(s string, columns int) bool {
	depth, last := 0, ""
	for t := range tokens(s[:min(len(s), columns)]) {
		switch t.Text {
		case "{", "[":
			if t.Text == "{" && last == "[" {
				return false
			}
			depth++
		case "}", "]":
			depth--
		}
		if depth == 0 {
			return true
		}
		last = t.Text
	}
	return false
}
