package nats

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/tests/wait"
)

// recorder is an actor that keeps the messages for orders.>.
type recorder struct {
	mu       sync.Mutex
	messages []message.NATSMessage
}

func record(t *testing.T, l *Listener) *recorder {
	t.Helper()
	r, at := &recorder{}, message.StreamAt(1, message.PartitionID{})
	l.bridge.stage.Spawn(at, func() stage.Actor {
		return stage.ActorFunc(func(c stage.Context) {
			switch m := c.Message().(type) {
			case *message.AwaitReceived:
				c.Answer(c.Caller(), m)
			case *message.ReceivedNATS:
				r.mu.Lock()
				defer r.mu.Unlock()
				r.messages = append(r.messages, m.Messages...)
			}
		})
	})
	l.bridge.subscribe(at, &message.SubscribeNATS{Subjects: []string{"orders.>"}})
	wait.Until(t, 20*time.Second, "the actor is subscribed", func() bool { return l.Has("orders.a") })
	return r
}

// take waits for so many messages, and removes all that have arrived.
func (r *recorder) take(t *testing.T, n int) (all []message.NATSMessage) {
	t.Helper()
	wait.Until(t, 20*time.Second, fmt.Sprint(n, " messages have arrived"), func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		all = append(all, r.messages...)
		r.messages = nil
		return len(all) >= n
	})
	return all
}

// rawClient speaks the protocol itself.
type rawClient struct {
	net.Conn
	t     *testing.T
	lines *bufio.Reader
}

const plainOptions = `{"verbose":false,"headers":true}`

func dialRaw(t *testing.T, l *Listener, options string) *rawClient {
	t.Helper()
	conn := must(net.Dial("tcp", l.Addr()))
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	c := &rawClient{conn, t, bufio.NewReader(conn)}
	must(c.lines.ReadString('\n'))
	c.exchange("CONNECT " + options + "\r\n")
	return c
}

// exchange sends text and a PING, and returns what arrives before the PONG.
func (c *rawClient) exchange(text string) string {
	c.t.Helper()
	must(fmt.Fprint(c, text+"PING\r\n"))
	return c.until("PONG\r\n")
}

// until returns what arrives before a line, without the server's PINGs.
func (c *rawClient) until(last string) string {
	c.t.Helper()
	var all strings.Builder
	for {
		line, err := c.lines.ReadString('\n')
		if err != nil {
			c.t.Fatalf("after %q: %v", all.String(), err)
		}
		if line == last {
			return all.String()
		}
		if line != "PING\r\n" {
			all.WriteString(line)
		}
	}
}

// numbered returns the lines of publishes whose data are their numbers.
func numbered(to string, from, n int) string {
	var all strings.Builder
	for i := from; i < from+n; i++ {
		fmt.Fprintf(&all, "PUB %s %d\r\n%d\r\n", to, len(strconv.Itoa(i)), i)
	}
	return all.String()
}

func checkNumbered(t *testing.T, all []message.NATSMessage, n int) {
	t.Helper()
	for i, m := range all {
		if string(m.Data) != strconv.Itoa(i) {
			t.Fatalf("message %d is %q", i, m.Data)
		}
	}
	if len(all) != n {
		t.Fatalf("%d of %d messages have arrived", len(all), n)
	}
}

// asRun sends text until the bridge takes some of it as a run, which a busy machine can prevent. It
// returns the n messages that the actor has got then.
func asRun(t *testing.T, l *Listener, c *rawClient, r *recorder, text string, n int) (all []message.NATSMessage) {
	t.Helper()
	before := l.bridge.bypassedIn.messages.Load()
	wait.Until(t, 20*time.Second, "a run is taken", func() bool {
		c.exchange(text)
		all = r.take(t, n)
		return l.bridge.bypassedIn.messages.Load() > before
	})
	return all
}

