package tabular

import (
	"errors"
	"io"
	"strings"
	"sync"
)

const chunkBytes = 256 << 10

// chunks has buffers for reading, so that a file that waits needs none.
var chunks sync.Pool

// input is the unread text of a file, as UTF-8. Each record is validated when it is parsed, so that
// an error has its line.
type input struct {
	in io.Reader
	// text is one string for many records, whose values are parts of it.
	text string
	// byte and line count what is before the text, and read counts the bytes that in has given.
	byte, line, read int64
	// isFinal is set if nothing follows the text.
	isFinal bool
	// isStarted is set once the byte order mark is passed. decoder then stays nil for UTF-8.
	isStarted bool
	decoder   *decoder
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

func (in *input) add(raw []byte) {
	if in.decoder != nil {
		raw = in.decoder.decode(raw, in.isFinal)
	}
	if len(raw) == 0 {
		return
	}
	var text strings.Builder
	text.Grow(len(in.text) + len(raw))
	text.WriteString(in.text)
	text.Write(raw)
	in.text = text.String()
}

// finish marks the end of the file.
func (in *input) finish() {
	in.isFinal = true
	in.add(nil)
}

func (in *input) consume(bytes, lines int) {
	in.text = in.text[bytes:]
	if in.decoder != nil {
		bytes = in.decoder.consume(bytes)
	}
	in.byte += int64(bytes)
	in.line += int64(lines)
}

// seek goes forward to a byte.
func (in *input) seek(to int64) (err error) {
	if d := in.decoder; d != nil {
		if d.isUTF16 && to != in.read {
			to += to % 2
		}
		rest := d.raw[min(to, in.read)-in.byte:]
		d.raw = nil
		d.decoded = 0
		in.text = ""
		in.byte = min(to, in.read)
		in.add(rest)
	}
	if to <= in.read {
		in.consume(int(to-in.byte), 0)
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
	in.byte = to
	in.read = to
	in.isFinal = false
	return err
}

// skipHole passes the NULs at the start of a file that was truncated under a writer without
// O_APPEND. A single one is half a character of UTF-16.
func (in *input) skipHole() {
	if in.byte > 0 || strings.HasPrefix(in.text, "\x00\x00") {
		in.consume(len(in.text)-len(strings.TrimLeft(in.text, "\x00")), 0)
	}
}

// start passes the byte order mark, and decodes the bytes that have been read.
func (in *input) start(encoding string) {
	d, markBytes := newDecoder(encoding, in.text)
	in.consume(markBytes, 0)
	in.isStarted = true
	if d != nil {
		raw := []byte(in.text)
		in.decoder = d
		in.text = ""
		in.add(raw)
	}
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
