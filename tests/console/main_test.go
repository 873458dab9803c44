// Package console tests the web console of the real binary, in headless Chromium.
package console

import (
	"bufio"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
	"github.com/troupe-broker/troupe/transport/freeport"
)

func TestMain(m *testing.M) { broker.Main(m, browser.Close) }

// node is a broker with a schema registry, a port for NATS clients, and its console.
type node struct {
	*broker.Broker
	// Console and Registry are URLs.
	Console, Registry string
	// Kafka and Admin may do everything.
	Kafka *kgo.Client
	Admin *kadm.Client
}

// start runs a node without logins. settings are "name=value".
func start(t *testing.T, settings ...string) *node {
	t.Helper()
	browser.Need(t)
	ports, err := freeport.Find(2)
	must(t, err)
	args := []string{"--nats", ports[0], "--registry", ports[1], "--set", "group.initial.rebalance.delay.ms=0"}
	for _, s := range settings {
		args = append(args, "--set", s)
	}
	n := &node{Broker: broker.New(t, t.TempDir(), args...), Registry: "http://" + ports[1]}
	n.NATS = ports[0]
	n.Start()
	n.Kafka = n.NewClient(t)
	n.Admin = kadm.NewClient(n.Kafka)
	n.Console = startAlone(t, "-b", n.Addr, "--nats", n.NATS, "--registry", n.Registry)
	return n
}

// startAlone runs "troupe console", and returns its URL.
func startAlone(t *testing.T, args ...string) string {
	t.Helper()
	c := broker.Command(t, append([]string{"console", "--listen", "127.0.0.1:0"}, args...)...)
	out, err := c.StdoutPipe()
	must(t, err)
	must(t, c.Start())
	t.Cleanup(func() {
		c.Process.Kill()
		c.Wait()
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	return strings.TrimSpace(strings.TrimPrefix(line, "ready console="))
}

// open returns a tab for the node's console.
func (n *node) open(t *testing.T) *browser.Tab {
	t.Helper()
	return browser.Open(t, n.Console)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
