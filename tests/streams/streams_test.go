//go:build integration

// Package streams tests that a stream and a topic are one log, also while a broker fails. Clients
// in Go, Python and JavaScript and a Kafka client write to one topic of three nodes, and the
// partition's leader is killed with kill -9. Then each client reads the topic from its start, and
// all must read the same. The test stops only processes that it started.
package streams

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

const (
	topic = "readings"
	// count is how many messages each client writes.
	count = 200
	// pause is the time between an acknowledgement and the client's next message.
	pause = 10 * time.Millisecond
	// recovery is the longest time that a client may wait for an acknowledgement.
	recovery = 15 * time.Second
	// patience is the longest time that all clients together may write, or read.
	patience = 25 * time.Second
)

// message is a message at its place in the log.
type message struct {
	sequence uint64 // the offset plus one
	payload  string
}

// client is one of the libraries.
type client struct {
	name string
	// write writes the payloads "NAME 0", "NAME 1" and so on, and repeats each until it is
	// acknowledged. It calls acked for each.
	write func(ctx context.Context, acked func(message)) error
	// read reads the stream from its start to its current end.
	read func(ctx context.Context) ([]message, error)
}

// TestLeaderKilled uses the Go clients. With TROUPE_STREAMS_CLIENTS, the folder in which the script
// run installs the other libraries, it uses all four.
func TestLeaderKilled(t *testing.T) {
	long.Skip(t)
	c := startCluster(t)
	kafka := c.NewClient(t, kgo.DefaultProduceTopic(topic), kgo.RecordRetries(1<<30), kgo.AllowIdempotentProduceCancellation())
	clients := []client{natsClient(c.urls), kafkaClient(kafka, func() []*kgo.Record { return c.ReadAll(t, topic, 1) })}
	if dir := os.Getenv("TROUPE_STREAMS_CLIENTS"); dir != "" {
		clients = append(clients, program("python", c.urls, nil, filepath.Join(dir, "venv", "bin", "python"), "client.py"),
			program("javascript", c.urls, []string{"NODE_PATH=" + filepath.Join(dir, "node_modules")}, "node", "client.js"))
	} else {
		t.Log("without Python's nats-py and JavaScript's @nats-io/jetstream: tests/streams/run installs them and runs this test with all clients")
	}
	checkIsolation(t, c, func() { createStream(t, c.urls) })
	acked := writeAll(t, clients, func() {
		leader := c.leader(t, topic)
		c.Node(leader).Kill()
		t.Logf("killed node %d, the leader", leader)
	})
	log := readAll(t, clients)
	verify(t, log, acked)
}

func createStream(t *testing.T, urls string) {
	t.Helper()
	js, closeConn, err := connect(urls)
	if err != nil {
		t.Fatal(err)
	}
	defer closeConn()
	ctx, done := context.WithTimeout(t.Context(), recovery)
	defer done()
	_, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: topic, Subjects: []string{topic + ".>"}, Replicas: 3})
	if err != nil {
		t.Fatal(err)
	}
}

// writeAll lets all clients write at the same time, and calls kill once each has a third of its
// acknowledgements. It returns the acknowledged messages.
func writeAll(t *testing.T, clients []client, kill func()) (acked []message) {
	t.Helper()
	ctx, done := context.WithTimeout(t.Context(), patience)
	defer done()
	var writing, third sync.WaitGroup
	var mu sync.Mutex
	var failed atomic.Bool
	for _, c := range clients {
		third.Add(1)
		writing.Go(func() {
			reached := sync.OnceFunc(third.Done)
			defer reached()
			n := 0
			last := time.Now()
			longest := time.Duration(0)
			err := c.write(ctx, func(m message) {
				mu.Lock()
				acked = append(acked, m)
				mu.Unlock()
				n++
				if n > 1 { // the first one takes as long as the client's start
					longest = max(longest, time.Since(last))
				}
				last = time.Now()
				if n == count/3 {
					reached()
				}
			})
			t.Logf("%s: %d messages acknowledged, with at most %v between two", c.name, n, longest.Round(time.Millisecond))
			if err != nil || n != count || longest > recovery {
				failed.Store(true)
				t.Errorf("%s: %d of %d messages were acknowledged, with up to %v between two: %v", c.name, n, count, longest, err)
			}
		})
	}
	third.Wait()
	if !failed.Load() {
		kill()
	}
	writing.Wait()
	if t.Failed() {
		t.FailNow() // reading could take as long
	}
	return acked
}

// readAll lets every client read the whole stream, and checks that all read the same.
func readAll(t *testing.T, clients []client) (log []message) {
	t.Helper()
	ctx, done := context.WithTimeout(t.Context(), patience)
	defer done()
	for i, c := range clients {
		read, err := c.read(ctx)
		if err != nil {
			t.Errorf("%s read %d messages: %v", c.name, len(read), err)
		}
		if i == 0 {
			log = read
			continue
		}
		for j := range max(len(log), len(read)) {
			if j >= len(log) || j >= len(read) || log[j] != read[j] {
				t.Errorf("%s read %d messages and %s %d. They differ from message %d on: %v, %v", clients[0].name, len(log), c.name, len(read),
					j+1, log[min(j, len(log)):min(j+3, len(log))], read[min(j, len(read)):min(j+3, len(read))])
				break
			}
		}
	}
	return log
}

// verify checks that the log has each acknowledged message once, at the acknowledged sequence, and
// nothing else.
func verify(t *testing.T, log, acked []message) {
	t.Helper()
	places := map[string][]uint64{}
	for _, m := range log {
		places[m.payload] = append(places[m.payload], m.sequence)
	}
	for _, m := range acked {
		if got := places[m.payload]; !slices.Equal(got, []uint64{m.sequence}) {
			t.Errorf("%q was acknowledged with sequence %d and has the sequences %d", m.payload, m.sequence, got)
		}
		delete(places, m.payload)
	}
	for payload, got := range places {
		t.Errorf("%q was not acknowledged and has the sequences %d", payload, got)
	}
	t.Logf("%d messages in the log", len(log))
}

// cluster is a cluster whose nodes also serve NATS clients.
type cluster struct {
	*broker.Cluster
	urls string // the nodes' addresses for NATS clients, separated by commas
}

// startCluster starts three nodes. If the test fails, it keeps their logs.
func startCluster(t *testing.T, settings ...string) *cluster {
	t.Helper()
	places := make([]broker.Place, 3)
	for i := range places {
		places[i] = broker.Place{Data: filepath.Join(t.TempDir(), "data"), NATS: true}
	}
	c := &cluster{Cluster: broker.NewCluster(t, places, settings...)}
	t.Cleanup(func() { keepLogs(t, c.Nodes) })
	var urls []string
	for _, b := range c.Nodes {
		urls = append(urls, "nats://"+b.NATS)
	}
	c.urls = strings.Join(urls, ",")
	return c
}

// keepLogs copies the nodes' logs to a new folder if the test has failed.
func keepLogs(t *testing.T, nodes []*broker.Broker) {
	if !t.Failed() {
		return
	}
	dir, err := os.MkdirTemp("", "troupe-streams-")
	for i, b := range nodes {
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, fmt.Sprintf("node-%d.log", i+1)), []byte(b.Log()), 0o644)
		}
	}
	t.Logf("the nodes' logs are in %s (error: %v)", dir, err)
}
