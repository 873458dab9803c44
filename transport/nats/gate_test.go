package nats

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/testcert"
)

// must returns a value, or panics with its error.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func flush(t *testing.T, conns ...*nats.Conn) {
	t.Helper()
	for _, conn := range conns {
		if err := conn.FlushTimeout(20 * time.Second); err != nil {
			t.Fatal(err)
		}
	}
}

// lockedLog collects log lines of several goroutines.
type lockedLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *lockedLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// await waits for a line with all parts.
func (l *lockedLog) await(t *testing.T, parts ...string) {
	t.Helper()
	wait.Until(t, 20*time.Second, fmt.Sprintf("the log has %q", parts), func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		for line := range strings.Lines(l.text.String()) {
			if !slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(line, p) }) {
				return true
			}
		}
		return false
	})
}

func audited(t *testing.T) (*audit.Log, *lockedLog) {
	lines := &lockedLog{}
	log := audit.New(slog.New(slog.NewTextHandler(lines, nil)))
	t.Cleanup(log.Flush)
	return log, lines
}

// openAlone opens a listener without actors and without a client.
func openAlone(t *testing.T, o Options, budget Descriptors) *Listener {
	t.Helper()
	st := stage.NewReal(stage.Options{Node: 1})
	o.Node = 1
	o.Listen = "127.0.0.1:0"
	l := must(New(o, st))
	l.ShareDescriptors(budget)
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		st.Close()
	})
	if err := l.Open(); err != nil {
		t.Fatal(err)
	}
	return l
}

func TestRefusalsAndChangesAreLogged(t *testing.T) {
	log, lines := audited(t)
	l, _ := securedWith(t, Options{Security: Security{Audit: log}})
	for _, user := range []string{"anna", "bert"} {
		conn, problems := client(t, l, user)
		must(conn.SubscribeSync("orders.*"))
		if err := conn.Publish("$JS.API.STREAM.PURGE.orders", nil); err != nil {
			t.Fatal(err)
		}
		if err := await(t, problems); !errors.Is(err, nats.ErrPermissionViolation) {
			t.Errorf("the client gets %v", err)
		}
		lines.await(t, "access denied", "User:"+user, "listener=NATS", "operation=READ", "TOPIC:orders")
		lines.await(t, "access denied", "User:"+user, "operation=DELETE", "TOPIC:orders")
	}
	root, _ := client(t, l, "root")
	if err := root.Publish("$JS.API.STREAM.DELETE.orders", nil); err != nil {
		t.Fatal(err)
	}
	lines.await(t, "administration", "User:root", "delete the stream orders")

	stranger := must(net.Dial("tcp", l.Addr()))
	defer stranger.Close()
	must(stranger.Write([]byte("SUB > 1\r\n")))
	if got := must(io.ReadAll(stranger)); !bytes.HasSuffix(got, []byte("-ERR 'Authorization Violation'\r\n")) {
		t.Errorf("a client without a login gets %q", got)
	}
	lines.await(t, "client not authenticated", "no CONNECT")
}

// A client that knows the inbox of another gets neither its responses nor its deliveries.
func TestKnownInboxesRevealNoRecords(t *testing.T) {
	l, _ := secured(t, topicRule(kmsg.ACLOperationRead))
	alice, _ := client(t, l, "alice")
	guest, _ := client(t, l, "guest")
	root, _ := client(t, l, "root")
	own, foreign := must(alice.SubscribeSync("_INBOX.alice.*")), must(guest.SubscribeSync("_INBOX.alice.*"))
	requests := must(root.SubscribeSync("$JS.API.>"))
	flush(t, root, guest)
	for _, to := range []string{"$JS.API.DIRECT.GET.orders", "$JS.API.STREAM.MSG.GET.orders"} {
		if err := alice.PublishRequest(to, "_INBOX.alice.1", nil); err != nil {
			t.Fatal(err)
		}
		l.bridge.publish([]message.NATSMessage{{Subject: must(requests.NextMsg(20 * time.Second)).Reply, Data: []byte("record")}}, nil, false)
		if m := must(own.NextMsg(20 * time.Second)); m.Subject != "_INBOX.alice.1" || string(m.Data) != "record" {
			t.Errorf("the response to %s is %+v", to, m)
		}
	}
	l.bridge.publish([]message.NATSMessage{
		{Subject: "_INBOX.alice.2", Reply: "$JS.ACK.orders.c.1.1.1.1.0@orders.1", Data: []byte("record")},
		{Subject: "_INBOX.alice.3", Reply: "$JS.SNAPSHOT.ACK.orders.x.1.1", Data: []byte("record")},
		{Subject: "_INBOX.alice.4", Data: []byte("end")},
	}, nil, false)
	for _, want := range []string{"orders.1", "_INBOX.alice.3"} {
		if m := must(own.NextMsg(20 * time.Second)); m.Subject != want {
			t.Errorf("alice gets %+v, want %s", m, want)
		}
	}
	if m := must(foreign.NextMsg(20 * time.Second)); string(m.Data) != "end" {
		t.Errorf("the guest gets %+v", m)
	}
}

