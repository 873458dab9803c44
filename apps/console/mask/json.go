package mask

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
)

const (
	// BytesMax limits a document, before and after masking.
	BytesMax = 1 << 20
	// depthMax limits nesting, including that of documents within strings.
	depthMax = 64

	quotedPlaceholder = `"` + Placeholder + `"`
)

var errUnmaskable = errors.New("the document is invalid, too large or too deep")

// JSON returns a document without the values of masked fields. Order and numbers stay exact. A
// value outside any field is masked, since no name identifies it, and so is a whole document that
// cannot be parsed.
func (m *Mask) JSON(document []byte) []byte {
	masked, err := m.rewrite(document, nil, 0)
	if err != nil {
		return []byte(Placeholder)
	}
	return masked
}

func (m *Mask) rewrite(document []byte, path []segment, depth int) ([]byte, error) {
	if len(document) > BytesMax || !json.Valid(document) {
		return nil, errUnmaskable
	}
	w := &rewriter{mask: m, rest: document, out: make([]byte, 0, len(document))}
	err := w.copyValue(w.next(), path, depth)
	return w.out, err
}

// rewriter copies one valid document, token by token. A search runs it for every record, for which
// json.Decoder is several times too slow.
type rewriter struct {
	mask      *Mask
	rest, out []byte
}

// next cuts a bracket, a string or a literal.
func (w *rewriter) next() []byte {
	rest, size := w.rest, 1
	for isSeparator(rest[0]) {
		rest = rest[1:]
	}
	if rest[0] == '"' {
		for ; rest[size] != '"'; size++ {
			if rest[size] == '\\' {
				size++
			}
		}
		size++
	} else if nesting(rest[0]) == 0 {
		for size < len(rest) && !isSeparator(rest[size]) && nesting(rest[size]) == 0 {
			size++
		}
	}
	w.rest = rest[size:]
	return rest[:size]
}

func isSeparator(b byte) bool { return b <= ' ' || b == ',' || b == ':' }

// nesting returns by how much a token with this first byte changes the depth.
func nesting(first byte) int {
	switch first {
	case '{', '[':
		return 1
	case '}', ']':
		return -1
	}
	return 0
}

// unquote returns the text of a string, and an empty one for other tokens.
func unquote(token []byte) string {
	if token[0] != '"' {
		return ""
	}
	if bytes.IndexByte(token, '\\') < 0 {
		return string(token[1 : len(token)-1])
	}
	var text string
	_ = json.Unmarshal(token, &text) // the document is valid
	return text
}

// copyValue copies the value that begins with a token.
func (w *rewriter) copyValue(token []byte, path []segment, depth int) error {
	switch text := unquote(token); {
	case max(depth, len(path)) > depthMax || len(w.out) > BytesMax:
		return errUnmaskable
	case w.mask.covers(path):
		for open := nesting(token[0]); open > 0; {
			open += nesting(w.next()[0])
		}
		token = []byte(quotedPlaceholder)
	case nesting(token[0]) > 0:
		return w.copyMembers(token[0], path, depth+1)
	case w.mask.isOpaquePayload(path, text):
		token = []byte(quotedPlaceholder)
	case w.mask.embedsDocument(text):
		token = w.mask.rewriteString(text, path, depth+1)
	case len(path) == 0:
		token = []byte(quotedPlaceholder)
	}
	w.out = append(w.out, token...)
	return nil
}

// copyMembers copies the rest of an object or an array.
func (w *rewriter) copyMembers(opening byte, path []segment, depth int) error {
	w.out = append(w.out, opening)
	token, below := w.next(), path
	for i := 0; nesting(token[0]) >= 0; i++ {
		if i > 0 {
			w.out = append(w.out, ',')
		}
		if opening == '{' {
			below = appendSegments(below[:len(path)], unquote(token))
			w.out = append(append(w.out, token...), ':')
			token = w.next()
		}
		if err := w.copyValue(token, below, depth); err != nil {
			return err
		}
		token = w.next()
	}
	w.out = append(w.out, token...)
	return nil
}

// isOpaquePayload reports whether a value of an envelope can hold the record in a form that has no
// fields, such as base64 or a sentence.
func (m *Mask) isOpaquePayload(path []segment, text string) bool {
	if !m.IsEnvelope || len(path) == 0 || !containsAny(path[len(path)-1].normal, payloadWords) {
		return false
	}
	return !strings.HasPrefix(text, "{") || !json.Valid([]byte(text))
}

// embedsDocument reports whether a string may contain JSON with a masked field, as the
// payload of an outbox table or a log message can.
func (m *Mask) embedsDocument(text string) bool {
	return strings.ContainsAny(text, `{["`) && (m.Mentions(text) || strings.Contains(text, `\u`))
}

func (m *Mask) rewriteString(document string, path []segment, depth int) []byte {
	masked, err := m.rewrite([]byte(document), path, depth)
	if err != nil {
		return []byte(quotedPlaceholder)
	}
	quoted, _ := json.Marshal(string(masked)) // a string cannot fail
	return quoted
}