func TestRunsHaveWhatTheServerWouldPass(t *testing.T) {
	l, _ := open(t)
	r := record(t, l)
	text := strings.Repeat("PUB orders.a 0\r\n\r\nPUB orders.b\tto 4\r\na\r\nb\r\nHPUB orders.c to 12 13\r\nNATS/1.0\r\n\r\nx\r\n"+
		"HPUB orders.d 0 1\r\nx\r\nHPUB orders.e 12 12\r\nNATS/1.0\r\n\r\n\r\n", 4)
	dialRaw(t, l, `{"verbose":true,"headers":true}`).exchange(text)
	want := r.take(t, 20)
	if n := l.bridge.bypassedIn.messages.Load(); n > 0 {
		t.Fatalf("%d messages of a verbose client have got no +OK", n)
	}
	if got := asRun(t, l, dialRaw(t, l, plainOptions), r, text, 20); fmt.Sprintf("%#v", got) != fmt.Sprintf("%#v", want) {
		t.Errorf("the actor gets\n%#v, and from the server\n%#v", got, want)
	}
}

func TestRunsEndWhereTheServerIsNeeded(t *testing.T) {
	trace := "NATS/1.0\r\nNats-Trace-Dest: a\r\n\r\n"
	for _, text := range []string{
		"", "PING\r\n", "SUB a 1\r\n", "PUB a 2\r\nx", "PUB a 1\r\nx\r", "PUB a 1\r\nxyz", "PUB a\r\n", "PUB a 1\r", "HPUB a 2 1\r\nx\r\n",
		"PUB a $JS.FC.b 0\r\n\r\n", "PUB a $JS.ACK.b 0\r\n\r\n", "PUB a _R_.b 0\r\n\r\n",
		"PUB a _GR_.b 0\r\n\r\n", "PUB $GR.a 0\r\n\r\n", "PUB $NRG.a 0\r\n\r\n",
		"PUB " + strings.Repeat("a", controlLineMax) + " 0\r\n\r\n", fmt.Sprintf("HPUB a %d %[1]d\r\n%s\r\n", len(trace), trace),
	} {
		if p, _, ok := cutPublication([]byte(text)); ok {
			t.Errorf("%.50q bypasses the server as %.50q", text, p.subject)
		}
	}
	l, _ := open(t)
	r, c := record(t, l), dialRaw(t, l, plainOptions)
	text := numbered("orders.a", 0, 10) + numbered("orders..b", 0, 1) + "PUB orders.a $JS.ACK.b 0\r\n\r\n" + numbered("orders.a", 10, 10)
	checkNumbered(t, asRun(t, l, c, r, text, 20), 20)
}

func TestRunsMissNoSubscriber(t *testing.T) {
	o := Options{Cluster: ClusterOptions{Name: "c", Secret: "s", Host: "127.0.0.1"}}
	l, _ := openWith(t, o)
	far, _ := openWith(t, o)
	if err := far.setRoutes([]string{l.route()}); err != nil {
		t.Fatal(err)
	}
	r, c, near, remote := record(t, l), dialRaw(t, l, plainOptions), dialRaw(t, l, plainOptions), dialRaw(t, far, plainOptions)
	c.exchange("SUB ready ready\r\n")
	wait.Until(t, 20*time.Second, "the nodes are connected", func() bool { return far.Has("ready") })
	text := numbered("orders.a", 0, 10) + numbered("orders.b", 10, 10)
	for _, filter := range []string{"orders.b", "orders.>", "*.b", "orders.* group"} {
		for _, subscriber := range []*rawClient{c, near, remote} {
			asRun(t, l, c, r, text, 20)
			must(fmt.Fprintf(subscriber, "SUB %s 1\r\nPUB ready 2\r\ngo\r\n", filter))
			c.until("go\r\n")
			must(fmt.Fprint(c, text))
			if got := subscriber.until("19\r\n"); strings.Count(got, "MSG orders.b") != 10 {
				t.Fatalf("the subscriber of %s gets %q", filter, got)
			}
			checkNumbered(t, r.take(t, 20), 20)
			subscriber.exchange("UNSUB 1\r\n")
		}
	}
}

// A message is before all that are published after its PONG, also by other clients.
func TestRunsOvertakeNothing(t *testing.T) {
	l, _ := open(t)
	r, single, many := record(t, l), dialRaw(t, l, plainOptions), dialRaw(t, l, plainOptions)
	n := 0
	for ; n < 4000 || l.bridge.bypassedIn.messages.Load() == 0; n += 22 {
		single.exchange(numbered("orders.a", n, 1))
		many.exchange(numbered("orders.a", n+1, 20) + "PONG\r\n" + numbered("orders.a", n+21, 1))
	}
	checkNumbered(t, r.take(t, n), n)
	if in := l.Counts().In.Messages; in != uint64(n) {
		wait.Until(t, 20*time.Second, fmt.Sprintf("%d messages are counted, not %d", n, in), func() bool {
			return l.Counts().In.Messages == uint64(n)
		})
	}
}

