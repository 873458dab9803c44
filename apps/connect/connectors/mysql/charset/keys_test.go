//go:build integration

package charset

import (
	"encoding/hex"
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
)

func TestKeysThatAreEqualInUnicodeAreFound(t *testing.T) {
	for _, c := range []struct{ charset, usual, other string }{
		{"cp932", "\x81\xe6", "\x87\x9a"},
		{"cp932", "a\xfb\xfc", "a\xee\xe0"},
		{"eucjpms", "\xa2\xe8", "\xad\xfa"},
		{"sjis", "\x81\x5f", `\`},
		{"utf8mb4", "\ufffd", "\xed\xa0\x80"},
		{"ucs2", "\xff\xfd", "\xd8\x00"},
	} {
		decode, _ := Decoder(c.charset)
		usual, _ := decode(c.usual)
		other, _ := decode(c.other)
		if passes := Checker(c.charset); usual != other || !passes(c.usual, usual) || passes(c.other, other) {
			t.Errorf("%s: %x is %q, and %x is %q", c.charset, c.usual, usual, c.other, other)
		}
	}
}

// TestKeysThatTheServerEncodesPass inserts each character as a client with UTF-8 would.
func TestKeysThatTheServerEncodesPass(t *testing.T) {
	db := servers.StartMySQL(t).CreateDatabase(t, "shop")
	db.Run(`CREATE TABLE letters WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 255)
		SELECT CONVERT(UNHEX(LPAD(HEX(256 * x.i + y.i), 4, '0')) USING utf16) AS letter
		FROM n x, n y WHERE x.i NOT BETWEEN 0xd8 AND 0xdf`)
	for _, name := range []string{"latin1", "cp1251", "cp866", "koi8u", "greek", "hebrew", "tis620", "sjis", "cp932",
		"ujis", "eucjpms", "euckr", "gbk", "gb2312", "gb18030", "big5"} {
		decode, _ := Decoder(name)
		passes, refused := Checker(name), []string(nil)
		for _, code := range db.Rows(fmt.Sprintf("SELECT DISTINCT HEX(CONVERT(letter USING %s)) FROM letters", name)) {
			raw, _ := hex.DecodeString(code)
			text, err := decode(string(raw))
			// The decoder maps these two codes to the same character as another code.
			isTwin := (name == "gb18030" && code == "A3A0") || (name == "big5" && code == "A2CE")
			if err == nil && text != replacement && !isTwin && !passes(string(raw), text) {
				refused = append(refused, fmt.Sprintf("%s instead of %X", code, codesOf(name)[[]rune(text)[0]]))
			}
		}
		if refused != nil {
			t.Errorf("%s: %d codes are refused: %v", name, len(refused), refused[:min(len(refused), 12)])
		}
	}
}
