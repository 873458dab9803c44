// Package recordfile has the forms of records in files. "troupe consume" and the console write
// them, and "troupe produce --json" reads them, together with the exports of other tools.
//
// A Scanner splits a file into JSON objects, and a Parser turns each object into a record. An
// Import orders the records and chooses their partitions.
package recordfile

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
)

// objectBytesMax limits the JSON of one record. The largest batch fits it as base64.
const objectBytesMax = 128 << 20

// Scanner splits text into JSON objects, which may be the elements of arrays. It holds one object
// at a time, and counts lines, which encoding/json does not.
type Scanner struct {
	in *bufio.Reader
	// line is the number of the line with the next byte.
	line    int
	inArray bool
	object  []byte
}

// NewScanner returns a scanner of UTF-8 or UTF-16 text. It waits for the first two bytes.
func NewScanner(in io.Reader) *Scanner {
	text := bufio.NewReaderSize(in, 1<<16)
	switch start, _ := text.Peek(2); {
	case len(start) < 2:
	case string(start) == "\xff\xfe", start[1] == 0:
		text = bufio.NewReader(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder().Reader(text))
	case string(start) == "\xfe\xff", start[0] == 0:
		text = bufio.NewReader(unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewDecoder().Reader(text))
	}
	return &Scanner{in: text, line: 1}
}

// Next returns an object, which is valid until the next call, and the line on which it begins. The
// error after the last object is io.EOF.
func (s *Scanner) Next() (object []byte, line int, err error) {
	for {
		switch c, _, err := s.in.ReadRune(); {
		case errors.Is(err, io.EOF) && s.inArray:
			return nil, s.line, errors.New("the input ends before the ] of its array")
		case err != nil:
			return nil, s.line, err
		case c == '{':
			line = s.line
			err = s.readObject()
			return s.object, line, err
		case c == '\n':
			s.line++
		case c == '[' && !s.inArray, c == ']' && s.inArray:
			s.inArray = !s.inArray
		case c == ' ', c == '\t', c == '\r', c == ',', c == '\ufeff':
		default:
			return nil, s.line, fmt.Errorf("found %q in place of a record: %s", c, expectedForm)
		}
	}
}

// readObject reads up to the brace that closes an object.
func (s *Scanner) readObject() error {
	s.object = append(s.object[:0], '{')
	inString, isEscaped := false, false
	for depth := 1; depth > 0; {
		c, err := s.in.ReadByte()
		switch {
		case errors.Is(err, io.EOF):
			return errors.New("the record has no closing }")
		case err != nil:
			return err
		case len(s.object) == objectBytesMax:
			return fmt.Errorf("the record is larger than %d MiB, or has no closing }", objectBytesMax>>20)
		case c == '\n' && inString:
			return fmt.Errorf("a string is not closed at the end of line %d", s.line)
		case c == '\n':
			s.line++
		case isEscaped:
			isEscaped = false
		case c == '"':
			inString = !inString
		case inString:
			isEscaped = c == '\\'
		case c == '{':
			depth++
		case c == '}':
			depth--
		}
		s.object = append(s.object, c)
	}
	return nil
}