// Reads end anywhere, and a subscriber comes and goes.
func TestFloodsKeepTheirOrder(t *testing.T) {
	l, watcher := open(t)
	r, c := record(t, l), dialRaw(t, l, plainOptions)
	const each = 5000
	for round := range 20 {
		text := numbered("orders.a", round*each, each)
		for piece := range slices.Chunk([]byte(text), 997*(1+round*round)) {
			must(c.Write(piece))
		}
		if round%4 == 3 {
			_ = must(watcher.Subscribe("orders.*", func(*nats.Msg) {})).AutoUnsubscribe(100)
		}
	}
	checkNumbered(t, r.take(t, 20*each), 20*each)
}

func TestLongRunsNeedSpareMemory(t *testing.T) {
	for _, c := range []struct{ budget, clients, want int }{
		{1 << 30, 0, runBytesMax}, {1 << 30, 128, runBytesMax}, {1 << 30, 256, 256 << 10},
		{1 << 30, 5000, runBytes}, {32 << 20, 16, runBytes},
	} {
		d := door{bridge: newBridge(nil, nil, nil), gates: map[*gate]struct{}{}}
		d.bridge.readers.budgetBytes.Store(int64(c.budget))
		for range c.clients {
			d.gates[&gate{}] = struct{}{}
		}
		if got := d.runLimit(); got != c.want {
			t.Errorf("%+v: the limit is %d", c, got)
		}
	}
}

// A long read may have a whole large message, or end within one.
func TestLongRunsKeepTheOrderOfLargeMessages(t *testing.T) {
	l, _ := open(t)
	r, c := record(t, l), dialRaw(t, l, plainOptions)
	const n = 8000
	var text strings.Builder
	for i := range n {
		size := 1 << 10
		if i%1500 == 1499 {
			size = 3 * payloadFree
		}
		fmt.Fprintf(&text, "PUB orders.a %d\r\n%*d\r\n", size, size, i)
	}
	all := asRun(t, l, c, r, text.String(), n)
	for i := range all {
		all[i].Data = bytes.TrimSpace(all[i].Data)
	}
	checkNumbered(t, all, n)
}

func TestRunsHaveOnlyWhatRightsAllow(t *testing.T) {
	l, publish := secured(t)
	r, c := record(t, l), dialRaw(t, l, `{"verbose":false,"headers":true,"user":"alice","pass":"secret"}`)
	if got := c.exchange(numbered("orders.a", 100, 20)); strings.Count(got, "Permissions Violation") != 20 {
		t.Errorf("a client without the right gets %q", got)
	}
	publish(topicRule(kmsg.ACLOperationWrite))
	checkNumbered(t, asRun(t, l, c, r, numbered("orders.a", 0, 20), 20), 20)
}

// The server gets a run that the bridge does not take in time, and the bridge does not take it
// later.
func TestLateRunsAreWithdrawn(t *testing.T) {
	b := newBridge(nil, nil, nil)
	b.subscribe(message.StreamsAt(1), &message.SubscribeNATS{Subjects: []string{"a"}})
	b.conn.bypasses.Store(true)
	if taken := b.offer([]byte(numbered("a", 0, runMin))); taken != 0 {
		t.Fatalf("%d bytes are taken without a PONG", taken)
	}
	sent := make([]byte, 100)
	if n := must(b.conn.Read(sent)); !bytes.HasPrefix(sent[:n], []byte(pingLine)) {
		t.Fatalf("the server gets %q", sent[:n])
	}
	must(b.conn.Write([]byte("PONG\r\n")))
	if n := b.bypassedIn.messages.Load(); n > 0 || len(b.conn.replies) > 0 {
		t.Errorf("the PONG has taken %d messages, and has answered %d other PINGs", n, len(b.conn.replies))
	}
}
