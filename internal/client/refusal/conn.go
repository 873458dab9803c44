package refusal

import (
	"bytes"
	"encoding/binary"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// observedConn passes the responses to Produce and Metadata to a log, and copies no others.
// franz-go writes each request in one call.
type observedConn struct {
	net.Conn
	log *Log

	mu      sync.Mutex
	awaited map[uint32]request // by correlation id
	// missing is the number of bytes that the present response still has after its head.
	missing int
	// partial has the head of that response, and its body if it is awaited.
	partial []byte
}

type request struct {
	key     kmsg.Key
	version int16
}

const (
	// headSize is that of a response's size and correlation id.
	headSize = 8
	// keptMax is the largest buffer that is kept for the next response.
	keptMax = 64 << 10
)

func (c *observedConn) Write(b []byte) (int, error) {
	if len(b) >= 12 { // size, key, version, correlation id
		q := request{kmsg.Key(binary.BigEndian.Uint16(b[4:])), int16(binary.BigEndian.Uint16(b[6:]))}
		if q.key == kmsg.Produce || q.key == kmsg.Metadata {
			c.mu.Lock()
			c.awaited[binary.BigEndian.Uint32(b[8:])] = q
			c.mu.Unlock()
		}
	}
	return c.Conn.Write(b)
}

func (c *observedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.mu.Lock()
	defer c.mu.Unlock()
	for rest := b[:n]; len(rest) > 0; {
		rest = c.take(rest)
	}
	return n, err
}

// take consumes bytes of the present response, and returns the others.
func (c *observedConn) take(b []byte) []byte {
	if len(c.partial) < headSize {
		n := min(headSize-len(c.partial), len(b))
		c.partial = append(c.partial, b[:n]...)
		b = b[n:]
		if len(c.partial) < headSize {
			return b
		}
		c.missing = max(int(int32(binary.BigEndian.Uint32(c.partial)))-4, 0)
	}
	id := binary.BigEndian.Uint32(c.partial[4:])
	q, awaited := c.awaited[id]
	n := min(c.missing, len(b))
	if awaited {
		c.partial = append(c.partial, b[:n]...)
	}
	c.missing -= n
	if c.missing > 0 {
		return nil
	}
	if awaited {
		delete(c.awaited, id)
		c.observe(q, c.partial[headSize:])
	}
	c.partial = c.partial[:0]
	if cap(c.partial) > keptMax {
		c.partial = nil
	}
	return b[n:]
}

func (c *observedConn) observe(q request, body []byte) {
	// Most responses need no parsing.
	mayHave := func(e *kerr.Error) bool { return bytes.Contains(body, []byte{0, byte(e.Code)}) }
	if len(body) == 0 || (q.key == kmsg.Produce && !mayHave(kerr.InvalidRecord) && !mayHave(kerr.PolicyViolation)) {
		return
	}
	response := q.key.Response()
	response.SetVersion(q.version)
	if response.IsFlexible() {
		body = body[1:] // the header has no tagged fields
	}
	if response.ReadFrom(body) != nil {
		return
	}
	switch response := response.(type) {
	case *kmsg.ProduceResponse:
		c.log.Add(response)
	case *kmsg.MetadataResponse:
		c.log.addIDs(response)
	}
}
