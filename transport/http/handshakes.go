package http

import (
	"log"
	"log/slog"
	"strings"
)

// handshakeLog passes the server's log lines on, but lets Security.Admit decide on those about
// failed TLS handshakes: everybody who reaches the port can cause them.
type handshakeLog struct {
	log   *slog.Logger
	admit func(remote string) bool
}

func (h *handshakeLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	failed, ok := strings.CutPrefix(text, "http: TLS handshake error from ")
	if !ok {
		h.log.Warn(text)
		return len(line), nil
	}
	remote, reason, _ := strings.Cut(failed, ": ")
	h.refused(remote, "TLS handshake: "+reason)
	return len(line), nil
}

// refused logs that a client was refused, if Security.Admit allows it.
func (h *handshakeLog) refused(remote, reason string) {
	if h.admit == nil || h.admit(remote) {
		h.log.Warn("connection refused", "listener", "HTTP", "remote", remote, "err", reason)
	}
}

// logger returns a logger for package net/http.
func (h *handshakeLog) logger() *log.Logger { return log.New(h, "", 0) }
