//go:build integration

package faults

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// awaitText waits until a text matches a regular expression.
func awaitText(t *testing.T, pattern string, text func() string) {
	t.Helper()
	wait.NoError(t, time.Minute, func() error {
		if got := text(); !regexp.MustCompile(pattern).MatchString(got) {
			return fmt.Errorf("no %q in:\n%s", pattern, got)
		}
		return nil
	})
}

// outputOf returns a function that runs a command against a node. Its text ends with "failed" if
// the exit code is not 0.
func outputOf(t *testing.T, b *broker.Broker, args ...string) func() string {
	return func() string {
		out, err := broker.Command(t, append(args, "--bootstrap", b.Addr)...).CombinedOutput()
		if err != nil {
			return string(out) + "failed"
		}
		return string(out)
	}
}

func readinessAt(address string) func() string {
	return func() string {
		r, err := http.Get("http://" + address + "/readyz")
		if err != nil {
			return err.Error()
		}
		defer r.Body.Close()
		text, _ := io.ReadAll(r.Body)
		return string(text)
	}
}

func threeNodes(t *testing.T) *broker.Cluster {
	return broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}, {Data: t.TempDir()}})
}

// awaitStoredPeers waits until a node has stored the addresses of all three.
func awaitStoredPeers(t *testing.T, b *broker.Broker) {
	t.Helper()
	awaitText(t, `"1":.*"2":.*"3":`, func() string {
		stored, _ := os.ReadFile(b.Data + "/peers")
		return string(stored)
	})
}

// joinThrough has a node's next start know only one other node.
func joinThrough(b, other *broker.Broker, more ...string) {
	b.Args = append(more, "--cluster", b.Mesh, "--join", other.Mesh, "--set", "cluster.secret="+broker.Secret)
}

func TestAMissingMajorityIsReportedAndReturnsWithoutTheFirstNode(t *testing.T) {
	long.Skip(t)
	c := threeNodes(t)
	one, two, three := c.Node(1), c.Node(2), c.Node(3)
	awaitStoredPeers(t, two)
	awaitStoredPeers(t, three)
	one.Kill()
	three.Signal(syscall.SIGSTOP)
	const missing = "2 of 3 voters are missing: node 1, node 3"
	awaitText(t, missing, readinessAt(two.HTTP))
	awaitText(t, `(?s)\n3 .* (unreachable|fenced) .*`+missing+".*failed", outputOf(t, two, "cluster", "status"))
	awaitText(t, "no majority.*"+missing, outputOf(t, two, "node", "remove", "3", "--force"))

	two.Kill()
	three.Kill()
	web, err := freeport.Find(1)
	if err != nil {
		t.Fatal(err)
	}
	joinThrough(two, one, "--node-id", "2", "--http", web[0])
	joinThrough(three, one, "--node-id", "3")
	logged := len(two.Log())
	two.Begin()
	awaitText(t, "starting: waiting for a majority.*"+missing, readinessAt(web[0]))
	awaitText(t, "no majority.*"+missing, func() string { return two.Log()[logged:] })
	three.Start()
	two.AwaitReady()
}

func TestACleanStopIsNoCrashInTheLogsOfOtherNodes(t *testing.T) {
	// A node warns if the link ends before its metadata has the shutdown. That is rare.
	const tries = 3
	var c *broker.Cluster
	for try := 1; ; try++ {
		c = threeNodes(t)
		c.Node(3).Signal(syscall.SIGTERM)
		c.Node(3).Wait()
		logs := func() string { return c.Node(1).Log() + c.Node(2).Log() }
		awaitText(t, "broker fenced", logs)
		warning := regexp.MustCompile(`WARN.*(peer=3|node=3|connect to route).*`).FindString(logs())
		if warning == "" {
			break
		}
		if try == tries {
			t.Fatal(warning)
		}
	}
	c.Node(2).Kill()
	awaitText(t, "WARN.*link to node reset.*peer=2", c.Node(1).Log)
}

func TestANodeWithANewNumberNamesItsPredecessor(t *testing.T) {
	c := threeNodes(t)
	b := c.Node(3)
	b.Kill()
	b.Data = t.TempDir()
	joinThrough(b, c.Node(1))
	b.Start()
	awaitText(t, "troupe node drain 3 .* --node-id 3", b.Log)
}

// The survivor's lease still runs when the others return. With empty disks they give it no quorum.
func TestOnlyVotersWithTheirDataMakeTheSurvivorReady(t *testing.T) {
	long.Skip(t)
	c := threeNodes(t)
	survivor := c.Node(2)
	awaitStoredPeers(t, survivor)
	const missing = "voters are missing"
	readiness := readinessAt(survivor.HTTP)
	others := map[string]*broker.Broker{"1": c.Node(1), "3": c.Node(3)}
	restartOthers := func(isEmpty bool) {
		for _, b := range others {
			b.Kill()
		}
		awaitText(t, missing, outputOf(t, survivor, "cluster", "status")) // no probe sees the outage
		for id, b := range others {
			if isEmpty {
				b.Data = t.TempDir()
			}
			joinThrough(b, survivor, "--node-id", id)
			b.Begin()
		}
	}

	restartOthers(false)
	awaitText(t, "^ready", readiness)

	restartOthers(true)
	var answer string
	wait.Until(t, time.Minute, "the voters to be reached", func() bool {
		answer = readiness()
		return !strings.Contains(answer, missing)
	})
	if !strings.Contains(answer, "no controller is reached") {
		t.Errorf("/readyz answers %q", answer)
	}
}
