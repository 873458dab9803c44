package nats

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"go.uber.org/goleak"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/testcert"
)

// direct is a subject whose responses overtake other messages.
const direct = "$JS.API.DIRECT.GET.greet"

// open returns an open listener whose stage has an actor that answers requests for greet.* and
// direct.
func open(t *testing.T) (*Listener, *nats.Conn) { return openWith(t, Options{}) }

func openWith(t *testing.T, o Options) (*Listener, *nats.Conn) {
	t.Helper()
	st := stage.NewReal(stage.Options{Node: 1})
	o.Node = 1
	o.Listen = "127.0.0.1:0"
	l, err := New(o, st)
	if err != nil {
		t.Fatal(err)
	}
	st.Spawn(message.StreamsAt(1), func() stage.Actor {
		return stage.ActorFunc(func(c stage.Context) {
			switch m := c.Message().(type) {
			case *stage.Started:
				c.Send(message.NATSAt(1), &message.SubscribeNATS{Subjects: []string{"greet.*", direct}})
			case *message.AwaitReceived:
				c.Answer(c.Caller(), m)
			case *message.ReceivedNATS:
				for _, one := range m.Messages {
					c.Send(message.NATSAt(1), &message.PublishNATS{Messages: []message.NATSMessage{{Subject: one.Reply, Header: one.Header, Data: append([]byte(one.Subject+" "), one.Data...), Answer: one.Subject == direct}}})
				}
			}
		})
	})
	if err := l.Open(); err != nil {
		t.Fatal(err)
	}
	conn, err := nats.Connect("nats://" + l.Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		conn.Close()
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		st.Close()
	})
	// A node opens its listener after its actors have started, but this actor may not have run yet.
	wait.Until(t, time.Minute, "the actor's subscriptions", func() bool {
		account := l.server.Load().GlobalAccount()
		return account.SubscriptionInterest("greet.all") && account.SubscriptionInterest(direct)
	})
	return l, conn
}

func TestClientsReachActors(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	t.Run("request", func(t *testing.T) {
		l, conn := open(t)
		for i := range 100 {
			m := nats.NewMsg("greet.all")
			m.Data = make([]byte, i*1000)
			if i%2 == 0 {
				m.Header.Set("a", fmt.Sprint(i))
			}
			answer, err := conn.RequestMsg(m, 5*time.Second)
			if err != nil || len(answer.Data) != i*1000+len("greet.all ") || answer.Header.Get("a") != m.Header.Get("a") {
				t.Fatalf("message %d: %v %+v", i, err, answer)
			}
		}
		if _, err := conn.Request("nobody", nil, time.Second); err != nats.ErrNoResponders {
			t.Errorf("a request without a subscriber: %v", err)
		}
		if l.Has("inbox") {
			t.Error("there is interest in a subject without a subscriber")
		}
	})
}

// Only a blank separates the arguments of a line. Go has more kinds of white space.
func TestSubjectsWithUnicodeSpaces(t *testing.T) {
	_, conn := open(t)
	for _, subject := range []string{"greet.a\u00a0b", "greet.\u3000", "greet.a\u0085"} {
		answer, err := conn.Request(subject, []byte("x"), time.Second)
		if err != nil || string(answer.Data) != subject+" x" {
			t.Errorf("%q: %v %+v", subject, err, answer)
		}
	}
}

// The counters have the traffic of clients, without that of the bridge.
func TestCounts(t *testing.T) {
	l, conn := open(t)
	for i := range 20 {
		if _, err := conn.Request([]string{"greet.all", direct}[i%2], make([]byte, i), 5*time.Second); err != nil {
			t.Fatal(err)
		}
	}
	want := conn.Stats()
	c := l.Counts()
	if c.Connections != 1 || c.In != (Traffic{want.OutMsgs, want.OutBytes}) || c.Out != (Traffic{want.InMsgs, want.InBytes}) {
		t.Errorf("%+v, the client has %+v", c, want)
	}
}

// A queue group gets each message of an actor once, and other subscribers get it too.
func TestQueueGroupsGetMessages(t *testing.T) {
	l, conn := open(t)
	got := make(chan string, 100)
	for i := range 2 {
		if _, err := conn.QueueSubscribe("news.*", "group", func(*nats.Msg) { got <- "group" }); err != nil {
			t.Fatal(i, err)
		}
	}
	if _, err := conn.Subscribe("news.>", func(*nats.Msg) { got <- "single" }); err != nil {
		t.Fatal(err)
	}
	if err := conn.Flush(); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(5 * time.Second); !l.Has("news.a") && time.Now().Before(end); time.Sleep(time.Millisecond) {
	}
	time.Sleep(50 * time.Millisecond) // the bridge learns of the group a moment later
	l.bridge.publish([]message.NATSMessage{{Subject: "news.a", Reply: "x"}, {Subject: "news.b"}}, nil, false)
	counts := map[string]int{}
	for range 4 {
		select {
		case who := <-got:
			counts[who]++
		case <-time.After(5 * time.Second):
			t.Fatalf("only %v arrived", counts)
		}
	}
	if counts["group"] != 2 || counts["single"] != 2 {
		t.Errorf("arrived: %v", counts)
	}
}

