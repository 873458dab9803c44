package kafka

import (
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// Limits bound the resources that clients may use. The zero value of a field is its default.
type Limits struct {
	// RequestBytes is the largest request (socket.request.max.bytes, 100 MiB).
	RequestBytes int
	// QueuedBytes is how many bytes of requests all connections of the listener may hold (256 MiB),
	// unless Options.Memory bounds all listeners together. One request may exceed it, and small ones
	// do not count.
	QueuedBytes int64
	// ConnectionBytes is how many bytes of requests one connection may hold (64 MiB). One request
	// is always let in.
	ConnectionBytes int
	// ConnectionRequests is how many requests of one connection may be in flight (64), including
	// those whose responses the client has not read.
	ConnectionRequests int
	// Idle is how long a connection may be silent (connections.max.idle.ms, 10 minutes).
	Idle time.Duration
	// LoginBytes is the largest request before a client has authenticated
	// (sasl.server.max.receive.size, 512 KiB).
	LoginBytes int
	// Stall is how long a client may take to send the body of a request, beyond the time that a
	// megabyte a second takes, and how long it may read nothing of its responses (30 seconds).
	Stall time.Duration
	// Connections are the quotas that all listeners of a node share. nil: there is no limit.
	Connections *ConnectionQuotas
}

func (l Limits) withDefaults() Limits {
	if l.Connections == nil {
		l.Connections = NewConnectionQuotas(math.MaxInt)
	}
	setDefault(&l.RequestBytes, 100<<20)
	setDefault(&l.QueuedBytes, 256<<20)
	setDefault(&l.LoginBytes, 512<<10)
	setDefault(&l.ConnectionBytes, 64<<20)
	setDefault(&l.ConnectionRequests, 64)
	setDefault(&l.Idle, 10*time.Minute)
	setDefault(&l.Stall, 30*time.Second)
	return l
}

func setDefault[T int | int64 | time.Duration](v *T, standard T) {
	if *v == 0 {
		*v = standard
	}
}

// Listener accepts Kafka clients and starts an actor for each connection. Settings that may change
// while it runs bound the number of connections: beyond max.connections clients wait, and beyond
// max.connections.per.ip of one address they are disconnected. 0 is no limit.
type Listener struct {
	stage  stage.Stage
	opts   Options
	limits Limits
	inner  net.Listener
	// peerPorts is used only while the node has no lease.
	peerPorts peerPorts
	// loginMemory bounds the large requests of clients that have not authenticated.
	loginMemory *shares.Budget
	fullWarned  time.Time // when it last logged that clients wait for descriptors

	mu         sync.Mutex
	capacity   sync.Cond // signalled when a connection ends, or when it is time to check again
	sockets    map[*socket]struct{}
	rate       rateLimiter
	lastNumber uint64
	closed     bool
	running    sync.WaitGroup

	// turnsAway is set by TurnAway.
	turnsAway atomic.Bool
}

// Listen starts to accept clients at address ("host:port"; port 0 is any free one).
func Listen(address string, st stage.Stage, opts Options, limits Limits) (*Listener, error) {
	listen, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("cannot listen on %s: %w: choose another address in listeners", address, err)
	}
	limits = limits.withDefaults()
	if opts.Memory == nil {
		opts.Memory = NewMemory(limits.QueuedBytes, limits.QueuedBytes)
	}
	opts.nonce = rand.Text
	l := &Listener{stage: st, opts: opts.withDefaults(), limits: limits, inner: listen,
		loginMemory: shares.NewBudget(loginMemoryBytes),
		sockets:     map[*socket]struct{}{}, lastNumber: uint64(opts.Index) << 48}
	l.capacity.L = &l.mu
	l.running.Go(l.accept)
	return l, nil
}

// Addr returns the listener's address.
func (l *Listener) Addr() net.Addr { return l.inner.Addr() }

