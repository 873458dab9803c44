package tabular

import (
	"bytes"
	"errors"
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
	"golang.org/x/text/transform"
)

// ErrEncoding is the cause of an error for bytes that are no text in the file's encoding.
var ErrEncoding = errors.New("the text is not valid in its encoding, which is UTF-8 by default: " +
	"set file.encoding to the right one, such as windows-1252 or utf-16le")

// encodings maps the choices of file.encoding. None has a state, so a reader can start at any line.
var encodings = map[string]encoding.Encoding{
	"auto": encoding.Nop, "utf-8": encoding.Nop,
	"utf-16le": unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
	"utf-16be": unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),

	"windows-1250": charmap.Windows1250, "windows-1251": charmap.Windows1251, "windows-1252": charmap.Windows1252,
	"windows-1253": charmap.Windows1253, "windows-1254": charmap.Windows1254, "windows-1255": charmap.Windows1255,
	"windows-1256": charmap.Windows1256, "windows-1257": charmap.Windows1257, "windows-1258": charmap.Windows1258,
	"windows-874": charmap.Windows874, "ibm437": charmap.CodePage437, "ibm850": charmap.CodePage850,
	"iso-8859-1": charmap.ISO8859_1, "iso-8859-2": charmap.ISO8859_2, "iso-8859-15": charmap.ISO8859_15,
	"koi8-r": charmap.KOI8R, "macintosh": charmap.Macintosh,

	"shift_jis": japanese.ShiftJIS, "euc-jp": japanese.EUCJP, "euc-kr": korean.EUCKR,
	"gbk": simplifiedchinese.GBK, "gb18030": simplifiedchinese.GB18030, "big5": traditionalchinese.Big5,
}

// decoder turns a file into UTF-8, and keeps its bytes, since positions count those.
type decoder struct {
	transform.Transformer
	isUTF16 bool
	// raw holds the bytes of the unread text, which are the first decoded bytes, and then an
	// unfinished character.
	raw     []byte
	decoded int
	scratch []byte
}

// newDecoder returns nil for UTF-8, and the length of the byte order mark at the start of a file.
func newDecoder(name, start string) (d *decoder, markBytes int) {
	t := unicode.BOMOverride(encodings[name].NewDecoder())
	// Without room for text, it consumes only the mark.
	_, markBytes, _ = t.Transform(nil, []byte(start[:min(len(start), utf8.UTFMax)]), true)
	if markBytes == len("\ufeff") || (markBytes == 0 && encodings[name] == encoding.Nop) {
		return nil, markBytes
	}
	return &decoder{Transformer: t, isUTF16: markBytes > 0 || strings.HasPrefix(name, "utf-16")}, markBytes
}

// decode adds bytes, and returns the new text. Undecodable bytes become invalid UTF-8.
func (d *decoder) decode(more []byte, isFinal bool) []byte {
	const replacement, invalid = "\ufffd", "\xff\xff\xff"
	d.raw = append(d.raw, more...)
	raw := d.raw[d.decoded:]
	text := make([]byte, len(replacement)*len(raw))
	// The only error is for an unfinished character, which waits for its rest.
	length, used, _ := d.Transform(text, raw, isFinal)
	d.decoded += used
	for rest := text[:length]; ; {
		i := bytes.Index(rest, []byte(replacement))
		if i < 0 {
			return text[:length]
		}
		raw = raw[d.measure(raw, i):]
		size := d.measure(raw, len(replacement))
		if written := string(raw[:size]); !d.isUTF16 || (written != "\xff\xfd" && written != "\xfd\xff") {
			copy(rest[i:], invalid)
		}
		raw = raw[size:]
		rest = rest[i+len(replacement):]
	}
}

// measure returns the number of raw bytes that give a length of text.
func (d *decoder) measure(raw []byte, length int) int {
	d.scratch = slices.Grow(d.scratch[:0], length)[:length]
	_, size, _ := d.Transform(d.scratch, raw, true)
	return size
}

// consume passes a length of text, and returns its bytes in the file.
func (d *decoder) consume(length int) int {
	size := d.measure(d.raw[:d.decoded], length)
	d.raw = d.raw[size:]
	d.decoded -= size
	return size
}

// checkText returns [ErrEncoding] unless a part of the input's text is valid.
func checkText(text string) error {
	if !utf8.ValidString(text) {
		return ErrEncoding
	}
	return nil
}
