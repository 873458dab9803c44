package http

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// connectionsMin is the least limit of connections, twice requestsMax.
	connectionsMin = 2 * requestsMax
	// requestsMax is how many requests are served at a time, besides those of probes.
	requestsMax = 16
	// firstRequestGrace is how long a new connection is not closed for another one.
	firstRequestGrace = 100 * time.Millisecond
)

// Descriptors is the budget of file descriptors that all listeners for clients share.
type Descriptors interface {
	// Take returns false if there is no descriptor for another client.
	Take() bool
	// Release undoes one Take.
	Release()
}

// connections is a listener with a limited number of open connections, since the process needs its
// descriptors for logs and clients.
//
// At the limit, a new connection replaces the one that was used least recently. So clients that
// keep connections open, or send nothing on them, do not lock a probe out.
type connections struct {
	net.Listener
	// name is that of the port, for the audit log.
	name string
	max  int
	// budget has a descriptor for each of open; nil if the port has a reserve of its own.
	budget Descriptors
	// probes answers health checks that reach a port with TLS in plain text; nil: nothing does.
	probes http.Handler

	mu sync.Mutex
	// open has the connection that was used least recently first.
	open []*connection
	// serving counts the connections that are busy.
	serving int
}

// connection is an accepted connection. The mutex of its listener guards its fields.
type connection struct {
	net.Conn
	listener *connections
	// protectedUntil is the end of firstRequestGrace. Later requests do not extend it.
	protectedUntil time.Time
	// busy is set during a request that counts towards a limit. It is not closed then.
	busy bool
	// stopWatch ends Security.Watch; nil before that. Only the goroutine that serves uses it.
	stopWatch func()
	// probe is the state of Read.
	probe plainProbe
}

// Accept implements net.Listener. A connection waits for firstRequestGrace at most. It is closed
// then if other ports have all descriptors of the budget.
func (l *connections) Accept() (net.Conn, error) {
	for {
		accepted, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c, until := &connection{Conn: accepted, listener: l}, time.Now().Add(firstRequestGrace)
		for {
			now := time.Now()
			if l.add(c, now) {
				return c, nil
			}
			if now.After(until) {
				break
			}
			time.Sleep(firstRequestGrace / 20)
		}
		_ = accepted.Close()
	}
}

// add adds a connection, and closes another one at the limit. It returns false if none may be
// closed yet.
func (l *connections) add(c *connection, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.open) >= l.max || l.budget != nil && !l.budget.Take() {
		i := slices.IndexFunc(l.open, func(one *connection) bool { return !one.busy && now.After(one.protectedUntil) })
		if i < 0 {
			return false
		}
		_ = l.open[i].Conn.Close()
		l.open = slices.Delete(l.open, i, i+1)
	}
	c.protectedUntil = now.Add(firstRequestGrace)
	l.open = append(l.open, c)
	return true
}

func (l *connections) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.open)
}

// Close implements net.Conn. A connection that was replaced has passed its descriptor on.
func (c *connection) Close() error {
	l := c.listener
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.open, c); i >= 0 {
		l.open = slices.Delete(l.open, i, i+1)
		if l.budget != nil {
			defer l.budget.Release()
		}
	}
	return c.Conn.Close()
}

// CloseWrite lets the server end a response in order before it closes a connection with unread
// input.
func (c *connection) CloseWrite() error { return c.Conn.(*net.TCPConn).CloseWrite() }

// connectionKey is the key of the *connection in the context of its requests.
type connectionKey struct{}

// withConnection is the server's ConnContext.
func withConnection(ctx context.Context, c net.Conn) context.Context {
	if encrypted, ok := c.(*tls.Conn); ok {
		c = encrypted.NetConn()
	}
	return context.WithValue(ctx, connectionKey{}, c)
}

func connectionOf(r *http.Request) *connection {
	return r.Context().Value(connectionKey{}).(*connection)
}

// track notes the use of connections. While more than half of them are taken, a response ends its
// connection: the client expects that, unlike a connection that is closed between two requests.
func (l *connections) track(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if l.noteUse(connectionOf(r)) > l.max/2 {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// noteUse makes a connection the one that was used last, and returns how many are open.
func (l *connections) noteUse(c *connection) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.open, c); i >= 0 {
		l.open = append(slices.Delete(l.open, i, i+1), c)
	}
	return len(l.open)
}

// limit refuses requests beyond requestsMax, so that connections are left for probes.
func (l *connections) limit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := connectionOf(r)
		if !l.setBusy(c, requestsMax) {
			w.Header().Set("Retry-After", "1")
			writeText(w, http.StatusServiceUnavailable, "too many requests are in progress: try again")
			return
		}
		defer l.setIdle(c)
		next.ServeHTTP(w, r)
	})
}

func (l *connections) setBusy(c *connection, most int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.serving == most {
		return false
	}
	l.serving++
	c.busy = true
	return true
}

func (l *connections) setIdle(c *connection) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.serving--
	c.busy = false
}
