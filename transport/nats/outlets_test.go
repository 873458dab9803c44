package nats

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

// send has the bridge publish messages, and returns how many of them have bypassed the server.
func send(t *testing.T, l *Listener, all ...message.NATSMessage) (bypassed int) {
	t.Helper()
	before := l.bridge.bypassedOut.messages.Load()
	l.bridge.publish(all, nil, false)
	if err := l.bridge.conn.ping(time.Minute); err != nil {
		t.Fatal(err)
	}
	return int(l.bridge.bypassedOut.messages.Load() - before)
}

// subscribe returns when the server has parsed the lines, and the gate has noted that.
func (c *rawClient) subscribe(lines string) {
	c.exchange(lines)
	c.exchange("")
}

func deliveries(to string, from, n, padding int) (all []message.NATSMessage) {
	for i := from; i < from+n; i++ {
		all = append(all, message.NATSMessage{Subject: to, Reply: "$JS.ACK.orders.c.1.2.3.4.5@orders.a", Data: fmt.Appendf(nil, "%*d", padding, i)})
	}
	return all
}

func TestOutletsWriteWhatTheServerWould(t *testing.T) {
	l, _ := open(t)
	c := dialRaw(t, l, plainOptions)
	c.subscribe("SUB in.* 7\r\n")
	var all []message.NATSMessage
	for _, reply := range []string{"", "to", "a@b", "$JS.ACK.s.c.1.2.3.4.5@a.b@c", "$JS.ACK.s@t.c@d.1.2.3.4.5@a", "$JS.ACK.s.c@a", "$JS.ACK.s.c.1.2.3.4.5@"} {
		for _, header := range [][]byte{nil, {}, []byte("NATS/1.0 404\r\n\r\n")} {
			for _, size := range []int{0, 1, chunkBytes + 1} {
				all = append(all, message.NATSMessage{Subject: fmt.Sprint("in.", size), Reply: reply, Header: header, Data: make([]byte, size)})
			}
		}
	}
	if n := send(t, l, all...); n != len(all) {
		t.Fatalf("%d of %d messages bypass the server", n, len(all))
	}
	got, counted := c.exchange(""), l.Counts().Out
	watcher := dialRaw(t, l, plainOptions)
	watcher.subscribe("SUB > 7\r\n")
	if n := send(t, l, all...); n > 0 {
		t.Fatalf("%d messages with two subscribers bypass the server", n)
	}
	if want := c.exchange(""); got != want || watcher.exchange("") != want {
		t.Errorf("the outlet writes\n%q, and the server\n%q", strings.ReplaceAll(got, "\x00", ""), strings.ReplaceAll(want, "\x00", ""))
	}
	if now := l.Counts().Out; now != (Traffic{3 * counted.Messages, 3 * counted.Bytes}) {
		t.Errorf("the outlet counts %+v, and with twice as much of the server that is %+v", counted, now)
	}
}

func TestOutletsMissNoSubscriber(t *testing.T) {
	o := Options{Cluster: ClusterOptions{Name: "c", Secret: "s", Host: "127.0.0.1"}}
	l, _ := openWith(t, o)
	far, _ := openWith(t, o)
	if err := far.setRoutes([]string{l.route()}); err != nil {
		t.Fatal(err)
	}
	for i, filter := range []string{"%d.*", "%d.b", "%d.>", "*.b", "%d.* group"} {
		for j, at := range []*Listener{l, far} {
			inbox := strconv.Itoa(2*i + j)
			c, other := dialRaw(t, l, plainOptions), dialRaw(t, at, plainOptions)
			c.subscribe("SUB " + inbox + ".* 1\r\nSUB ready.for." + inbox + " 2\r\n")
			wait.Until(t, 20*time.Second, "the other node has the subscription", func() bool {
				return at.Has("ready.for." + inbox)
			})
			other.exchange("SUB " + strings.ReplaceAll(filter, "%d", inbox) + " 1\r\nPUB ready.for." + inbox + " 2\r\ngo\r\n")
			c.until("go\r\n")
			send(t, l) // the bridge has the server's report after that
			send(t, l, message.NATSMessage{Subject: inbox + ".a", Answer: true}, message.NATSMessage{Subject: inbox + ".b", Data: []byte("b"), Answer: true})
			other.until("b\r\n")
			if got := c.exchange(""); strings.Count(got, "MSG ") != 2 {
				t.Fatalf("beside %s, the client gets %q", filter, got)
			}
			other.exchange("UNSUB 1\r\n")
		}
	}
}

