package kafka

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

// schema describes the bytes of a request, so that they can be checked before anything is decoded
// or allocated. A decoder that trusts an array's count allocates for elements that are not there,
// and one that trusts a tag count loops for minutes.
//
//	1 2 4 8 16   a field of so many bytes          s  string      b  bytes (both nullable)
//	(...)        an array of structs               [x]  an array of a simple field
//	?(...)       a struct that may be null, marked by a byte       {...}  a single struct
//	...@3+  ...@3-5  ...@-2   in these versions only
//
// Tagged fields (KIP-482) are at the end of every struct of a flexible version. A schema does not
// name them.
type schema []field

type field struct {
	kind     byte // 'f' fixed, 's', 'b', '(' structs, '[' simple array, '?' or '{' one struct
	width    int
	min, max int16
	inner    schema
}

// parseSchema parses a schema. It panics if it cannot: that is a mistake in this package.
func parseSchema(text string) schema {
	p := &schemaParser{text: text}
	s := p.fields(0)
	if p.at != len(text) {
		panic(fmt.Sprintf("kafka: schema %q: unexpected %q at %d", text, text[p.at], p.at))
	}
	return s
}

type schemaParser struct {
	text string
	at   int
}

func (p *schemaParser) fields(end byte) (s schema) {
	for p.at < len(p.text) {
		switch ch := p.text[p.at]; ch {
		case ' ':
			p.at++
		case end:
			return s
		default:
			s = append(s, p.field())
		}
	}
	return s
}

func (p *schemaParser) field() field {
	f := field{kind: p.text[p.at], max: 1<<15 - 1}
	p.at++
	switch f.kind {
	case '?':
		p.expect('(')
		f.inner = p.fields(')')
		p.expect(')')
	case '(':
		f.inner = p.fields(')')
		p.expect(')')
	case '{':
		f.inner = p.fields('}')
		p.expect('}')
	case '[':
		f.inner = p.fields(']')
		p.expect(']')
	case 's', 'b':
	default:
		p.at--
		f.width = p.number()
		f.kind = 'f'
	}
	if p.at < len(p.text) && p.text[p.at] == '@' {
		p.at++
		p.versions(&f)
	}
	return f
}

func (p *schemaParser) versions(f *field) {
	if p.text[p.at] != '-' {
		f.min = int16(p.number())
		f.max = f.min
	}
	if p.at == len(p.text) {
		return
	}
	switch p.text[p.at] {
	case '+':
		p.at++
		f.max = 1<<15 - 1
	case '-':
		p.at++
		f.max = int16(p.number())
	}
}

func (p *schemaParser) number() int {
	rest := p.text[p.at:]
	n := len(rest) - len(strings.TrimLeft(rest, "0123456789"))
	v, err := strconv.Atoi(rest[:n])
	if err != nil {
		panic(fmt.Sprintf("kafka: schema %q: a number is missing at %d", p.text, p.at))
	}
	p.at += n
	return v
}

func (p *schemaParser) expect(ch byte) {
	if p.at == len(p.text) || p.text[p.at] != ch {
		panic(fmt.Sprintf("kafka: schema %q: %q is missing at %d", p.text, ch, p.at))
	}
	p.at++
}

// matches reports whether a request's body has the schema. Bytes after its end are tolerated, as in
// Kafka.
func (s schema) matches(body []byte, version int16, flexible bool) bool {
	w := walker{rest: body, version: version, flexible: flexible}
	return w.object(s)
}

type walker struct {
	rest     []byte
	version  int16
	flexible bool
	elements int
}

// elementsMax is how many elements all arrays of a request may have together. No client comes near
// it. The smallest elements take many times their bytes once they are decoded.
const elementsMax = 1 << 20

func (w *walker) object(s schema) bool {
	for i := range s {
		if f := &s[i]; f.min <= w.version && w.version <= f.max && !w.field(f) {
			return false
		}
	}
	return !w.flexible || w.tags()
}

func (w *walker) field(f *field) bool {
	switch f.kind {
	case 'f':
		return w.skip(f.width)
	case 's':
		return w.text(2)
	case 'b':
		return w.text(4)
	case '{':
		return w.object(f.inner)
	case '?':
		if len(w.rest) == 0 {
			return false
		}
		present := int8(w.rest[0]) >= 0
		return w.skip(1) && (!present || w.object(f.inner))
	}
	n, ok := w.length(4)
	w.elements += max(n, 0)
	if !ok || n > len(w.rest) || w.elements > elementsMax {
		return false
	}
	for ; n > 0; n-- {
		if f.kind == '(' && !w.object(f.inner) || f.kind == '[' && !w.field(&f.inner[0]) {
			return false
		}
	}
	return true
}

func (w *walker) skip(n int) bool {
	if n > len(w.rest) {
		return false
	}
	w.rest = w.rest[n:]
	return true
}

func (w *walker) text(width int) bool {
	n, ok := w.length(width)
	return ok && w.skip(max(n, 0))
}

// length reads the length of a string (width 2), or of bytes or an array (width 4); -1 is null.
func (w *walker) length(width int) (int, bool) {
	if w.flexible {
		n, ok := w.uvarint()
		return int(n) - 1, ok
	}
	if len(w.rest) < width {
		return 0, false
	}
	n := int(int16(binary.BigEndian.Uint16(w.rest)))
	if width == 4 {
		n = int(int32(binary.BigEndian.Uint32(w.rest)))
	}
	w.rest = w.rest[width:]
	return n, n >= -1
}

func (w *walker) uvarint() (uint32, bool) {
	v, n := binary.Uvarint(w.rest)
	if n <= 0 || n > 5 || v > 1<<31 {
		return 0, false
	}
	w.rest = w.rest[n:]
	return uint32(v), true
}

func (w *walker) tags() bool {
	n, ok := w.uvarint()
	if !ok || int(n) > len(w.rest) {
		return false
	}
	for ; n > 0; n-- {
		_, ok := w.uvarint()
		size, ok2 := w.uvarint()
		if !ok || !ok2 || !w.skip(int(size)) {
			return false
		}
	}
	return true
}
