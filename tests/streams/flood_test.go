//go:build integration

package streams

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestFloodDoesNotDelayNodes checks that NATS clients cannot slow down the traffic between nodes. A
// Kafka client waits for all replicas, with and without a flood of NATS messages between the same
// nodes.
//
// The flood takes most of the processors' time, so that a record takes about ten times as long. If
// the flood shared a connection or a queue with the nodes, what waits there would grow, and a
// record would soon take seconds.
func TestFloodDoesNotDelayNodes(t *testing.T) {
	long.Skip(t)
	c := startCluster(t)
	kafka := c.NewClient(t, kgo.DefaultProduceTopic("payments"))
	if _, err := kadm.NewClient(kafka).CreateTopic(t.Context(), 1, 3, nil, "payments"); err != nil {
		t.Fatal(err)
	}
	const (
		ahead   = 3 * time.Second // queues grow for so long
		measure = time.Second
		tries   = 2 // other tests may run at the same time
	)
	quiet := medianLatency(t, kafka, measure)
	limit := 20*quiet + 300*time.Millisecond
	defer startFlood(t, c)()
	time.Sleep(ahead)
	for range tries {
		flooded := medianLatency(t, kafka, measure)
		t.Logf("records are on all replicas after %v, and after %v during the flood. The limit is %v", quiet, flooded, limit)
		if flooded < limit {
			return
		}
	}
	t.Error("a flood of NATS messages delays the nodes")
}

// medianLatency produces one record after the other for a while.
func medianLatency(t *testing.T, client *kgo.Client, d time.Duration) time.Duration {
	t.Helper()
	var all []time.Duration
	for end := time.Now().Add(d); time.Now().Before(end); {
		began := time.Now()
		if err := client.ProduceSync(t.Context(), kgo.StringRecord("x")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		all = append(all, time.Since(began))
	}
	slices.Sort(all)
	return all[len(all)/2].Round(time.Millisecond)
}

// startFlood has two clients publish to the first node as much as it takes. Each other node has a
// subscriber, so that the messages also go from node to node. One of the subscribers does not read.
func startFlood(t *testing.T, c *cluster) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil { // the node disconnects those that do not read
			subscribeOnly(ctx, c.Nodes[2].NATS)
		}
	})
	reader := connectTo(t, c.Nodes[1].NATS)
	if _, err := reader.Subscribe("flood", func(*nats.Msg) {}); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		conn := connectTo(t, c.Nodes[0].NATS)
		running.Go(func() {
			defer conn.Close()
			for payload := make([]byte, 16<<10); ctx.Err() == nil; {
				if err := conn.Publish("flood", payload); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
		reader.Close()
	}
}

func connectTo(t *testing.T, address string) *nats.Conn {
	t.Helper()
	conn, err := nats.Connect("nats://" + address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn
}

// subscribeOnly subscribes to the flood and reads nothing, until the node ends the connection.
func subscribeOnly(ctx context.Context, address string) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer conn.Close()
	for line := "CONNECT {}\r\nSUB flood 1\r\n"; err == nil && ctx.Err() == nil; line = "PING\r\n" {
		_, err = fmt.Fprint(conn, line)
		time.Sleep(50 * time.Millisecond)
	}
}
