package network

import (
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// Conn is one connection. It is the client's handle, and implements kafka.Wire for the connection
// actor at the other end.
//
//	Send ─▶ delay ─▶ admit ─▶ *kafka.Frame ─▶ actor ─▶ Respond ─▶ write ─▶ delay ─▶ Received
type Conn struct {
	net      *Network
	client   string
	handler  Handler
	chance   *rand.Rand
	slow     time.Duration // factor for the delay of responses
	secured  bool          // it uses the listener at which clients must log in
	listener *listener
	address  message.Address
	socket   *socket // nil if the node has no kafka.Memory

	// lastRequestAt and lastResponseAt are when the last frame of each direction arrives. Later
	// frames arrive after it.
	lastRequestAt, lastResponseAt time.Duration
	// lastWriteAt is when the last response is written. Later ones are written after it.
	lastWriteAt time.Duration
	// earlyFrames were sent before the node accepted the connection.
	earlyFrames [][]byte
	// backlog has arrived but not been admitted, because too many requests are unanswered.
	backlog     [][]byte
	inFlight    int // requests without a response
	undelivered int // responses that the client has not received
	// clientClosed: the client has closed the connection or knows that it is closed.
	clientClosed bool
	resetPending bool // a reset is on its way
	nodeClosed   bool // the node's side is closed
}

// errReset is the error that a connection actor gets after a reset.
var errReset = errors.New("connection reset by peer")

// Send sends a request without its length prefix. The connection owns the bytes from then on.
func (c *Conn) Send(frame []byte) {
	if c.clientClosed || c.resetPending {
		return
	}
	if c.chanceOf(c.net.opts.Reset) {
		c.resetPending = true
		c.net.time.After(c.delay(), c.reset)
		return
	}
	if c.listener == nil {
		c.earlyFrames = append(c.earlyFrames, frame)
		return
	}
	c.schedule(&c.lastRequestAt, c.delay(), func() { c.receiveRequest(frame) })
}

// Close closes the connection. The handler is not called any more.
func (c *Conn) Close() {
	if c.clientClosed {
		return
	}
	c.clientClosed = true
	c.schedule(&c.lastRequestAt, c.delay(), func() { c.closeNode(kafka.Closed{}) })
}

// schedule calls arrive after a delay, and after everything scheduled before in the same direction.
func (c *Conn) schedule(last *time.Duration, delay time.Duration, arrive func()) {
	now := c.net.time.Elapsed()
	*last = max(*last, now+delay)
	c.net.time.After(*last-now, arrive)
}

func (c *Conn) delay() time.Duration {
	o := c.net.opts
	return o.DelayMin + time.Duration(c.chance.Int64N(int64(o.DelayMax-o.DelayMin)+1))
}

func (c *Conn) chanceOf(rate float64) bool { return rate > 0 && c.chance.Float64() < rate }

// accept connects to the node, if it listens.
func (c *Conn) accept(node message.NodeID) {
	d := c.net.listeners[node]
	if c.clientClosed {
		return
	}
	if d == nil {
		c.nodeClosed = true
		c.closeClientLater()
		return
	}
	d.lastConn++
	c.address = message.ConnectionAt(node, d.lastConn)
	c.listener = d
	d.conns = append(d.conns, c)
	opts := d.opts
	if c.secured {
		opts = d.secured
	}
	var end kafka.ClientConn = nodeEnd{c}
	if opts.Memory != nil {
		opts = newSocket(c, opts)
		end = c.socket
	}
	d.stage.Spawn(c.address, kafka.NewConnection(end, opts))
	for _, frame := range c.earlyFrames {
		c.schedule(&c.lastRequestAt, 0, func() { c.receiveRequest(frame) })
	}
	c.earlyFrames = nil
}

// receiveRequest does with a frame what the goroutine of a socket does.
func (c *Conn) receiveRequest(frame []byte) {
	switch {
	case c.nodeClosed:
	case len(frame) > c.listener.limits.RequestBytes:
		c.closeNode(kafka.Closed{Err: errors.New("request too large")})
		c.closeClientLater()
	default:
		c.backlog = append(c.backlog, frame)
		c.admit()
	}
}

// admit passes arrived requests to the actor while not too many are unanswered or unread.
func (c *Conn) admit() {
	if c.socket != nil {
		c.socket.admit()
		return
	}
	for len(c.backlog) > 0 && !c.nodeClosed && c.inFlight+c.undelivered < c.listener.limits.ConnectionRequests {
		frame := c.backlog[0]
		c.backlog = c.backlog[1:]
		c.inFlight++
		c.listener.stage.Send(c.address, &kafka.Frame{Bytes: frame, Done: func(reusable bool) { c.release(frame, reusable) }})
	}
}

// overwrite spoils a frame that the broker has released, so that a later use of it shows.
func overwrite(frame []byte, reusable bool) {
	if reusable {
		for i := range frame {
			frame[i] = 0xdb
		}
	}
}

func (c *Conn) release(frame []byte, reusable bool) {
	overwrite(frame, reusable)
	if c.inFlight--; len(c.backlog) > 0 {
		c.net.time.After(0, c.admit)
	}
}

// closeNode ends the connection at the node.
func (c *Conn) closeNode(how kafka.Closed) {
	if c.nodeClosed || c.listener == nil {
		c.nodeClosed = true
		return
	}
	c.nodeClosed = true
	c.listener.conns = slices.DeleteFunc(c.listener.conns, func(o *Conn) bool { return o == c })
	c.listener.stage.Send(c.address, &how)
	if c.socket != nil {
		c.socket.releaseAll()
	}
}

// closeClientLater notifies the client of the end after everything that was sent to it.
func (c *Conn) closeClientLater() {
	c.schedule(&c.lastResponseAt, c.delay(), c.closeClient)
}

func (c *Conn) closeClient() {
	if !c.clientClosed {
		c.clientClosed = true
		c.handler.Closed()
	}
}

// reset drops everything in flight in both directions.
func (c *Conn) reset() {
	c.closeNode(kafka.Closed{Err: errReset})
	c.closeClient()
}

// nodeEnd is the node's end of a connection.
type nodeEnd struct{ *Conn }

// Respond is part of kafka.Wire. As with a socket's goroutine the bytes are read a little later,
// when they are written.
func (w nodeEnd) Respond(a *kafka.Response) {
	c := w.Conn
	c.undelivered++
	c.schedule(&c.lastWriteAt, time.Duration(c.chance.Int64N(int64(50*time.Microsecond))), func() { c.write(a) })
}

func (c *Conn) write(a *kafka.Response) {
	defer a.Finish()
	if c.nodeClosed {
		return
	}
	frame, err := flatten(a)
	if err != nil { // a file cannot be read
		c.closeNode(kafka.Closed{Err: err, ByNode: true, ReadFailed: true})
	}
	if err != nil || c.chanceOf(c.net.opts.Reset) {
		c.reset()
		return
	}
	c.schedule(&c.lastResponseAt, c.delay()*c.slow, func() {
		if c.undelivered--; !c.clientClosed {
			c.net.time.Note(xxhash.Sum64(frame))
			c.handler.Received(frame)
			c.admit()
		}
	})
}

// flatten joins the bytes and file ranges of a response, without the length prefix.
func flatten(a *kafka.Response) ([]byte, error) {
	whole, from := make([]byte, 0, a.Size()), 0
	for i := range a.Slices {
		cut := &a.Slices[i]
		whole = append(whole, a.Bytes[from:cut.At]...)
		from = cut.At
		end := len(whole) + cut.Slice.Bytes
		if n, err := cut.Slice.File.ReadAt(whole[len(whole):end], cut.Slice.Position); n < cut.Slice.Bytes {
			return nil, errors.Join(err, io.ErrUnexpectedEOF)
		}
		whole = whole[:end]
	}
	whole = append(whole, a.Bytes[from:]...)
	if size := int(binary.BigEndian.Uint32(whole)); size != len(whole)-4 {
		panic("network: a response has a wrong length")
	}
	return whole[4:], nil
}

// Close is part of kafka.Wire. It closes the connection after all responses are written.
func (w nodeEnd) Close() {
	c := w.Conn
	c.schedule(&c.lastWriteAt, 60*time.Microsecond, func() {
		if !c.nodeClosed {
			c.closeNode(kafka.Closed{ByNode: true})
			c.closeClientLater()
		}
	})
}

// Local is part of kafka.Wire.
func (w nodeEnd) Local() (host string, port int32) { return "broker", 9092 }

// Remote is part of kafka.Wire.
func (w nodeEnd) Remote() string { return w.client }

// Authenticated is part of kafka.Wire. The model has no limits before that.
func (w nodeEnd) Authenticated() {}