// Close stops accepting, closes all connections, and returns when everything has ended.
func (l *Listener) Close() error {
	l.mu.Lock()
	l.closed = true
	err := l.inner.Close()
	for s := range l.sockets {
		s.closeNow()
	}
	l.capacity.Broadcast()
	l.mu.Unlock()
	l.running.Wait()
	return err
}

// TurnAway closes all connections, and each new one at once, until it is called with false.
func (l *Listener) TurnAway(isOn bool) {
	l.turnsAway.Store(isOn)
	if !isOn {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for s := range l.sockets {
		s.closeNow()
	}
}

func (l *Listener) accept() {
	for {
		conn, err := l.inner.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // mostly a lack of descriptors
			l.opts.Log.Warn("connection not accepted", "listener", l.opts.Listener, "err", err)
			time.Sleep(50 * time.Millisecond)
			continue
		}
		if l.turnsAway.Load() {
			_ = conn.Close() // nothing was written
			continue
		}
		l.waitForCapacity()
		if !l.refuseAddress(conn) {
			l.startConnection(conn)
		}
	}
}

// recheckInterval is how often a full listener checks whether more connections are allowed.
const recheckInterval = time.Second

// warningInterval is the least time between two log lines about waiting clients.
const warningInterval = time.Minute

// waitForCapacity waits until one more connection is allowed, or the listener is closed.
func (l *Listener) waitForCapacity() {
	if l.limits.Connections.full() && time.Since(l.fullWarned) > warningInterval {
		l.fullWarned = time.Now()
		l.opts.Log.Warn("clients wait for file descriptors: raise the limit of open files (ulimit -n, LimitNOFILE=)",
			"listener", l.opts.Listener, "connections", l.limits.Connections.max)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.closed {
		wait := l.capacityWait()
		if wait == 0 {
			return
		}
		again := time.AfterFunc(wait, l.capacity.Broadcast)
		l.capacity.Wait()
		again.Stop()
	}
}

// capacityWait returns 0 if one more connection is allowed, else how long to wait before checking
// again.
func (l *Listener) capacityWait() time.Duration {
	layers, all := l.layers(), l.limits.Connections
	own := func(name string) int64 { return layers.Number(setting.ForListener(l.opts.Listener, name)) }
	if all.full() || limitReached(all.count(), layers.Number("max.connections")) || limitReached(int64(len(l.sockets)), own("max.connections")) {
		return recheckInterval
	}
	if wait := l.rate.wait(own("max.connection.creation.rate"), time.Now()); wait > 0 {
		return wait
	}
	return all.wait(layers.Number("max.connection.creation.rate"))
}

// limitReached reports whether n reaches the limit. A limit of 0 is none.
func limitReached(n, most int64) bool { return most > 0 && n >= most }

// layers returns the current settings.
func (l *Listener) layers() setting.Layers {
	if img, ok := l.stage.Published(message.BrokerAt(l.opts.Node)).(*image.Image); ok {
		return img.Layers(l.opts.Node, l.opts.Static)
	}
	return setting.Layers{Static: l.opts.Static}
}

// startConnection starts the goroutine of a connection, which starts its actor.
func (l *Listener) startConnection(conn net.Conn) {
	if !l.addSocket(newSocket(l, conn)) {
		conn.Close()
	}
}

// addSocket returns false if the listener is closed, or the socket's address has too many.
func (l *Listener) addSocket(s *socket) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || !l.limits.Connections.add(s.ip, l.layers().ConnectionsPerIP(s.ip)) {
		return false
	}
	l.lastNumber++
	s.address = message.ConnectionAt(l.opts.Node, l.lastNumber)
	l.sockets[s] = struct{}{}
	l.opts.Metrics.Connections(1)
	l.running.Go(s.run)
	return true
}

func (l *Listener) removeSocket(s *socket) {
	l.limits.Connections.remove(s.ip)
	l.mu.Lock()
	delete(l.sockets, s)
	l.capacity.Broadcast()
	l.mu.Unlock()
	l.opts.Metrics.Connections(-1)
}
