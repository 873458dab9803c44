package recordfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
)

// LineReader reads the lines of a text file: \n or \r\n ends a line, and a byte order mark is not
// part of the text.
type LineReader struct {
	reader *bufio.Reader
	Line   int // number of the last line, from 1
}

// NewLineReader returns a reader at the first line.
func NewLineReader(in io.Reader) *LineReader {
	return &LineReader{reader: bufio.NewReaderSize(in, 1<<16)}
}

var (
	utf8Mark  = []byte{0xef, 0xbb, 0xbf}
	utf16Mark = [][]byte{{0xff, 0xfe}, {0xfe, 0xff}}

	// ErrUTF16 is the error for a text that is not in UTF-8.
	ErrUTF16 = errors.New("this is UTF-16 text: save it as UTF-8 (iconv -f UTF-16 -t UTF-8), or send the file unchanged with --whole")
)

// Next returns a line without its end, and io.EOF after the last one.
func (t *LineReader) Next() ([]byte, error) {
	line, err := t.reader.ReadBytes('\n')
	if len(line) == 0 || err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if t.Line++; t.Line == 1 {
		if IsUTF16(line) {
			return nil, ErrUTF16
		}
		line = bytes.TrimPrefix(line, utf8Mark)
	}
	if ended, ok := bytes.CutSuffix(line, []byte("\n")); ok {
		line = bytes.TrimSuffix(ended, []byte("\r"))
	}
	return line, nil
}

// IsUTF16 reports whether a first line begins with UTF-16's byte order mark, or has a zero in every
// other byte.
func IsUTF16(line []byte) bool {
	for _, mark := range utf16Mark {
		if bytes.HasPrefix(line, mark) {
			return true
		}
	}
	zeros := [2]int{} // at even and at odd positions
	for i, b := range line {
		if b == 0 {
			zeros[i%2]++
		}
	}
	half := len(line) / 2
	const letters = 2 // with fewer letters it could be something else
	return half >= letters && (zeros[0] == 0 && zeros[1] == half || zeros[1] == 0 && zeros[0] == half)
}
