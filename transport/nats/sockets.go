package nats

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// Descriptors is the budget of file descriptors that all listeners for clients share.
type Descriptors interface {
	// Take returns false if there is no descriptor for another client.
	Take() bool
	// Release undoes one Take.
	Release()
}

// socketListener accepts TCP connections within the budget of descriptors.
type socketListener struct {
	net.Listener
	// budget is nil if there is no limit.
	budget Descriptors
	// refusal is what a client gets beyond the budget, before it is disconnected.
	refusal string
	log     *slog.Logger
	// warned is when a refusal was last logged.
	warned time.Time
}

// Accept implements net.Listener. It returns a *socket.
func (l *socketListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if l.budget == nil || l.budget.Take() {
			return &socket{TCPConn: conn.(*net.TCPConn), budget: l.budget}, nil
		}
		_, _ = io.WriteString(conn, l.refusal) // the buffer of a new socket has room
		_ = conn.Close()
		if time.Since(l.warned) > warningInterval {
			l.warned = time.Now()
			l.log.Warn("clients are refused for lack of file descriptors: raise the limit of open files (ulimit -n, LimitNOFILE=)",
				"listener", "NATS")
		}
	}
}

// socket is a connection that returns its descriptor to the budget.
type socket struct {
	*net.TCPConn
	budget   Descriptors
	released sync.Once
}

// Close implements net.Conn.
func (s *socket) Close() error {
	if s.budget != nil {
		defer s.released.Do(s.budget.Release)
	}
	return s.TCPConn.Close()
}

// listen opens the port of a setting.
func listen(setting, address string) (net.Listener, error) {
	_, port, err := net.SplitHostPort(address)
	if _, wrong := strconv.ParseUint(port, 10, 16); err != nil || wrong != nil {
		return nil, fmt.Errorf("%s=%s: write HOST:PORT, as in 127.0.0.1:4222", setting, address)
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("cannot listen for NATS clients on %s: %w: choose another address in %s", address, err, setting)
	}
	return l, nil
}

// listenAddress returns the host and the port of an address; server.RANDOM_PORT for port 0. It
// finds out whether the address can be used, so that a start fails early.
func listenAddress(setting, address string) (host string, port int, err error) {
	probe, err := listen(setting, address)
	if err != nil {
		return "", 0, err
	}
	defer probe.Close()
	host, text, _ := net.SplitHostPort(address)
	port, _ = strconv.Atoi(text)
	return host, randomFor0(port), nil
}

// randomFor0 returns the server's value for any free port instead of port 0. The server then finds
// the port when it listens. One that was found earlier could be taken meanwhile.
func randomFor0(port int) int {
	if port == 0 {
		return server.RANDOM_PORT
	}
	return port
}
