package nats

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// gate is a client's connection as the server has it. It has no goroutine: the server's reads and
// writes pass through its session.
type gate struct {
	// Conn carries the NATS protocol: the socket, or TLS or WebSocket on it.
	net.Conn
	door *door
	// id is unique among the door's gates.
	id          uint64
	isWebSocket bool
	// hasSpoken is set once the client has sent something. A probe of the port never does.
	hasSpoken atomic.Bool
	// socket is the TCP connection. tls is nil without encryption.
	socket net.Conn
	tls    *tls.Conn
	// direct is the identity of a client that needs no login; nil for those of a port.
	direct *identity
	// local has the outlet; nil for a client that needs no login, which uses only the server.
	local *localClient
	// open lasts until end is called, after the socket is closed.
	open      context.Context
	end       context.CancelFunc
	closeOnce sync.Once

	// mu guards session and who. It is not held while the socket is used.
	mu      sync.Mutex
	session *rights.Session
	who     identity
	// loginChecked is the index of the last image in which awaitRights has found the login valid.
	loginChecked atomic.Int64
	// reported is set once the log has the reason why the client is disconnected.
	reported atomic.Bool

	// admitted is set after the login. input has passed the session, and the server has taken its
	// first bytes. They belong to Read.
	admitted bool
	input    []byte
	taken    int
	// runAt is where the first line of input begins; -1: its messages are not offered to the bridge.
	// readBytes is how much is read next if the server asks for less. They belong to Read.
	runAt, readBytes int
	// wasThrottled is set once a quota has held input back, which takes longer after a larger read.
	// It belongs to Read.
	wasThrottled bool
	// large is nil if the gate has no room for a payload. It belongs to Read.
	large *largePayload
	// unanswered describes input. It belongs to Read.
	unanswered unansweredInput

	// output has passed the session and waits for the socket. greeting gets the first line instead of
	// Conn, because that comes before the TLS handshake. They belong to Write.
	output   []byte
	greeting io.Writer
	// writeDeadline is the server's, plus the time that the gate has waited. It belongs to Write.
	writeDeadline time.Time
}

const (
	// outputBytes is how much is collected for one write to the socket.
	outputBytes = 64 << 10
	// runBytes is how much any client may have read for a run, and runBytesMax the same on a node
	// with memory to spare. Half of runBytes is the most after a read that has emptied the socket,
	// because an idle client keeps that buffer.
	runBytes    = 128 << 10
	runBytesMax = 512 << 10
	// farewellTimeout limits how long the last bytes for a client may take.
	farewellTimeout = time.Second
)

// Read implements net.Conn. The server parses what it has read before it reads again.
func (g *gate) Read(p []byte) (int, error) {
	if !g.admitted && !g.admit() {
		return 0, io.EOF
	}
	for g.taken == len(g.input) || g.taken == g.runAt {
		if g.taken < len(g.input) {
			g.offerRun()
		} else if err := g.readInput(p); err != nil {
			return 0, err
		}
	}
	end := len(g.input)
	if g.taken < g.runAt {
		end = min(end, g.runAt)
	}
	n := copy(p, g.input[g.taken:end])
	g.taken += n
	return n, nil
}

// offerRun lets the bridge take the messages at the beginning of what the server has not read.
func (g *gate) offerRun() {
	taken := g.door.bridge.offer(g.input[g.taken:])
	g.taken += taken
	g.runAt = -1
	if taken == 0 {
		g.readBytes = 0
	}
}

// readInput replaces the input, all of which is handled. The server shrinks its buffer p while runs
// bypass it, so another one is used then.
func (g *gate) readInput(p []byte) error {
	if g.local != nil {
		g.local.inputParsed()
	}
	bufpool.Put(g.input)
	g.input = nil
	g.taken = 0
	if g.readBytes > len(p) {
		p = bufpool.Get(g.readBytes)[:g.readBytes]
		defer bufpool.Put(p)
	}
	n, err := g.Conn.Read(g.limitRead(p))
	if n == 0 {
		return err
	}
	if !g.hasSpoken.Load() {
		g.hasSpoken.Store(true)
	}
	if err := g.filterInput(p[:n]); err != nil {
		return err
	}
	switch {
	case g.runAt < 0 || g.runAt >= len(g.input):
		g.readBytes = 0
	case n < len(p):
		g.readBytes = min(2*n, runBytes/2)
	case 2*n <= runBytes || g.wasThrottled:
		g.readBytes = min(2*n, runBytes)
	default:
		g.readBytes = min(2*n, g.door.runLimit())
	}
	return nil
}

