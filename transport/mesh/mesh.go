// Package mesh carries messages between the nodes of a cluster. The control lane goes over embedded
// NATS servers that are routed to each other. The bulk lane goes over TCP streams beside them.
//
//	stage ─Send─▶ link ─┬▶ control lane ─▶ nats ══ route ══▶ nats ─┬▶ link ─Receive─▶ stage
//	                    └▶ bulk lane: bulkSender ══ TCP ══▶ bulkReceiver ─┘
//
// The NATS servers find each other by gossip, authenticate by a secret and by TLS, and reconnect.
// They do not guarantee delivery: a receiver that falls too far behind loses messages without an
// error. So each pair of nodes has a link (package link) with sequence numbers and credits of its
// own. A message that cannot be delivered resets the link, and PeerDown reports it.
//
// The bulk lane has a stream of its own in each direction. Its address and token are sent over the
// control lane (bulkEndpoint). Most bytes in a cluster are copied by replicas, and through NATS
// each of them would be copied four more times. Followers' fetches and reports take that stream,
// too. They overtake the records that wait for it, which belong to other partitions or epochs.
//
// The mesh accepts no clients (there is no listener for them), no node without the secret or of
// another cluster, and no frame that is too large, damaged, or of an unknown version. Such frames
// are counted, logged once a minute and dropped.
//
// The benchmarks were measured with two nodes in one process on two cores with other load (2.5).
// BenchmarkRoundTrip: a small request and its answer take 42 us. BenchmarkSmallMessages: 0.9
// million a second in one direction. BenchmarkBulk measures the TCP streams, which bypass NATS.
package mesh

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/mesh/link"
)

// Mesh connects a node with the others of its cluster. It implements stage.Transport.
type Mesh struct {
	opts    Options
	server  *server.Server
	control *controlLane
	bulk    *bulkListener
	counts  counts
	tls     atomic.Pointer[tls.Config] // for new connections; nil: plain TCP

	mu     sync.RWMutex
	peers  map[message.NodeID]*peer
	list   []*peer // the same as peers, never changed in place
	closed bool

	// reloading guards redials, and orders the changes of the server's options.
	reloading sync.Mutex
	// redials has the URLs that were added for each address of a missing node.
	redials map[string][]*url.URL

	// addresses are those of the nodes with a route, never changed in place.
	addresses atomic.Pointer[map[message.NodeID]string]
	// duplicateHost is where another process with this node's id listens; nil: none was found.
	duplicateHost atomic.Pointer[string]

	brokenPeers chan *peer // their links broke, and PeerDown has to be called
	ctx         context.Context
	cancel      context.CancelFunc
	running     sync.WaitGroup
}

var _ stage.Transport = (*Mesh)(nil)

// peersMax limits the number of known nodes. Frames of further ones are dropped.
const peersMax = 1024

// Open starts the embedded server and begins to look for the other nodes. It does not wait for
// them.
func Open(o Options) (*Mesh, error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	o.Limits = withDefaults(o.Limits)
	if err := o.check(); err != nil {
		return nil, err
	}
	s, err := newServer(&o)
	if err != nil {
		return nil, err
	}
	m := &Mesh{opts: o, server: s, peers: map[message.NodeID]*peer{}, brokenPeers: make(chan *peer, peersMax)}
	m.redials = map[string][]*url.URL{}
	m.tls.Store(o.TLS)
	m.ctx, m.cancel = context.WithCancel(context.Background())
	if err := m.openLanes(); err != nil {
		return nil, errors.Join(err, m.Close())
	}
	m.running.Go(m.control.sendFrames)
	m.running.Go(m.bulk.accept)
	m.running.Go(m.reportPeersDown)
	m.running.Go(m.watchRoutes)
	m.running.Go(m.seekNodes)
	return m, nil
}

// openLanes opens both lanes. The control lane starts to receive last, because what it receives may
// use the bulk lane.
func (m *Mesh) openLanes() (err error) {
	m.bulk, err = openBulkListener(m)
	if err != nil {
		return err
	}
	m.control, err = openControlLane(m)
	if err != nil {
		return err
	}
	return m.control.subscribe()
}

// Addr is the address that other nodes connect to, "host:port".
func (m *Mesh) Addr() string { return m.server.ClusterAddr().String() }

// BulkAddr is the address of the bulk lane's listener, "host:port".
func (m *Mesh) BulkAddr() string { return m.bulk.listener.Addr().String() }

// ReloadTLS sets other certificates, keys or authorities for new connections. Existing connections
// stay. The mesh must have been opened with TLS.
func (m *Mesh) ReloadTLS(c *tls.Config) error {
	m.reloading.Lock()
	defer m.reloading.Unlock()
	if err := m.reloadServer(c); err != nil {
		return fmt.Errorf("mesh: take other certificates: %w", err)
	}
	m.tls.Store(c)
	return nil
}

