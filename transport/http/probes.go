package http

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
)

// A port can get TLS from a Kafka listener, and the health checks of orchestrators and load
// balancers do not change with that. So a port with TLS also answers them in plain text.

// plainProbe is what a connection knows about its first request. Only its reader uses it.
type plainProbe struct {
	// isChecked is set once the first bytes have been read.
	isChecked  bool
	isAnswered bool
}

// Read implements net.Conn. If the first bytes are a health check in place of a TLS handshake, it
// answers that and ends the connection.
func (c *connection) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.listener.probes == nil || c.probe.isChecked {
		return n, err
	}
	c.probe.isChecked = true
	if !isProbe(p[:n]) {
		return n, err
	}
	c.probe.isAnswered = true
	c.answerProbe(io.MultiReader(bytes.NewReader(p[:n]), io.LimitReader(c.Conn, headerMax)))
	return 0, io.EOF
}

func isProbe(first []byte) bool {
	path, isGet := bytes.CutPrefix(first, []byte("GET "))
	return isGet && (bytes.HasPrefix(path, []byte("/healthz")) || bytes.HasPrefix(path, []byte("/readyz")))
}

// answerProbe answers one request. The deadline of the handshake limits its time.
func (c *connection) answerProbe(request io.Reader) {
	r, err := http.ReadRequest(bufio.NewReader(request))
	if err != nil || (r.URL.EscapedPath() != "/healthz" && r.URL.EscapedPath() != "/readyz") {
		return
	}
	w := &probeResponse{Response: http.Response{ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}, Close: true}}
	c.listener.probes.ServeHTTP(w, r)
	w.Body = io.NopCloser(&w.text)
	w.ContentLength = int64(w.text.Len())
	_ = w.Response.Write(c.Conn) // the connection ends either way
}

// probeResponse keeps a response in memory.
type probeResponse struct {
	http.Response
	text bytes.Buffer
}

// Header implements http.ResponseWriter.
func (w *probeResponse) Header() http.Header { return w.Response.Header }

// WriteHeader implements http.ResponseWriter.
func (w *probeResponse) WriteHeader(status int) { w.StatusCode = status }

// Write implements http.ResponseWriter.
func (w *probeResponse) Write(b []byte) (int, error) { return w.text.Write(b) }
