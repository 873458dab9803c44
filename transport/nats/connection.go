package nats

import (
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
)

// connection is the server's end of its connection to the bridge. It has no other end and no
// goroutine: the server's reads take what the bridge has queued, and its writes reach the actors.
type connection struct {
	bridge *bridge
	// account is set before the server gets the connection.
	account *server.Account
	// bypasses is set once messages may bypass the server, which has reported all subscriptions.
	bypasses atomic.Bool

	// out waits for the server, and wake is signalled when it grows or the connection closes. The
	// bridge's mutex guards both.
	out  outbox
	wake sync.Cond
	// pings has the run of each PING without a PONG, or nil for it. The same mutex guards it.
	pings []*run
	// closed is closed by Close.
	closed chan struct{}
	// replies gets nil for the server's PONG, or the error that it reports instead.
	replies chan error

	// encoder and yields belong to Read. yields is set if the server is to parse what was taken last
	// before more is taken.
	encoder encoder
	yields  bool
	// announcements are lines about leaders that the server has yet to parse. They belong to Read.
	announcements []string

	// The other fields belong to Write. batches has the messages that are not passed on yet, for the
	// actors in order.
	decoder       decoder
	batches       map[message.Address]*message.ReceivedNATS
	order, owners []message.Address
	targets       map[string]runTarget // memory for takeRun
	// unpaced is about the memory of the messages since the last call of pace, and paced is closed
	// when the actor of that call has handled its messages.
	unpaced int
	paced   chan struct{}
}

func newConnection(b *bridge) *connection {
	c := &connection{bridge: b, closed: make(chan struct{}), replies: make(chan error, 1),
		batches: map[message.Address]*message.ReceivedNATS{}, targets: map[string]runTarget{}}
	c.wake.L = &b.mu
	c.decoder = decoder{onLine: c.handleLine, onMessage: c.collect}
	return c
}

// queueLine queues a line after all messages. The caller holds the bridge's mutex.
func (c *connection) queueLine(line string) {
	c.out.ordered = append(c.out.ordered, outgoing{line: line + "\r\n"})
	c.wake.Signal()
}

// ping waits until the server has handled everything that is queued.
func (c *connection) ping(timeout time.Duration) error {
	select {
	case <-c.replies: // an earlier error
	default:
	}
	c.bridge.mu.Lock()
	c.queueLine("PING")
	c.bridge.mu.Unlock()
	select {
	case err := <-c.replies:
		return err
	case <-c.closed:
		return net.ErrClosed
	case <-time.After(timeout):
		return errors.New("the embedded server does not answer")
	}
}

// Read implements net.Conn. It waits only if it has nothing to return. The server parses what it
// has read before it reads again.
func (c *connection) Read(b []byte) (int, error) {
	n := c.encoder.fill(b)
	for n < len(b) && (n == 0 || !c.yields) {
		if n == 0 {
			c.bridge.outlets.outputParsed()
			c.announcementsParsed()
			c.awaitReaders()
		}
		if !c.refill(n == 0) {
			break
		}
		if total := c.divert(c.encoder.taken); total.Messages > 0 {
			c.yields = true
			c.bridge.readers.sent(int(total.Bytes + total.Messages*lineBytes))
		}
		n += c.encoder.fill(b[n:])
	}
	if n == 0 && len(b) > 0 {
		return 0, io.EOF
	}
	c.bridge.readers.sent(n)
	return n, nil
}

// refill gives the encoder more to write. It returns false if there is nothing.
func (c *connection) refill(wait bool) bool {
	c.bridge.mu.Lock()
	defer c.bridge.mu.Unlock()
	if c.out.empty() {
		c.encoder.refill(&c.out) // it holds no message while it waits
	}
	for wait && c.out.empty() && !c.isClosed() {
		c.wake.Wait()
	}
	if c.out.empty() || c.isClosed() {
		return false
	}
	c.out.isPaused = c.bridge.readers.holdsDeliveries()
	c.encoder.refill(&c.out)
	c.yields = c.out.isPaused
	for i := range c.encoder.taken {
		o := &c.encoder.taken[i]
		c.yields = c.yields || o.line != ""
		if o.line == pingLine {
			c.pings = append(c.pings, o.run)
		} else if o.line != "" && isAnnouncement(o.line) {
			c.announcements = append(c.announcements, o.line)
		}
	}
	return true
}

// Write implements net.Conn. Messages are collected until a write ends with a whole one, since the
// server has more to write before that.
func (c *connection) Write(p []byte) (int, error) {
	if c.isClosed() {
		return 0, net.ErrClosed
	}
	if err := c.decoder.write(p); err != nil {
		return 0, err
	}
	if c.decoder.between() {
		c.passOn()
	}
	return len(p), nil
}

func (c *connection) handleLine(verb, args []byte) {
	switch string(verb) {
	case "PING":
		c.bridge.mu.Lock()
		c.out.answers = append(c.out.answers, outgoing{line: "PONG\r\n"})
		c.wake.Signal()
		c.bridge.mu.Unlock()
	case "PONG":
		if r := c.answeredRun(); r != nil {
			c.takeRun(r)
		} else {
			c.reply(nil)
		}
	case "LS+", "LS-":
		c.bridge.noteSubscription(verb[2] == '+', splitFields(nil, args))
	case "-ERR":
		c.bridge.log.Warn("the listener for NATS clients reports an error", "err", string(args))
		c.reply(errors.New(string(args)))
	}
}

