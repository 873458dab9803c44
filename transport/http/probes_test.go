package http

import (
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"
)

func TestOnlyHealthChecksAreAnsweredWithoutTLS(t *testing.T) {
	s := listen(t, Security{TLS: &tls.Config{}})
	s.Unready("stopping")
	for path, want := range map[string]string{"/healthz": "200 OK", "/readyz": "not ready: stopping",
		"/metrics": "400 Bad Request", "/healthz/../metrics": "", "/readyz/": ""} {
		conn, err := net.Dial("tcp", s.Address())
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(conn, "GET "+path+" HTTP/1.0\r\n\r\n") // a failure shows in the response
		response, _ := io.ReadAll(conn)                              // it may end with a reset
		conn.Close()
		if !strings.Contains(string(response), want) || (want == "" && len(response) > 0) {
			t.Errorf("%s: %q, want %q", path, response, want)
		}
	}
}