// admit logs the client in. It returns false if the connection has to end.
func (g *gate) admit() bool {
	who, read, err := g.login()
	if err != nil {
		g.reject(err)
		return false
	}
	g.mu.Lock()
	g.who = who
	g.session.NotifyUnanswered(g.noteUnanswered)
	if r := g.door.metadata.rules(); r != nil {
		g.session.Restrict(r, who.Client, randomText())
	}
	g.mu.Unlock()
	if who.Principal != anonymous && g.direct == nil {
		roster := g.door.security.Audit.Roster()
		context.AfterFunc(g.open, roster.Connected(auditClient(who.Principal, g.RemoteAddr().String())))
	}
	g.admitted = true
	g.hasSpoken.Store(len(read) > 0)
	return g.filterInput(read) == nil
}

// filterInput passes bytes of the client through the session. If a large payload begins in them, it
// waits for room, because the server allocates all of it at once.
func (g *gate) filterInput(read []byte) error {
	if _, err := g.awaitRights(); err != nil {
		return err
	}
	g.lockSession()
	g.runAt = -1
	g.unanswered = unansweredInput{}
	if g.local != nil && g.local.plain {
		g.runAt = g.session.Unfinished()
	}
	g.input = g.session.FromClient(bufpool.Get(len(read)+len(read)/8), read)
	size, number := g.session.Receiving()
	missing := g.session.Unfinished()
	principal, published := g.who.Principal, g.session.TakePublished()
	g.countTraffic()
	g.unlockSession()
	if g.large != nil {
		g.continuePayload(len(read), missing, number)
	}
	g.throttleInput(principal, published) // a new message has begun, so the gate has no room
	if !g.awaitStreams() {
		return net.ErrClosed
	}
	switch readers := &g.door.bridge.readers; {
	case g.large != nil:
	case size > payloadFree:
		return g.admitPayload(size, missing, number)
	case len(read) >= bulkReadBytes:
		readers.awaitRoom(g.open, false)
		readers.unchecked.Add(int64(len(read)))
	}
	return nil
}

// lockSession locks the session and gives it the newest rules.
func (g *gate) lockSession() {
	g.mu.Lock()
	g.session.SetRules(g.door.metadata.rules())
}

// unlockSession unlocks the session and records what has happened in it.
func (g *gate) unlockSession() {
	events, principal := g.session.TakeEvents(), g.who.Principal
	g.mu.Unlock()
	for _, e := range events {
		log, who := g.door.security.Audit, auditClient(principal, g.RemoteAddr().String())
		if e.Decision.Allowed {
			log.Changed(who, e.Request, audit.Change{Action: e.Action, Text: e.Change, Rule: e.Decision.String(), Unconfirmed: true})
		} else {
			log.Denied(who, e.Request, e.Action, e.Decision.String())
		}
	}
}

