package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// rackedFacts returns a node for each letter, in that rack; "-" is a node without one. The first
// three vote, and have the topic orders.
func rackedFacts(racks string) *clusterFacts {
	f := healthyFacts()
	f.setTestRacks(racks)
	return f
}

func (f *clusterFacts) setTestRacks(racks string) {
	for i, rack := range racks {
		if i >= len(f.Nodes) {
			f.addTestNode(Observer)
		}
		f.Nodes[i].Rack = strings.Trim(string(rack), "-")
	}
}

func forecastOf(t *testing.T, m *lossModel, asked ...Loss) *Forecast {
	t.Helper()
	losses, err := m.resolve(asked)
	if err != nil {
		t.Fatal(err)
	}
	return m.forecast(losses)
}

func TestLossOfARack(t *testing.T) {
	move := func(f *clusterFacts, isr ...int32) {
		f.addTestTopic("x", 1, 1, 2, 3, 4)
		f.Partitions[6].Adding = []int32{4}
		f.Partitions[6].Removing = []int32{3}
		f.Partitions[6].ISR = isr
	}
	addDeleted := func(f *clusterFacts, inSync int, replicas ...int32) {
		f.topics["x~0a"] = settingMap{"min.insync.replicas": "2"}
		f.Partitions = append(f.Partitions,
			Partition{Topic: "x~0a", Leader: 1, Replicas: replicas, ISR: replicas[:inSync]})
	}
	for _, c := range []struct {
		name, racks string
		change      func(f *clusterFacts)
		want, shows string
	}{
		{"three racks", "abc", func(*clusterFacts) {}, "nothing", "keeps its majority, with 2 of 3"},
		{"two voters in the rack", "aac", func(*clusterFacts) {}, "the whole cluster", "6 partitions are below min.insync.replicas"},
		{"half of the voters", "abca", func(f *clusterFacts) { f.Node(4).Role = Voter }, "the whole cluster", "2 of 4"},
		{"a voter's disk hangs", "abc", func(f *clusterFacts) { f.Node(3).Probation = "disk_hangs" },
			"the whole cluster", "1 of 3"},
		{"a voter is down", "abc", func(f *clusterFacts) { f.Node(3).State = Fenced }, "the whole cluster", "1 of 3"},
		{"a replica is out of sync", "abc", func(f *clusterFacts) { f.Partitions[0].ISR = []int32{1, 2} }, "1 partition", "acks=all (orders/0)"},
		{"the lost replica is out of sync", "abc", func(f *clusterFacts) { f.setTestISR(2, 3) }, "nothing", ""},
		{"one replica", "abc", func(f *clusterFacts) { f.addTestTopic("x", 1, 1) }, "1 partition", "has no leader"},
		{"one replica elsewhere caps min.insync.replicas", "abc", func(f *clusterFacts) { f.addTestTopic("x", 1, 2) }, "nothing", ""},
		{"writes are refused already", "abc", func(f *clusterFacts) { f.setTestISR(2) }, "nothing", ""},
		{"reads would stop too", "abc", func(f *clusterFacts) { f.setTestISR(1) }, "6 partitions", "have no leader"},
		{"an unclean election", "abc", func(f *clusterFacts) {
			f.setTestISR(1)
			f.topics["orders"]["unclean.leader.election.enable"] = "true"
		}, "6 partitions", "lose acknowledged records"},
		{"a new replica still copies", "abcc", func(f *clusterFacts) { move(f, 1, 2) }, "1 partition", "(x/0)"},
		{"a new replica is in sync", "abcc", func(f *clusterFacts) { move(f, 1, 2, 4) }, "nothing", ""},
		{"two racks are left", "abc", func(f *clusterFacts) { f.topics["orders"][minRacksSetting] = "2" }, "nothing", ""},
		{"three racks are needed", "abc", func(f *clusterFacts) { f.topics["orders"][minRacksSetting] = "9" }, "6 partitions", "below min.insync.racks"},
		{"no rack counts as none", "ab-", func(f *clusterFacts) { f.topics["orders"][minRacksSetting] = "2" }, "6 partitions", "below min.insync.racks"},
		{"one replica caps min.insync.racks", "abc", func(f *clusterFacts) {
			f.addTestTopic("x", 1, 2)
			f.topics["x"][minRacksSetting] = "2"
		}, "nothing", ""},
		{"a deleted topic needs no writes", "abc", func(f *clusterFacts) { addDeleted(f, 2, 1, 2) }, "nothing", ""},
		{"a deleted topic cannot get replicas", "abc", func(f *clusterFacts) { addDeleted(f, 1, 1) }, "nothing", ""},
		{"a deleted topic is being copied", "abc", func(f *clusterFacts) { addDeleted(f, 1, 1, 2) },
			"1 partition", "an undelete needs its replicas"},
		{"the registry and transactions", "abc", func(f *clusterFacts) {
			f.addTestTopic(schemasTopic, 1, 1)
			f.addTestTopic(txnStateTopic, 2, 1, 2)
		}, "3 partitions, 2 transaction coordinators and the schema registry", "accepts no new schemas"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := rackedFacts(c.racks)
			c.change(f)
			o := forecastOf(t, newLossModel(f.Cluster, f.topics), Loss{Racks: []string{"a"}}).Outages[0]
			if o.Summary() != c.want || o.StopsAnything() == (c.want == "nothing") || !strings.Contains(fmt.Sprint(o.Details()), c.shows) {
				t.Errorf("got %s: %q\nwant %s with %q", o.Summary(), o.Details(), c.want, c.shows)
			}
		})
	}
}

