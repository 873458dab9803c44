package capture

import (
	"errors"
	"strings"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

var errMalformed = errors.New("the server has sent a malformed message")

// message is a result of [receiver.receive]. It has one of the following types, and is valid until
// the next message.
type message interface{ isMessage() }

type (
	// timeout means that nothing has arrived within the time of [receiver.wait].
	timeout struct{}
	// keepalive may have moved the position.
	keepalive struct{}
	// bookkeeping is a message of pgoutput that concerns only the receiver, such as a BEGIN.
	bookkeeping struct{}
)

// description has the columns of a table's next changes. pgoutput sends it again after any DDL.
type description struct{ *pglogrepl.RelationMessage }

// change is an insert, update, delete or truncate of the current transaction.
type change struct {
	// kind is I, U, D or T.
	kind byte
	lsn  pglogrepl.LSN
	// isDelivered is set if the position is past the change, so the topics have it.
	isDelivered bool

	// table is 0 for a truncate, which has truncated instead.
	table     uint32
	truncated []uint32
	// described is the table of the previous message, or 0 if that was no description.
	described uint32
	// before and after are nil, or have a cell for each column of the table's description.
	before, after []cell

	// oldRow and newRow are the buffers of before and after.
	oldRow, newRow []cell
}

// commit ends the current transaction. The position has moved to its end.
type commit struct {
	end pglogrepl.LSN
	// isDelivered is set if the position was past the transaction already.
	isDelivered bool
}

// logicalMessage comes from pg_logical_emit_message.
type logicalMessage struct {
	isTransactional bool
	// lsn is the place of its end.
	lsn             pglogrepl.LSN
	prefix, content string
}

func (timeout) isMessage()         {}
func (keepalive) isMessage()       {}
func (bookkeeping) isMessage()     {}
func (description) isMessage()     {}
func (*change) isMessage()         {}
func (*commit) isMessage()         {}
func (*logicalMessage) isMessage() {}

// payload is the unread rest of one of pgoutput's messages.
type payload struct {
	rest string
	// isShort is set once a read has passed the end.
	isShort bool
}

func (p *payload) bytes(n int) string {
	if n < 0 || n > len(p.rest) {
		p.isShort = true
		return ""
	}
	bytes := p.rest[:n]
	p.rest = p.rest[n:]
	return bytes
}

// number reads an unsigned number of some bytes.
func (p *payload) number(size int) (n uint64) {
	bytes := p.bytes(size)
	for i := range len(bytes) {
		n = n<<8 | uint64(bytes[i])
	}
	return n
}

func (p *payload) lsn() pglogrepl.LSN { return pglogrepl.LSN(p.number(8)) }

// text reads a string that ends in a NUL.
func (p *payload) text() string {
	text := p.bytes(strings.IndexByte(p.rest, 0))
	p.bytes(1)
	return text
}

// row reads a row into a buffer.
func (p *payload) row(buffer []cell) []cell {
	buffer = buffer[:0]
	for range p.number(2) {
		c := cell{Kind: byte(p.number(1))}
		if c.Kind == core.TextCell {
			c.Text = p.bytes(int(p.number(4)))
		}
		buffer = append(buffer, c)
	}
	return buffer
}

func (p *payload) logicalMessage() *logicalMessage {
	m := &logicalMessage{isTransactional: p.number(1) == 1, lsn: p.lsn(), prefix: p.text()}
	m.content = p.bytes(int(p.number(4)))
	return m
}

// read fills a change whose kind is set. widths has the number of columns of each described table.
// An unchanged long value of the new row comes from the old row, if that has it.
func (c *change) read(p *payload, widths map[uint32]int) error {
	if c.kind == 'T' {
		count := p.number(4)
		for p.bytes(1); count > 0 && !p.isShort; count-- {
			c.truncated = append(c.truncated, uint32(p.number(4)))
		}
		return nil
	}
	c.table = uint32(p.number(4))
	for p.rest != "" && !p.isShort {
		if p.number(1) == 'N' {
			c.newRow = p.row(c.newRow)
			c.after = c.newRow
		} else {
			c.oldRow = p.row(c.oldRow)
			c.before = c.oldRow
		}
	}
	width, isDescribed := widths[c.table]
	if !isDescribed || (c.before != nil && len(c.before) != width) || (c.after != nil && len(c.after) != width) {
		return errMalformed
	}
	for i := range min(len(c.before), len(c.after)) {
		if c.after[i].Kind == core.UnchangedCell && c.before[i].Kind == core.TextCell {
			c.after[i] = c.before[i]
		}
	}
	return nil
}
