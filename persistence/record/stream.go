package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
)

// Entry is one record of a Stream, without its value and headers.
type Entry struct {
	OffsetDelta      int32 // from the batch's base offset
	Timestamp        int64 // milliseconds since 1970
	HasKey, HasValue bool
	// Key is set if the Stream keeps keys. It is valid until the next call.
	Key []byte
}

// Stream iterates over a batch's records and decompresses them in pieces. Its memory depends on the
// codec and, if it keeps keys, on the largest key, but not on the size of the batch or of a value.
//
//	s := record.OpenStream(batch, most)
//	defer s.Close()
//	for s.Next(&entry) { ... }
//	if s.Err() != nil { ... }
type Stream struct {
	// KeepKeys sets Entry.Key.
	KeepKeys bool
	// KeptKeyMax leaves Entry.Key nil for longer keys; 0: there is no limit.
	KeptKeyMax int64

	batch     Batch
	codec     Codec
	remaining int32 // records that are not read yet
	err       error

	source      io.Reader // of the bytes after buf; nil: there are none
	buf         []byte
	pos         int   // buf is read up to here
	bytesBefore int64 // bytes that were read from earlier contents of buf
	maxBytes    int64

	codecs  decoders
	storage []byte // memory for buf
	longKey []byte // memory for a key that storage cannot keep
}

// StreamBufferBytes is how much a Stream decompresses at a time.
const StreamBufferBytes = 128 << 10

var streams = sync.Pool{New: func() any { return &Stream{storage: make([]byte, StreamBufferBytes)} }}

// OpenStream begins to read a batch that has passed Check. The error is ErrTooLarge if the
// decompressed records have more than most bytes. If the codec needs much memory, OpenStream may
// wait for other streams to release theirs. For a zstd batch and a limit up to StreamBufferBytes,
// ErrTooLarge only means that the caller should try again with a higher limit.
func OpenStream(b Batch, most int64) *Stream {
	s := OpenBytes(b.Attributes().Codec(), b.Records(), most)
	s.remaining = b.Count()
	s.batch = b
	return s
}

// OpenBytes is OpenStream for bytes that are not records. ReadBytes reads them.
func OpenBytes(c Codec, src []byte, most int64) *Stream {
	s := streams.Get().(*Stream)
	s.codec = c
	s.maxBytes = most
	if c == None {
		s.buf = src
		return s
	}
	s.buf = s.storage[:0]
	if plain, ok := s.codecs.decodeAll(c, src, s.storage); ok {
		s.buf = plain
		return s
	}
	if c == Zstd && most <= StreamBufferBytes {
		s.err = ErrTooLarge
		return s
	}
	source, err := s.codecs.stream(c, src, most)
	if err != nil {
		s.setCodecError(err)
		return s
	}
	s.source = source
	return s
}

// Close releases the stream's memory.
func (s *Stream) Close() {
	s.codecs.close()
	*s = Stream{codecs: s.codecs, storage: s.storage}
	streams.Put(s)
}

// Err is why Next has stopped; nil at the end of a batch with as many records as its header claims.
func (s *Stream) Err() error { return s.err }

// Next reads the next record and reports whether there was one.
func (s *Stream) Next(e *Entry) bool {
	if s.err != nil {
		return false
	}
	if s.remaining == 0 {
		s.checkEnd()
		return false
	}
	if !s.readRecord(e) {
		s.setMalformed()
		return false
	}
	s.remaining--
	return true
}

// setMalformed sets the error for a record that cannot be read, unless an earlier error explains
// it.
func (s *Stream) setMalformed() {
	if s.err == nil {
		s.err = fmt.Errorf("%w: number %d of %d", ErrRecord, s.batch.Count()-s.remaining, s.batch.Count())
	}
}

// checkEnd checks that nothing follows the last record, and that the codec reports no error.
func (s *Stream) checkEnd() {
	if s.pos < len(s.buf) || s.fill() {
		s.err = fmt.Errorf("%w: there are more than the %d in the header", ErrRecord, s.batch.Count())
	}
}

// readRecord reads one record, field by field; see Reader.decode.
func (s *Stream) readRecord(e *Entry) bool {
	size, ok := s.varint()
	return ok && size >= 0 && size <= math.MaxInt32 && s.readFields(e, size, size)
}

