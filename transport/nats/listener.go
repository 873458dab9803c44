// Package nats is the listener for NATS clients: an embedded nats-server, with JetStream switched
// off, and a bridge to the actors that answer JetStream's API instead.
//
//	clients ══ gate ══ nats-server ══ connection ══ bridge ─ ReceivedNATS ─▶ actors/jetstream
//	                                                  ▲────── PublishNATS ───────┘
//
// The server has no port for clients and knows no users. The door accepts them, and the gate of
// each connection does TLS, the login and access control.
//
// This server is not the one that connects the nodes (transport/mesh). No client can reach that.
//
// For the server, the bridge is a leaf node, because only leaf nodes may publish deliveries, whose
// replies begin with $JS.ACK. Its connection is in memory and needs no system calls.
//
// Messages that concern only one client and one stream bypass the server's routing: as runs on
// their way in, and through the client's outlet on their way out.
package nats

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"log/slog"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// Options configure the listener.
type Options struct {
	Node message.NodeID
	// Listen is the "host:port" for clients; port 0 is any free one.
	Listen    string
	Cluster   ClusterOptions
	WebSocket WebSocketOptions
	// Leaf is the "host:port" for other NATS servers that connect as leaf nodes; port 0 is any free
	// one. Empty: there is no such listener.
	Leaf     string
	Security Security
	// IsStandby is set if the listener admits no client.
	IsStandby bool
	// MemoryBytes is memory.limit.bytes; 0: no limit.
	MemoryBytes int64
	Log         *slog.Logger
	// ServerLog gets the warnings of the embedded server; nil: nobody does.
	ServerLog server.Logger
}

// Listener is a listener for NATS clients.
type Listener struct {
	opts   Options
	host   string
	port   int
	bridge *bridge
	// leaf is nil without Options.Leaf.
	leaf     *leafServer
	metadata *metadata
	// descriptors is nil if there is no limit.
	descriptors Descriptors
	// door and server are nil until Open.
	door   *door
	server atomic.Pointer[server.Server]
	// user and password are those of the bridge and of the leaf server.
	user, password string
	name           string
	mu             sync.Mutex // guards the server's start and changes of its options
	routes         []string   // the addresses of other listeners
	refused        atomic.Uint64
	// peerListeners has the addresses of the live nodes' listeners. It is never changed in place.
	peerListeners atomic.Pointer[map[message.NodeID]string]
}

const startTimeout = 10 * time.Second

// New checks the address and starts the actor of the listener. Clients cannot connect before Open.
func New(o Options, st stage.Stage) (*Listener, error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	host, port, err := listenAddress("nats.listener", o.Listen)
	if err != nil {
		return nil, err
	}
	if err := o.WebSocket.check(); err != nil {
		return nil, err
	}
	leaf, err := newLeafServer(o.Leaf)
	if err != nil {
		return nil, err
	}
	m := newMetadata(&o.Security, o.Node, st)
	l := &Listener{opts: o, host: host, port: port, leaf: leaf, metadata: m, bridge: newBridge(st, o.Log, m.mayReceive),
		user: randomText(), password: randomText(), name: fmt.Sprintf("troupe-%d-%s", o.Node, randomText()[:8])}
	l.bridge.limitMemory(o.MemoryBytes)
	l.bridge.subscribers.setPrefixes(&o.Cluster)
	l.bridge.rules = m.rules
	l.bridge.metadata = m
	l.bridge.hasInterest = l.Has
	l.bridge.closeSocket = l.closeSocket
	st.Spawn(message.NATSAt(o.Node), func() stage.Actor { return &gateway{bridge: l.bridge, listener: l} })
	return l, nil
}

// ShareDescriptors limits the connections of clients. It has to be called before Open.
func (l *Listener) ShareDescriptors(budget Descriptors) { l.descriptors = budget }

// Open lets clients connect. It is called when the node serves: a client that connects earlier
// would find no streams.
func (l *Listener) Open() (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.door, err = newDoor(&l.opts, l.metadata, l.descriptors, l.bridge)
	if err != nil {
		return err
	}
	l.port = l.door.Addr().(*net.TCPAddr).Port
	o := l.serverOptions()
	o.JetStream = true // so that clients see it in the server's information
	s, err := server.NewServer(o)
	if err == nil {
		err = setClientListener(s, l.door)
	}
	if err != nil {
		return fmt.Errorf("nats.listener: %w", err)
	}
	o.JetStream = false // it is not to start
	l.setLog(s)
	l.server.Store(s)
	s.Start()
	if !s.ReadyForConnections(startTimeout) {
		return fmt.Errorf("cannot listen for NATS clients on %s: the listener did not open within %v", l.opts.Listen, startTimeout)
	}
	if err := l.bridge.open(s, l.user, l.password); err != nil {
		return err
	}
	l.door.serve()
	if l.leaf != nil {
		err = l.leaf.open(l, fmt.Sprintf("127.0.0.1:%d", o.LeafNode.Port))
	}
	if err == nil && l.opts.Cluster.Name != "" && !l.opts.IsStandby {
		l.door.running.Go(l.watchLease)
	}
	return err
}

