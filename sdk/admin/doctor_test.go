package admin

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

var factsTime = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// healthyFacts returns three nodes with the topic orders, whose six partitions are spread evenly.
func healthyFacts() *clusterFacts {
	f := &clusterFacts{Cluster: &Cluster{Controller: 1, Level: 8}, flags: []string{"-b", "a:1"},
		nodes:  map[int32]nodeFacts{},
		topics: map[string]settingMap{}}
	for _, role := range []Role{Leader, Voter, Voter} {
		f.addTestNode(role)
	}
	f.addTestTopic("orders", 6, 1, 2, 3)
	for i := range f.Partitions {
		s := &f.Partitions[i]
		s.Replicas = slices.Concat(s.Replicas[i%3:], s.Replicas[:i%3])
		s.Leader = s.Replicas[0]
	}
	return f
}

func (f *clusterFacts) addTestNode(role Role) {
	id := int32(len(f.Nodes) + 1)
	f.Nodes = append(f.Nodes, Node{ID: id, Address: fmt.Sprint("n:", id), State: Alive, Role: role,
		Version: "0.8.0", Level: 8})
	f.nodes[id] = nodeFacts{settings: settingMap{"default.replication.factor": "3"}, sizes: map[partitionRef]int64{},
		vitals: &NodeVitals{ID: id, Clock: factsTime, Report: vitals.Report{Disk: vitals.Disk{Path: "/data", Size: 200 << 30, Free: 100 << 30}}}}
}

func (f *clusterFacts) addTestTopic(name string, partitions int32, replicas ...int32) {
	f.topics[name] = settingMap{"min.insync.replicas": "2", "cleanup.policy": "delete", "retention.ms": "604800000",
		"segment.bytes": "1073741824"}
	for i := range partitions {
		f.Partitions = append(f.Partitions, Partition{Topic: name, Partition: i, Leader: replicas[0], Replicas: replicas, ISR: replicas})
	}
}

// setTestISR gives all partitions these replicas in sync. The first leads.
func (f *clusterFacts) setTestISR(isr ...int32) {
	for i := range f.Partitions {
		f.Partitions[i].ISR = isr
		f.Partitions[i].Leader = append(isr, -1)[0]
	}
}

func (f *clusterFacts) setTestSizes(topic string, sizes ...int64) {
	for i, s := range f.partitionsWhere(func(s Partition) bool { return s.Topic == topic }) {
		for _, id := range s.Replicas {
			f.nodes[id].sizes[partitionRef{topic, s.Partition}] = sizes[min(i, len(sizes)-1)]
		}
	}
}

// diagnosisCase changes a healthy cluster. want has the severity and the kind of each finding, and
// shows is a part of their texts.
type diagnosisCase struct {
	name        string
	change      func(f *clusterFacts, first *NodeVitals)
	want, shows string
}

func runDiagnosisCases(t *testing.T, cases []diagnosisCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			f := healthyFacts()
			c.change(f, f.nodes[1].vitals)
			f.count()
			var got []string
			d := f.diagnose()
			for _, found := range d.Findings {
				got = append(got, string(found.Severity)+" "+string(found.Kind))
				if found.Summary == "" || len(found.Evidence) == 0 || found.Remedy == "" {
					t.Errorf("a part is missing: %+v", found)
				}
			}
			if strings.Join(got, ", ") != c.want || !strings.Contains(fmt.Sprint(d.Findings), c.shows) {
				t.Errorf("got %+v\nwant %q with %q", d.Findings, c.want, c.shows)
			}
		})
	}
}

