// Package charset converts text from the character sets of MySQL and MariaDB to UTF-8.
package charset

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

const replacement = string(utf8.RuneError)

// Decoder returns the conversion from a character set, by the server's name for it.
func Decoder(name string) (func(raw string) (string, error), error) {
	switch name {
	case "utf8", "utf8mb3", "utf8mb4", "ascii", "binary":
		return fromUTF8, nil
	case "ucs2", "utf16":
		return fromUnicode(unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)), nil
	case "utf16le":
		return fromUnicode(unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)), nil
	case "utf32":
		return fromUnicode(utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)), nil
	case "sjis", "cp932":
		return fromMultibyte(name, japanese.ShiftJIS), nil
	case "ujis", "eucjpms":
		return fromMultibyte(name, japanese.EUCJP), nil
	case "euckr":
		return fromMultibyte(name, korean.EUCKR), nil
	case "gbk", "gb2312":
		return fromMultibyte(name, simplifiedchinese.GBK), nil
	case "gb18030":
		return fromMultibyte(name, simplifiedchinese.GB18030), nil
	case "big5":
		return fromMultibyte(name, traditionalchinese.Big5), nil
	}
	table := map[string]*charmap.Charmap{
		"latin1": charmap.Windows1252, "latin2": charmap.ISO8859_2, "latin5": charmap.ISO8859_9,
		"latin7": charmap.ISO8859_13, "greek": charmap.ISO8859_7, "hebrew": charmap.ISO8859_8,
		"cp1250": charmap.Windows1250, "cp1251": charmap.Windows1251, "cp1256": charmap.Windows1256,
		"cp1257": charmap.Windows1257, "cp850": charmap.CodePage850, "cp852": charmap.CodePage852,
		"cp866": charmap.CodePage866, "koi8r": charmap.KOI8R, "koi8u": charmap.KOI8U,
		"macroman": charmap.Macintosh, "tis620": charmap.Windows874,
	}[name]
	if table == nil {
		return nil, fmt.Errorf("the character set %q is not supported", name)
	}
	return fromSingleBytes(table), nil
}

func fromUTF8(raw string) (string, error) {
	if utf8.ValidString(raw) {
		return raw, nil
	}
	return strings.ToValidUTF8(raw, replacement), nil
}

func fromUnicode(e encoding.Encoding) func(string) (string, error) {
	return func(raw string) (string, error) { return e.NewDecoder().String(raw) }
}

func fromMultibyte(name string, e encoding.Encoding) func(string) (string, error) {
	return func(raw string) (string, error) {
		if isASCII(raw) {
			return raw, nil
		}
		text, err := e.NewDecoder().String(raw)
		if err != nil || strings.Contains(text, replacement) {
			// GB 18030 has a code for the replacement character itself.
			if back, _ := e.NewEncoder().String(text); back != raw {
				return "", fmt.Errorf("a character of %s has no standard equivalent in Unicode", name)
			}
		}
		return text, nil
	}
}

func fromSingleBytes(table *charmap.Charmap) func(string) (string, error) {
	const controlsEnd = 0xa0
	return func(raw string) (string, error) {
		if isASCII(raw) {
			return raw, nil
		}
		var text strings.Builder
		text.Grow(2 * len(raw))
		for _, b := range []byte(raw) {
			r := table.DecodeByte(b)
			if r == utf8.RuneError && b < controlsEnd {
				r = rune(b)
			}
			text.WriteRune(r)
		}
		return text.String(), nil
	}
}

func isASCII(raw string) bool {
	var bits byte
	for _, b := range []byte(raw) {
		bits |= b
	}
	return bits < utf8.RuneSelf
}