// The client reads nothing until messages have taken both ways, so each has a backlog.
func TestOutletsKeepTheOrder(t *testing.T) {
	for _, options := range []string{plainOptions, `{"verbose":false,"headers":true,"user":"root","pass":"secret"}`} {
		l, _ := secured(t)
		if options == plainOptions {
			l, _ = open(t)
		}
		c, watcher := dialRaw(t, l, options), dialRaw(t, l, options)
		c.subscribe("SUB _INBOX.a.* 1\r\n")
		watcher.subscribe("SUB _INBOX.a.shared 1\r\n")
		const each, padding = 500, 10_000
		bypassed := send(t, l, deliveries("_INBOX.a.own", 0, each, padding)...)
		bypassed += send(t, l, deliveries("_INBOX.a.shared", each, each, padding)...)
		send(t, l, deliveries("_INBOX.a.own", 2*each, each, padding)...)
		lines := strings.Split(c.exchange("UNSUB 1\r\n"), "\r\n")
		if len(lines) != 6*each+1 || bypassed != each {
			t.Fatalf("%d lines arrive before the PONG, and %d messages have bypassed the server", len(lines), bypassed)
		}
		for i := range 3 * each {
			if got := strings.TrimSpace(lines[2*i+1]); got != strconv.Itoa(i) {
				t.Fatalf("message %d is %s", i, got)
			}
		}
		c.subscribe("SUB _INBOX.b 2\r\n")
		wait.Until(t, 20*time.Second, "the outlet is used again", func() bool {
			l.bridge.readers.check(time.Now())
			bypassed := send(t, l, deliveries("_INBOX.b", 0, 1, 0)...)
			c.exchange("")
			return bypassed == 1
		})
	}
}

func TestLimitsCountBypassedMessages(t *testing.T) {
	for _, options := range []string{plainOptions, `{"verbose":false,"headers":true,"user":"root","pass":"secret"}`} {
		l, _ := secured(t)
		if options == plainOptions {
			l, _ = open(t)
		}
		for limits, want := range map[string]int{"UNSUB 1 2\r\n": 3, "UNSUB 1 3\r\n": 3, "UNSUB 1 5\r\n": 5, "UNSUB 1 9\r\nUNSUB 1 6\r\n": 6} {
			c, inbox := dialRaw(t, l, options), nats.NewInbox()
			c.subscribe("SUB " + inbox + " 1\r\n")
			if n := send(t, l, deliveries(inbox, 0, 3, 0)...); n != 3 {
				t.Fatalf("%d messages bypass the server", n)
			}
			got := c.exchange("") + c.exchange(limits)
			send(t, l, deliveries(inbox, 3, 10, 0)...)
			got += c.exchange("")
			if strings.Count(got, "MSG ") != want || l.Has(inbox) {
				t.Errorf("after %q, the client gets %q", limits, got)
			}
		}
	}
}

func TestOtherClientsHaveNoOutlet(t *testing.T) {
	l, _ := open(t)
	old, again := dialRaw(t, l, `{"verbose":false}`), dialRaw(t, l, plainOptions)
	old.subscribe("SUB old 1\r\n")
	again.subscribe("SUB again 1\r\nCONNECT " + plainOptions + "\r\n") // it ends the subscription
	n := send(t, l, message.NATSMessage{Subject: "old", Header: []byte("NATS/1.0\r\n\r\n")}, message.NATSMessage{Subject: "again"})
	if got := old.exchange("") + again.exchange(""); n > 0 || got != "MSG old 1 0\r\n\r\n" {
		t.Errorf("%d messages bypass the server, and the clients get %q", n, got)
	}
}

func TestOutletsOfSlowReaders(t *testing.T) {
	long.Skip(t)
	l, _ := open(t)
	c := dialRaw(t, l, plainOptions)
	c.subscribe("SUB _INBOX.slow 1\r\n")
	fill(t, l, "_INBOX.slow", func() bool { return l.Room("_INBOX.slow") == 0 })
	if n := l.bridge.bypassedOut.messages.Load(); n == 0 || l.Counts().SlowConsumers > 0 {
		t.Fatalf("%d messages have bypassed the server, and %d clients are disconnected", n, l.Counts().SlowConsumers)
	}
	fill(t, l, "_INBOX.slow", func() bool { return l.Counts().SlowConsumers > 0 })
	if n, _ := io.Copy(io.Discard, c); n > server.MAX_PENDING_SIZE {
		t.Errorf("%d bytes have waited for the client", n)
	}
	wait.Until(t, 20*time.Second, "the client is forgotten", func() bool {
		return l.Room("_INBOX.slow") > 0 && len(l.door.allGates()) == 1
	})
}

func TestOutletsOfWebSockets(t *testing.T) {
	l, _ := openWith(t, Options{WebSocket: WebSocketOptions{Listen: "127.0.0.1:0"}})
	conn := must(nats.Connect("ws://" + l.door.webSocket.Addr().String()))
	defer conn.Close()
	got := must(conn.SubscribeSync("in"))
	flush(t, conn, conn)
	if n := send(t, l, deliveries("in", 0, 300, 1000)...); n != 300 {
		t.Fatalf("%d messages bypass the server", n)
	}
	for i := range 300 {
		if m := must(got.NextMsg(time.Minute)); m.Subject != "orders.a" || strings.TrimSpace(string(m.Data)) != strconv.Itoa(i) {
			t.Fatalf("message %d is %+v", i, m)
		}
	}
}
