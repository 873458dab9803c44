package bubble

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/troupe-broker/troupe/actors/message"
)

// Address returns where Kafka clients reach a node. A real connection to it is refused at once: the
// port is the node's id, and nothing listens on such ports.
func Address(node int) string { return net.JoinHostPort(loopback, strconv.Itoa(node)) }

// NATSAddress is Address for NATS clients. The nodes need the setting nats.listener.
func NATSAddress(node int) string { return Address(natsPorts + node) }

const (
	loopback = "127.0.0.1"
	// natsPorts is the distance between the two ports of a node.
	natsPorts = 200
)

// Host is a process with clients. Its connections fail together. Any goroutine of the bubble may
// call its methods, and none of them waits.
type Host struct {
	bubble *Bubble
	name   string
	watch  Watcher

	paused, cutOff, dead atomic.Bool

	// mu guards conns, the connections that the host has not closed.
	mu    sync.Mutex
	conns []*Conn
}

// Action is what a request means for a program's guarantees.
type Action int

// The actions. A commit is one of offsets, the end of a transaction, or an acknowledgement to
// JetStream.
const (
	Other Action = iota
	Produce
	Commit
)

// Watcher is called by the goroutine that writes a request, before it is sent and after. It may
// harm the host.
type Watcher func(a Action, sent bool)

// NewHost returns a host without connections. Its name appears in Traffic. watch may be nil.
func (b *Bubble) NewHost(name string, watch Watcher) *Host {
	if watch == nil {
		watch = func(Action, bool) {}
	}
	return &Host{bubble: b, name: name, watch: watch}
}

// Dial connects a client to a node at its Address or NATSAddress. Like the method of a net.Dialer
// it fits into any client that accepts a dialer. It never waits, because some clients hold a lock
// meanwhile.
func (h *Host) Dial(_ context.Context, _, address string) (net.Conn, error) {
	b := h.bubble
	at, port, err := net.SplitHostPort(address)
	id, wrong := strconv.Atoi(port)
	nats := id > natsPorts && b.opts.Settings["nats.listener"] != ""
	if nats {
		id -= natsPorts
	}
	if err != nil || wrong != nil || at != loopback || id < 1 || id > b.opts.Nodes {
		return nil, fmt.Errorf("there is no simulated node at %s: the nodes are at %s to %s", address, Address(1), Address(b.opts.Nodes))
	}
	c := &Conn{bubble: b, host: h, node: message.NodeID(id), nats: nats, arrived: make(chan struct{}, 1)}
	if nats {
		c.received = natsInfo(c.node)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.dead.Load():
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: c.RemoteAddr(), Err: net.ErrClosed}
	case h.cutOff.Load(), nats && h.paused.Load():
		return nil, c.systemError("dial", "connect", syscall.EHOSTUNREACH)
	case !b.up[id-1].Load(), nats && !b.greets[id-1].Load():
		return nil, c.systemError("dial", "connect", syscall.ECONNREFUSED)
	}
	h.conns = append(h.conns, c)
	b.post(c, c.connect)
	return c, nil
}

// SetPaused stops or continues the process, as far as its connections show: they carry nothing, and
// their deadlines do not pass.
func (h *Host) SetPaused(paused bool) {
	h.paused.Store(paused)
	h.release()
}

// SetCutOff separates the host from all nodes, or joins it again. Meanwhile a dial fails, and the
// open connections carry nothing.
func (h *Host) SetCutOff(cutOff bool) {
	h.cutOff.Store(cutOff)
	h.release()
}

// held reports whether the connections keep back their bytes in both directions.
func (h *Host) held() bool { return h.paused.Load() || h.cutOff.Load() }

// release lets the connections carry what they have kept back, unless the host is still held.
func (h *Host) release() {
	for _, c := range h.open() {
		c.mu.Lock()
		c.flush()
		c.mu.Unlock()
		c.signal()
	}
}

// Kill closes all connections and refuses new ones. Requests that are on their way still arrive;
// those that were kept back do not.
func (h *Host) Kill() {
	h.dead.Store(true)
	for _, c := range h.open() {
		_ = c.Close() // the client may have been faster
	}
}

// Revive lets a host that was killed connect again.
func (h *Host) Revive() {
	h.paused.Store(false)
	h.cutOff.Store(false)
	h.dead.Store(false)
}

func (h *Host) open() []*Conn {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.conns)
}

func (h *Host) forget(c *Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.conns = slices.DeleteFunc(h.conns, func(o *Conn) bool { return o == c })
}
