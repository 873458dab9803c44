package tablediff

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"slices"
)

const spoolBufferBytes = 32 << 10

// spool is a list of records that moves to a temporary file when it outgrows its buffer.
type spool struct {
	file *os.File
	// buffer has the bytes that follow the written bytes of the file.
	buffer  []byte
	written int64
	// hasName is set if the system cannot remove an open file.
	hasName bool
}

func (s *spool) size() int64 { return s.written + int64(len(s.buffer)) }

func (s *spool) add(record []byte) error {
	s.buffer = append(binary.AppendUvarint(s.buffer, uint64(len(record))), record...)
	if len(s.buffer) < spoolBufferBytes {
		return nil
	}
	if err := s.flush(); err != nil {
		return fmt.Errorf("the differing rows need room in TMPDIR: %w", err)
	}
	return nil
}

func (s *spool) flush() (err error) {
	if s.file == nil {
		s.file, err = os.CreateTemp("", "troupe-diff-")
		if err != nil {
			return err
		}
		s.hasName = os.Remove(s.file.Name()) != nil
	}
	n, err := s.file.Write(s.buffer)
	s.written += int64(n)
	s.buffer = s.buffer[:0]
	return err
}

// discard frees the records. Its failures change no result.
func (s *spool) discard() {
	if s.file != nil {
		_ = s.file.Close()
	}
	if s.hasName {
		_ = os.Remove(s.file.Name())
	}
	*s = spool{}
}

// cursor reads a part of a spool.
type cursor struct {
	in *bufio.Reader
	// record is nil at the end.
	record []byte
}

// open returns a cursor at the first record between two earlier sizes.
func (s *spool) open(from, to int64) (*cursor, error) {
	var in io.Reader = bytes.NewReader(s.buffer[max(from-s.written, 0):max(to-s.written, 0)])
	if from < s.written {
		in = io.MultiReader(io.NewSectionReader(s.file, from, min(to, s.written)-from), in)
	}
	c := &cursor{in: bufio.NewReader(in)}
	return c, c.advance()
}

func (c *cursor) advance() error {
	size, err := binary.ReadUvarint(c.in)
	if err == io.EOF {
		c.record = nil
		return nil
	} else if err != nil {
		return err
	}
	c.record = slices.Grow(c.record[:0], int(size))[:size]
	_, err = io.ReadFull(c.in, c.record)
	return err
}
