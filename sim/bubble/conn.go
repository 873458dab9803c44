package bubble

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/network"
)

// Address returns where clients reach a node. A real connection to it is refused at once: the port
// is the node's id, and nothing listens on such ports.
func Address(node int) string { return net.JoinHostPort(host, strconv.Itoa(node)) }

const host = "127.0.0.1"

// Dial connects a client to a node at its Address. Like the method of a net.Dialer it fits into any
// client that accepts a dialer. It never waits, because some clients hold a lock meanwhile.
func (b *Bubble) Dial(_ context.Context, _, address string) (net.Conn, error) {
	at, port, err := net.SplitHostPort(address)
	id, wrong := strconv.Atoi(port)
	if err != nil || wrong != nil || at != host || id < 1 || id > b.opts.Nodes {
		return nil, fmt.Errorf("there is no simulated node at %s: the nodes are at %s to %s", address, Address(1), Address(b.opts.Nodes))
	}
	if !b.up[id-1].Load() {
		return nil, systemError("dial", "connect", message.NodeID(id), syscall.ECONNREFUSED)
	}
	c := &Conn{bubble: b, node: message.NodeID(id), arrived: make(chan struct{}, 1)}
	b.post(c, func() {
		b.connections++
		c.number = b.connections
		c.incarnation = b.world.Nodes()[id-1].Incarnation
		b.open = append(b.open, c)
		c.inner = b.world.Dial("client "+strconv.Itoa(c.number), c.node, c)
	})
	return c, nil
}

// Conn is the client's end of a connection to a simulated node. It implements net.Conn and, for the
// world, network.Handler.
type Conn struct {
	bubble *Bubble
	node   message.NodeID

	// Bubble.driving guards these fields. number and inner are set when the world connects.
	number int
	inner  *network.Conn
	// incarnation is that of the node when the client connected.
	incarnation uint64
	// unanswered counts the requests without a response.
	unanswered int

	// arrived has a value when a reader should look again.
	arrived chan struct{}

	// mu guards the fields below.
	mu       sync.Mutex
	received []byte
	// unsent is the beginning of a frame that is not complete.
	unsent []byte
	// lost is the error of reads after the last response; nil while the node is connected.
	lost error
	// closed is set when the client has closed the connection.
	closed   bool
	deadline time.Time
}

// order returns the place of a connection's requests among those that are handed over together. New
// connections are the last, by their nodes.
func (c *Conn) order() int {
	switch {
	case c == nil:
		return 0
	case c.number == 0:
		return math.MaxInt32 + int(c.node)
	}
	return c.number
}

// Received implements network.Handler.
func (c *Conn) Received(frame []byte) {
	c.unanswered--
	c.bubble.observe(Traffic{Node: c.node, Connection: c.number, Response: frame})
	c.bubble.arrivals = append(c.bubble.arrivals, arrival{c, func() {
		c.mu.Lock()
		c.received = binary.BigEndian.AppendUint32(c.received, uint32(len(frame)))
		c.received = append(c.received, frame...)
		c.mu.Unlock()
		c.signal()
	}})
}

// Closed implements network.Handler.
func (c *Conn) Closed() {
	c.forget()
	c.bubble.observe(Traffic{Node: c.node, Connection: c.number, Lost: true})
	err := io.EOF
	if c.unanswered > 0 {
		err = systemError("read", "read", c.node, syscall.ECONNRESET)
	}
	c.unanswered = 0
	c.bubble.arrivals = append(c.bubble.arrivals, arrival{c, func() {
		c.mu.Lock()
		c.lost = err
		c.mu.Unlock()
		c.signal()
	}})
}

// systemError returns an error as package net does, because clients decide by it whether to try
// again.
func systemError(op, call string, node message.NodeID, err syscall.Errno) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: tcpAddr(node), Err: os.NewSyscallError(call, err)}
}

func tcpAddr(node message.NodeID) net.Addr {
	return &net.TCPAddr{IP: net.ParseIP(host), Port: int(node)}
}

// forget removes the connection from those that are open.
func (c *Conn) forget() {
	c.bubble.open = slices.DeleteFunc(c.bubble.open, func(o *Conn) bool { return o == c })
}

func (b *Bubble) observe(t Traffic) {
	if b.opts.Observe != nil {
		b.opts.Observe(t)
	}
}

func (c *Conn) signal() {
	select {
	case c.arrived <- struct{}{}:
	default:
	}
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	for {
		n, wait, err := c.take(p)
		if n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
		if wait == 0 {
			<-c.arrived
			continue
		}
		late := time.NewTimer(wait)
		select {
		case <-c.arrived:
		case <-late.C:
		}
		late.Stop()
	}
}

// take returns what has arrived. If there is nothing, wait is the time until the deadline; 0 if
// there is none.
func (c *Conn) take(p []byte) (n int, wait time.Duration, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return 0, 0, net.ErrClosed
	case !c.deadline.IsZero() && time.Until(c.deadline) <= 0:
		return 0, 0, os.ErrDeadlineExceeded
	case len(c.received) > 0:
		n = copy(p, c.received)
		c.received = c.received[n:]
		return n, 0, nil
	case c.lost != nil:
		return 0, 0, c.lost
	case !c.deadline.IsZero():
		return 0, time.Until(c.deadline), nil
	}
	return 0, 0, nil
}

// Write implements net.Conn. It never blocks.
func (c *Conn) Write(p []byte) (int, error) {
	locked, err := c.write(p)
	if err != nil {
		return 0, err
	}
	if locked {
		c.bubble.exchange(c)
	}
	return len(p), nil
}

// underLock has the requests that some clients send while they hold a lock.
var underLock = []kmsg.Key{kmsg.ApiVersions, kmsg.InitProducerID, kmsg.FindCoordinator, kmsg.SASLHandshake, kmsg.SASLAuthenticate}

// write hands complete requests over to the world. It reports whether one of them is in underLock.
func (c *Conn) write(p []byte) (locked bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return false, net.ErrClosed
	case c.lost != nil:
		return false, systemError("write", "write", c.node, syscall.EPIPE)
	}
	c.unsent = append(c.unsent, p...)
	for len(c.unsent) >= 4 {
		end := 4 + int(binary.BigEndian.Uint32(c.unsent))
		if len(c.unsent) < end {
			break
		}
		frame := append([]byte(nil), c.unsent[4:end]...)
		c.unsent = c.unsent[end:]
		locked = locked || len(frame) >= 2 && slices.Contains(underLock, kmsg.Key(binary.BigEndian.Uint16(frame)))
		c.bubble.post(c, func() {
			c.unanswered++
			c.bubble.observe(Traffic{Node: c.node, Connection: c.number, Request: frame})
			c.inner.Send(frame)
		})
	}
	return locked, nil
}

// Close implements net.Conn.
func (c *Conn) Close() error {
	c.mu.Lock()
	closed := c.closed
	c.closed = true
	c.mu.Unlock()
	if closed {
		return net.ErrClosed
	}
	c.bubble.post(c, func() {
		c.forget()
		c.bubble.observe(Traffic{Node: c.node, Connection: c.number, Closed: true})
		c.inner.Close()
	})
	c.signal()
	return nil
}

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return tcpAddr(0) }

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return tcpAddr(c.node) }

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	c.deadline = t
	c.mu.Unlock()
	c.signal()
	return nil
}

// SetWriteDeadline implements net.Conn. Writes need none.
func (c *Conn) SetWriteDeadline(time.Time) error { return nil }
