package tabular

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"sync"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

const chunkBytes = 256 << 10

// chunks has buffers for reading, so that a file that waits needs none.
var chunks sync.Pool

// input is the unread text of a file. UTF-16 becomes UTF-8 when it is read. Other encodings agree
// with ASCII, and are decoded for each record.
type input struct {
	in io.Reader
	// text is one string for many records, whose values are parts of it.
	text string
	// byte and line count what is before the text, and read counts the bytes that in has given.
	byte, line, read int64
	// isFinal is set if nothing follows the text.
	isFinal    bool
	isDetected bool
	// order is nil unless the file has UTF-16, of which half holds an unfinished character.
	order binary.ByteOrder
	half  []byte
	// charmap is that of an encoding with one byte a character. isGuessing uses Windows-1252 for
	// bytes that are no UTF-8.
	charmap    *charmap.Charmap
	isGuessing bool
}

// fill appends to the text, and returns the number of bytes read, which is 0 at the end.
func (in *input) fill() (n int, err error) {
	chunk, _ := chunks.Get().(*[chunkBytes]byte)
	if chunk == nil {
		chunk = new([chunkBytes]byte)
	}
	defer chunks.Put(chunk)
	buffer := chunk[:]
	if len(in.text) > chunkBytes { // doubling keeps the rescans of a long record linear
		buffer = make([]byte, len(in.text))
	}
	for n < len(buffer) && err == nil {
		var more int
		more, err = in.in.Read(buffer[n:])
		n += more
	}
	if err != nil && err != io.EOF {
		return 0, err
	}
	in.read += int64(n)
	if n > 0 {
		in.add(buffer[:n])
	}
	return n, nil
}

// halfCharacter stands for an unfinished character of UTF-16. It is no UTF-8, so decode refuses it.
const halfCharacter = "\xff"

func (in *input) add(raw []byte) {
	var text strings.Builder
	text.Grow(len(in.text) + len(raw))
	text.WriteString(in.text)
	if in.order == nil {
		text.Write(raw)
		in.text = text.String()
		return
	}
	for raw = append(in.half, raw...); len(raw) >= 2; raw = raw[2:] {
		c := rune(in.order.Uint16(raw))
		if utf16.IsSurrogate(c) {
			if len(raw) < 4 {
				break
			}
			c = utf16.DecodeRune(c, rune(in.order.Uint16(raw[2:])))
			if c == utf8.RuneError {
				text.WriteString(halfCharacter)
				continue
			}
			raw = raw[2:]
		}
		text.WriteRune(c)
	}
	in.half = append([]byte(nil), raw...)
	in.text = text.String()
}

// finish marks the end of the file.
func (in *input) finish() {
	in.isFinal = true
	if len(in.half) > 0 {
		in.text += halfCharacter
		in.half = nil
	}
}

func (in *input) consume(bytes, lines int) {
	if in.order == nil {
		in.byte += int64(bytes)
	} else {
		for _, c := range in.text[:bytes] {
			in.byte += 2 * int64(utf16.RuneLen(c))
		}
		in.byte = min(in.byte, in.read)
	}
	in.line += int64(lines)
	in.text = in.text[bytes:]
}

// seek goes forward to a byte.
func (in *input) seek(to int64) (err error) {
	if in.order != nil && to%2 != 0 {
		to++
	}
	for in.order != nil && in.byte < to && in.text != "" {
		_, size := utf8.DecodeRuneInString(in.text)
		in.consume(size, 0)
	}
	if to <= in.read {
		if in.order == nil {
			in.consume(int(to-in.byte), 0)
		}
		return nil
	}
	if seeker, ok := in.in.(io.Seeker); ok {
		_, err = seeker.Seek(to, io.SeekStart)
	} else {
		_, err = io.CopyN(io.Discard, in.in, to-in.read)
	}
	if err == io.EOF {
		err = errors.New("the file is shorter")
	}
	in.text = ""
	in.half = nil
	in.byte = to
	in.read = to
	in.isFinal = false
	return err
}