// Write implements net.Conn. The server writes small messages in pieces of 512 bytes, and resets
// the deadline after the last one. Until then they are collected.
func (g *gate) Write(p []byte) (n int, err error) {
	waited, err := g.awaitRights()
	if err != nil {
		return 0, err
	}
	g.extendWriteDeadline(waited)
	if g.output == nil {
		g.output = bufpool.Get(2 * outputBytes)
	}
	g.lockSession()
	g.output, err = g.session.ToClient(g.output, p)
	g.countTraffic()
	g.unlockSession()
	if err == nil && (!knownServer || len(g.output) >= outputBytes) {
		err = g.flush()
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// SetWriteDeadline implements net.Conn. It first writes what was collected under the old deadline.
func (g *gate) SetWriteDeadline(t time.Time) error {
	if err := g.flush(); err != nil {
		_ = g.Close() // the server does not look at the error
		return err
	}
	g.writeDeadline = t
	return g.socket.SetWriteDeadline(t)
}

// extendWriteDeadline keeps a wait of the gate from counting towards the server's deadline, which
// is for clients that do not read.
func (g *gate) extendWriteDeadline(wait time.Duration) {
	if wait > 0 && !g.writeDeadline.IsZero() {
		g.writeDeadline = g.writeDeadline.Add(wait)
		_ = g.socket.SetWriteDeadline(g.writeDeadline) // a closed socket fails in the next write
	}
}

// errExposed ends a connection for which the server may hold messages that it must not get.
var errExposed = errors.New("messages wait for it, and a stream that it may not read has lost their subjects")

func (g *gate) exposures() int {
	g.lockSession()
	defer g.unlockSession()
	return g.session.Exposures()
}

func (g *gate) flush() (err error) {
	switch {
	case len(g.output) == 0:
	case g.greeting != nil:
		_, err = g.greeting.Write(g.output)
		g.greeting = nil
	default:
		before := g.exposures()
		_, err = g.Conn.Write(g.output)
		g.throttleOutput(len(g.output))
		if err == nil && g.exposures() != before {
			_ = g.Close()
			g.door.log.Info("client disconnected: "+errExposed.Error(), "listener", "NATS", "remote", g.RemoteAddr().String())
			err = errExposed
		}
	}
	bufpool.Put(g.output)
	g.output = nil
	return err
}

// recheck disconnects the client if its login has lapsed, or it has lost the right to a
// subscription. It then connects again, and its application gets an error if it is refused.
func (g *gate) recheck() {
	g.lockSession()
	who, entitled := g.who, g.session.CheckSubscriptions()
	g.unlockSession()
	switch why := who.lapsed(g.door.metadata.image(), time.Now()); {
	case why != "":
		g.disconnect(&who, why)
	case !entitled:
		_ = g.Close()
	case who.Principal != "" && g.door.leaseOverdue() && !g.door.security.Policy.IsSuperUser(who.Principal):
		g.disconnect(&who, access.ErrNoLease.Error())
	}
}

// disconnect closes the connection, and logs the first reason for that.
func (g *gate) disconnect(who *identity, why string) {
	if !g.reported.Swap(true) {
		g.door.log.Info("client disconnected: "+why, "listener", "NATS", "principal", who.Principal, "remote", who.Address)
	}
	_ = g.Close()
}

// Close implements net.Conn. It does not wait, although TLS and WebSocket send a last message.
func (g *gate) Close() error {
	g.closeOnce.Do(func() {
		if g.local != nil {
			g.local.closed.Store(true)
		}
		go func() {
			limit := time.AfterFunc(farewellTimeout, func() { _ = g.socket.Close() })
			_ = g.Conn.Close()
			limit.Stop()
			_ = g.socket.Close()
			g.end()
			g.door.remove(g)
		}()
	})
	return nil
}

// LocalAddr implements net.Conn.
func (g *gate) LocalAddr() net.Addr { return g.socket.LocalAddr() }

// RemoteAddr implements net.Conn.
func (g *gate) RemoteAddr() net.Addr { return g.socket.RemoteAddr() }

// filteredGate is the connection of a client whose session sees all output.
type filteredGate struct{ *gate }

// SetWriteDeadline implements net.Conn.
func (f filteredGate) SetWriteDeadline(t time.Time) error { return f.local.setServerDeadline(t) }

// openGate is the connection of a client of a listener without protection. The server writes to its
// socket directly, many buffers with one system call.
type openGate struct {
	*net.TCPConn
	gate *gate
}

// Read implements net.Conn.
func (o openGate) Read(p []byte) (int, error) { return o.gate.Read(p) }

// SetWriteDeadline implements net.Conn.
func (o openGate) SetWriteDeadline(t time.Time) error { return o.gate.local.setServerDeadline(t) }

// Close implements net.Conn.
func (o openGate) Close() error { return o.gate.Close() }