func TestDiagnoseNodes(t *testing.T) {
	runDiagnosisCases(t, []diagnosisCase{
		{"healthy", func(*clusterFacts, *NodeVitals) {}, "", ""},
		{"a single node", func(f *clusterFacts, _ *NodeVitals) {
			f.Nodes = f.Nodes[:1]
			f.Partitions = nil
			f.addTestTopic("orders", 20, 1)
		}, "", ""},
		{"a dead node has its consequences", func(f *clusterFacts, _ *NodeVitals) {
			f.Node(3).State = Fenced
			f.setTestISR(1, 2)
			f.addTestTopic("single", 1, 3)
			f.Partitions[6].Leader = -1
		}, "critical node-down", "1 partition has no leader and cannot be read or written (single/0). 6 partitions stop at the next failure"},
		{"a frozen leader", func(f *clusterFacts, _ *NodeVitals) { f.nodes[2] = nodeFacts{silence: context.DeadlineExceeded} },
			"critical node-silent", "It leads 2 partitions"},
		{"a drained node is stopped", func(f *clusterFacts, _ *NodeVitals) {
			f.addTestNode(Observer)
			f.Node(4).State = Fenced
		}, "notice node-down", "[troupe node remove 4 -b a:1]"},
		{"a stopped node may have hidden replicas", func(f *clusterFacts, v *NodeVitals) {
			f.addTestNode(Observer)
			f.Node(4).State = Fenced
			v.HidesTopics = true
		}, "warning node-down", "may describe all topics. []"},
		{"a node catches up", func(f *clusterFacts, v *NodeVitals) {
			v.Unready = "6 replicas here have not caught up"
			f.setTestISR(2, 3)
		}, "warning node-not-ready", "6 partitions stop"},
		{"no majority", func(f *clusterFacts, v *NodeVitals) {
			f.Controller = -1
			f.NoMajority = "2 of 3 voters are missing"
			v.Unready = "no controller"
			f.Node(2).State = Unreachable
			f.Node(3).State = Unreachable
		}, "critical no-majority", "Start nodes 2 and 3"},
		{"a majority has just frozen", func(f *clusterFacts, _ *NodeVitals) {
			f.quorumErr = context.DeadlineExceeded
			f.nodes[2], f.nodes[3] = nodeFacts{silence: f.quorumErr}, nodeFacts{silence: f.quorumErr}
			f.inferLostMajority()
		}, "critical no-majority", "Start nodes 2 and 3"},
		{"no election", func(f *clusterFacts, _ *NodeVitals) { f.Controller = -1 }, "critical no-majority", "elected no leader"},
		{"two voters", func(f *clusterFacts, _ *NodeVitals) { f.Node(3).Role = Observer }, "warning fragile-quorum", "2 voters"},
		{"an upgrade", func(f *clusterFacts, _ *NodeVitals) {
			f.Node(2).Version = "0.7.0"
			f.Node(2).Level = 7
		},
			"notice mixed-versions", "0.7.0 (feature level 7) on node 2"},
		{"a held level", func(f *clusterFacts, _ *NodeVitals) {
			f.Level = 7
			f.Node(1).Hold = 7
		}, "notice level-held",
			"troupe cluster upgrade -b a:1"},
		{"a hold after the upgrade", func(f *clusterFacts, _ *NodeVitals) { f.Node(1).Hold = 7 }, "", ""},
	})
}

func TestDiagnosePartitions(t *testing.T) {
	runDiagnosisCases(t, []diagnosisCase{
		{"no leader", func(f *clusterFacts, _ *NodeVitals) { f.setTestISR() }, "critical no-leader", "orders/5 --unclean -b a:1"},
		{"below the minimum", func(f *clusterFacts, _ *NodeVitals) { f.setTestISR(1) }, "critical below-min-isr", "troupe explain topic orders"},
		{"at the minimum", func(f *clusterFacts, _ *NodeVitals) { f.setTestISR(1, 2) }, "warning at-min-isr", "on node 3"},
		{"above the minimum", func(f *clusterFacts, _ *NodeVitals) {
			f.setTestISR(1, 2)
			f.topics["orders"]["min.insync.replicas"] = "1"
		}, "warning out-of-sync", "6 partitions lack"},
		{"no replica may fail", func(f *clusterFacts, _ *NodeVitals) { f.topics["orders"]["min.insync.replicas"] = "3" },
			"warning at-min-isr", "troupe config set topic orders min.insync.replicas=2"},
		{"one replica", func(f *clusterFacts, _ *NodeVitals) { f.addTestTopic("-x", 2, 2) },
			"warning one-replica", "troupe partition move --to 2,1,3 --wait -b a:1 -- -x/0 -x/1"},
		{"many with one replica", func(f *clusterFacts, _ *NodeVitals) { f.addTestTopic("x", 1000, 2) },
			"warning one-replica", "50 of 1,000 moves"},
		{"fewer than configured", func(f *clusterFacts, _ *NodeVitals) {
			f.addTestTopic("x", 2, 1, 2)
			f.topics["x"]["min.insync.replicas"] = "1"
		}, "notice few-replicas", "[x has 2 replicas, and default.replication.factor is 3.]"},
		{"one rack", func(f *clusterFacts, _ *NodeVitals) {
			f.Level = 0 // Troupe moves the replicas by itself
			f.addTestNode(Observer)
			f.Node(1).Rack = "a"
			f.Node(2).Rack = "a"
			f.Node(3).Rack = "a"
			f.Node(4).Rack = "b"
		}, "warning two-racks, warning one-rack", "orders/0 orders/3 --to 1,4,3"},
		{"no other rack", func(f *clusterFacts, _ *NodeVitals) {
			f.Node(1).Rack = "a"
			f.Node(2).Rack = "a"
			f.Node(3).Rack = "a"
		}, "", ""},
		{"a move", func(f *clusterFacts, _ *NodeVitals) { f.startTestMove() }, "", ""},
		{"a move to a dead node", func(f *clusterFacts, _ *NodeVitals) {
			f.startTestMove()
			f.Node(4).State = Fenced
		}, "warning node-down, warning stuck-move", "troupe partition move orders/0 --cancel"},
		{"a throttled move", func(f *clusterFacts, _ *NodeVitals) {
			f.startTestMove()
			f.topics["orders"]["follower.replication.throttled.replicas"] = "0:4"
			f.nodes[4].settings["follower.replication.throttled.rate"] = "1024"
		}, "warning stuck-move", "troupe config set broker 4 follower.replication.throttled.rate="},
	})
}

