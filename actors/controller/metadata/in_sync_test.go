package metadata

import (
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// do runs commands of a play, each with its one line of input.
func (p *play) do(t *testing.T, commands ...string) {
	t.Helper()
	for _, c := range commands {
		name, input, _ := strings.Cut(c, " ")
		p.command(t, &datadriven.TestData{Cmd: name, Input: input})
	}
}

func (p *play) firstPartition(topic string) *image.Partition { return p.tip.Topic(topic).Partition(0) }

func TestDefaultsOfANewCluster(t *testing.T) {
	three := []string{"found", "register 1", "register 2", "register 3"}
	for name, c := range map[string]struct {
		before           []string
		topic            string
		replicas, inSync int
	}{
		"three nodes":           {three, "", 3, 2},
		"two nodes":             {three[:3], "", 1, 1},
		"two replicas":          {three, "replication=2", 2, 1},
		"one replica":           {three, "replication=1", 1, 1},
		"the topic's setting":   {three, "replication=2 min.insync.replicas=2", 2, 2},
		"the nodes' settings":   {append([]string{"static default.replication.factor=1"}, three...), "", 1, 1},
		"a lower minimum":       {append([]string{"static min.insync.replicas=1"}, three...), "", 3, 1},
		"a node that is fenced": {append(slices.Clip(three), "fence 3"), "", 3, 2},
	} {
		p := newPlay()
		p.do(t, c.before...)
		p.do(t, "create-topics T "+c.topic)
		first := p.firstPartition("T")
		least := p.tip.MinInSync(p.tip.Topic("T"), first, p.tip.Layers(1, p.brain.Static))
		if len(first.Replicas) != c.replicas || least.Replicas != c.inSync {
			t.Errorf("%s: %d replicas, of which %d must be in sync; want %d and %d", name, len(first.Replicas), least.Replicas, c.replicas, c.inSync)
		}
	}
}

func TestAMoveAsksForNoMoreInSyncReplicas(t *testing.T) {
	p := newPlay()
	p.do(t, "found", "register 1 rack=a", "register 2 rack=a", "register 3 rack=b",
		"create-topics T assign=0:1 min.insync.racks=2", "reassign T:0 1,2,3")
	if least := p.tip.MinInSync(p.tip.Topic("T"), p.firstPartition("T"), p.tip.Layers(1, p.brain.Static)); least.Replicas != 1 || least.Racks != 1 {
		t.Errorf("while replicas are added, the partition needs %+v", least)
	}
}

func TestReplicasOfALostRackStayEligible(t *testing.T) {
	for name, c := range map[string]struct {
		static, own string
		then        []string
		want        []message.NodeID
	}{
		"nothing is committed without the rack": {"", "min.insync.racks=2", nil, []message.NodeID{3}},
		"two replicas suffice":                  {"", "", nil, nil},
		"the leader may lack a static setting":  {"min.insync.racks=2", "", nil, nil},
		"a replica in sync gets another rack":   {"", "min.insync.racks=2", []string{"register 2 rack=c"}, nil},
		"the setting is lowered":                {"", "min.insync.racks=2", []string{"alter-configs topic/T set:min.insync.racks=1"}, nil},
	} {
		p := newPlay()
		p.do(t, "static "+c.static, "found", "register 1 rack=a", "register 2 rack=a", "register 3 rack=b",
			"create-topics T assign=0:1,2,3 "+c.own, "fence 3")
		p.do(t, c.then...)
		if got := p.firstPartition("T").ELR; !slices.Equal(got, c.want) {
			t.Errorf("%s: %v are eligible, want %v", name, got, c.want)
		}
	}
}

func TestSettingsOfRacksAreRefusedForOneBroker(t *testing.T) {
	p := newPlay()
	p.do(t, "found", "register 1 rack=a")
	for _, change := range []string{"min.insync.racks=2", "preferred.racks=a", "rack.repair.enable=false"} {
		for node, want := range map[string]string{"1": "must be the same on all brokers", "": "0: ok"} {
			if got := p.command(t, &datadriven.TestData{Cmd: "alter-configs", Input: "broker/" + node + " set:" + change}); !strings.Contains(got, want) {
				t.Errorf("%s for broker %q: %s", change, node, got)
			}
		}
	}
}