// setLog has a server log to ServerLog.
func (l *Listener) setLog(s *server.Server) {
	if l.opts.ServerLog != nil {
		s.SetLoggerV2(&serverLog{l.opts.ServerLog, l.opts.Log}, false, false, false)
	}
}

// serverLog is the server's logger.
type serverLog struct {
	server.Logger
	log *slog.Logger
}

// Fatalf logs that the server cannot listen. Open returns an error then.
func (l *serverLog) Fatalf(format string, v ...any) {
	l.log.Error("nats: " + fmt.Sprintf(format, v...))
}

// ownOptions are the beginnings of warnings about options that no operator can change. Large
// payloads come from Kafka's clients anyway, and no user has a password in plain text.
var ownOptions = []string{"Maximum payloads over", "The option `default_js_domain`", "Plaintext passwords detected"}

// Warnf leaves out those.
func (l *serverLog) Warnf(format string, v ...any) {
	if !slices.ContainsFunc(ownOptions, func(begin string) bool { return strings.HasPrefix(format, begin) }) {
		l.Logger.Warnf(format, v...)
	}
}

// serverOptions returns the embedded server's options without routes.
func (l *Listener) serverOptions() *server.Options {
	o := &server.Options{
		ServerName: l.name, Host: l.host, Port: l.port,
		NoSigs: true, NoSystemAccount: true,
		MaxPayload:     message.NATSPayloadMax,
		MaxControlLine: controlLineMax,
		// Each acknowledgement has a subject of its own, so it would only churn the shared cache of
		// matches. Each connection still has its own cache.
		NoSublistCache: true,
		// Nothing reads the closed connections, of which the server would keep 10,000.
		MaxClosedClients: 1,
		LeafNode: server.LeafNodeOpts{Host: "127.0.0.1", Port: server.RANDOM_PORT, Username: l.user, Password: l.password,
			WriteDeadline: math.MaxInt64 / 4, Compression: server.CompressionOpts{Mode: server.CompressionOff}},
		JsAccDefaultDomain: leafAPI,
	}
	if l.opts.Cluster.Name != "" {
		o.Cluster = l.opts.Cluster.serverOptions()
	}
	return o
}

// controlLineMax is the longest line.
const controlLineMax = rights.LineMax

// leafAPI allows leaf nodes to use the subjects of JetStream's API.
var leafAPI = map[string]string{server.DEFAULT_GLOBAL_ACCOUNT: ""}

func randomText() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // it never fails (crypto/rand)
	return hex.EncodeToString(b[:])
}

// Addr returns the address for clients. Port 0 is known once Open has returned.
func (l *Listener) Addr() string { return net.JoinHostPort(l.host, strconv.Itoa(l.port)) }

// route returns the address for other nodes' listeners; empty while this one is not open.
func (l *Listener) route() string {
	s := l.server.Load()
	if s == nil || l.opts.Cluster.Name == "" || s.ClusterAddr() == nil {
		return ""
	}
	return net.JoinHostPort(cmp.Or(l.opts.Cluster.Advertise, l.opts.Cluster.Host), strconv.Itoa(s.ClusterAddr().Port))
}

// Close disconnects all clients.
func (l *Listener) Close() error {
	l.leaf.close()
	l.bridge.close()
	if s := l.server.Load(); s != nil {
		s.Shutdown()
		s.WaitForShutdown()
	}
	if l.door != nil {
		l.door.shutdown()
	}
	return nil
}

// closeSocket disconnects a client at once, also while a write to it is blocked.
func (l *Listener) closeSocket(ip string, port int) {
	for _, g := range l.door.allGates() {
		if remote := g.RemoteAddr().(*net.TCPAddr); remote.Port == port && remote.IP.Equal(net.ParseIP(ip)) {
			_ = g.socket.Close()
			_ = g.Close()
		}
	}
}