// answeredRun returns the run that has waited for a PONG; nil if none has.
func (c *connection) answeredRun() (r *run) {
	c.bridge.mu.Lock()
	defer c.bridge.mu.Unlock()
	if len(c.pings) > 0 {
		r = c.pings[0]
		c.pings[0] = nil
		c.pings = c.pings[1:]
	}
	return r
}

func (c *connection) reply(err error) {
	select {
	case c.replies <- err:
	default:
	}
}

// collect adds a message to the batches of the actors that are subscribed to it.
func (c *connection) collect(m message.NATSMessage) {
	c.owners = c.bridge.owners(c.owners[:0], m.Subject)
	for _, owner := range c.owners {
		batch := c.batchOf(owner)
		batch.Messages = append(batch.Messages, m)
	}
	c.unpaced += receivedSize(&m)
	if len(c.owners) > 0 {
		c.paceIfDue(c.owners[0])
	}
}

// batchOf returns the batch that an actor gets next.
func (c *connection) batchOf(owner message.Address) *message.ReceivedNATS {
	batch := c.batches[owner]
	if batch == nil {
		batch = &message.ReceivedNATS{}
		c.batches[owner] = batch
		c.order = append(c.order, owner)
	}
	return batch
}

// receivedSize is about the memory of a message.
func receivedSize(m *message.NATSMessage) int {
	return receivedBytes + len(m.Subject) + len(m.Reply) + len(m.Header) + len(m.Data)
}

// paceIfDue calls pace if enough has arrived. owner has got the last message.
func (c *connection) paceIfDue(owner message.Address) {
	if c.unpaced >= paceBytes {
		c.passOn()
		c.pace(owner)
	}
}

const (
	// receivedBytes is about the memory of an empty message.
	receivedBytes = 256
	paceBytes     = 8 << 20
	// paceTimeout limits how long one actor delays the messages for all others.
	paceTimeout = time.Second
)

// pace keeps mailboxes short. It is called for one message in each paceBytes, so mostly for the
// actors that get most. While it waits, the server slows down the clients that publish.
func (c *connection) pace(owner message.Address) {
	if c.paced != nil {
		select {
		case <-c.paced:
		case <-c.closed:
		}
	}
	paced := make(chan struct{})
	c.paced = paced
	c.unpaced = 0
	c.bridge.stage.Ask(owner, &message.AwaitReceived{}, paceTimeout, func(any) { close(paced) })
}

// passOn sends the batches to their actors.
func (c *connection) passOn() {
	for i, owner := range c.order {
		send, batch := c.bridge.stage.Send, c.batches[owner]
		// After the last batch, nothing else is to be done.
		if i == len(c.order)-1 && !slices.ContainsFunc(batch.Messages, mayTakeLong) {
			send = c.bridge.stage.Deliver
		}
		mustAsk := c.bridge.countInflow(owner, batch)
		send(owner, batch)
		if mustAsk {
			c.bridge.askForRoom(owner)
		}
		delete(c.batches, owner)
	}
	c.order = c.order[:0]
}

// mayTakeLong reports whether a message is a request that can search a whole stream. It must not
// be handled on the goroutine that carries the messages of all clients.
func mayTakeLong(m message.NATSMessage) bool {
	request, ok := strings.CutPrefix(m.Subject, "$JS.API.")
	if !ok || strings.HasPrefix(request, "CONSUMER.MSG.NEXT.") {
		return false
	}
	return !strings.HasPrefix(request, "DIRECT.GET.") || len(m.Data) > 0 || strings.ContainsAny(request, "*>")
}

// Close implements net.Conn. Queued messages are lost.
func (c *connection) Close() error {
	c.bridge.mu.Lock()
	defer c.bridge.mu.Unlock()
	if !c.isClosed() {
		close(c.closed)
	}
	c.wake.Signal()
	return nil
}

func (c *connection) isClosed() bool {
	select {
	case <-c.closed:
		return true
	default:
		return false
	}
}

// inProcess is the address of both ends of the connection.
type inProcess struct{}

func (inProcess) Network() string { return "memory" }
func (inProcess) String() string  { return "bridge" }

// LocalAddr implements net.Conn.
func (*connection) LocalAddr() net.Addr { return inProcess{} }

// RemoteAddr implements net.Conn.
func (*connection) RemoteAddr() net.Addr { return inProcess{} }

// SetDeadline implements net.Conn. A write waits only for a limited time, and the server sets no
// deadline for reads from a leaf node that it has accepted.
func (*connection) SetDeadline(time.Time) error { return nil }

// SetReadDeadline implements net.Conn.
func (*connection) SetReadDeadline(time.Time) error { return nil }

// SetWriteDeadline implements net.Conn.
func (*connection) SetWriteDeadline(time.Time) error { return nil }
