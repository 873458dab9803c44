package sockets

import (
	"bytes"
	"crypto/tls"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

type countedConn struct {
	net.Conn
	writes int
}

func (c *countedConn) Write(b []byte) (int, error) {
	c.writes++
	return c.Conn.Write(b)
}

func TestTLSRecordsShareTheirWrites(t *testing.T) {
	keys := httptest.NewTLSServer(nil) // it has a certificate for 127.0.0.1
	defer keys.Close()
	listener, err := tls.Listen("tcp", "127.0.0.1:0", keys.TLS)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	want, received := make([]byte, 32*EncryptBytes), make(chan []byte, 1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(want)
	go func() {
		defer close(received)
		if far, err := listener.Accept(); err == nil {
			defer far.Close()
			got, _ := io.ReadAll(io.LimitReader(far, int64(len(want))))
			received <- got
		}
	}()
	trusting := keys.Client().Transport.(*http.Transport).TLSClientConfig
	near, err := DialTLS(t.Context(), listener.Addr().String(), trusting)
	if err != nil {
		t.Fatal(err)
	}
	records := near.(*tls.Conn).NetConn().(*RecordBuffer)
	counted := &countedConn{Conn: records.Conn}
	records.Conn = counted
	near = Wrap(near)
	defer near.Close()
	if err := WritePieces(near, net.Buffers{want[:10], want[10:]}); err != nil {
		t.Fatal(err)
	}
	if got := <-received; !bytes.Equal(got, want) || counted.writes != 33 {
		t.Errorf("%d bytes have arrived from %d writes", len(got), counted.writes)
	}
}
