package binlog

import (
	"bytes"
	"fmt"
	"io"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/klauspost/compress/zstd"
)

// payload unpacks a transaction of binlog_transaction_compression while it arrives.
type payload struct {
	packed io.LimitedReader
	plain  io.Reader
	// left counts the unread bytes of plain.
	left    int64
	decoder *zstd.Decoder
}

func (p *payload) close() {
	if p.decoder != nil {
		p.decoder.Close()
	}
}

// open reads the fields before the events.
func (p *payload) open(from io.Reader, size int) error {
	const fieldBytesMax = 256
	p.packed = io.LimitedReader{R: from, N: int64(size)}
	head := cursor{rest: make([]byte, min(max(size, 0), fieldBytesMax))}
	if _, err := io.ReadFull(&p.packed, head.rest); err != nil {
		return withinEvent(err)
	}
	var algorithm uint64
	for field := head.length(); field != replication.OTW_PAYLOAD_HEADER_END_MARK; field = head.length() {
		switch value := (cursor{rest: head.bytes(head.length())}); field {
		case replication.OTW_PAYLOAD_COMPRESSION_TYPE_FIELD:
			algorithm = value.length()
		case replication.OTW_PAYLOAD_UNCOMPRESSED_SIZE_FIELD:
			p.left = int64(value.length())
		}
	}
	p.plain = io.MultiReader(bytes.NewReader(head.rest), &p.packed)
	switch {
	case head.isShort:
		return errMalformed
	case algorithm == replication.NONE:
		p.left = int64(len(head.rest)) + p.packed.N
		return nil
	case algorithm != replication.ZSTD:
		return fmt.Errorf("the compression %d is unknown: set binlog_transaction_compression=OFF", algorithm)
	case p.left <= 0:
		return errMalformed
	}
	return p.decompress()
}

func (p *payload) decompress() (err error) {
	const windowMax = 128 << 20 // that of the highest level
	if p.decoder == nil {
		p.decoder, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowMax))
	}
	if err == nil {
		err = p.decoder.Reset(p.plain)
	}
	p.plain = p.decoder
	return err
}

// cursor reads the fields of an event. After the end it returns zeros and sets isShort.
type cursor struct {
	rest    []byte
	isShort bool
}

func (c *cursor) bytes(n uint64) []byte {
	if n > uint64(len(c.rest)) {
		*c = cursor{isShort: true}
		return nil
	}
	field := c.rest[:n]
	c.rest = c.rest[n:]
	return field
}

func (c *cursor) number(size uint64) uint64 { return mysql.FixedLengthInt(c.bytes(size)) }

// length reads a length-encoded integer.
func (c *cursor) length() uint64 {
	first := c.number(1)
	switch first {
	case 0xfc:
		return c.number(2)
	case 0xfd:
		return c.number(3)
	case 0xfe:
		return c.number(8)
	}
	return first
}
