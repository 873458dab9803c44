//go:build integration

package memory_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

var (
	firstSeed     = flag.Uint64("memory.seed", 1, "the first seed of the soak")
	seedCount     = flag.Uint64("memory.seeds", 1, "how many seeds the soak runs at each limit")
	soakTime      = flag.Duration("memory.for", 20*time.Second, "how long the load of one seed lasts")
	compactedKeys = flag.Int("memory.keys", 1_400_000, "how many keys compaction must get through; a pass takes 600,000")
	isEnforced    = flag.Bool("memory.enforce", true, "use a control group, if the machine allows one")
)

// patience is the longest wait for a node that is overloaded, on a busy machine.
const patience = 90 * time.Second

// node is a broker in a container, with all of its listeners.
type node struct {
	*broker.Broker
	*container
	registry string
}

// startNode takes settings as NAME=VALUE.
func startNode(t *testing.T, limitMiB int, settings ...string) *node {
	ports, err := freeport.Find(2)
	must(t, err)
	args := []string{"--nats", ports[0], "--registry", ports[1]}
	settings = append(settings, "log.cleaner.backoff.ms=200", "log.initial.task.delay.ms=0", "http.profile=true")
	for _, s := range settings {
		args = append(args, "--set", s)
	}
	c := newContainer(t, "node", limitMiB)
	n := &node{broker.New(t, t.TempDir(), args...), c, "http://" + ports[1]}
	n.NATS = ports[0]
	n.Program = c.program
	n.start()
	if limit := n.metric("troupe_memory_limit_bytes"); limit > float64(limitMiB<<20/2) {
		t.Fatalf("the node has not found its limit, and takes %.0f bytes", limit)
	}
	return n
}

func (n *node) start() {
	n.Begin()
	n.pid.Store(int64(n.PID()))
	n.AwaitReady()
	n.t.Logf("profiles are at http://%s/debug/pprof", n.HTTP)
}

// restart kills the node with SIGKILL first.
func (n *node) restart() {
	n.Kill()
	n.start()
}

// metrics returns the values by their names with labels.
func (n *node) metrics() map[string]float64 {
	text, err := call(n.t.Context(), http.DefaultClient, "GET", "http://"+n.HTTP+"/metrics", "", "")
	must(n.t, err)
	all := map[string]float64{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), " "); ok {
			all[name] = number(value)
		}
	}
	return all
}

func (n *node) metric(name string) float64 { return n.metrics()[name] }

func (n *node) createQueue(name string, settings ...string) {
	args := []string{"queue", "create", name, "--partitions", "2"}
	for _, s := range settings {
		args = append(args, "--config", s)
	}
	n.command(args...)
}

func (n *node) command(args ...string) {
	if out, err := broker.Command(n.t, append(args, "-b", n.Addr)...).CombinedOutput(); err != nil {
		n.t.Fatalf("%v: %s", err, out)
	}
}

// connectNATS returns a client that reconnects until the test ends.
func (n *node) connectNATS() jetstream.JetStream {
	conn, err := nats.Connect(n.NATS, nats.MaxReconnects(-1), nats.ReconnectWait(100*time.Millisecond),
		nats.Timeout(patience), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	must(n.t, err)
	n.t.Cleanup(conn.Close)
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(20*time.Second))
	must(n.t, err)
	return js
}

// createStream creates a stream for the subjects below its name.
func (n *node) createStream(name string, window time.Duration) {
	js := n.connectNATS()
	wait.NoError(n.t, patience, func() error {
		_, err := js.CreateStream(n.t.Context(),
			jetstream.StreamConfig{Name: name, Subjects: []string{name + ".>"}, Duplicates: window})
		return err
	})
}

// openStream waits until the node has loaded a stream.
func (n *node) openStream(js jetstream.JetStream, name string) (stream jetstream.Stream) {
	wait.NoError(n.t, patience, func() (err error) {
		stream, err = js.Stream(n.t.Context(), name)
		return err
	})
	return stream
}

// call returns the body of a response, and an error unless its status is a success.
func call(ctx context.Context, client *http.Client, method, url, contentType, body string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	request.Header.Set("Content-Type", contentType)
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= 300 {
		err = statusError{response.StatusCode, string(text)}
	}
	return string(text), err
}

type statusError struct {
	status int
	body   string
}

func (e statusError) Error() string { return fmt.Sprintf("status %d: %.200s", e.status, e.body) }
