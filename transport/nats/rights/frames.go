package rights

import (
	"bytes"
	"slices"
)

// frames splits one direction of a connection into lines and payloads. Bytes arrive in any pieces.
type frames struct {
	// partial is the beginning of a line.
	partial []byte
	// missing is how many bytes the current payload lacks, with the end of its line.
	missing int
	// size is that of the current payload, and payloads counts them.
	size     int
	payloads uint64
	// withheld is set if the current payload is not passed on.
	withheld bool
}

const lineEnd = "\r\n"

// cutLine returns the next line without its end. whole is false if src does not complete one.
func (f *frames) cutLine(src []byte) (line, rest []byte, whole bool) {
	line, rest, whole = bytes.Cut(src, []byte{'\n'})
	if !whole {
		f.partial = append(f.partial, line...)
		return nil, nil, false
	}
	if f.partial != nil {
		line = append(f.partial, line...)
		f.partial = nil
	}
	return bytes.TrimSuffix(line, []byte{'\r'}), rest, true
}

// expect notes that a payload follows the line.
func (f *frames) expect(size int, passed bool) {
	f.missing = size + len(lineEnd)
	f.size = size
	f.payloads++
	f.withheld = !passed
}

// copyPayload appends the part of the payload that src has to dst, unless it is withheld.
func (f *frames) copyPayload(dst, src []byte) (out, rest []byte) {
	n := min(f.missing, len(src))
	f.missing -= n
	if !f.withheld {
		dst = append(dst, src[:n]...)
	}
	return dst, src[n:]
}

// splitFields appends the fields of a line. As for the server, blanks and tabs separate them.
func splitFields(fields [][]byte, line []byte) [][]byte {
	start := 0
	for i, b := range line {
		if b != ' ' && b != '\t' {
			continue
		}
		if i > start {
			fields = append(fields, line[start:i])
		}
		start = i + 1
	}
	if start < len(line) {
		fields = append(fields, line[start:])
	}
	return fields
}

// appendLine appends a line with one blank between its fields.
func appendLine(dst []byte, fields ...[]byte) []byte {
	for i, f := range fields {
		if i > 0 {
			dst = append(dst, ' ')
		}
		dst = append(dst, f...)
	}
	return append(dst, lineEnd...)
}

// parseSize returns a number of up to nine digits, and -1 for anything else, as the server does.
func parseSize(text []byte) (n int) {
	if len(text) > 9 || slices.ContainsFunc(text, func(b byte) bool { return b < '0' || b > '9' }) {
		return -1
	}
	for _, b := range text {
		n = n*10 + int(b-'0')
	}
	return n
}

// envelope is the line of a message in either direction.
type envelope struct {
	// reply is the position of the reply among the fields; 0: there is none.
	reply int
	// header is the size of the header, and size that of header and data.
	header, size int
}

// parseEnvelope reads the fields of a message's line. The first ones, up to the optional reply, are
// as many as before.
func parseEnvelope(fields [][]byte, before int) (e envelope, ok bool) {
	sizes := 1
	if verb := fields[0][0]; verb == 'H' || verb == 'h' {
		sizes = 2
	}
	switch len(fields) - sizes {
	case before:
	case before + 1:
		e.reply = before
	default:
		return e, false
	}
	e.size = parseSize(fields[len(fields)-1])
	if sizes == 2 {
		e.header = parseSize(fields[len(fields)-2])
	}
	return e, e.header >= 0 && e.header <= e.size
}
