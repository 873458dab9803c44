package record

import (
	"fmt"
	"math"

	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// A caller of a Stream that needs whole records sets a limit for their size. For a larger record it
// acquires memory with AcquireMemory and starts again. So many callers together need little memory,
// and large records are read one after another.

// TooLong is the error for a record, or another piece, that exceeds the caller's limit.
type TooLong struct{ Bytes int64 }

// Error has the size.
func (e *TooLong) Error() string { return fmt.Sprintf("a record of %d bytes is too long", e.Bytes) }

// recordMemory is the memory for whole records. A caller that waits for it has no decoder, which
// prevents a deadlock.
var recordMemory = shares.NewBudget(64 << 20)

// AcquireMemory waits until there is memory for a piece of so many bytes. It must not be called
// while a Stream is open. A single caller always gets its memory, however much it is.
func AcquireMemory(bytes int64) (release func()) {
	acquire(recordMemory, bytes)
	return func() { recordMemory.Release(bytes) }
}

// NextRecord is Next with key, value and headers, which are valid until the next call. The error is
// a *TooLong if the record has more than most bytes.
func (s *Stream) NextRecord(r *Record, most int64) bool {
	size, ok := s.nextSize()
	return ok && s.readWhole(r, size, most)
}

// NextOrKey is NextRecord, but goes on at a record of more than most bytes. omitted is then its
// size, and r has no value and no headers. It has the key unless that alone is too long.
func (s *Stream) NextOrKey(r *Record, most int64) (omitted int64, ok bool) {
	size, ok := s.nextSize()
	if !ok || size <= most {
		return 0, ok && s.readWhole(r, size, most)
	}
	var e Entry
	s.KeepKeys = true
	if !s.readFields(&e, size, most) {
		s.setMalformed()
		return 0, false
	}
	*r = Record{OffsetDelta: e.OffsetDelta, Timestamp: e.Timestamp, Key: e.Key}
	s.remaining--
	return size, true
}

// nextSize reads the size of the next record, and reports whether there is one.
func (s *Stream) nextSize() (size int64, ok bool) {
	if s.err == nil && s.remaining == 0 {
		s.checkEnd()
	}
	if s.err != nil || s.remaining == 0 {
		return 0, false
	}
	size, ok = s.varint()
	if !ok || size < 0 || size > math.MaxInt32 {
		s.setMalformed()
		return 0, false
	}
	return size, true
}

// readWhole reads a record after its size.
func (s *Stream) readWhole(r *Record, size, most int64) bool {
	body, ok := s.ReadBytes(size, most)
	if !ok {
		return false
	}
	fields := NewReader(s.batch, nil)
	if !fields.decode(body, r) || r.Headers.Check() != nil {
		s.setMalformed()
		return false
	}
	s.remaining--
	return true
}

// ReadBytes returns the next size bytes, which are valid until the next call. The error is a
// *TooLong if size is more than most.
func (s *Stream) ReadBytes(size, most int64) ([]byte, bool) {
	if s.err == nil && size > most && s.codec != None {
		s.err = &TooLong{Bytes: size}
	}
	if s.err != nil {
		return nil, false
	}
	b, ok := s.nextBytes(int(size))
	if !ok && s.err == nil {
		s.err = fmt.Errorf("%w: %d bytes are needed and fewer are left", ErrRecord, size)
	}
	return b, ok
}

// More reports whether there are more bytes.
func (s *Stream) More() bool { return s.err == nil && (s.pos < len(s.buf) || s.fill()) }
