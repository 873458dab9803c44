package charset

import (
	"slices"
	"strings"
	"sync"
	"unicode/utf8"
)

// Checker returns a function that reports whether the result of a [Decoder] converts back to the
// same bytes. Two different texts that pass it are different in Unicode too.
func Checker(name string) func(raw, text string) bool {
	switch name {
	case "utf8", "utf8mb3", "utf8mb4", "ascii", "binary":
		return func(raw, text string) bool { return raw == text }
	case "ucs2", "utf16", "utf16le", "utf32": // a lone surrogate becomes the replacement character
		code := "\xff\xfd"
		if name == "utf16le" {
			code = "\xfd\xff"
		}
		return func(raw, text string) bool { return strings.Count(text, replacement) <= strings.Count(raw, code) }
	}
	return func(raw, text string) bool {
		isPlain := isASCII(raw) && !strings.Contains(raw, `\`) // sjis has two codes for it
		return isPlain || codesOf(name).encodes(text, raw)
	}
}

// codes maps each character to the code that the servers give it.
type codes map[rune]string

// codeTables holds the codes of each character set that a key has needed.
var codeTables sync.Map

func codesOf(name string) codes {
	known, isKnown := codeTables.Load(name)
	if !isKnown {
		known, _ = codeTables.LoadOrStore(name, listCodes(name))
	}
	return known.(codes)
}

// listCodes decodes every code, and keeps the lowest one of each character.
func listCodes(name string) codes {
	all := codes{}
	decode, err := Decoder(name)
	if err != nil {
		return all
	}
	add := func(code ...byte) bool {
		text, err := decode(string(code))
		r, size := utf8.DecodeRuneInString(text)
		if err != nil || size != len(text) || r == utf8.RuneError {
			return false
		}
		if earlier, has := all[r]; !has || isSpare(name, earlier) {
			all[r] = string(code)
		}
		return true
	}
	for first := range 256 {
		if add(byte(first)) {
			continue
		}
		for second := range 256 {
			add(byte(first), byte(second))
		}
	}
	if name == "ujis" || name == "eucjpms" {
		for code := range 94 * 94 {
			add(0x8f, byte(0xa1+code/94), byte(0xa1+code%94))
		}
	}
	return all
}

// isSpare reports whether the servers prefer a higher code for the same character.
func isSpare(name, code string) bool {
	switch first := code[0]; name {
	case "sjis":
		return code == `\`
	case "cp932": // NEC's selection of IBM's characters
		return first == 0xed || first == 0xee
	case "ujis": // NEC's symbols, which only eucjpms has
		return first == 0xad
	case "gb18030":
		return first == 0x80
	case "big5": // Hong Kong's additions, two slashes and two numerals
		return (first >= utf8.RuneSelf && first < 0xa1) ||
			slices.Contains([]string{"\xa1\xfe", "\xa2\x40", "\xa2\xcc", "\xa2\xce"}, code)
	}
	return false
}

// encodes reports whether raw has the codes of a text.
func (all codes) encodes(text, raw string) bool {
	for _, r := range text {
		code, has := all[r]
		if !has && len(raw) >= 4 && raw[0] >= utf8.RuneSelf && raw[1] >= '0' && raw[1] <= '9' && r != utf8.RuneError {
			code, has = raw[:4], true // GB 18030 has one such code for each further character
		}
		if !has || !strings.HasPrefix(raw, code) {
			return false
		}
		raw = raw[len(code):]
	}
	return raw == ""
}
