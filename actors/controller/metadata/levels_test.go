package metadata

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// mixedCluster is a cluster whose nodes run different releases.
type mixedCluster struct {
	t       *testing.T
	machine *StateMachine
	image   *image.Image
	probed  map[message.TopicID]message.Level
	starts  byte
}

func newMixedCluster(t *testing.T, founders ...message.NodeID) *mixedCluster {
	machine := newPlay().brain
	machine.Members = func() []message.NodeID { return append([]message.NodeID(nil), founders...) }
	c := &mixedCluster{t: t, machine: machine, probed: map[message.TopicID]message.Level{}}
	c.image = machine.Bootstrap(image.Empty(), 1).Image.WithProbed(c.probed)
	return c
}

func (c *mixedCluster) ask(request any) any {
	d, _ := c.machine.Decide(c.image, c.image.Index+1, request)
	if d.Image != nil {
		c.image = d.Image
	}
	return d.Reply
}

// start registers a node of this release.
func (c *mixedCluster) start(n message.NodeID, hold message.Level) message.Problem {
	return c.register(n, message.Release{Version: "new", Level: message.NewestLevel, Hold: hold}.Endpoint())
}

// startOld registers a node that reports no level. A probe finds the given one; 0: no probe has.
func (c *mixedCluster) startOld(n message.NodeID, level message.Level) message.Problem {
	c.probed[message.TopicID{c.starts + 1}] = level
	return c.register(n)
}

func (c *mixedCluster) register(n message.NodeID, endpoints ...message.Endpoint) message.Problem {
	c.starts++
	m := &message.RegisterBroker{Node: n, Incarnation: message.TopicID{c.starts}, Endpoints: endpoints}
	return c.ask(m).(*message.BrokerRegistered).Problem
}

var (
	anna    = message.SCRAMCredential{User: "anna", Mechanism: message.SCRAMSHA256, Iterations: 4096, StoredKey: "a", ServerKey: "b"}
	addAnna = &message.AlterSCRAMCredentials{Upsertions: []message.SCRAMCredential{anna}}

	addStream = &message.CreateTopics{Topics: []message.NewTopic{{Name: "orders", Partitions: 1, ReplicationFactor: 1,
		Configs: []message.ConfigEntry{{Name: "nats.subjects", Value: new("orders.>")}}}}}
)

func (c *mixedCluster) addUser() message.Problem {
	return c.ask(addAnna).(*message.Results).Problems[0]
}

func (c *mixedCluster) setLevel(level message.Level) message.Problem {
	u := message.FeatureUpdate{Name: message.LevelFeature, Level: int16(level), Type: upgrade}
	if level < c.image.RecordedLevel() {
		u.Type = unsafeDowngrade
	}
	return c.ask(&message.UpdateFeatures{Updates: []message.FeatureUpdate{u}}).(*message.Results).Problems[0]
}

func (c *mixedCluster) wantLevel(want message.Level) {
	c.t.Helper()
	if got := c.image.Level(); got != want {
		c.t.Fatalf("level %d is in force, want %d", got, want)
	}
}

// want checks a problem: a refusal that contains the text, or none if the text is empty.
func (c *mixedCluster) want(p message.Problem, text string) {
	c.t.Helper()
	if (p.Code == message.OK) != (text == "") || !strings.Contains(p.Message, text) {
		c.t.Fatalf("got %v, want %q", p, text)
	}
}

func TestLevelRisesWithTheLastFounder(t *testing.T) {
	c := newMixedCluster(t, 1, 2)
	c.start(1, 0)
	c.wantLevel(message.Level1)
	c.want(c.addUser(), "founders")
	c.start(2, 0)
	c.wantLevel(message.NewestLevel)
	c.want(c.addUser(), "")
}

func TestChangesThatANodeCannotReadAreRefusedWithItsName(t *testing.T) {
	for _, probed := range []message.Level{0, message.Level1} {
		c := newMixedCluster(t, 1, 2)
		c.start(1, 0)
		c.startOld(2, probed)
		c.ask(&Fence{Node: 2, Epoch: c.image.Broker(2).Epoch})
		c.want(c.addUser(), "node 2")
		c.want(c.ask(addStream).(*message.TopicsCreated).Results[0].Problem, "nats.subjects needs feature level 2, and the release on node 2")
		c.want(c.setLevel(message.Level2), "node 2")
		c.want(c.ask(&message.UnregisterBroker{Node: 2}).(*message.Results).Problems[0], "")
	}
}

func TestRequestsAreNotForwardedToALeaderThatIgnoresLevels(t *testing.T) {
	c := newMixedCluster(t, 1, 2, 3)
	c.start(1, 0)
	c.startOld(2, message.Level2)
	c.startOld(3, message.Level1)
	c.want(RefuseForwarding(c.image.WithLeader(2), addAnna).(*message.Results).Problems[0], "node 3")
	c.want(RefuseForwarding(c.image.WithLeader(3), addStream).(*message.TopicsCreated).Results[0].Problem, "node 3")
	c.startOld(3, message.Level2)
	if refusal := RefuseForwarding(c.image.WithLeader(2), addAnna); refusal != nil {
		t.Fatalf("all nodes can read users: %v", refusal)
	}
	tiered := &message.CreateTopics{Topics: []message.NewTopic{{Name: "orders",
		Configs: []message.ConfigEntry{{Name: "remote.storage.enable", Value: new("true")}}}}}
	c.want(RefuseForwarding(c.image.WithLeader(2), tiered).(*message.TopicsCreated).Results[0].Problem, "needs feature level 3")
	tiered.Topics[0].Configs[0].Value = new("false")
	if refusal := RefuseForwarding(c.image.WithLeader(2), tiered); refusal != nil {
		t.Fatalf("all nodes know the setting: %v", refusal)
	}
}

func TestClusterWithUsersKeepsItsLevelWhileAnOldNodeIsDown(t *testing.T) {
	c := newMixedCluster(t, 1, 2)
	c.startOld(1, 0)
	c.startOld(2, 0)
	c.image, _, _ = c.image.Apply(c.image.Index+1, &message.SCRAMRecord{SCRAMCredential: anna})
	c.start(1, 0)
	c.wantLevel(message.Level2)
	c.want(c.addUser(), "")
	c.want(c.image.Require(message.Level3, "This"), "node 2")
}

func TestHoldLetsNodesReturnUntilTheLevelIsRaised(t *testing.T) {
	c := newMixedCluster(t, 1, 2)
	c.start(1, message.Level2)
	c.start(2, 0)
	c.wantLevel(message.Level2)
	c.want(c.image.Require(message.Level3, "This"), "feature.level.hold on node 1")
	c.want(c.startOld(2, message.Level1), "node 2 is too old")
	if p := c.startOld(2, 0); p.Code != message.NotController {
		t.Fatalf("a node is admitted or refused before its probe: %v", p)
	}
	c.want(c.startOld(2, message.Level2), "")
	c.start(2, 0)
	c.want(c.setLevel(message.Level3), "")
	c.want(c.startOld(2, message.Level2), "node 2 is too old")
	c.want(c.setLevel(message.Level2), "cannot be lowered")
}
