package rest

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/internal/client/blocks"
	"github.com/troupe-broker/troupe/internal/renewal"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

const (
	// requestTimeout bounds the work on a request, as in Kafka Connect.
	requestTimeout = 90 * time.Second
	// readTimeout bounds the arrival of a request, and headerTimeout that of its header.
	readTimeout   = 30 * time.Second
	headerTimeout = 10 * time.Second
	idleTimeout   = time.Minute
	// closeTimeout is how long Close lets requests end.
	closeTimeout   = 2 * time.Second
	headerBytesMax = 32 << 10
	// connectionsMax bounds all connections. One address can have half of them.
	connectionsMax = 512
	// readsMax and changesMax bound the requests that are worked on. Further ones wait.
	readsMax   = 32
	changesMax = 16
)

// Server is the REST port of a worker.
type Server struct {
	options  Options
	log      *slog.Logger
	listener net.Listener
	// host is the name of the port's machine, and hosts are those that requests may name.
	host  string
	hosts []string
	// logins is nil if the server takes no passwords.
	logins  *logins
	blocked blocks.Cache

	worker         *worker.Worker
	routes         []route
	http           *http.Server
	reads, changes slots
	connections    connections
	loggers        loggers
	clusterID      atomic.Pointer[string]
	// closed ends the work on all requests.
	closed     context.Context
	markClosed context.CancelFunc
}

// Listen checks the options and takes the port. ctx limits only this call.
func Listen(ctx context.Context, o Options) (s *Server, err error) {
	s = &Server{options: o, log: cmp.Or(o.Log, slog.Default()), reads: make(slots, readsMax), changes: make(slots, changesMax)}
	s.options.Version = cmp.Or(o.Version, "unknown")
	s.loggers.level = o.Level
	s.hosts, err = parseHosts(o.Hosts)
	if err := cmp.Or(o.check(), err); err != nil {
		return nil, err
	}
	var encryption *tls.Config
	if o.CertFile != "" {
		encryption, err = renewal.Port{Flags: "--rest-cert and --rest-key", Certificate: o.CertFile, Key: o.KeyFile,
			AuthoritiesFlag: "--rest-client-ca", Authorities: o.ClientCAFile, Log: s.log}.Config()
	}
	if err == nil && o.takesPasswords() {
		s.logins, err = newLogins(ctx, o, s.log)
	}
	if err == nil {
		err = s.listen(ctx)
	}
	if err != nil {
		return nil, err
	}
	if encryption != nil {
		s.listener = tls.NewListener(s.listener, encryption)
	}
	s.routes = s.newRoutes()
	s.closed, s.markClosed = context.WithCancel(context.Background())
	s.http = &http.Server{Handler: http.HandlerFunc(s.handle), ConnState: s.connections.count, MaxHeaderBytes: headerBytesMax,
		ReadHeaderTimeout: headerTimeout, ReadTimeout: readTimeout, WriteTimeout: requestTimeout + 2*readTimeout, IdleTimeout: idleTimeout,
		ErrorLog: slog.NewLogLogger(s.log.Handler(), slog.LevelDebug)}
	return s, nil
}

func (s *Server) listen(ctx context.Context) (err error) {
	s.host, _, err = net.SplitHostPort(s.options.Listen)
	if err != nil {
		return fmt.Errorf("--listen %q is not HOST:PORT: write for example 127.0.0.1:8083", s.options.Listen)
	}
	s.listener, err = (&net.ListenConfig{}).Listen(ctx, "tcp", s.options.Listen)
	if err != nil {
		return fmt.Errorf("the REST port cannot be opened, so choose another with --listen: %w", err)
	}
	machine, _ := os.Hostname()
	s.hosts = append(s.hosts, hostOf(s.host), hostOf(machine))
	address := s.listener.Addr().(*net.TCPAddr).IP
	if address.IsUnspecified() {
		s.host = cmp.Or(machine, "localhost")
	}
	switch o := s.options; {
	case address.IsLoopback():
	case o.isLoopbackOnly() && !address.IsUnspecified():
		s.listener.Close()
		return fmt.Errorf("--listen %s is no loopback address, and the port has no logins: %s", o.Listen, loginAdvice)
	case o.isLoopbackOnly():
		s.log.Warn("the REST port has no logins and serves only loopback: " + loginAdvice)
	case o.AllowAnonymous:
		s.log.Warn("anybody who reaches the REST port can create connectors, with the worker's rights and files")
	case o.CertFile == "":
		s.log.Warn("the network can read the passwords of the REST port: add --rest-cert and --rest-key")
	}
	return nil
}

// Addr returns HOST:PORT, with the machine's name if the port is at all addresses.
func (s *Server) Addr() string { return s.at(s.host) }

func (s *Server) at(host string) string {
	return net.JoinHostPort(host, strconv.Itoa(s.listener.Addr().(*net.TCPAddr).Port))
}

// URL returns one at which the port serves.
func (s *Server) URL() string {
	if s.options.isLoopbackOnly() && s.listener.Addr().(*net.TCPAddr).IP.IsUnspecified() {
		return s.scheme() + s.at("localhost")
	}
	return s.scheme() + s.Addr()
}

func (s *Server) scheme() string {
	if s.options.CertFile != "" {
		return "https://"
	}
	return "http://"
}

// Serve answers for a worker, in the background, until Close.
func (s *Server) Serve(w *worker.Worker) {
	s.worker = w
	go func() {
		if err := s.http.Serve(s.listener); !errors.Is(err, http.ErrServerClosed) {
			s.log.Error("the REST port has failed: restart the worker", "err", err)
		}
	}()
}

// Close lets requests end for a moment, and frees the port. Call it before the worker's Close.
func (s *Server) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	_ = s.http.Shutdown(ctx) // the requests that are left end next
	s.markClosed()
	s.http.Close()
	s.listener.Close()
}

// slots bounds how many do something at a time.
type slots chan struct{}

func (s slots) take(ctx context.Context) bool {
	select {
	case s <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s slots) release() { <-s }

// connections counts the open ones, and closes those beyond the limits.
type connections struct {
	mu        sync.Mutex
	all       int
	byNetwork map[netip.Prefix]int
}

func (c *connections) count(conn net.Conn, state http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byNetwork == nil {
		c.byNetwork = map[netip.Prefix]int{}
	}
	switch network := networkOf(conn.RemoteAddr().String()); state {
	case http.StateNew:
		c.all++
		c.byNetwork[network]++
		if c.all > connectionsMax || c.byNetwork[network] > connectionsMax/2 {
			conn.Close()
		}
	case http.StateClosed:
		c.all--
		c.byNetwork[network]--
		if c.byNetwork[network] == 0 {
			delete(c.byNetwork, network)
		}
	}
}
