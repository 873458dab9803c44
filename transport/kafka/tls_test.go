package kafka

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
	"github.com/troupe-broker/troupe/transport/testcert"
)

// selfSigned returns a certificate that is its own authority.
func selfSigned(t testing.TB, name string) (tls.Certificate, *x509.CertPool) {
	own := testcert.Sign(t, x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}})
	return own, testcert.Pool(own)
}

// openTLS starts a listener with a certificate for "broker", and returns how a client connects.
func openTLS(t testing.TB, limits Limits, move func(h *harness), change ...func(*Options)) (*Listener, *socketStage, func() net.Conn) {
	own, pool := selfSigned(t, "broker")
	config := &tls.Config{Certificates: []tls.Certificate{own}, DynamicRecordSizingDisabled: true}
	change = append(change, func(o *Options) { o.TLS = &TLS{Config: func() *tls.Config { return config }} })
	l, s := openWith(t, setting.Values{}, limits, move, change...)
	return l, s, func() net.Conn { return tls.Client(dial(t, l), &tls.Config{RootCAs: pool, ServerName: "broker"}) }
}

// TestRequestsOverTLS checks requests of all sizes, many at once, and a log file that is sent back.
func TestRequestsOverTLS(t *testing.T) {
	content, file := newLogFile(t)
	_, _, connect := openTLS(t, Limits{}, func(h *harness) {
		h.views[message.BrokerAt(me)] = cluster(map[string]int{"t": 1}, config("t", "max.message.bytes", "20000000"))
		h.views[address("t", 0)] = &onDisk{content, sendable{file}}
	})
	var batches [][]byte // building them can take longer than a connection may last
	for _, n := range []int{1, 10, 1000, 1500, 20_000, 100_000, 700_000} {
		batches = append(batches, batch(n))
	}
	conn := connect()
	go func() {
		for i, b := range batches {
			conn.Write(framed(request(produceOf(-1, "t", b), 9, int32(i))))
		}
	}()
	for i, b := range batches {
		r := receive(t, conn, kmsg.NewPtrProduceResponse(), 9, int32(i))
		if got := r.Topics[0].Partitions[0]; got.ErrorCode != 0 || got.BaseOffset != int64(len(b)) {
			t.Errorf("batch of %d bytes: %+v", len(b), got)
		}
	}
	fetchFromAll(t, conn, content)
}

func fetchAllFrom(offset int64) *kmsg.FetchRequest {
	q := fetchOf(0, 1, "t", 0)
	q.MaxBytes = 1 << 30
	q.Topics[0].Partitions[0].PartitionMaxBytes = 1 << 30
	q.Topics[0].Partitions[0].FetchOffset = offset
	return q
}

// TestSlowTLSClient checks that responses wait for a client that reads late, and that a connection
// ends with TLS's own farewell.
func TestSlowTLSClient(t *testing.T) {
	big := newLog(100_000)
	_, s, connect := openTLS(t, Limits{}, func(h *harness) { h.views[address("t", 0)] = big })
	conn := connect()
	for i := range int32(20) {
		conn.Write(framed(request(fetchAllFrom(0), 12, i)))
		conn.Write(framed(request(kmsg.NewPtrApiVersionsRequest(), 0, 100+i)))
	}
	time.Sleep(50 * time.Millisecond)
	for i := range int32(20) {
		if p := receive(t, conn, kmsg.NewPtrFetchResponse(), 12, i).Topics[0].Partitions[0]; !bytes.Equal(p.RecordBatches, big.bytes) {
			t.Fatalf("response %d has %d bytes, want %d", i, len(p.RecordBatches), len(big.bytes))
		}
		receive(t, conn, kmsg.NewPtrApiVersionsResponse(), 0, 100+i)
	}
	s.all[0].busy.Lock()
	s.all[0].actor.(*connection).clientConn.Close()
	s.all[0].busy.Unlock()
	if n, err := conn.Read(make([]byte, 1)); n != 0 || err != io.EOF {
		t.Errorf("the connection ends with %v, want io.EOF", err)
	}
}

// TestPlainClientOfTLSListener checks that a client without TLS is disconnected and costs no actor.
func TestPlainClientOfTLSListener(t *testing.T) {
	l, s, _ := openTLS(t, Limits{}, nil)
	conn := dial(t, l)
	conn.Write(framed(request(kmsg.NewPtrApiVersionsRequest(), 0, 1)))
	hungUp(t, conn)
	if len(s.all) != 0 {
		t.Error("the connection has an actor")
	}
}

