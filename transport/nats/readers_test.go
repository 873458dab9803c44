package nats

import (
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/tests/wait"
)

// pausedReader subscribes to a filter and reads nothing.
func pausedReader(t *testing.T, l *Listener, filter string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", l.Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.(*net.TCPConn).SetReadBuffer(64 << 10)
	fmt.Fprintf(c, "CONNECT {\"verbose\":false}\r\nSUB %s 1\r\n", filter)
	wait.Until(t, 30*time.Second, "the subscription", func() bool { return l.HasSubscriber(filter, "") })
	return c
}

// fill sends messages to a subject until done.
func fill(t *testing.T, l *Listener, to string, done func() bool) {
	t.Helper()
	m := []message.NATSMessage{{Subject: to, Data: make([]byte, 256<<10)}}
	wait.Until(t, 30*time.Second, "messages for "+to, func() bool {
		if !l.Backlogged() {
			l.bridge.publish(m, nil, false)
		}
		return done()
	})
}

// Consumers of all nodes wait for a client that does not read, and for no other.
func TestSlowReadersHaveNoRoom(t *testing.T) {
	o := Options{MemoryBytes: 256 << 20, Cluster: ClusterOptions{Name: "c", Secret: "s", Host: "127.0.0.1"}}
	near, _ := openWith(t, o)
	far, _ := openWith(t, o)
	if err := far.setRoutes([]string{near.route()}); err != nil {
		t.Fatal(err)
	}
	reader, watcher := pausedReader(t, near, "_INBOX.slow.*"), pausedReader(t, near, "_INBOX.>")
	fill(t, near, "_INBOX.slow.1", func() bool { return near.Room("_INBOX.slow.2") == 0 })
	wait.Until(t, 30*time.Second, "the other node to wait", func() bool { return far.Room("_INBOX.slow.2") == 0 })
	if near.Room("_INBOX.other.1") == 0 || far.Room("_INBOX.other.1") == 0 {
		t.Error("a client that watches all inboxes holds others up")
	}
	watcher.Close()
	go io.Copy(io.Discard, reader)
	wait.Until(t, 30*time.Second, "room", func() bool {
		return near.Room("_INBOX.slow.2") > 0 && far.Room("_INBOX.slow.2") > 0
	})
}

func TestSlowLeafNodesHaveNoRoom(t *testing.T) {
	l, _ := openWith(t, Options{MemoryBytes: 256 << 20, Leaf: "127.0.0.1:0"})
	c, err := net.Dial("tcp", net.JoinHostPort(l.leaf.host, strconv.Itoa(l.leaf.port)))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprint(c, "CONNECT {\"name\":\"far\",\"server_id\":\"far\"}\r\nLS+ _INBOX.far.*\r\n")
	wait.Until(t, 30*time.Second, "the subscription", func() bool { return l.HasSubscriber("_INBOX.far.*", "") })
	fill(t, l, "_INBOX.far.1", func() bool { return l.Room("_INBOX.far.1") == 0 })
}

// The server's own limit is for each client, and twelve of them stay below it.
func TestSlowReadersBeyondTheBudgetAreDisconnected(t *testing.T) {
	l, conn := openWith(t, Options{MemoryBytes: 128 << 20})
	for range 12 {
		pausedReader(t, l, "news")
	}
	fill(t, l, "news", func() bool { return l.bridge.readers.disconnected.Load() > 0 })
	wait.Until(t, 30*time.Second, "the budget to hold", func() bool {
		_, total := l.bridge.readers.pending()
		return total <= l.bridge.readers.budget() && !l.Backlogged()
	})
	if _, err := conn.Request("greet.all", nil, 30*time.Second); err != nil || l.Counts().SlowConsumers == 0 {
		t.Errorf("%d slow consumers; another client: %v", l.Counts().SlowConsumers, err)
	}
}

func TestRoomShrinksWhileMemoryIsExceeded(t *testing.T) {
	p := newPayloads(8 << 20)
	p.usual.isExceeded = func() bool { return true }
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := p.admit(t.Context(), 1<<20, 1); err != nil {
		t.Fatal(err)
	}
	if _, err := p.admit(ctx, 1<<20, 1); err == nil || p.usual.waits.Load() != 1 {
		t.Errorf("a second payload gets %v, with %d waits", err, p.usual.waits.Load())
	}
}

func TestPayloadsWaitForRoom(t *testing.T) {
	p := newPayloads(8 << 20)
	release, err := p.admit(t.Context(), 16<<20, 1)
	if err != nil {
		t.Fatal(err)
	}
	admits := func(size int, within time.Duration) bool {
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		_, err := p.admit(ctx, size, 1)
		return err == nil
	}
	if admits(3<<20, time.Millisecond) || !admits(1<<20, time.Minute) || !admits(payloadFree, 0) {
		t.Error("a payload that takes all room must hold up large ones, and only those")
	}
	release()
	if !admits(3<<20, time.Minute) {
		t.Error("the room was not released")
	}
}
