// Package charset converts text from the character sets of MySQL and MariaDB to UTF-8.
package charset

import (
	"fmt"
	"slices"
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
	decode, err := webDecoder(name)
	web, server := differences(name)
	if web == "" {
		return decode, err
	}
	from, to := []rune(web), []rune(server)
	correct := func(r rune) rune {
		if i := slices.Index(from, r); i >= 0 {
			return to[i]
		}
		return r
	}
	return func(raw string) (string, error) {
		text, err := decode(raw)
		return strings.Map(correct, text), err
	}, nil
}

// differences returns characters of the web's tables, and those that the servers have instead.
func differences(name string) (web, server string) {
	switch name {
	case "sjis", "ujis":
		return "\uff3c\uffe0\uffe1\uffe2\u2225\uff0d\uff5e", "\\\u00a2\u00a3\u00ac\u2016\u2212\u301c"
	case "eucjpms":
		return "\u00a6", "\uffe4"
	case "big5":
		return "\uffe0\uffe1\uffe5\u2027\ufe51\u00af\uff5e\u2295\u2299\u2215\ufe68",
			"\u00a2\u00a3\u00a5\u2022\uff64\u203e\u223c\u2641\u2609\uff0f\uff3c"
	case "gb2312":
		return "\u2014\u00b7", "\u2015\u30fb"
	case "hebrew":
		return "\u00af", "\u203e"
	case "greek":
		return "\u2019\u2018", "\u02bc\u02bd"
	case "koi8u":
		return "\u2219\u045e\u040e", "\u2022\u255d\u256c"
	case "cp866":
		return "\u00a4\u2116", "\u00b2\u207f"
	case "tis620":
		return "\u20ac\u2026\u2018\u2019\u201c\u201d\u2022\u2013\u2014",
			"\u0080\u0085\u0091\u0092\u0093\u0094\u0095\u0096\u0097"
	}
	return "", ""
}

// hasVendorCodes reports whether a text uses a range that the servers and the web fill differently.
func hasVendorCodes(name, raw string) bool {
	isEUC := name == "ujis" || name == "eucjpms"
	for i := 0; (isEUC || name == "big5") && i+1 < len(raw); i++ {
		switch code := raw[i : i+2]; {
		case isEUC && code >= "\xf5", !isEUC && code >= "\xc6\xa1" && code < "\xc9":
			return true
		case isEUC && code[0] == 0x8f:
			i += 2
		case code[0] >= utf8.RuneSelf:
			i++
		}
	}
	return false
}

// webDecoder follows the tables of the WHATWG Encoding Standard.
func webDecoder(name string) (func(string) (string, error), error) {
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
		isUnknown := err != nil || hasVendorCodes(name, raw)
		if strings.Contains(text, replacement) { // GB 18030 has a code for this character itself
			back, _ := e.NewEncoder().String(text)
			isUnknown = back != raw
		}
		if isUnknown {
			return "", fmt.Errorf("a character of %s has no standard equivalent in Unicode: "+
				"exclude the column until it has been converted to utf8mb4", name)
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
