// Package network models what lies between Kafka clients and a node, and between nodes. A client's
// connection is an ordered stream of frames in each direction with random delays. Connections are
// reset with all frames in flight, some clients read slowly, and a node without power closes no
// connection.
//
// For clients it replaces only the sockets: the real connection actors get the real frames.
package network

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// Handler is the client's side of a connection. Its methods run on the goroutine that steps the
// world.
type Handler interface {
	// Received takes a response without its length prefix. The handler owns the bytes.
	Received(frame []byte)
	// Closed is called when the other side has ended the connection. Nothing follows.
	Closed()
}

// Options control the network. A zero field means its default.
type Options struct {
	// DelayMin and DelayMax bound how long a frame takes (50 us to 500 us).
	DelayMin, DelayMax time.Duration
	// Reset is the probability that a frame meets a reset of its connection. The frame and
	// everything after it is lost.
	Reset float64
	// SlowReader is the probability that a client reads a hundred times more slowly.
	SlowReader float64
	// Lines has the speed of clients by their names. It applies at nodes with a kafka.Memory.
	Lines map[string]Line
}

func (o Options) withDefaults() Options {
	if o.DelayMin <= 0 {
		o.DelayMin = 50 * time.Microsecond
	}
	if o.DelayMax < o.DelayMin {
		o.DelayMax = o.DelayMin + 450*time.Microsecond
	}
	return o
}

// Network connects clients with nodes.
type Network struct {
	time      *stage.Scheduler
	seed      uint64
	opts      Options
	listeners map[message.NodeID]*listener
	// orphans are connections whose node has gone without closing them.
	orphans []*Conn
}

// listener accepts the connections of a node's clients.
type listener struct {
	node     message.NodeID
	stage    stage.Stage
	opts     kafka.Options
	secured  kafka.Options // of the listener at which clients must log in
	limits   kafka.Limits
	lastConn uint64
	conns    []*Conn
}

// New returns a network. seed seeds its random streams.
func New(time *stage.Scheduler, seed uint64, o Options) *Network {
	return &Network{time: time, seed: seed, opts: o.withDefaults(), listeners: map[message.NodeID]*listener{}}
}

// Open makes the node of a stage accept connections. At a second listener clients must log in as
// login asks for.
func (n *Network) Open(s stage.Stage, o kafka.Options, login *auth.Settings, l kafka.Limits) {
	secured := o
	secured.SASL = login
	n.listeners[s.Node()] = &listener{node: s.Node(), stage: s, opts: o, secured: secured, limits: withDefaults(l)}
}

// Close closes a node's listener and its connections. Clients notice, unless silent is set: a
// machine without power sends nothing.
func (n *Network) Close(node message.NodeID, silent bool) {
	d := n.listeners[node]
	if d == nil {
		return
	}
	delete(n.listeners, node)
	for _, c := range slices.Clone(d.conns) {
		c.closeNode(kafka.Closed{Err: errReset, ByNode: true})
		if silent {
			n.orphans = append(n.orphans, c)
		} else {
			c.closeClientLater()
		}
	}
}

// Cut resets every connection of a node. Both sides notice.
func (n *Network) Cut(node message.NodeID) {
	d := n.listeners[node]
	if d == nil {
		return
	}
	for _, c := range slices.Clone(d.conns) {
		c.reset()
	}
}

// CutAll resets every connection, as a proxy in front of all nodes does.
func (n *Network) CutAll() {
	for _, node := range slices.Sorted(maps.Keys(n.listeners)) {
		n.Cut(node)
	}
	for _, c := range n.orphans {
		c.closeClient()
	}
	n.orphans = nil
}

// Connections returns how many connections a node has.
func (n *Network) Connections(node message.NodeID) int {
	if d := n.listeners[node]; d != nil {
		return len(d.conns)
	}
	return 0
}

// Dial connects a client to a node. It never fails at once: h is notified instead. The client's
// name and the time seed the connection's random stream.
func (n *Network) Dial(client string, node message.NodeID, h Handler) *Conn {
	return n.dial(client, node, h, false)
}

// DialSecured is Dial for the listener at which clients must log in.
func (n *Network) DialSecured(client string, node message.NodeID, h Handler) *Conn {
	return n.dial(client, node, h, true)
}

func (n *Network) dial(client string, node message.NodeID, h Handler, secured bool) *Conn {
	c := &Conn{secured: secured, net: n, client: client, handler: h, chance: n.stream(client)}
	c.slow = 1
	if c.chanceOf(n.opts.SlowReader) {
		c.slow = 100
	}
	n.time.After(c.delay(), func() { c.accept(node) })
	return c
}

// DisableSlowReaders makes all new connections read at full speed.
func (n *Network) DisableSlowReaders() { n.opts.SlowReader = 0 }

func (n *Network) stream(client string) *rand.Rand {
	return stage.Stream(n.seed, "connection of "+client+" at "+n.time.Now().String())
}

func withDefaults(l kafka.Limits) kafka.Limits {
	if l.RequestBytes == 0 {
		l.RequestBytes = 100 << 20
	}
	if l.ConnectionBytes == 0 {
		l.ConnectionBytes = 64 << 20
	}
	if l.ConnectionRequests == 0 {
		l.ConnectionRequests = 64
	}
	return l
}
