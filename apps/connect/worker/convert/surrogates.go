package convert

import (
	"fmt"
	"strings"
)

// JavaScript and Java leave half of a surrogate pair when they cut a text within an emoji. JSON can
// hold it, but UTF-8 cannot.

// appendHalfPair appends the three bytes that UTF-8 would have for a surrogate.
func appendHalfPair(dst []byte, r rune) []byte {
	return append(dst, 0xed, 0x80|byte(r>>6)&0x3f, 0x80|byte(r)&0x3f)
}

// EscapeHalfPairs writes each half of a surrogate pair as six characters, such as \ud83d.
func EscapeHalfPairs(text string) string {
	if strings.IndexByte(text, 0xed) < 0 {
		return text
	}
	var escaped []byte
	for i := 0; i < len(text); i++ {
		if text[i] != 0xed || i+2 >= len(text) || text[i+1]&0xe0 != 0xa0 || text[i+2]&0xc0 != 0x80 {
			escaped = append(escaped, text[i])
			continue
		}
		escaped = fmt.Appendf(escaped, `\ud%03x`, int(text[i+1]&0x3f)<<6|int(text[i+2]&0x3f))
		i += 2
	}
	return string(escaped)
}
