//go:build integration

package faults

import (
	"os"
	"path/filepath"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
)

// fullFor is how long several disks are full at once. No partition accepts writes meanwhile.
const fullFor = 5 * time.Second

var diskFaults = []fault{
	{name: "kill -9 and a deleted data directory", goal: killGoal, do: func(s *faultRun) { s.wipe(s.pickLeader()) }},
	{name: "kill -9 of the controller and its data directory deleted", goal: killGoal, do: func(s *faultRun) { s.wipe(s.pickController()) }},
	{name: "full disk of the node with most leaderships", goal: killGoal, do: func(s *faultRun) {
		s.pickLeader()
		s.fillDisks(s.victim)
		s.hold(5*time.Second, 10*time.Second)
	}},
	{name: "full disk of another node", goal: killGoal, do: func(s *faultRun) {
		s.pickLeader()
		s.fillDisks(int32(s.others()[0]))
		s.hold(5*time.Second, 10*time.Second)
	}},
	{name: "full disks of two of three", goal: killGoal + fullFor, long: true, do: func(s *faultRun) {
		s.pickLeader()
		s.fillDisks(s.victim, int32(s.others()[0]))
		time.Sleep(fullFor)
	}},
	{name: "full disks of all nodes", goal: killGoal + fullFor, do: func(s *faultRun) {
		s.fillDisks(1, 2, 3)
		time.Sleep(fullFor)
	}},
}

// wipe kills a node, deletes its data directory and starts it again. In the long tier every node
// loses its disk, one after the other, so the acknowledged records have been copied three times.
func (s *faultRun) wipe(first *broker.Broker) {
	nodes := []*broker.Broker{first}
	for _, b := range s.cluster.Nodes {
		if s.long && b != first {
			nodes = append(nodes, b)
		}
	}
	for _, b := range nodes {
		b.Kill()
		if err := os.RemoveAll(b.Data); err != nil {
			s.t.Fatal(err)
		}
		b.Start()
		s.awaitInSync()
		s.awaitVoters()
	}
}

// fillDisks fills the disks of some nodes. removeBallast frees the space again.
func (s *faultRun) fillDisks(nodes ...int32) {
	for _, n := range nodes {
		path := filepath.Join(filepath.Dir(s.cluster.Node(n).Data), "ballast")
		fill(s.t, path)
		s.ballast = append(s.ballast, path)
	}
}

func (s *faultRun) removeBallast() {
	for _, path := range s.ballast {
		if err := os.Remove(path); err != nil {
			s.t.Fatal(err)
		}
	}
}
