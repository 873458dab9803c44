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

// auditHandshake is the server's ConnState. A handshake that has failed returns its error again.
func (s *Security) auditHandshake(c net.Conn, state http.ConnState) {
	if encrypted, ok := c.(*tls.Conn); ok && state == http.StateClosed {
		if err := encrypted.Handshake(); err != nil {
			s.Audit.HandshakeFailed(auditClient(c.RemoteAddr().String()), err)
		}
	}
}

func auditClient(remote string) audit.Client { return audit.Client{Listener: "HTTP", Remote: remote} }
