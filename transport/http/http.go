// Package http serves operators: /metrics for Prometheus, /healthz (the process is alive) and
// /readyz (the broker accepts writes). It also counts Kafka requests, and sends OpenTelemetry
// traces if they are configured. ClientServer has the sockets of another port that speaks HTTP.
//
// It sends no message to any actor. Its values are counted as requests pass, or read from published
// views at each scrape.
package http

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// closeTimeout is how long Close waits for requests in progress: a profile takes half a minute.
const closeTimeout = time.Second

const (
	// readTimeout limits the TLS handshake and the reading of a request.
	readTimeout = 5 * time.Second
	// writeTimeout limits a response, so that a client that does not read occupies no scrape for long.
	// A profile gets its duration in addition.
	writeTimeout = 30 * time.Second
	idleTimeout  = time.Minute
	headerMax    = 64 << 10
)

// Server is the HTTP server for operators.
type Server struct {
	listener  net.Listener
	server    *http.Server
	operators *http.ServeMux // the routes that Security protects
	limited   *connections
	console   atomic.Pointer[Console]
	readiness atomic.Pointer[func() Readiness]
}

// Readiness reports whether the broker accepts writes.
type Readiness struct {
	Unready string // the reason why it accepts none; empty: it does
	Note    string // a warning about a broker that accepts writes; empty: none
	// LacksOnlySpace is set if /readyz?exclude=disk-space passes in spite of Unready.
	LacksOnlySpace bool
}

// Listen opens the address, "host:port" with port 0 for a free one, and serves at once: /readyz
// returns 503 until Ready. With profile, /debug/pprof shows where the process spends its time and
// memory.
func Listen(address string, metrics prometheus.Gatherer, profile bool, security Security, log *slog.Logger) (*Server, error) {
	l, err := listenAt(address, "http.listener", "--http")
	if err != nil {
		return nil, err
	}
	limited := &connections{Listener: l, name: "HTTP", max: max(security.Connections, connectionsMin)}
	l = limited
	if security.TLS != nil {
		l = tls.NewListener(l, withOptionalCertificate(security.TLS))
	}
	problems := serverLog{log}.logger()
	operators := http.NewServeMux()
	s := &Server{listener: l, operators: operators, limited: limited}
	s.Unready("starting")
	mux := http.NewServeMux()
	rest := s.withConsole(&security, limited.limit(security.protect(operators)))
	mux.Handle("/", rest)
	operators.Handle("GET /metrics", metricsHandler(metrics, problems))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "alive") })
	mux.HandleFunc("GET /readyz", s.readyz)
	if security.TLS != nil {
		limited.probes = mux
	}
	if profile {
		operators.HandleFunc("GET /debug/pprof/", pprof.Index)
		operators.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		operators.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	s.server = &http.Server{Handler: limited.track(s.withDoubleSlashes(mux, rest)), ConnContext: withConnection, ConnState: security.connectionChanged,
		ErrorLog: problems, ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: headerMax}
	go s.server.Serve(l)
	return s, nil
}

// listenAt opens an address that a setting or a flag has given.
func listenAt(address, setting, flag string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("%s=%s: another process listens there: stop it, or choose another address with %s", setting, address, flag)
	}
	if err != nil {
		return nil, fmt.Errorf("%s=%s: %w: write HOST:PORT with an address of this machine", setting, address, err)
	}
	return l, nil
}

// Handle adds a route, which Security protects like /metrics.
func (s *Server) Handle(pattern string, handler http.HandlerFunc) {
	s.operators.Handle(pattern, handler)
}

// Address returns the server's address.
func (s *Server) Address() string { return s.listener.Addr().String() }

// Ready sets the function that answers /readyz. Several requests may call it at once.
func (s *Server) Ready(look func() Readiness) { s.readiness.Store(&look) }

// Unready has /readyz report that the broker accepts no writes, and why: "stopping".
func (s *Server) Unready(why string) { s.Ready(func() Readiness { return Readiness{Unready: why} }) }

// Readiness returns what /readyz reports now.
func (s *Server) Readiness() Readiness { return (*s.readiness.Load())() }

// Close stops serving. It waits for requests in progress up to closeTimeout, and then closes their
// connections.
func (s *Server) Close() error { return shutDown(s.server) }

func shutDown(server *http.Server) error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	if err := server.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return server.Close()
}

func (s *Server) readyz(w http.ResponseWriter, request *http.Request) {
	switch r := s.Readiness(); {
	case r.LacksOnlySpace && request.URL.Query().Get("exclude") == "disk-space":
		writeText(w, http.StatusOK, "ready for consumers: "+r.Unready)
	case r.Unready != "":
		writeText(w, http.StatusServiceUnavailable, "not ready: "+r.Unready)
	case r.Note != "":
		writeText(w, http.StatusOK, "ready: "+r.Note)
	default:
		writeText(w, http.StatusOK, "ready")
	}
}

func writeText(w http.ResponseWriter, status int, sentence string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	fmt.Fprintln(w, sentence)
}
