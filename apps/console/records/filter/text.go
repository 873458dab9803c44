package filter

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// finder finds a text in upper or lower case, also if JSON has written it with escapes.
type finder struct {
	// needles has the text in lower case. If it was copied from indented JSON, it also has it without
	// the blanks after names and commas.
	needles [][]byte
	isASCII bool
	// lowered and unescaped are buffers.
	lowered, unescaped []byte
}

// chunkBytes is how much is examined at a time, so that a large record needs no large buffers.
const chunkBytes = 64 << 10

func newFinder(text string) *finder {
	f := &finder{isASCII: !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })}
	forms := []string{text, strings.ReplaceAll(text, `": `, `":`)}
	if strings.ContainsAny(text, `"[]`) {
		forms = append(forms, strings.ReplaceAll(forms[1], `, "`, `,"`), strings.ReplaceAll(forms[1], ", ", ","))
	}
	for _, form := range slices.Compact(forms) {
		f.needles = append(f.needles, bytes.Clone(f.lower([]byte(form))))
	}
	return f
}

func (f *finder) isIn(data []byte) bool {
	overlap := len(`\u0000`) * (len(f.needles[0]) + 1)
	for len(data) > 0 {
		chunk := data[:min(len(data), chunkBytes+overlap)]
		if f.isInPlain(chunk) || bytes.IndexByte(chunk, '\\') >= 0 && f.isInPlain(f.unescape(chunk)) {
			return true
		}
		if len(chunk) == len(data) {
			break
		}
		data = data[chunkBytes:]
	}
	return false
}

func (f *finder) isInPlain(data []byte) bool {
	lowered := f.lower(data)
	for _, needle := range f.needles {
		if bytes.Contains(lowered, needle) {
			return true
		}
	}
	return false
}

// lower returns bytes in lower case. It converts ASCII eight bytes at a time.
func (f *finder) lower(data []byte) []byte {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	f.lowered = append(append(f.lowered[:0], data...), 0, 0, 0, 0, 0, 0, 0)
	var all uint64
	for rest := f.lowered; len(rest) >= 8; rest = rest[8:] {
		word := binary.LittleEndian.Uint64(rest)
		low := word &^ highs
		isUpper := (low + (0x80-'A')*ones) &^ (low + (0x7f-'Z')*ones) &^ word & highs
		binary.LittleEndian.PutUint64(rest, word|isUpper>>2)
		all |= word
	}
	lowered := f.lowered[:len(data)]
	if f.isASCII || all&highs == 0 {
		return lowered
	}
	for i := 0; i < len(lowered); i++ {
		if lowered[i] >= 0xc0 {
			r, size := utf8.DecodeRune(lowered[i:])
			if small := unicode.ToLower(unicode.ToUpper(r)); small != r && utf8.RuneLen(small) == size {
				utf8.EncodeRune(lowered[i:], small)
			}
		}
	}
	return lowered
}

// unescape replaces the escapes of JSON, and leaves other backslashes as they are.
func (f *finder) unescape(data []byte) []byte {
	out := f.unescaped[:0]
	for {
		at := bytes.IndexByte(data, '\\')
		if at < 0 || at == len(data)-1 {
			f.unescaped = append(out, data...)
			return f.unescaped
		}
		out, data = append(out, data[:at]...), data[at:]
		r, size := rune('\\'), 1
		if i := strings.IndexByte(`"\/bfnrt`, data[1]); i >= 0 {
			r, size = rune("\"\\/\b\f\n\r\t"[i]), 2
		} else if first, ok := codeUnit(data); ok {
			r, size = first, 6
			if second, ok := codeUnit(data[6:]); ok && utf16.IsSurrogate(first) {
				r, size = utf16.DecodeRune(first, second), 12
			}
		}
		out, data = utf8.AppendRune(out, r), data[size:]
	}
}

// codeUnit reads an escape like \u00fc.
func codeUnit(data []byte) (rune, bool) {
	if len(data) < 6 || data[0] != '\\' || data[1] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(data[2:6]), 16, 16)
	return rune(n), err == nil
}