// reloadServer gives the server its options again. The caller holds m.reloading.
func (m *Mesh) reloadServer(c *tls.Config) error {
	o := m.opts
	o.TLS = c
	next, err := o.natsOptions()
	if err != nil {
		return err
	}
	next.Routes = append(next.Routes, m.redialedRoutes()...)
	return m.server.ReloadOptions(next)
}

// Peers lists the nodes whose links are up, in order.
func (m *Mesh) Peers() []message.NodeID {
	var up []message.NodeID
	for _, p := range m.allPeers() {
		if p.state() == link.Up {
			up = append(up, p.node)
		}
	}
	slices.Sort(up)
	return up
}

// Link returns what the link to a node has measured, for stage.Options.Links.
func (m *Mesh) Link(n message.NodeID) stage.LinkState {
	m.mu.RLock()
	p := m.peers[n]
	m.mu.RUnlock()
	if p == nil {
		return stage.LinkState{MayBeOlder: true}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return stage.LinkState{RoundTrip: p.link.RoundTrip().Truncate(time.Millisecond), Patience: p.link.Patience(),
		Silent: p.link.Silent(), MayBeOlder: p.link.PeerLevel() < message.NewestLevel}
}

// Close closes the mesh and returns when all of its goroutines have ended. It drops what waits to
// be sent, and does not call PeerDown.
func (m *Mesh) Close() error {
	m.mu.Lock()
	closed := m.closed
	m.closed = true
	m.mu.Unlock()
	if closed {
		return nil
	}
	m.cancel()
	if m.bulk != nil {
		m.bulk.close()
	}
	if m.control != nil {
		m.control.conn.Close()
	}
	for _, p := range m.allPeers() {
		p.closeBulk()
	}
	m.running.Wait()
	m.server.Shutdown()
	m.server.WaitForShutdown()
	return nil
}

// Send implements stage.Transport: it queues an envelope. An envelope that cannot be sent is
// dropped, and PeerDown follows.
func (m *Mesh) Send(env stage.Envelope) {
	if env.To.Node < 0 || env.To.Node == m.opts.Node {
		return
	}
	p := m.peer(env.To.Node)
	if p == nil {
		return
	}
	on := message.LaneOf(env.Message)
	msg, err := encodeEnvelope(&env)
	if err != nil {
		m.opts.Log.Error("mesh: message cannot be encoded", "to", env.To.String(), "err", err)
		p.updateLink(func(k *link.Link) { k.Reset("a message could not be encoded") })
		return
	}
	if on == message.Control && len(msg.Head)+len(msg.Body) > controlMessageMax {
		on = message.Bulk
	}
	full := false
	p.updateLink(func(k *link.Link) {
		full = msg.Retryable && k.Full(on)
		if !full {
			k.Push(on, msg)
		}
	})
	if full { // the sender of the request waits and asks again
		m.opts.Limits.PutBuffer(msg.PooledBuffer)
		request, _ := awaitingRequest(&env)
		m.Send(stage.Envelope{From: env.From, To: env.To, Kind: stage.EnvelopeDown, Request: request})
	}
}

// controlMessageMax is the size up to which a message may take the control lane, where heartbeats
// wait behind it. Larger ones take the bulk lane, whatever they are.
const controlMessageMax = 256 << 10

// peer returns a node's peer, and creates it if there is none; nil if there are too many, or the
// mesh is closed.
func (m *Mesh) peer(n message.NodeID) *peer {
	m.mu.RLock()
	p := m.peers[n]
	m.mu.RUnlock()
	if p != nil {
		return p
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[n]; p != nil || m.closed || len(m.peers) >= peersMax {
		return p
	}
	p = &peer{mesh: m, node: n, bulk: bulkSender{wake: make(chan struct{}, 1)},
		link: link.New(link.Self{Cluster: m.opts.Cluster, Node: m.opts.Node, Incarnation: m.opts.Incarnation,
			Level: message.NewestLevel, HelloPayload: m.bulk.endpoint.encode()}, m.opts.Limits)}
	m.running.Go(p.sendBulk)
	m.peers[n] = p
	m.list = append(slices.Clip(m.list), p)
	return p
}

// allPeers returns every peer.
func (m *Mesh) allPeers() []*peer {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.list
}

// reportPeersDown calls PeerDown for each link that broke, and then lets its next session begin.
func (m *Mesh) reportPeersDown() {
	for {
		select {
		case <-m.ctx.Done():
			return
		case p := <-m.brokenPeers:
			m.opts.PeerDown(p.node)
			p.startNextSession(time.Now())
		}
	}
}
