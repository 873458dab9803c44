// Package text writes names, numbers and command lines for people: in the terminal, in findings and
// in the console. It is no stable API.
package text

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Clients choose names and records. Their control characters could add rows to a table, or clear,
// recolour and reorder what is shown. So they are written as in a Go string.

// Escape returns a text as one line without control characters.
func Escape(text string) string { return EscapeExcept(text, "") }

// EscapeExcept escapes control characters that are not in kept, and bytes that are not UTF-8.
func EscapeExcept(text, kept string) string {
	if !strings.ContainsFunc(text, func(r rune) bool { return r == utf8.RuneError || isControl(r) }) {
		return text
	}
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		invalid := r == utf8.RuneError && size == 1
		if invalid || isControl(r) && !strings.ContainsRune(kept, r) {
			b.WriteString(strings.Trim(strconv.Quote(text[:size]), `"`))
		} else {
			b.WriteString(text[:size])
		}
		text = text[size:]
	}
	return b.String()
}

func isControl(r rune) bool {
	if r < 0x7f {
		return r < ' '
	}
	return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control)
}

// Clip returns at most size bytes of a text, and an ellipsis for the rest. It splits no character.
func Clip(text string, size int) string {
	if len(text) <= size {
		return text
	}
	end := size
	for end > max(0, size-utf8.UTFMax) && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + "…"
}

// listMax is how many items List names.
const listMax = 5

// List joins items as in a sentence: "a, b and c". Of a long list it names the first.
func List(items []string) string {
	switch n := len(items); {
	case n <= 1:
		return strings.Join(items, "")
	case n > listMax:
		return strings.Join(items[:listMax-1], ", ") + " and " + Count(n-listMax+1) + " more"
	default:
		return strings.Join(items[:n-1], ", ") + " and " + items[n-1]
	}
}
