//go:build integration

package faults

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/tests/wire"
)

// TestSlowFollowerStepsAside lets the controller run a tenth of the time, or another node lose a
// fifth of the packets that it exchanges with its peers.
func TestSlowFollowerStepsAside(t *testing.T) {
	long.Skip(t)
	t.Run("throttled", func(t *testing.T) { checkSlowFollower(t, nil, throttle) })
	t.Run("lossy", func(t *testing.T) { isolate(t, func() { checkSlowFollower(t, wire.New(t, 3), losePackets) }) })
}

// TestSlowFollowerReturnsWhenItIsNeeded stops another node cleanly during the probation.
func TestSlowFollowerReturnsWhenItIsNeeded(t *testing.T) {
	long.Skip(t)
	s := &site{Cluster: broker.NewCluster(t, places(t, 3))}
	a := &apps{ledger: newLedger(), t: t, site: s, topic: "orders"}
	createTopic(t, s.Cluster, a.topic, appPartitions)
	a.startFranz()
	a.awaitServed("before the fault", time.Now())
	witness := s.controller(t)
	slow := witness%3 + 1
	undo := throttle(t, s, slow)
	wait.Until(t, 90*time.Second, "the probation", func() bool {
		time.Sleep(500 * time.Millisecond)
		_, metrics, _ := httpGet(s.Node(witness), "/metrics")
		return strings.Contains(metrics, fmt.Sprintf(`troupe_node_probation{node="%d"`, slow))
	})
	other := s.Node(slow%3 + 1)
	other.Signal(syscall.SIGTERM)
	other.Wait()
	a.awaitServed("with the slow node", time.Now())
	undo()
	other.Start()
	awaitFullISRs(t, s.Cluster, a.topic)
	a.finish(&lastingRow{})
}

func throttle(t *testing.T, s *site, node int32) (undo func()) {
	const period = 100 * time.Millisecond
	return repeat(t, period, func(uint64) {
		s.Node(node).Signal(syscall.SIGSTOP)
		time.Sleep(period * 9 / 10)
		s.Node(node).Signal(syscall.SIGCONT)
		time.Sleep(period / 10)
	})
}

func losePackets(_ *testing.T, s *site, node int32) (undo func()) {
	for other := range s.Nodes {
		s.wire.Between(int(node), other+1, wire.Faults{Loss: 0.2})
	}
	return s.wire.ClearFaults
}

func checkSlowFollower(t *testing.T, w *wire.Wire, cause func(*testing.T, *site, int32) (undo func())) {
	const probation = 12 * time.Second
	at := places(t, 3)
	for i := 0; w != nil && i < len(at); i++ {
		at[i].Host = w.Addr(i + 1)
		at[i].Netns = w.Netns(i + 1)
	}
	s := &site{Cluster: broker.NewCluster(t, at, fmt.Sprint("node.probation.ms=", probation.Milliseconds())), wire: w}
	t.Cleanup(func() { s.checkLogs(t) })
	a := &apps{ledger: newLedger(), t: t, site: s, topic: "orders"}
	createTopic(t, s.Cluster, a.topic, appPartitions)
	a.startFranz()
	a.awaitServed("before the fault", time.Now())

	victim, reasons := s.controller(t), "follower_slow"
	if w != nil {
		victim = victim%3 + 1
		reasons += "|link_unstable" // lost heartbeats may come first
	}
	metric := regexp.MustCompile(fmt.Sprintf(`troupe_node_probation\{node="%d",reason="(%s)"`, victim, reasons))
	witness, client := victim%3+1, s.NewClient(t)
	checkAside := func() error {
		_, metrics, err := httpGet(s.Node(witness), "/metrics")
		if !metric.MatchString(metrics) {
			return fmt.Errorf("the metrics do not name node %d as a slow follower: %v", victim, err)
		}
		_, isrs, err := broker.Topic(t.Context(), client.SeedBrokers()[witness-1], a.topic)
		if slices.ContainsFunc(isrs, func(isr []int32) bool { return len(isr) != 2 || slices.Contains(isr, victim) }) {
			return fmt.Errorf("node %d is slow, and the ISRs are %v", victim, isrs)
		}
		return err
	}
	began, undo := time.Now(), cause(t, s, victim)
	wait.For(t, 90*time.Second, "the probation", func() error {
		time.Sleep(500 * time.Millisecond) // frequent scrapes would slow the witness down
		return checkAside()
	})
	aside := time.Now()
	for time.Since(aside) < 2*probation {
		time.Sleep(time.Second)
		must(t, checkAside())
	}
	writes := &a.all[0].writes
	t.Logf("node %d stepped aside after %s, and the p99 of writes went from %s to %s", victim, short(aside.Sub(began)),
		short(writes.p99(began, aside.Add(-time.Second))), short(writes.p99(aside.Add(probation), time.Now())))
	undo()
	awaitFullISRs(t, s.Cluster, a.topic)
	a.finish(&lastingRow{})
}
