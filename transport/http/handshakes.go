package http

import (
	"crypto/tls"
	"log"
	"log/slog"
	"net"
	"net/http"
	"strings"

	"github.com/troupe-broker/troupe/transport/audit"
)

// serverLog passes the server's log lines on, except for those about failed TLS handshakes:
// everybody who reaches the port can cause them.
type serverLog struct{ log *slog.Logger }

func (s serverLog) Write(line []byte) (int, error) {
	if text := strings.TrimSpace(string(line)); !strings.HasPrefix(text, "http: TLS handshake error from ") {
		s.log.Warn(text)
	}
	return len(line), nil
}

// logger returns a logger for package net/http.
func (s serverLog) logger() *log.Logger { return log.New(s, "", 0) }

// connectionChanged is the server's ConnState. It watches a certificate from the first request on,
// and records a handshake that has failed, which returns its error again.
func (s *Security) connectionChanged(c net.Conn, state http.ConnState) {
	encrypted, ok := c.(*tls.Conn)
	if !ok {
		return
	}
	plain := encrypted.NetConn().(*connection)
	switch {
	case state == http.StateActive && s.Watch != nil && plain.stopWatch == nil:
		plain.stopWatch = s.Watch(encrypted, func() { _ = plain.Close() })
	case state == http.StateClosed && plain.stopWatch != nil:
		plain.stopWatch()
	case state == http.StateClosed && !plain.probe.isAnswered:
		if err := encrypted.Handshake(); err != nil {
			s.Audit.HandshakeFailed(plain.auditClient(), err)
		}
	}
}

func (c *connection) auditClient() audit.Client {
	return audit.Client{Listener: c.listener.name, Remote: c.RemoteAddr().String()}
}
