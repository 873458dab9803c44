package records

import (
	"bytes"
	"encoding/json"
	"html"
	"html/template"
	"iter"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// tokens iterates over the tokens of JSON, which may be cut off. Numbers stay as they are written.
func tokens(data []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		for {
			data = bytes.TrimLeft(data, " \t\r\n")
			if len(data) == 0 {
				return
			}
			size := tokenSize(data)
			if !yield(readable(data[:size])) {
				return
			}
			data = data[size:]
		}
	}
}

func tokenSize(data []byte) int {
	if data[0] != '"' {
		if end := bytes.IndexAny(data, "{}[],: \t\r\n"); end >= 0 {
			return max(end, 1)
		}
		return len(data)
	}
	for i := 1; i < len(data); i++ {
		switch data[i] {
		case '"':
			return i + 1
		case '\\':
			i++
		}
	}
	return len(data)
}

// readable writes the characters of a string in place of their escapes, unless that loses some.
func readable(token []byte) string {
	var s string
	if !bytes.Contains(token, []byte(`\u`)) || json.Unmarshal(token, &s) != nil || strings.ContainsRune(s, '\ufffd') {
		return string(token)
	}
	return string(decode.AppendString(nil, []byte(s)))
}

const (
	// indentMax limits the indentation, and colouredMax the tokens that have an element of their own.
	indentMax   = 24
	colouredMax = 20_000
)

// highlight returns indented JSON as markup, up to a size of its text.
func highlight(data []byte, size int) (markup template.HTML, isCut bool) {
	var out strings.Builder
	var previous string
	depth, count, written := 0, 0, 0
	// A token is written when the next one is known, since a colon makes a name of a string.
	write := func(token, next string) {
		count++
		escaped := html.EscapeString(text.Escape(token))
		if class := tokenClass(token, next); class != "" && count <= colouredMax {
			escaped = `<span class="records-` + class + `">` + escaped + "</span>"
		}
		opens, closes := token == "{" || token == "[", next == "}" || next == "]"
		if opens {
			depth++
		}
		if closes {
			depth--
		}
		space := ""
		if token == "," || opens != closes {
			space = "\n" + strings.Repeat("  ", min(max(depth, 0), indentMax))
		} else if token == ":" {
			space = " "
		}
		out.WriteString(escaped + space)
		written += len(token) + len(space)
	}
	for token := range tokens(decode.Cut(data, size)) {
		if previous != "" {
			write(previous, token)
		}
		if written > 2*size {
			return template.HTML(out.String()), true
		}
		previous = token
	}
	write(previous, "")
	return template.HTML(out.String()), len(data) > size
}

func tokenClass(token, next string) string {
	switch {
	case next == ":":
		return "name"
	case strings.HasPrefix(token, `"`):
		return "string"
	case strings.Contains("{}[],:", token):
		return ""
	}
	return "number"
}
