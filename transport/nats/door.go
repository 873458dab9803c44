package nats

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/websocket"

	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// door is the net.Listener from which the server takes its clients. It owns their ports, and gives
// the server a gate for each connection.
type door struct {
	security Security
	metadata *metadata
	bridge   *bridge
	log      *slog.Logger
	// plain is the port for NATS over TCP. webSocket is nil if there is none for WebSocket.
	plain, webSocket *socketListener
	http             *http.Server
	accepted         chan net.Conn
	closed           chan struct{}
	closeOnce        sync.Once
	// running counts the goroutines that serve has started.
	running sync.WaitGroup
	// leaseless is the time.Duration for which the running node has lacked its lease.
	leaseless atomic.Int64
	// lastID is that of the newest gate.
	lastID atomic.Uint64
	// sentAway counts the clients that were disconnected so that they try other nodes.
	sentAway atomic.Uint64

	mu sync.Mutex
	// gates are the open connections.
	gates map[*gate]struct{}
}

const (
	// recheckInterval is how often the subscriptions and users of connected clients are checked.
	recheckInterval = 250 * time.Millisecond
	// acceptPause follows a failure to accept, which is mostly a lack of descriptors.
	acceptPause = 50 * time.Millisecond
)

// newDoor opens the ports. Clients wait until serve is called.
func newDoor(o *Options, m *metadata, budget Descriptors, b *bridge) (*door, error) {
	d := &door{security: o.Security, metadata: m, bridge: b, log: o.Log, accepted: make(chan net.Conn),
		closed: make(chan struct{}), gates: map[*gate]struct{}{}}
	plain, err := listen("nats.listener", o.Listen)
	if err != nil {
		return nil, err
	}
	// Without the information that TLS is required, a client would send its password in plain text.
	refusal := "INFO {" + o.Security.info() + "\"headers\":true}\r\n-ERR 'maximum connections exceeded'\r\n"
	d.plain = &socketListener{Listener: plain, budget: budget, refusal: refusal, log: o.Log}
	if o.WebSocket.Listen == "" {
		return d, nil
	}
	webSocket, err := listen("nats.websocket.listener", o.WebSocket.Listen)
	if err != nil {
		_ = plain.Close()
		return nil, err
	}
	d.webSocket = &socketListener{Listener: webSocket, budget: budget, log: o.Log}
	if o.Security.TLS == nil {
		d.webSocket.refusal = "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\n\r\nmaximum connections exceeded\n"
	}
	d.http = d.newWebSocketServer(o.WebSocket)
	return d, nil
}

// serve lets clients in.
func (d *door) serve() {
	d.running.Go(d.acceptPlain)
	if d.webSocket != nil {
		d.running.Go(d.acceptWebSockets)
	}
	if d.security.Policy != nil || d.security.Login != nil || d.security.Principal != nil {
		d.running.Go(d.recheckClients)
	}
}

func (d *door) acceptPlain() {
	for {
		conn, err := d.plain.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			d.log.Warn("connection not accepted", "listener", "NATS", "err", err)
			time.Sleep(acceptPause)
			continue
		}
		g := d.newGate(conn, conn)
		if d.security.TLS != nil {
			g.tls = tls.Server(conn, d.security.TLS)
			g.Conn = g.tls
			g.greeting = conn
		}
		if d.security.passesOutput() && !d.isStale() {
			tcp := conn.(*socket).TCPConn
			d.bridge.attach(g, tcp)
			d.pass(g, openGate{tcp, g})
		} else {
			d.passFiltered(g)
		}
	}
}

func (d *door) newGate(conn, socket net.Conn) *gate {
	_, isWebSocket := conn.(*websocket.Conn)
	g := &gate{Conn: conn, door: d, id: d.lastID.Add(1), isWebSocket: isWebSocket, socket: socket,
		session: rights.NewSession(d.greetingMembers(isWebSocket))}
	g.open, g.end = context.WithCancel(context.Background())
	return g
}

// pass gives the server the connection of a gate, or closes it if the door is closed.
func (d *door) pass(g *gate, conn net.Conn) {
	d.mu.Lock()
	d.gates[g] = struct{}{}
	d.mu.Unlock()
	select {
	case d.accepted <- conn:
	case <-d.closed:
		_ = g.Close()
	}
}

// passFiltered is pass for a gate whose session sees all output.
func (d *door) passFiltered(g *gate) {
	d.bridge.attach(g, g)
	d.pass(g, filteredGate{g})
}

// remove forgets a gate that is closed.
func (d *door) remove(g *gate) {
	if g.local != nil {
		g.local.remove()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.gates, g)
}

func (d *door) allGates() []*gate {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.gates))
}

// recheckClients applies changed metadata to clients that are connected, until the door closes.
func (d *door) recheckClients() {
	for {
		select {
		case <-d.closed:
			return
		case <-time.After(recheckInterval):
		}
		d.countLeaseless()
		for _, g := range d.allGates() {
			g.recheck()
		}
	}
}

// Accept implements net.Listener.
func (d *door) Accept() (net.Conn, error) {
	select {
	case conn := <-d.accepted:
		return conn, nil
	case <-d.closed:
		return nil, net.ErrClosed
	}
}

// Addr implements net.Listener.
func (d *door) Addr() net.Addr { return d.plain.Addr() }

// Close implements net.Listener. Connections stay open.
func (d *door) Close() (err error) {
	d.closeOnce.Do(func() {
		close(d.closed)
		err = d.plain.Close()
		if d.webSocket != nil {
			_ = d.http.Close()
			_ = d.webSocket.Close() // it is closed already if it was served
		}
	})
	return err
}

// shutdown closes the ports and all connections, and returns when they have ended.
func (d *door) shutdown() {
	_ = d.Close()
	d.running.Wait()
	gates := d.allGates()
	for _, g := range gates {
		_ = g.Close()
	}
	for _, g := range gates {
		<-g.open.Done()
	}
}
