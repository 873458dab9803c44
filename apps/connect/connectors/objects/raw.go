package objects

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// rawFormat is the source's format for bytes, which are not read as lines of text.
const rawFormat = "raw"

// rawReader gives the bytes between separators, or pieces of one size.
type rawReader struct{ scanner *bufio.Scanner }

func newRawReader(in io.Reader, o *sourceOptions) rawReader {
	scanner := bufio.NewScanner(in)
	scanner.Buffer(nil, max(o.recordBytesMax+len(o.separator), o.chunkBytes)+1)
	scanner.Split(func(data []byte, isEnd bool) (int, []byte, error) {
		switch i := bytes.Index(data, o.separator); {
		case o.chunkBytes > 0 && len(data) >= o.chunkBytes:
			return o.chunkBytes, data[:o.chunkBytes], nil
		case len(o.separator) > 0 && i >= 0:
			return i + len(o.separator), data[:i], nil
		case isEnd && len(data) > 0:
			return len(data), data, nil
		}
		return 0, nil, nil
	})
	return rawReader{scanner}
}

func (r rawReader) Next() (connect.Data, error) {
	switch {
	case r.scanner.Scan():
		return connect.Bytes(bytes.Clone(r.scanner.Bytes())), r.scanner.Err()
	case errors.Is(r.scanner.Err(), bufio.ErrTooLong):
		return connect.Data{}, errors.New("a record is longer than record.max.bytes")
	}
	return connect.Data{}, cmp.Or(r.scanner.Err(), io.EOF)
}
