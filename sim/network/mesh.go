package network

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// MeshOptions control the links between nodes. A zero field means its default.
type MeshOptions struct {
	// DelayMin and DelayMax bound how long a message takes (30 us to 300 us).
	DelayMin, DelayMax time.Duration
	// Bandwidth is how many bytes a second fit through one direction of a link (500 MB).
	Bandwidth int64
	// Credits is how many bytes of a lane may be in flight to a peer (1 MiB). Queue is how many
	// more may wait for credits before the link is reset (8 MiB).
	Credits, Queue int
	// SilenceMin and SilenceMax bound how long a peer may be silent before the link is reset (200
	// ms to 600 ms).
	SilenceMin, SilenceMax time.Duration
	// Observe, if set, is called with every message when it is sent.
	Observe func(stage.Envelope)
	// Trace, if set, gets a line for every event of a link.
	Trace func(format string, args ...any)
	// MayBeOlder gives stage.LinkState.MayBeOlder; nil: all nodes have one release.
	MayBeOlder func(from, to message.NodeID) bool
}

func (o MeshOptions) withDefaults() MeshOptions {
	o.DelayMin = orElse(o.DelayMin, 30*time.Microsecond)
	o.DelayMax = max(orElse(o.DelayMax, 300*time.Microsecond), o.DelayMin)
	o.Bandwidth = orElse(o.Bandwidth, 500<<20)
	o.Credits = orElse(o.Credits, 1<<20)
	o.Queue = orElse(o.Queue, 8<<20)
	o.SilenceMin = orElse(o.SilenceMin, 200*time.Millisecond)
	o.SilenceMax = max(orElse(o.SilenceMax, 600*time.Millisecond), o.SilenceMin)
	return o
}

func orElse[T int | int64 | time.Duration](n, other T) T {
	if n <= 0 {
		return other
	}
	return n
}

// Mesh is the model of transport/mesh. Each pair of nodes has one link with two directions, and
// each direction has two lanes. A lane keeps its order. It loses messages only when the link is
// reset, and then both nodes get PeerDown. Every message is encoded by its sender and decoded by
// its receiver.
type Mesh struct {
	time       *stage.Scheduler
	seed       uint64
	opts       MeshOptions
	transports map[message.NodeID]*Transport
	links      map[pair]*Link
	order      []*Link // in the order of their creation
}

// Receiver is a node's stage, as far as the mesh uses it.
type Receiver interface {
	Receive(l stage.Envelope)
	PeerDown(n message.NodeID)
}

// Transport connects one incarnation of a node to the mesh. It implements stage.Transport.
type Transport struct {
	mesh     *Mesh
	node     message.NodeID
	receiver Receiver
	paused   bool // its process is stopped
	silent   bool // lost power, and its peers do not know
}

// NewMesh returns a mesh. seed seeds its random streams.
func NewMesh(time *stage.Scheduler, seed uint64, o MeshOptions) *Mesh {
	return &Mesh{time: time, seed: seed, opts: o.withDefaults(), transports: map[message.NodeID]*Transport{}, links: map[pair]*Link{}}
}

// Transport returns the transport of a node's next incarnation. It works after Join.
func (m *Mesh) Transport(node message.NodeID) *Transport { return &Transport{mesh: m, node: node} }

// Join connects an incarnation with every node that is up, and resets the links of the previous
// one.
func (p *Transport) Join(receiver Receiver) {
	m := p.mesh
	m.leave(p.node)
	p.receiver = receiver
	m.transports[p.node] = p
	for node := message.NodeID(0); node <= m.highestNode(); node++ {
		if node != p.node && m.transports[node] != nil {
			m.Link(p.node, node).connectLater()
		}
	}
}

// highestNode returns the largest id of a node that is up.
func (m *Mesh) highestNode() (highest message.NodeID) {
	for node := range m.transports {
		highest = max(highest, node)
	}
	return highest
}

// leave resets the links of an incarnation that has ended.
func (m *Mesh) leave(node message.NodeID) {
	delete(m.transports, node)
	for _, l := range m.order {
		if l.low == node || l.high == node {
			l.reset(fmt.Sprintf("node %d is gone", node))
		}
	}
}

// Leave ends an incarnation. Its peers notice at once, unless silent is set: after a loss of power
// they notice by the silence.
func (m *Mesh) Leave(node message.NodeID, silent bool) {
	p := m.transports[node]
	switch {
	case p == nil:
	case silent:
		p.silent = true
		m.watchSilence(node)
	default:
		m.leave(node)
	}
}

// SetPaused stops a node's process or lets it continue. A stopped process receives nothing.
func (m *Mesh) SetPaused(node message.NodeID, stopped bool) {
	p := m.transports[node]
	if p == nil {
		return
	}
	p.paused = stopped
	if stopped {
		m.watchSilence(node)
		return
	}
	for _, l := range m.order {
		l.releaseHeld()
	}
}

func (m *Mesh) watchSilence(node message.NodeID) {
	for _, l := range m.order {
		if l.low == node || l.high == node {
			l.watchSilence()
		}
	}
}

// Send is part of stage.Transport.
func (p *Transport) Send(l stage.Envelope) {
	m := p.mesh
	if m.transports[p.node] != p || p.silent {
		return
	}
	if m.opts.Observe != nil {
		m.opts.Observe(l)
	}
	m.Link(p.node, l.To.Node).directionFrom(p.node).send(l)
}

// Link returns what this node knows of the link to another, for stage.Options.Links.
//
// Only a link with a distance finds a peer silent before it is reset. The others stand for a busy
// machine, where the real link waits for the reset too.
func (p *Transport) Link(to message.NodeID) stage.LinkState {
	s := stage.LinkState{MayBeOlder: p.mesh.opts.MayBeOlder != nil && p.mesh.opts.MayBeOlder(p.node, to)}
	l := p.mesh.links[pair{min(p.node, to), max(p.node, to)}]
	if l == nil || l.distance == 0 {
		return s
	}
	s.RoundTrip = 2 * l.distance
	s.Patience = p.mesh.opts.SilenceMin/2 + 2*l.distance
	s.Silent = l.directionFrom(to).blocked() && p.mesh.time.Now().Sub(l.blockedAt) > s.Patience
	return s
}

// Link returns the link between two nodes.
func (m *Mesh) Link(a, b message.NodeID) *Link {
	key := pair{min(a, b), max(a, b)}
	l := m.links[key]
	if l == nil {
		l = &Link{mesh: m, pair: key, chance: stage.Stream(m.seed, fmt.Sprintf("link %d-%d", key.low, key.high))}
		l.directions[0] = linkDirection{link: l, source: key.low, target: key.high}
		l.directions[1] = linkDirection{link: l, source: key.high, target: key.low}
		m.links[key] = l
		m.order = append(m.order, l)
	}
	return l
}

// Heal undoes the faults of all links.
func (m *Mesh) Heal() {
	for _, l := range m.order {
		l.Heal()
	}
}

func (m *Mesh) note(format string, args ...any) {
	if m.opts.Trace != nil {
		m.opts.Trace(format, args...)
	}
}