// A request without a responder fails at once, also with a private reply.
func TestNoRespondersWithRights(t *testing.T) {
	l, _ := secured(t, topicRule(kmsg.ACLOperationRead))
	for _, options := range [][]nats.Option{nil, {nats.UseOldRequestStyle()}} {
		alice, _ := client(t, l, "alice", options...)
		if _, err := alice.Request("$JS.API.DIRECT.GET.orders", nil, 20*time.Second); err != nats.ErrNoResponders {
			t.Error(err)
		}
	}
}

// The server can be asked to report the path of a message on another subject.
func TestTracesWriteNothing(t *testing.T) {
	l, _ := secured(t)
	root, _ := client(t, l, "root")
	guest, _ := client(t, l, "guest")
	got := must(root.SubscribeSync("orders.*"))
	flush(t, root)
	if err := guest.PublishMsg(&nats.Msg{Subject: "_INBOX.a", Header: nats.Header{"Nats-Trace-Dest": {"orders.forged"}}}); err != nil {
		t.Fatal(err)
	}
	flush(t, guest)
	if err := root.Publish("orders.end", nil); err != nil {
		t.Fatal(err)
	}
	if m := must(got.NextMsg(20 * time.Second)); m.Subject != "orders.end" {
		t.Errorf("%s has arrived", m.Subject)
	}
}

func TestConnectionsEndWithTheirPassword(t *testing.T) {
	password := func(key string, gone bool) message.MetadataRecord {
		return &message.SCRAMRecord{SCRAMCredential: message.SCRAMCredential{User: "alice", Mechanism: message.SCRAMSHA256, StoredKey: key},
			Gone: gone}
	}
	l, publish := secured(t)
	root, _ := client(t, l, "root", nats.NoReconnect())
	for _, change := range [][]message.MetadataRecord{
		{password("replaces that of the configuration", false)},
		{password("changed", false)},
		{password("", true), password("added again", false)},
		{password("", true)},
	} {
		alice, _ := client(t, l, "alice", nats.NoReconnect())
		publish(change...)
		wait.Until(t, 20*time.Second, "alice is disconnected", alice.IsClosed)
	}
	flush(t, root)
}

// stalledConn calls meanwhile during a write.
type stalledConn struct {
	net.Conn
	meanwhile func()
}

func (c stalledConn) Write(p []byte) (int, error) {
	c.meanwhile()
	return len(p), nil
}

// The server may hold messages of a stream for a client that does not read, and no rule hides them
// after the stream is gone.
func TestStalledReadersGetNothingOfAFormerStream(t *testing.T) {
	all, denied := topicRule(kmsg.ACLOperationRead), topicRule(kmsg.ACLOperationRead)
	all.Name = "*"
	denied.Permission = kmsg.ACLPermissionTypeDeny
	l, publish := secured(t, all, denied)
	socket, _ := net.Pipe()
	g := l.door.newGate(stalledConn{socket, func() {
		publish(&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: "orders"}, Key: "nats.subjects"})
	}}, socket)
	g.session.Restrict(l.door.metadata.rules(), access.Client{Principal: "User:alice"}, "key")
	g.session.FromClient(nil, []byte("SUB > 1\r\n"))
	g.output = append(bufpool.Get(100), "PING\r\n"...)
	if err := g.flush(); !errors.Is(err, errExposed) {
		t.Errorf("the write ends with %v", err)
	}
}

func TestSessionsExpire(t *testing.T) {
	l, _ := securedWith(t, Options{Security: Security{SessionMax: time.Second}})
	again := make(chan struct{}, 100)
	client(t, l, "alice", nats.ReconnectHandler(func(*nats.Conn) { again <- struct{}{} }))
	await(t, again)
}