// skipHole passes the NULs at the start of a file that was truncated under a writer without
// O_APPEND. A single one is half a character of UTF-16.
func (in *input) skipHole() {
	if !in.isDetected && (in.byte > 0 || strings.HasPrefix(in.text, "\x00\x00")) {
		in.consume(len(in.text)-len(strings.TrimLeft(in.text, "\x00")), 0)
	}
}

// detectEncoding passes a byte order mark. It returns false if there are too few bytes.
func (in *input) detectEncoding(name string) bool {
	const mark = "\xef\xbb\xbf"
	raw := in.text
	if in.isDetected {
		return true
	}
	if raw == "" || !in.isFinal && len(raw) < len(mark) && (strings.HasPrefix(mark, raw) || len(raw) == 1 && raw != "\n") {
		return false
	}
	in.isDetected = true
	in.isGuessing = name == "auto"
	hasZeroAt := func(i int) bool { return in.isGuessing && len(raw) >= 2 && raw[i] == 0 && raw[1-i] != 0 }
	switch {
	case strings.HasPrefix(raw, mark):
	case strings.HasPrefix(raw, "\xff\xfe") || name == "utf-16le" || hasZeroAt(1):
		in.order = binary.LittleEndian
	case strings.HasPrefix(raw, "\xfe\xff") || name == "utf-16be" || hasZeroAt(0):
		in.order = binary.BigEndian
	default:
		in.charmap = map[string]*charmap.Charmap{"windows-1250": charmap.Windows1250, "windows-1251": charmap.Windows1251,
			"windows-1252": charmap.Windows1252, "iso-8859-1": charmap.ISO8859_1, "macintosh": charmap.Macintosh}[name]
	}
	if in.order != nil {
		in.text = ""
		in.add([]byte(raw))
	}
	if strings.HasPrefix(in.text, mark) {
		in.consume(len(mark), 0)
	}
	return true
}

// decode returns a part of the text as UTF-8.
func (in *input) decode(raw string) (string, error) {
	if in.charmap == nil && utf8.ValidString(raw) {
		return raw, nil
	}
	if in.order != nil {
		return "", errors.New("it has half a character of UTF-16")
	}
	if in.charmap == nil && !in.isGuessing {
		return "", errors.New("it is not UTF-8: set file.encoding")
	}
	var text strings.Builder
	text.Grow(len(raw) + 8)
	for len(raw) > 0 {
		c, size := utf8.DecodeRuneInString(raw)
		if in.charmap != nil {
			c, size = in.charmap.DecodeByte(raw[0]), 1
		} else if c == utf8.RuneError && size == 1 {
			c = charmap.Windows1252.DecodeByte(raw[0])
		}
		text.WriteRune(c)
		raw = raw[size:]
	}
	return text.String(), nil
}

// binaryKind names the format of a file that is often mistaken for text, or returns "".
func binaryKind(start string) string {
	if len(start) >= 10 && start[:3] == "BZh" && start[4:10] == "1AY&SY" {
		return "bzip2"
	}
	for magic, kind := range map[string]string{"\x1f\x8b": "gzip", "\x28\xb5\x2f\xfd": "zstd", "\xfd7zXZ": "xz", "PAR1\x15": "Parquet",
		"PK\x03\x04": "a ZIP archive or a workbook", "\xd0\xcf\x11\xe0": "a workbook", "Obj\x01": "Avro", "\x04\x22\x4d\x18": "LZ4",
		"7z\xbc\xaf": "a 7z archive", "Rar!\x1a": "a RAR archive", "\xff\x06\x00\x00sNaPpY": "Snappy", "\x1f\x9d": "packed by compress"} {
		if strings.HasPrefix(start, magic) {
			return kind
		}
	}
	return ""
}