func (f *clusterFacts) startTestMove() {
	f.addTestNode(Observer)
	f.setTestSizes("orders", 1<<30)
	f.Partitions[0].Replicas = []int32{1, 2, 3, 4}
	f.Partitions[0].Adding = []int32{4}
}

func TestDiagnoseSkew(t *testing.T) {
	afterRestart := func(f *clusterFacts, _ *NodeVitals) {
		f.addTestTopic("x", 20, 2, 3, 1)
		f.addTestTopic("y", 20, 3, 1, 2)
		f.addTestTopic("z", 20, 1, 2, 3)
		f.setTestISR(1, 2, 3)
	}
	runDiagnosisCases(t, []diagnosisCase{
		{"leaders that will return", afterRestart, "", ""},
		{"leaders that will not", func(f *clusterFacts, v *NodeVitals) {
			afterRestart(f, v)
			f.nodes[1].settings["auto.leader.rebalance.enable"] = "false"
		}, "notice leader-skew", "[troupe partition elect --all -b a:1]"},
		{"preferred leaders", func(f *clusterFacts, _ *NodeVitals) { f.addTestTopic("x", 30, 1, 2, 3) }, "notice leader-skew", "--to 3,2,1"},
		{"an empty node", func(f *clusterFacts, _ *NodeVitals) {
			f.addTestNode(Observer)
			f.addTestTopic("x", 30, 1, 2, 3)
		}, "notice replica-skew", "node 4 has 0"},
		{"bytes", func(f *clusterFacts, _ *NodeVitals) {
			f.addTestNode(Observer)
			f.setTestSizes("orders", 10<<30)
		}, "notice disk-skew", "Node 1 has 60 GiB"},
		{"a hot partition", func(f *clusterFacts, _ *NodeVitals) { f.setTestSizes("orders", 9<<30, 1<<30) }, "notice partition-skew",
			"orders/0 has 9 GiB"},
		{"small partitions", func(f *clusterFacts, _ *NodeVitals) { f.setTestSizes("orders", 1<<30, 0) }, "", ""},
	})
}

func TestManyStuckGroupsAreOneFinding(t *testing.T) {
	f := healthyFacts()
	for i := range 100 {
		name := fmt.Sprint("\x1b[2J", i)
		f.clientFindings = append(f.clientFindings,
			Finding{Kind: FindingStuckConsumer, Severity: SeverityWarning, Summary: name, Groups: []string{name}})
	}
	got := f.diagnose().Findings
	if len(got) != 1 || len(got[0].Groups) != 100 || strings.Contains(fmt.Sprint(got[0].Summary, got[0].Evidence), "\x1b") {
		t.Errorf("got %#v", got)
	}
}

func TestMissingReportsAreNotChecked(t *testing.T) {
	f := healthyFacts()
	f.addVitals([]NodeVitals{{ID: 1, Err: ErrNotReported}, {ID: 2, Err: ErrNotReported}, {ID: 3, Err: kerr.ClusterAuthorizationFailed}}, nil)
	f.skipUnknown()
	got, _ := json.Marshal(f.diagnose())
	for _, want := range []string{`"findings":[]`, `ports on nodes 1 and 2","reason":"Kafka does not`,
		`on node 3","reason":"this user lacks`} {
		if !strings.Contains(string(got), want) {
			t.Errorf("%s is not in %s", want, got)
		}
	}
}

func TestAnExpiredCertificateOfTheOnlyBrokerIsNamed(t *testing.T) {
	err := fmt.Errorf("dial: %w", x509.CertificateInvalidError{Cert: &x509.Certificate{}, Reason: x509.Expired})
	if got := noBrokerFinding(err); got.Kind != FindingCertificate || got.Severity != SeverityCritical {
		t.Errorf("got %+v", got)
	}
}