// A buffer is used again only when all messages in it are written.
func TestBuffersReturnAfterTheirMessages(t *testing.T) {
	l, conn := open(t)
	const size, messages = 8 << 10, 500
	got := make(chan []byte, messages)
	if _, err := conn.Subscribe("big", func(m *nats.Msg) { got <- m.Data }); err != nil {
		t.Fatal(err)
	}
	if err := conn.Flush(); err != nil {
		t.Fatal(err)
	}
	for i := range messages {
		buffer := bufpool.Get(size)
		data := append(buffer, bytes.Repeat([]byte{byte(i)}, size)...)
		l.bridge.publish([]message.NATSMessage{{Subject: "big", Data: data}}, [][]byte{buffer}, false)
	}
	for i := range messages {
		select {
		case data := <-got:
			if len(data) != size || bytes.Count(data, []byte{byte(i)}) != size {
				t.Fatalf("message %d has the bytes of another", i)
			}
		case <-time.After(5 * time.Second):
			t.Fatalf("message %d did not arrive", i)
		}
	}
}

// A broken connection between bridge and server is made again, with all subscriptions.
func TestBridgeConnectsAgain(t *testing.T) {
	l, conn := open(t)
	for _, subject := range []string{"greet.all", direct} {
		l.bridge.mu.Lock()
		c := l.bridge.conn
		l.bridge.mu.Unlock()
		_ = c.Close()
		for end := time.Now().Add(10 * time.Second); ; {
			_, err := conn.Request(subject, nil, 100*time.Millisecond)
			if err == nil {
				break
			}
			if time.Now().After(end) {
				t.Fatal(subject, err)
			}
		}
	}
	l.bridge.publish([]message.NATSMessage{{Subject: "x", Data: make([]byte, message.NATSPayloadMax+1)}}, nil, false)
	if _, err := conn.Request("greet.all", nil, 5*time.Second); err != nil {
		t.Errorf("after a message that is too large: %v", err)
	}
}

// A client learns at once that nobody answers any more. Only a request that was on its way by then
// stays without an answer.
func TestActorsUnsubscribe(t *testing.T) {
	l, conn := open(t)
	owner := message.StreamsAt(1)
	for _, queue := range []string{"", "group"} {
		l.bridge.subscribe(owner, &message.SubscribeNATS{Subjects: []string{"greet.*", direct}, Queue: queue})
		l.bridge.subscribe(owner, &message.SubscribeNATS{})
		for _, subject := range []string{"greet.all", direct} {
			for end := time.Now().Add(5 * time.Second); ; {
				_, err := conn.Request(subject, nil, 100*time.Millisecond)
				if err == nats.ErrNoResponders {
					break
				}
				if time.Now().After(end) {
					t.Fatalf("%s with the queue %q: %v", subject, queue, err)
				}
			}
		}
	}
}

// Listeners keep their connections when the certificates between nodes are renewed, and admit nodes
// with the new ones.
func TestRenewedCertificates(t *testing.T) {
	before, after := testcert.New(t), testcert.New(t)
	with := func(c *tls.Config) Options {
		return Options{Cluster: ClusterOptions{Name: "renewed", Secret: "secret", Host: "127.0.0.1", TLS: c}}
	}
	la, a := openWith(t, with(before))
	lb, b := openWith(t, with(before))
	connect := func(l *Listener, to ...string) {
		t.Helper()
		if err := l.setRoutes(to); err != nil {
			t.Fatal(err)
		}
	}
	connect(la, lb.route())
	for _, l := range []*Listener{la, lb} {
		if err := l.ReloadTLS(after); err != nil {
			t.Fatal(err)
		}
	}
	lc, c := openWith(t, with(after))
	connect(lc, la.route(), lb.route())
	for i, conn := range []*nats.Conn{a, b, c} {
		got, err := conn.SubscribeSync("news")
		if err != nil {
			t.Fatal(err)
		}
		for j, from := range []*nats.Conn{a, b, c} {
			for end := time.Now().Add(10 * time.Second); ; {
				if err := from.Publish("news", nil); err != nil {
					t.Fatal(err)
				}
				if _, err := got.NextMsg(50 * time.Millisecond); err == nil {
					break
				}
				if time.Now().After(end) {
					t.Fatalf("client %d gets nothing from client %d", i, j)
				}
			}
		}
	}
}

// The mailbox of a slow actor holds only so many messages. The others wait in the server.
func TestSlowActorsArePaced(t *testing.T) {
	l, _ := open(t)
	const size, messages = 1 << 20, 60
	var written, most atomic.Int64
	handled, slow := int64(0), message.StreamAt(1, message.PartitionID{})
	l.bridge.stage.Spawn(slow, func() stage.Actor {
		return stage.ActorFunc(func(c stage.Context) {
			switch m := c.Message().(type) {
			case *message.AwaitReceived:
				c.Answer(c.Caller(), m)
			case *message.ReceivedNATS:
				most.Store(max(most.Load(), written.Load()-handled))
				handled += int64(len(m.Messages))
				time.Sleep(5 * time.Millisecond)
			}
		})
	})
	l.bridge.subscribe(slow, &message.SubscribeNATS{Subjects: []string{"slow"}})
	c, one := newConnection(l.bridge), fmt.Appendf(nil, "LMSG slow %d\r\n%s\r\n", size, make([]byte, size))
	// The actor is busy on a worker, so no write runs it.
	l.bridge.stage.Send(slow, &message.ReceivedNATS{})
	for range messages {
		if _, err := c.Write(one); err != nil {
			t.Fatal(err)
		}
		written.Add(1)
	}
	c.pace(slow)
	<-c.paced
	if waiting := most.Load(); waiting > 2*paceBytes/size {
		t.Errorf("%d messages were in the mailbox", waiting)
	}
}
