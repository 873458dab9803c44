package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// escape returns a value as one line of text without control characters.
func escape(value any) string { return text.Escape(fmt.Sprint(value)) }

// printEscaped is fmt.Fprintf with the texts and errors among the values escaped.
func printEscaped(out io.Writer, format string, values ...any) {
	escaped := slices.Clone(values)
	for i, v := range values {
		switch v := v.(type) {
		case string:
			escaped[i] = escape(v)
		case error:
			escaped[i] = errorText(v)
		}
	}
	fmt.Fprintf(out, format, escaped...)
}

// errorText returns an error without control characters. Joined errors and suggestions have lines
// of their own, which are indented so that none looks like another message.
func errorText(err error) string {
	return strings.ReplaceAll(text.EscapeExcept(strings.TrimRight(err.Error(), "\n"), "\n\t"), "\n", "\n  ")
}

// escapingWriter escapes all control characters but line ends and tabs. Each write must have whole
// characters.
type escapingWriter struct{ to io.Writer }

func (w escapingWriter) Write(p []byte) (int, error) {
	_, err := io.WriteString(w.to, text.EscapeExcept(string(p), "\n\t"))
	return len(p), err
}

// forOutput returns a format that escapes records if they go to a terminal. Files and programs get
// them as they are.
func (f format) forOutput(out io.Writer) format {
	if !isTTY(out) {
		return f
	}
	return func(w io.Writer, r *kgo.Record) error { return f(escapingWriter{w}, r) }
}

// jsonWriter escapes the control characters that JSON allows in strings: those above ASCII's. Each
// write must have whole characters.
type jsonWriter struct{ to io.Writer }

func (w jsonWriter) Write(text []byte) (int, error) {
	escaped := make([]byte, 0, len(text))
	for _, r := range string(text) {
		if r >= 0x7f && unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			escaped = fmt.Appendf(escaped, `\u%04x`, r)
		} else {
			escaped = utf8.AppendRune(escaped, r)
		}
	}
	_, err := w.to.Write(escaped)
	return len(text), err
}
