package binlog

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"
)

const (
	headerBytes, checksumBytes = replication.EventHeaderSize, replication.BinlogChecksumLength
	// eventBytesMax is a little above the highest max_allowed_packet.
	eventBytesMax = 1<<30 + 1<<20
)

// Event is an event of the log.
type Event struct {
	replication.EventHeader
	// Pos is its position in the file, or that of the compressed payload that has it.
	Pos int64
	// Body lacks the checksum. It is valid until the next event is read.
	Body []byte
}

// events reads single events. It verifies checksums and unpacks compressed transactions.
type events struct {
	*packets
	// at is the place after the last event, and mark that of the last one outside a payload.
	at   Place
	mark Mark
	// trailer is the size of the checksums in the current file.
	trailer int
	// sum is the checksum of the current message so far.
	sum     uint32
	payload payload
	event   Event
	buffer  []byte
	scratch [headerBytes]byte
}

func (e *events) close() {
	e.packets.close()
	e.payload.close()
}

// Read returns bytes of the current message, and adds them to its checksum.
func (e *events) Read(into []byte) (int, error) {
	n, err := e.packets.Read(into)
	e.sum = crc32.Update(e.sum, crc32.IEEETable, into[:n])
	return n, err
}

// next returns the next event. It returns nil for a message that only steers the reader.
func (e *events) next() (*Event, error) {
	if e.payload.left > 0 {
		return &e.event, e.readPacked()
	}
	if err := e.beginMessage(); err != nil {
		return nil, err
	}
	e.sum = 0
	size, err := e.readEventHeader(e)
	if err != nil {
		return nil, err
	}
	switch e.event.EventType {
	case replication.HEARTBEAT_EVENT, replication.HEARTBEAT_LOG_EVENT_V2, replication.MARIADB_START_ENCRYPTION_EVENT:
		return nil, e.readBody(e, size)
	case replication.FORMAT_DESCRIPTION_EVENT:
		return e.readFormat(size)
	case replication.TRANSACTION_PAYLOAD_EVENT:
		e.advance()
		return nil, e.payload.open(e, size-e.trailer)
	}
	if err := e.readBody(e, size-e.trailer); err != nil {
		return nil, err
	}
	if err := e.verifyChecksum(); err != nil {
		return nil, err
	}
	switch body := e.event.Body; {
	case e.event.EventType == replication.ROTATE_EVENT && len(body) > 8:
		e.at = Place{File: string(body[8:]), Pos: int64(binary.LittleEndian.Uint64(body))}
		return nil, nil
	case e.event.Flags&replication.LOG_EVENT_ARTIFICIAL_F != 0:
		return nil, nil
	}
	e.advance()
	e.mark = Mark{e.event.Pos, e.sum}
	return &e.event, nil
}

// isBefore reports whether events before a place are unread. Within a compressed transaction, at is
// already the transaction's end.
func (e *events) isBefore(p Place) bool { return e.at.Before(p) || e.payload.left > 0 }

func (e *events) skipTo(p Place) (err error) {
	for err == nil && e.isBefore(p) {
		_, err = e.next()
	}
	if errors.Is(err, io.EOF) {
		return ErrInterrupted
	}
	return err
}

func (e *events) advance() {
	e.at.Pos = endOf(e.at.Pos, &e.event.EventHeader)
	e.event.Pos = e.at.Pos - int64(e.event.EventSize)
}

// endOf returns the position after an event that begins at or after another. A header has only its
// lower 32 bits, and from MariaDB 11.4 on often a zero instead.
func endOf(previous int64, h *replication.EventHeader) int64 {
	end := previous + int64(h.EventSize)
	if h.LogPos == 0 {
		return end
	}
	return end + int64(h.LogPos-uint32(end))
}

func (e *events) readEventHeader(from io.Reader) (bodyBytes int, err error) {
	if _, err := io.ReadFull(from, e.scratch[:]); err != nil {
		return 0, withinEvent(err)
	}
	if e.event.Decode(e.scratch[:]) != nil || e.event.EventSize > eventBytesMax {
		return 0, errMalformed
	}
	return int(e.event.EventSize) - headerBytes, nil
}

// readBody lets the buffer grow only with the bytes that arrive.
func (e *events) readBody(from io.Reader, size int) error {
	const step = 1 << 20
	if size < 0 {
		return errMalformed
	}
	body := e.buffer[:0]
	for len(body) < size {
		n := min(size-len(body), max(len(body), step))
		body = slices.Grow(body, n)[:len(body)+n]
		if _, err := io.ReadFull(from, body[len(body)-n:]); err != nil {
			return withinEvent(err)
		}
	}
	if size <= step {
		e.buffer = body
	}
	e.event.Body = body
	return nil
}

func withinEvent(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errMalformed
	}
	return err
}

func (e *events) verifyChecksum() error {
	stored := e.scratch[:e.trailer]
	if _, err := io.ReadFull(e.packets, stored); err != nil {
		return err
	}
	if e.trailer > 0 && binary.LittleEndian.Uint32(stored) != e.sum {
		return errChecksum
	}
	return nil
}

// readFormat reads a file's first event, which the server also sends before a later position. Its
// mark has only the time and the server ID, since the rest changes.
func (e *events) readFormat(size int) (*Event, error) {
	const constantBytes = 9
	sum := crc32.ChecksumIEEE(e.scratch[:constantBytes])
	if size <= checksumBytes {
		return nil, errMalformed
	}
	if err := e.readBody(e, size); err != nil {
		return nil, err
	}
	e.trailer = 0
	if replication.BinlogChecksum(e.event.Body[size-checksumBytes-1]) == replication.BINLOG_CHECKSUM_ALG_CRC32 {
		e.trailer = checksumBytes
	}
	if e.at.Pos > FirstPos {
		return nil, nil
	}
	e.advance()
	e.mark = Mark{FirstPos, sum}
	return &e.event, nil
}

// readPacked reads the next event of a payload, and after the last one the payload's checksum.
func (e *events) readPacked() error {
	size, err := e.readEventHeader(e.payload.plain)
	if err == nil {
		err = e.readBody(e.payload.plain, size)
	}
	e.payload.left -= int64(e.event.EventSize)
	switch {
	case err != nil, e.payload.left > 0:
		return err
	case e.payload.left < 0:
		return errMalformed
	}
	if _, err := io.Copy(io.Discard, &e.payload.packed); err != nil {
		return err
	}
	return e.verifyChecksum()
}