// readFields reads a record after its size. It keeps no key of more than keyMax bytes.
func (s *Stream) readFields(e *Entry, size, keyMax int64) bool {
	end := s.position() + size
	if !s.skip(1) {
		return false
	}
	delta, ok := s.varint()
	if !ok {
		return false
	}
	offset, ok := s.varint()
	if !ok || int64(int32(offset)) != offset {
		return false
	}
	e.Timestamp = s.batch.BaseTimestamp() + delta
	e.OffsetDelta = int32(offset)
	if s.batch.Attributes().Has(LogAppendTime) {
		e.Timestamp = s.batch.MaxTimestamp()
	}
	if !s.readKey(e, end, keyMax) {
		return false
	}
	value, ok := s.varint()
	e.HasValue = value >= 0
	if !ok || value < -1 || !s.skip(max(value, 0)) {
		return false
	}
	return s.skipHeaders() && s.position() == end
}

func (s *Stream) readKey(e *Entry, end, keyMax int64) bool {
	size, ok := s.varint()
	e.HasKey = size >= 0
	e.Key = nil
	if !ok || size < -1 || size > end-s.position() {
		return false
	}
	if !s.KeepKeys || size < 0 || size > keyMax || s.KeptKeyMax > 0 && size > s.KeptKeyMax {
		return s.skip(max(size, 0))
	}
	e.Key, ok = s.nextBytes(int(size))
	// The rest of the record may overwrite buf.
	if ok && size > 0 && end > s.bytesBefore+int64(len(s.buf)) {
		s.longKey = append(s.longKey[:0], e.Key...)
		e.Key = s.longKey
	}
	return ok
}

func (s *Stream) skipHeaders() bool {
	count, ok := s.varint()
	if !ok || count < 0 {
		return false
	}
	for range count {
		if key, ok := s.varint(); !ok || key < 0 || !s.skip(key) {
			return false
		}
		if value, ok := s.varint(); !ok || value < -1 || !s.skip(max(value, 0)) {
			return false
		}
	}
	return true
}

// position is how many bytes of the records were read.
func (s *Stream) position() int64 { return s.bytesBefore + int64(s.pos) }

// fill decompresses more bytes after the unread ones. It returns false at the end and after an
// error.
func (s *Stream) fill() bool {
	if s.source == nil || s.err != nil {
		return false
	}
	s.bytesBefore += int64(s.pos)
	s.buf = s.storage[:copy(s.storage, s.buf[s.pos:])]
	s.pos = 0
	n, err := io.ReadAtLeast(s.source, s.storage[len(s.buf):], 1)
	s.buf = s.storage[:len(s.buf)+n]
	switch {
	case s.bytesBefore+int64(len(s.buf)) > s.maxBytes:
		s.err = ErrTooLarge
	case errors.Is(err, io.EOF):
		s.source = nil
	case err != nil:
		s.setCodecError(err)
	}
	return s.err == nil && n > 0
}

// setCodecError sets the error that a codec has returned.
func (s *Stream) setCodecError(err error) {
	s.err = fmt.Errorf("%w: %s: %w", ErrCompressed, s.codec, err)
}

func (s *Stream) varint() (int64, bool) {
	for {
		v, n := binary.Varint(s.buf[s.pos:])
		if n > 0 {
			s.pos += n
			return v, true
		}
		if n < 0 || !s.fill() {
			return 0, false
		}
	}
}

func (s *Stream) skip(n int64) bool {
	for n > int64(len(s.buf)-s.pos) {
		n -= int64(len(s.buf) - s.pos)
		s.pos = len(s.buf)
		if !s.fill() {
			return false
		}
	}
	s.pos += int(n)
	return true
}

// nextBytes returns the next n bytes. The next call reuses their memory.
func (s *Stream) nextBytes(n int) ([]byte, bool) {
	for n > len(s.buf)-s.pos && n <= len(s.storage) {
		if !s.fill() {
			return nil, false
		}
	}
	if n <= len(s.buf)-s.pos {
		s.pos += n
		return s.buf[s.pos-n : s.pos : s.pos], true
	}
	s.longKey = s.longKey[:0]
	for len(s.longKey) < n {
		if s.pos == len(s.buf) && !s.fill() {
			return nil, false
		}
		part := s.buf[s.pos:min(len(s.buf), s.pos+n-len(s.longKey))]
		s.longKey = append(s.longKey, part...)
		s.pos += len(part)
	}
	return s.longKey, true
}
