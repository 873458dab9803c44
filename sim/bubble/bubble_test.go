package bubble

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sim/world"
)

// open starts three nodes that close with the test.
func open(t *testing.T, seed uint64) *Bubble {
	t.Helper()
	b, err := New(Options{Seed: seed, Nodes: 3, Settings: map[string]string{"default.replication.factor": "3", "min.insync.replicas": "2"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return b
}

// TestClientOutlivesAPause writes 50 records with an ordinary client while a node is paused for 3 s
// of virtual time, and reads them again.
func TestClientOutlivesAPause(t *testing.T) {
	began := time.Now()
	synctest.Test(t, func(t *testing.T) {
		b := open(t, 7)
		client, err := kgo.NewClient(kgo.SeedBrokers(Address(1), Address(2), Address(3)), kgo.Dialer(b.NewHost("", nil).Dial),
			kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("orders"), kgo.ConsumeTopics("orders"),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		for i := range 50 {
			if i == 20 {
				b.Do(func(w *world.World) {
					for _, n := range w.Nodes()[:2] { // one of them is not enough to stop the writes
						n.Pause()
						w.After(3*time.Second, n.Resume)
					}
				})
			}
			if err := client.ProduceSync(t.Context(), kgo.StringRecord(fmt.Sprint(i))).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		for read := 0; read < 50; {
			fetches := client.PollFetches(t.Context())
			if err := fetches.Err(); err != nil {
				t.Fatal(err)
			}
			fetches.EachRecord(func(r *kgo.Record) {
				if string(r.Value) != fmt.Sprint(read) {
					t.Errorf("record %d is %s", read, r.Value)
				}
				read++
			})
		}
		if b.Now() < 3*time.Second {
			t.Errorf("the pause took %v", b.Now())
		}
	})
	if took := time.Since(began); took > time.Minute {
		t.Errorf("it took %v", took)
	}
}

// TestConn checks what a client sees of nodes that are down or die.
func TestConn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := open(t, 1)
		host := b.NewHost("", nil)
		if _, err := host.Dial(t.Context(), "tcp", "127.0.0.1:9092"); err == nil {
			t.Error("there is a node at port 9092")
		}
		for _, kill := range []func(n *world.Node){(*world.Node).Kill, (*world.Node).PowerOff} {
			conn, err := host.Dial(t.Context(), "tcp", Address(1))
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			conn.SetReadDeadline(time.Now().Add(time.Second))
			if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("a read without an answer: %v", err)
			}
			conn.SetReadDeadline(time.Time{})
			b.Do(func(w *world.World) {
				kill(w.Nodes()[0])
				w.After(time.Second, func() { b.StartNode(w.Nodes()[0]) })
			})
			time.Sleep(10 * time.Millisecond)
			if _, err := host.Dial(t.Context(), "tcp", Address(1)); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("a node that is down is dialled: %v", err)
			}
			if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
				t.Errorf("a read from a node that died: %v", err)
			}
			if _, err := conn.Write([]byte("a")); !errors.Is(err, syscall.EPIPE) {
				t.Errorf("a write to a node that died: %v", err)
			}
			if err := conn.Close(); err != nil {
				t.Error(err)
			}
			time.Sleep(2 * time.Second)
		}
	})
}
