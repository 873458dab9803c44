package oldformat

import (
	"io"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// window is the part of a log slice that is in memory.
type window struct {
	file     io.ReaderAt
	at       int64 // position in the file after the bytes in memory
	left     int   // bytes of the slice from at on
	bytes    []byte
	used     int
	maxBytes int // bytes that may be in memory
}

// windowBytes is how much is read at a time, unless a batch is larger.
const windowBytes = 64 << 10

func (w *window) open(s logview.Slice) {
	*w = window{file: s.File, at: s.Position, left: s.Bytes, bytes: w.bytes[:0], maxBytes: w.maxBytes}
}

func (w *window) more() bool { return len(w.bytes)-w.used+w.left > 0 }

// peek returns the next bytes, at least n. They are valid until the next call. The error is
// *record.TooLong if there is no memory for n bytes.
func (w *window) peek(n int) ([]byte, error) {
	have := len(w.bytes) - w.used
	if have >= n {
		return w.bytes[w.used:], nil
	}
	if n > have+w.left {
		return nil, io.ErrUnexpectedEOF
	}
	if n > w.maxBytes {
		return nil, &record.TooLong{Bytes: int64(n)}
	}
	room := w.bytes[:0]
	if size := min(max(n, windowBytes), have+w.left); cap(room) < size {
		room = make([]byte, 0, size)
	}
	room = append(room, w.bytes[w.used:]...)
	more := room[have:min(cap(room), have+w.left)]
	if got, err := w.file.ReadAt(more, w.at); got < len(more) {
		if err == nil || err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return nil, err
	}
	w.bytes = room[:have+len(more)]
	w.used = 0
	w.at += int64(len(more))
	w.left -= len(more)
	return w.bytes, nil
}

// discard skips the next n bytes, whether or not they are in memory.
func (w *window) discard(n int) {
	if have := len(w.bytes) - w.used; n > have {
		beyond := min(n-have, w.left)
		w.at += int64(beyond)
		w.left -= beyond
		n = have
	}
	w.used += n
}
