//go:build integration

// Package upgrade replaces the nodes of the last release with this program, and runs that release's
// commands against it. The script run builds the release and starts the tests.
package upgrade

import (
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// The programs. A release is named by its commit.
const (
	lastRelease = "d5dbb710"
	current     = ""
)

// The feature levels of the programs.
const (
	lastLevel = 7
	newest    = int(message.NewestLevel)
)

// patience bounds each wait for a state. It is no promised limit.
const patience = time.Minute

// program returns the path of a release; empty for this one.
func program(t *testing.T, release string) string {
	dir := os.Getenv("TROUPE_RELEASES")
	switch {
	case dir == "":
		t.Skip("run tests/upgrade/run, which builds the last release")
	case release == current:
		return ""
	}
	return filepath.Join(dir, release)
}

// cluster is nodes that may run different releases.
type cluster struct {
	*broker.Cluster
	t *testing.T
	// secured is set if clients log in and need rights.
	secured bool
	// commands is the release whose commands the test runs, by default this one.
	commands string
}

// password is that of every user.
const password = "a-password"

func newCluster(t *testing.T, secured bool, releases ...string) *cluster {
	var places []broker.Place
	for _, r := range releases {
		places = append(places, broker.Place{Data: t.TempDir(), Program: program(t, r), NATS: true})
	}
	settings := []string{"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=3",
		"share.coordinator.state.topic.num.partitions=3"}
	if secured {
		settings = append(settings, "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "nats.security.protocol=SASL_PLAINTEXT",
			"sasl.enabled.mechanisms=SCRAM-SHA-512", "authorizer.class.name=acl", "super.users=User:admin",
			`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="`+password+`";`)
	}
	return &cluster{Cluster: broker.NewCluster(t, places, settings...), t: t, secured: secured}
}

// client returns a Kafka client. The user counts only in a secured cluster.
func (c *cluster) client(user string, opts ...kgo.Opt) *kgo.Client {
	if c.secured {
		opts = append(opts, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	}
	return c.NewClient(c.t, opts...)
}

// troupe runs a command against a node, as the administrator. The output ends with "failed" unless
// the exit code is 0.
func (c *cluster) troupe(node int32, line string) string {
	c.t.Helper()
	target := c.Node(node).Addr
	if c.secured {
		properties := "bootstrap.servers=" + target + "\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n" +
			"sasl.username=admin\nsasl.password=" + password + "\n"
		target = filepath.Join(c.t.TempDir(), "client.properties")
		must(c.t, os.WriteFile(target, []byte(properties), 0o600))
	}
	command := broker.Command(c.t, append(strings.Fields(line), "--bootstrap", target)...)
	command.Path = cmp.Or(program(c.t, c.commands), command.Path)
	command.Stdin = strings.NewReader(password + "\n")
	out, err := command.CombinedOutput()
	if err != nil {
		return string(out) + "failed"
	}
	return string(out)
}

// succeeds runs a command that must succeed.
func (c *cluster) succeeds(node int32, line string) {
	c.t.Helper()
	if out := c.troupe(node, line); strings.HasSuffix(out, "failed") {
		c.t.Fatalf("troupe %s: %s", line, out)
	}
}

// refuses runs a command that must fail with a message.
func (c *cluster) refuses(node int32, line, pattern string) {
	c.t.Helper()
	if out := c.troupe(node, line); !regexp.MustCompile("(?s)" + pattern + ".*failed$").MatchString(out) {
		c.t.Fatalf("troupe %s: no refusal with %q: %s", line, pattern, out)
	}
}

// awaitLevels waits until a node reports the level in force and those of the nodes.
func (c *cluster) awaitLevels(node int32, inForce int, ofNodes ...int) {
	c.t.Helper()
	wait.Until(c.t, patience, "the levels are reported", func() bool {
		var state struct {
			Level int `json:"feature_level"`
			Nodes []struct {
				Level int `json:"feature_level"`
			}
		}
		err := json.Unmarshal([]byte(c.troupe(node, "cluster status --json")), &state)
		got := []int{state.Level}
		for _, n := range state.Nodes {
			got = append(got, n.Level)
		}
		return err == nil && slices.Equal(got, append([]int{inForce}, ofNodes...))
	})
}

// stop stops a node cleanly, and has its next start use a release. With hold, that start has
// feature.level.hold.
func (c *cluster) stop(node int32, release, hold string) *broker.Broker {
	c.t.Helper()
	b := c.Node(node)
	b.Signal(syscall.SIGTERM)
	if code := b.Wait(); code != 0 {
		c.t.Fatalf("node %d has ended with exit code %d", node, code)
	}
	b.Program = program(c.t, release)
	b.Args = slices.DeleteFunc(b.Args, func(a string) bool { return strings.HasPrefix(a, "--set=feature.level.hold") })
	if hold != "" {
		b.Args = append(b.Args, "--set=feature.level.hold="+hold)
	}
	return b
}

// replace restarts a node with a release, and waits for /readyz.
func (c *cluster) replace(node int32, release, hold string) {
	c.t.Helper()
	b := c.stop(node, release, hold)
	b.Start()
	wait.Until(c.t, patience, "the node is ready", func() bool {
		r, err := http.Get("http://" + b.HTTP + "/readyz")
		if err != nil {
			return false
		}
		defer r.Body.Close()
		io.Copy(io.Discard, r.Body)
		return r.StatusCode == http.StatusOK
	})
	wait.Until(c.t, patience, "all replicas are in sync", func() bool {
		return strings.Contains(c.troupe(node, "cluster status"), "under-replicated 0  without a leader 0")
	})
}

// checkLogs fails if a node has met something that it cannot read.
func (c *cluster) checkLogs() {
	c.t.Helper()
	unreadable := regexp.MustCompile(`.*(actor failed|could not be decoded|cannot be read|not understood|unreadable).*`)
	for i, b := range c.Nodes {
		if line := unreadable.FindString(b.Log()); line != "" {
			c.t.Errorf("node %d: %s", i+1, line)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
