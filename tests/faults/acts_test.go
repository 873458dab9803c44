//go:build integration

package faults

import (
	"fmt"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wire"
)

const (
	// killGoal is the longest time that partitions may be without an acknowledgement after a process
	// was killed.
	killGoal = 1500 * time.Millisecond
	// peerTimeoutGoal is the same for a node that runs and does not answer the others. The mesh gives
	// it up after 2 s.
	peerTimeoutGoal = 2*time.Second + killGoal
	// clientTimeoutGoal is the same for a node that does not answer clients either. They ask another
	// node after 3 s, and may choose the affected one once more.
	clientTimeoutGoal = 3*time.Second + peerTimeoutGoal
	// isolationGoal is the same for a node that clients still reach and other nodes do not. It refuses
	// clients after half a session.
	isolationGoal = 4500*time.Millisecond + 3*time.Second
	// pairCutGoal is the same for a follower that cannot reach its leader while the controller reaches
	// both. The leader waits a second more for such a follower.
	pairCutGoal = peerTimeoutGoal + 2*time.Second
	// impairFor is how long a connection is bad. The effect is immediate, so this is short in every
	// tier.
	impairFor = 5 * time.Second
)

var processFaults = []fault{
	{name: "kill -9 of the node with most leaderships", goal: killGoal, do: func(s *faultRun) { s.kill(s.pickLeader()) }},
	{name: "kill -9 of the controller", goal: killGoal, do: func(s *faultRun) { s.kill(s.pickController()) }},
	{name: "kill -9 of any node", goal: killGoal, do: func(s *faultRun) { s.kill(s.pickRandom()) }},
	{name: "kill -9 of all at once", goal: 3 * time.Second, do: killAll},
	{name: "SIGSTOP for 1 s", goal: peerTimeoutGoal, do: func(s *faultRun) { s.suspend(s.pickLeader(), time.Second) }},
	{name: "SIGSTOP for 5 s", goal: clientTimeoutGoal, do: func(s *faultRun) { s.suspend(s.pickLeader(), 5*time.Second) }},
	{name: "SIGSTOP of the controller for 5 s", goal: clientTimeoutGoal, do: func(s *faultRun) { s.suspend(s.pickController(), 5*time.Second) }},
	{name: "SIGSTOP for 30 s", goal: clientTimeoutGoal, long: true, do: func(s *faultRun) { s.suspend(s.pickLeader(), 30*time.Second) }},
	{name: "rolling restart", goal: 200 * time.Millisecond, do: rollingRestart},
	{name: "rolling kill -9", goal: killGoal, do: rollingKill},
}

// kill kills a node and starts it again after a while.
func (s *faultRun) kill(b *broker.Broker) {
	b.Kill()
	s.hold(2*time.Second, 3*time.Second)
	b.Start()
}

func killAll(s *faultRun) {
	for _, b := range s.cluster.Nodes {
		b.Signal(syscall.SIGKILL)
	}
	for _, b := range s.cluster.Nodes {
		b.Wait()
	}
	s.cluster.StartAll()
}

// suspend stops the process of a node for a while. The process does not notice the stop.
func (s *faultRun) suspend(b *broker.Broker, d time.Duration) {
	b.Signal(syscall.SIGSTOP)
	defer b.Signal(syscall.SIGCONT)
	time.Sleep(d)
}

func rollingRestart(s *faultRun) {
	for n, b := range s.cluster.Nodes {
		b.Signal(syscall.SIGTERM)
		if code := b.Wait(); code != 0 {
			s.t.Fatalf("node %d: SIGTERM ends it with exit code %d", n+1, code)
		}
		b.Start()
		s.awaitInSync()
	}
}

func rollingKill(s *faultRun) {
	for _, b := range s.cluster.Nodes {
		b.Kill()
		b.Start()
		s.awaitInSync()
	}
}

var networkFaults = []fault{
	{name: "cut of one node", goal: clientTimeoutGoal, do: func(s *faultRun) { s.cut(s.pickLeader(), true, true, true) }},
	{name: "cut of one node from the others, not from clients", goal: isolationGoal, do: func(s *faultRun) { s.cut(s.pickLeader(), false, true, true) }},
	{name: "cut of the controller from the others, not from clients", goal: isolationGoal, do: func(s *faultRun) { s.cut(s.pickController(), false, true, true) }},
	{name: "one-way cut: a node receives nothing", goal: isolationGoal, do: func(s *faultRun) { s.cut(s.pickLeader(), false, false, true) }},
	{name: "one-way cut: a node sends nothing", goal: isolationGoal, do: func(s *faultRun) { s.cut(s.pickLeader(), false, true, false) }},
	{name: "cut between two of three", goal: pairCutGoal, do: cutPair},
	{name: "delay of 50 ms and jitter", goal: clientTimeoutGoal, do: func(s *faultRun) {
		s.impair(s.pickLeader(), wire.Faults{Delay: 50 * time.Millisecond, Jitter: 20 * time.Millisecond})
	}},
	{name: "loss of 5 %", goal: clientTimeoutGoal, do: func(s *faultRun) { s.impair(s.pickLeader(), wire.Faults{Loss: 0.05}) }},
	{name: "low bandwidth (tc tbf)", goal: clientTimeoutGoal, do: limitBandwidth},
}

// others returns the numbers of the nodes other than the victim.
func (s *faultRun) others() (places []int) {
	for n := range s.cluster.Nodes {
		if int32(n+1) != s.victim {
			places = append(places, n+1)
		}
	}
	return places
}

// cut drops the packets that the victim sends or receives, or both, for a while. It affects the
// connections to other nodes, and with clients also those to clients.
func (s *faultRun) cut(_ *broker.Broker, clients, sends, receives bool) {
	from := s.others()
	if clients {
		from = append(from, wire.Host)
	}
	for _, place := range from {
		s.wire.Set(int(s.victim), place, wire.Faults{Cut: sends})
		s.wire.Set(place, int(s.victim), wire.Faults{Cut: receives})
	}
	s.hold(5*time.Second, 10*time.Second)
	s.wire.ClearFaults()
}

// cutPair cuts the connection between two nodes. Both still reach the third.
func cutPair(s *faultRun) {
	s.pickLeader()
	s.wire.Between(int(s.victim), s.others()[0], wire.Faults{Cut: true})
	s.hold(5*time.Second, 10*time.Second)
	s.wire.ClearFaults()
}

// impair makes the victim's connections to nodes and clients bad for a while.
func (s *faultRun) impair(_ *broker.Broker, w wire.Faults) {
	for _, place := range append(s.others(), wire.Host) {
		s.wire.Between(int(s.victim), place, w)
	}
	time.Sleep(impairFor)
	s.wire.ClearFaults()
}

// limitBandwidth lets the victim's kernel send less than the victim writes. Packets wait in a queue
// and are dropped when it is full.
func limitBandwidth(s *faultRun) {
	s.pickLeader()
	place := int(s.victim)
	if err := s.wire.Run(place, "tc", "qdisc", "add", "dev", s.wire.Netns(place), "root", "tbf", "rate", "2mbit", "burst", "4kb", "latency", "100ms"); err != nil {
		s.t.Skipf("tc cannot limit the bandwidth: install iproute2, on a kernel with sch_tbf: %v", err)
	}
	time.Sleep(impairFor)
	if err := s.wire.Run(place, "tc", "qdisc", "del", "dev", s.wire.Netns(place), "root"); err != nil {
		s.t.Fatal(fmt.Errorf("the bandwidth limit cannot be removed: %w", err))
	}
}
