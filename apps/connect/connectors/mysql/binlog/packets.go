package binlog

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// timedConn gives each read a deadline.
type timedConn struct {
	net.Conn
	timeout time.Duration
}

func (c *timedConn) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// packets reads the server's messages as streams, since one can have a gigabyte.
type packets struct {
	conn   *timedConn
	in     *bufio.Reader
	detach func() bool
	// left counts the unread bytes of the packet. hasMore is set if its message goes on in the next.
	left    int
	hasMore bool
	header  [4]byte
	// silence is the time that has been waited since the last message.
	silence, silenceMax time.Duration
}

func newPackets(ctx context.Context, conn net.Conn, silenceMax time.Duration) *packets {
	timed := &timedConn{conn, silenceMax}
	return &packets{conn: timed, in: bufio.NewReaderSize(timed, 128<<10), silenceMax: silenceMax,
		detach: context.AfterFunc(ctx, func() { conn.Close() })}
}

func (p *packets) close() {
	p.detach()
	p.conn.Close()
}

// await reports whether a message begins within some time.
func (p *packets) await(wait time.Duration) (bool, error) {
	p.conn.timeout = wait
	_, err := p.in.Peek(1)
	p.conn.timeout = p.silenceMax
	if err == nil {
		return true, nil
	}
	p.silence += wait
	if errors.Is(err, os.ErrDeadlineExceeded) && p.silence < p.silenceMax {
		return false, nil
	}
	return false, p.explain(err)
}

// explain never returns io.EOF, which stands for the end of the log.
func (p *packets) explain(err error) error {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("the server has sent nothing for %v", p.silenceMax)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the server has closed the connection")
	}
	return err
}

func (p *packets) readHeader() error {
	if _, err := io.ReadFull(p.in, p.header[:]); err != nil {
		return p.explain(err)
	}
	p.left = int(binary.LittleEndian.Uint32(p.header[:]) & 0xffffff)
	p.hasMore = p.left == mysql.MaxPayloadLen
	return nil
}

// beginMessage reads up to the event in the next message. It returns io.EOF at the end of the log.
func (p *packets) beginMessage() error {
	if p.left > 0 {
		return errMalformed
	}
	p.silence = 0
	p.hasMore = true
	_, err := p.Read(p.header[:1])
	switch {
	case err != nil, p.header[0] == mysql.OK_HEADER:
		return err
	case p.header[0] == mysql.EOF_HEADER:
		return io.EOF
	case p.header[0] != mysql.ERR_HEADER:
		return errMalformed
	}
	body := make([]byte, min(p.left, 4096))
	if _, err := io.ReadFull(p, body); err != nil {
		return err
	}
	return serverError(body)
}

// Read returns bytes of the current message.
func (p *packets) Read(into []byte) (int, error) {
	for p.left == 0 {
		if !p.hasMore {
			return 0, errMalformed
		}
		if err := p.readHeader(); err != nil {
			return 0, err
		}
	}
	n, err := p.in.Read(into[:min(len(into), p.left)])
	p.left -= n
	switch {
	case err != nil:
		return n, p.explain(err)
	case p.left == 0 && p.hasMore: // the next packet can be empty
		return n, p.readHeader()
	}
	return n, nil
}

func serverError(body []byte) error {
	const headerBytes, sameIDInMariaDB, fileNotFound = 8, 4052, 29
	if len(body) < headerBytes {
		return errMalformed
	}
	code, message := binary.LittleEndian.Uint16(body), string(body[headerBytes:])
	switch {
	case code == sameIDInMariaDB, strings.Contains(message, "same server_uuid/server_id"):
		return ErrSameID
	case strings.Contains(message, "transaction when @@GLOBAL.GTID_MODE = ON"):
		return gtidModeError("ON")
	case strings.Contains(message, "transaction when @@GLOBAL.GTID_MODE = OFF"):
		return gtidModeError("OFF")
	case code == mysql.ER_MASTER_FATAL_ERROR_READING_BINLOG && provesGap(message):
		return &Refusal{message}
	case code == mysql.ER_MASTER_FATAL_ERROR_READING_BINLOG, code == fileNotFound:
		return fmt.Errorf("%w: %s", ErrUnreadable, message)
	}
	return mysql.NewError(code, message)
}

// provesGap reports whether a message of error 1236 means missing or damaged events. The servers
// use that code for failed opens, reads and allocations too, so only the text can decide.
func provesGap(message string) bool {
	cause, _, _ := strings.Cut(strings.ToLower(message), "; the first event")
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(cause, part) })
	}
	return !has("memory", "i/o error", "error reading", "failed to read", "open") &&
		has("purged", "could not find", "position", "gtid", "bogus", "corrupt", "truncated", "crc", "invalid",
			"magic", "max_allowed_packet", "too big")
}

// gtidModeError is no [Refusal], since the log is complete and nothing has to be lost.
func gtidModeError(mode string) error {
	return fmt.Errorf("the server withholds transactions from before gtid_mode was turned %s: "+
		"run SET GLOBAL gtid_mode = %[1]s_PERMISSIVE until the connector has caught up, or reset its offsets", mode)
}