func TestOnlyTheGroupsAndStreamsOfStoppedCoordinatorsAreNamed(t *testing.T) {
	f := rackedFacts("abc")
	for _, topic := range []string{groupStateTopic, streamStateTopic} {
		f.addTestTopic(topic, 2, 1)
		f.Partitions[len(f.Partitions)-1] = Partition{Topic: topic, Partition: 1, Leader: 2, Replicas: []int32{2}, ISR: []int32{2}}
	}
	for _, topic := range []string{"even", "odd"} {
		f.addTestTopic(topic, 1, 1, 2, 3)
		f.topics[topic]["nats.subjects"] = topic
	}
	m := newLossModel(f.Cluster, f.topics)
	m.groups = []string{"a", "b", "c", "d"} // their hash codes are 97 to 100
	m.topicIDs = map[string][16]byte{"even": {15: 1}, "odd": {15: 2}, "orders": {15: 1}}
	o := forecastOf(t, m, Loss{Nodes: []int32{1}}).Outages[0]
	if !slices.Equal(o.Groups, []string{"b", "d"}) || !slices.Equal(o.Streams, []string{"even"}) || o.Summary() != "2 partitions, 2 groups and NATS consumers" {
		t.Errorf("got %+v", o)
	}
}

func TestAVoterWithAFullDiskDoesNotCount(t *testing.T) {
	m := newLossModel(rackedFacts("abc").Cluster, nil)
	m.isDiskFull[2] = true
	if o := m.outage(m.lossOfRack("a")); !o.LosesMajority {
		t.Errorf("got %+v", o)
	}
}

func TestThePresentOutageIsApart(t *testing.T) {
	f := rackedFacts("abcc")
	f.Node(4).State = Fenced
	f.addTestTopic("x", 1, 4)
	f.Partitions[6].Leader = -1
	got := forecastOf(t, newLossModel(f.Cluster, f.topics))
	if got.Present.Cause() != "node 4" || got.Present.Summary() != "1 partition" || slices.ContainsFunc(got.Outages, func(o Outage) bool { return o.StopsAnything() }) {
		t.Errorf("got %+v", got)
	}
	if encoded, _ := json.Marshal(got); strings.Contains(string(encoded), "null") {
		t.Errorf("a list is null: %s", encoded)
	}
}

func TestLossesAreResolved(t *testing.T) {
	for _, c := range []struct {
		racks string
		asked []Loss
		want  string
	}{
		{"---", nil, "node 1; node 2; node 3"},
		{"ba-a", nil, "the nodes without a rack (node 3); rack a (nodes 2 and 4); rack b (node 1)"},
		{"abca", []Loss{{Racks: []string{"b", "a", "b"}, Nodes: []int32{4}}}, "racks a and b (nodes 1, 2 and 4)"},
		{"abca", []Loss{{Racks: []string{"a"}, Nodes: []int32{2}}}, "rack a (nodes 1 and 4) and node 2"},
	} {
		var causes []string
		for _, o := range forecastOf(t, newLossModel(rackedFacts(c.racks).Cluster, nil), c.asked...).Outages {
			causes = append(causes, o.Cause())
		}
		if got := strings.Join(causes, "; "); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
	m := newLossModel(rackedFacts("abc").Cluster, nil)
	if _, err := m.resolve([]Loss{{Racks: []string{"A"}}}); !errors.Is(err, ErrUnknownRack) || !strings.Contains(err.Error(), "a, b and c") {
		t.Errorf("the error for an unknown rack is %v", err)
	}
	if _, err := m.resolve([]Loss{{Nodes: []int32{4}}}); !errors.Is(err, ErrUnknownNode) {
		t.Errorf("the error for an unknown node is %v", err)
	}
}

func TestControllersThatAreNoBrokersAreNotChecked(t *testing.T) {
	f := rackedFacts("aab")
	f.Controller = 9
	if got := forecastOf(t, newLossModel(f.Cluster, nil)); len(got.NotChecked) != 1 || got.Outages[0].LosesMajority {
		t.Errorf("got %+v", got)
	}
}