// Another route and renewed certificates both make the server reload its options.
func TestClientsStayWhenOptionsChange(t *testing.T) {
	for name, s := range map[string]Security{"open": {}, "login": {Login: func(string, string, netip.Addr) bool { return true }}} {
		t.Run(name, func(t *testing.T) {
			cluster := ClusterOptions{Name: "stay", Secret: "secret", Host: "127.0.0.1", TLS: testcert.New(t)}
			l, other := openAlone(t, Options{Cluster: cluster, Security: s}, nil), openAlone(t, Options{Cluster: cluster}, nil)
			conn, _ := client(t, l, "alice", nats.NoReconnect())
			early := must(net.Dial("tcp", l.Addr()))
			defer early.Close()
			lines := bufio.NewReader(early)
			must(lines.ReadString('\n'))
			if err := errors.Join(l.setRoutes([]string{other.route()}), l.ReloadTLS(testcert.New(t))); err != nil {
				t.Fatal(err)
			}
			flush(t, conn)
			must(early.Write([]byte("CONNECT {\"verbose\":false,\"user\":\"bert\"}\r\nPING\r\n")))
			if line := must(lines.ReadString('\n')); line != "PONG\r\n" {
				t.Errorf("a client that was about to log in gets %q", line)
			}
		})
	}
}

// Both ports are encrypted, and take the principal from a certificate.
func TestCertificatesOnBothPorts(t *testing.T) {
	keys := testcert.New(t)
	log, lines := audited(t)
	l := openAlone(t, Options{WebSocket: WebSocketOptions{Listen: "127.0.0.1:0"}, Security: Security{TLS: keys, Audit: log,
		Principal: func(*x509.Certificate) (string, error) { return "User:holder", nil }}}, nil)
	for _, url := range []string{"tls://" + l.Addr(), "wss://" + l.door.webSocket.Addr().String()} {
		conn := must(nats.Connect(url, nats.Secure(keys), nats.Timeout(20*time.Second)))
		got := must(conn.SubscribeSync("large"))
		if err := conn.Publish("large", bytes.Repeat([]byte("0123456"), 100_000)); err != nil {
			t.Fatal(err)
		}
		if m := must(got.NextMsg(20 * time.Second)); bytes.Count(m.Data, []byte("0123456")) != 100_000 || !conn.TLSRequired() {
			t.Errorf("%s: %d bytes have arrived", url, len(m.Data))
		}
		conn.Close()
		if conn, err := nats.Connect(url, nats.Secure(&tls.Config{RootCAs: keys.RootCAs})); err == nil {
			conn.Close()
			t.Errorf("%s: a client without a certificate was let in", url)
		}
	}
	lines.await(t, "client logged in", "User:holder")
	lines.await(t, "connection refused", "certificate")
}

// WebSocket is no way around the rights.
func TestRightsOverWebSocket(t *testing.T) {
	l, _ := securedWith(t, Options{WebSocket: WebSocketOptions{Listen: "127.0.0.1:0"}})
	url := "ws://" + l.door.webSocket.Addr().String()
	patient := nats.Timeout(20 * time.Second)
	if conn, err := nats.Connect(url, patient, nats.UserInfo("guest", "wrong")); !errors.Is(err, nats.ErrAuthorization) {
		conn.Close()
		t.Errorf("with a wrong password: %v", err)
	}
	conn := must(nats.Connect(url, patient, nats.UserInfo("guest", "secret"), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})))
	defer conn.Close()
	must(conn.SubscribeSync("orders.*"))
	flush(t, conn)
	if err := conn.LastError(); !errors.Is(err, nats.ErrPermissionViolation) {
		t.Errorf("the subscription gets %v", err)
	}
}

// twoDescriptors is a budget for two clients.
type twoDescriptors struct{ used atomic.Int32 }

func (d *twoDescriptors) Release() { d.used.Add(-1) }

func (d *twoDescriptors) Take() bool {
	if d.used.Add(1) > 2 {
		d.Release()
		return false
	}
	return true
}

func TestBothPortsShareDescriptors(t *testing.T) {
	budget := &twoDescriptors{}
	l := openAlone(t, Options{WebSocket: WebSocketOptions{Listen: "127.0.0.1:0"}}, budget)
	addresses := []string{l.Addr(), l.door.webSocket.Addr().String()}
	for range 2 {
		first, second := must(nats.Connect("nats://"+addresses[0])), must(nats.Connect("ws://"+addresses[1]))
		for _, address := range addresses {
			conn := must(net.Dial("tcp", address))
			if got := must(io.ReadAll(conn)); !bytes.Contains(got, []byte("maximum connections exceeded")) {
				t.Errorf("a third client gets %q", got)
			}
			conn.Close()
		}
		first.Close()
		second.Close()
		wait.Until(t, 20*time.Second, "nothing of the clients is left", func() bool {
			return budget.used.Load() == 0 && len(l.door.allGates()) == 0
		})
	}
}
