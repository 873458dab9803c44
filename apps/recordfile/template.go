package recordfile

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// piece appends a part of the line.
type piece func(line []byte, r *kgo.Record) []byte

var verbs = map[byte]piece{
	'k': func(l []byte, r *kgo.Record) []byte { return append(l, r.Key...) },
	'v': func(l []byte, r *kgo.Record) []byte { return append(l, r.Value...) },
	'n': func(l []byte, r *kgo.Record) []byte { return append(l, r.Topic...) },
	'p': func(l []byte, r *kgo.Record) []byte { return strconv.AppendInt(l, int64(r.Partition), 10) },
	'o': func(l []byte, r *kgo.Record) []byte { return strconv.AppendInt(l, r.Offset, 10) },
	't': func(l []byte, r *kgo.Record) []byte { return strconv.AppendInt(l, r.Timestamp.UnixMilli(), 10) },
	'T': func(l []byte, r *kgo.Record) []byte { return r.Timestamp.UTC().AppendFormat(l, time.RFC3339Nano) },
	'h': func(l []byte, r *kgo.Record) []byte {
		for i, h := range r.Headers {
			if i > 0 {
				l = append(l, ',')
			}
			l = fmt.Appendf(l, "%s=%s", h.Key, h.Value)
		}
		return l
	},
}

// cutEscape reads an escape such as \t or \x1f at the start of a text. size is 0 if there is none.
func cutEscape(text string) (c byte, size int) {
	if len(text) < 2 || text[0] != '\\' {
		return 0, 0
	}
	if i := strings.IndexByte(`ntr0\`, text[1]); i >= 0 {
		return "\n\t\r\x00\\"[i], 2
	}
	if len(text) >= 4 && text[1] == 'x' {
		if n, err := strconv.ParseUint(text[2:4], 16, 8); err == nil {
			return byte(n), 4
		}
	}
	return 0, 0
}

// Unescape replaces the escapes that a template has. Any other backslash stands for itself.
func Unescape(text string) string {
	var plain []byte
	for text != "" {
		c, size := cutEscape(text)
		if size == 0 {
			c, size = text[0], 1
		}
		plain = append(plain, c)
		text = text[size:]
	}
	return string(plain)
}

// ParseTemplate returns a function that prints a record, for one goroutine at a time. It refuses a
// template without a field, with which a consumer would acknowledge records that nobody has seen.
func ParseTemplate(template string, deliveries func(*kgo.Record) int32) (func(io.Writer, *kgo.Record) error, error) {
	var pieces []piece
	hasField := false
	for rest := template; rest != ""; {
		c, size := cutEscape(rest)
		var field piece
		switch {
		case size > 0:
		case rest == "%", rest == `\`:
			return nil, fmt.Errorf("%q ends in the middle", template)
		case rest[0] == '\\':
			return nil, fmt.Errorf(`there is no %.2s: write \n, \t, \r, \0, \xNN or \\`, rest)
		case rest[0] != '%':
			c, size = rest[0], 1
		case rest[1] == '%':
			c, size = '%', 2
		case rest[1] == 'd':
			field = func(l []byte, r *kgo.Record) []byte { return strconv.AppendInt(l, int64(deliveries(r)), 10) }
		case rest[1] == 's':
			return nil, errors.New("there is no %s: write %v for the value, and %n for the topic, which is %t in kcat")
		case verbs[rest[1]] == nil:
			return nil, fmt.Errorf("there is no %.2s: see --help for those there are", rest)
		default:
			field = verbs[rest[1]]
		}
		if field != nil {
			hasField, size = true, 2
		} else {
			field = func(l []byte, _ *kgo.Record) []byte { return append(l, c) }
		}
		pieces = append(pieces, field)
		rest = rest[size:]
	}
	if !hasField {
		return nil, fmt.Errorf("%q would print nothing of a record: write value, key-value, json, "+
			"or a template with a field such as %%v", template)
	}
	var line []byte
	return func(w io.Writer, r *kgo.Record) error {
		line = line[:0]
		for _, p := range pieces {
			line = p(line, r)
		}
		_, err := w.Write(line)
		return err
	}, nil
}