// TestStalledHandshakes checks that clients that stop in the middle of a handshake keep no others
// out.
func TestStalledHandshakes(t *testing.T) {
	l, _, connect := openTLS(t, Limits{}, nil)
	for range 2*cap(allHandshakes.slots) + 2 {
		dial(t, l).Write([]byte{22, 3, 1, 1, 0, 1, 0, 0, 252}) // the beginning of a ClientHello
	}
	time.Sleep(20 * time.Millisecond)
	conn := connect()
	conn.Write(framed(request(kmsg.NewPtrApiVersionsRequest(), 0, 1)))
	receive(t, conn, kmsg.NewPtrApiVersionsResponse(), 0, 1)
}

// TestClientCertificate checks that the certificate's principal is that of the requests.
func TestClientCertificate(t *testing.T) {
	own, pool := selfSigned(t, "broker")
	client, clients := selfSigned(t, "alice")
	config := &tls.Config{Certificates: []tls.Certificate{own}, ClientCAs: clients, ClientAuth: tls.RequireAndVerifyClientCert}
	l, s := openWith(t, setting.Values{}, Limits{}, nil, func(o *Options) {
		o.TLS = &TLS{Config: func() *tls.Config { return config }, Principal: func(c *x509.Certificate) (string, error) { return "User:CN=" + c.Subject.CommonName, nil }}
	})
	conn := tls.Client(dial(t, l), &tls.Config{RootCAs: pool, ServerName: "broker", Certificates: []tls.Certificate{client}})
	conn.Write(framed(request(kmsg.NewPtrApiVersionsRequest(), 0, 1)))
	receive(t, conn, kmsg.NewPtrApiVersionsResponse(), 0, 1)
	if p := s.all[0].actor.(*connection).principal; p != "User:CN=alice" {
		t.Errorf("the principal is %s", p)
	}
	stranger := tls.Client(dial(t, l), &tls.Config{RootCAs: pool, ServerName: "broker"})
	stranger.Write(framed(request(kmsg.NewPtrApiVersionsRequest(), 0, 1)))
	hungUp(t, stranger)
}

// TestLimitsBeforeLogin checks that a client that has not authenticated can send only small
// requests, and larger ones after it.
func TestLimitsBeforeLogin(t *testing.T) {
	_, _, connect := openTLS(t, Limits{LoginBytes: 50_000}, nil, func(o *Options) {
		o.SASL = &auth.Settings{Mechanisms: []auth.Mechanism{auth.Plain(map[string]string{"alice": "secret"})}}
	})
	conn := connect()
	conn.Write([]byte{0, 1, 0, 0})
	hungUp(t, conn)
	conn = connect()
	conn.Write(framed(request(&kmsg.SASLHandshakeRequest{Mechanism: "PLAIN"}, 1, 1)))
	receive(t, conn, kmsg.NewPtrSASLHandshakeResponse(), 1, 1)
	conn.Write(framed(request(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00alice\x00secret")}, 2, 2)))
	if r := receive(t, conn, kmsg.NewPtrSASLAuthenticateResponse(), 2, 2); r.ErrorCode != 0 {
		t.Fatalf("the login failed: %+v", r)
	}
	conn.Write(framed(request(produceOf(-1, "t", batch(20_000)), 9, 3)))
	if r := receive(t, conn, kmsg.NewPtrProduceResponse(), 9, 3); r.Topics[0].Partitions[0].ErrorCode != 0 {
		t.Errorf("a large request after the login: %+v", r)
	}
}

// BenchmarkFetchTLS sends log files to a client on the same machine. Its CPU time includes the
// client's.
func BenchmarkFetchTLS(b *testing.B) {
	big := newLog(50_000)
	path := filepath.Join(b.TempDir(), "log")
	if err := os.WriteFile(path, big.bytes, 0o600); err != nil {
		b.Fatal(err)
	}
	file, err := os.Open(path)
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	_, _, connect := openTLS(b, Limits{}, func(h *harness) {
		h.quiet = true
		h.views[address("t", 0)] = &onDisk{big, sendable{file}}
	})
	conn := connect()
	b.SetBytes(int64(len(big.bytes)))
	q := framed(request(fetchAllFrom(0), 12, 1))
	buffer := make([]byte, 64<<10)
	for b.Loop() {
		conn.Write(q)
		for left := -1; left != 0; {
			n, err := conn.Read(buffer)
			if err != nil {
				b.Fatal(err)
			}
			if left < 0 {
				left = 4 + int(uint32(buffer[0])<<24|uint32(buffer[1])<<16|uint32(buffer[2])<<8|uint32(buffer[3]))
			}
			left -= n
		}
	}
}
