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
	starts  byte
}

func newMixedCluster(t *testing.T, founders ...message.NodeID) *mixedCluster {
	machine := newPlay().brain
	machine.Members = func() []message.NodeID { return append([]message.NodeID(nil), founders...) }
	c := &mixedCluster{t: t, machine: machine}
	c.image = machine.Bootstrap(image.Empty(), 1).Image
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

// startOld registers a node of the release with a level.
func (c *mixedCluster) startOld(n message.NodeID, level message.Level) message.Problem {
	return c.register(n, message.Release{Version: "old", Level: level}.Endpoint())
}

// apply adds records that no request of this release can cause.
func (c *mixedCluster) apply(records ...message.MetadataRecord) {
	c.t.Helper()
	next, _, err := c.image.Apply(c.image.Index+1, records...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.image = next
}

func (c *mixedCluster) register(n message.NodeID, endpoints ...message.Endpoint) message.Problem {
	c.starts++
	m := &message.RegisterBroker{Node: n, Incarnation: message.TopicID{c.starts}, Endpoints: endpoints}
	return c.ask(m).(*message.BrokerRegistered).Problem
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
	if got := c.image.RecordedLevel(); got != want {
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

func TestLevelRisesFromTheFloorWithTheLastFounder(t *testing.T) {
	c := newMixedCluster(t, 1, 2)
	c.start(1, 0)
	c.wantLevel(message.FloorLevel)
	c.want(c.image.Require(message.NewestLevel, "This"), "founders")
	c.start(2, 0)
	c.wantLevel(message.NewestLevel)
	c.want(c.image.Require(message.NewestLevel, "This"), "")
}

func TestAFencedNodeOfThePreviousReleaseKeepsTheLevel(t *testing.T) {
	c := newMixedCluster(t, 1)
	c.startOld(2, message.FloorLevel)
	c.start(1, 0)
	c.ask(&Fence{Node: 2, Epoch: c.image.Broker(2).Epoch})
	c.want(c.image.Require(message.NewestLevel, "This"), "the release on node 2 is older")
	c.want(c.setLevel(message.NewestLevel), "node 2")
	c.want(c.ask(&message.UnregisterBroker{Node: 2}).(*message.Results).Problems[0], "")
	c.wantLevel(message.NewestLevel)
}

func TestHoldLetsNodesReturnUntilTheLevelIsRaised(t *testing.T) {
	for _, hold := range []message.Level{message.FloorLevel, message.FloorLevel - 2} {
		c := newMixedCluster(t, 1, 2)
		c.start(1, hold)
		c.start(2, 0)
		c.wantLevel(message.FloorLevel)
		c.want(c.image.Require(message.NewestLevel, "This"), "feature.level.hold on node 1")
		c.want(c.startOld(2, message.FloorLevel-1), "node 2 is too old")
		c.want(c.startOld(2, message.FloorLevel), "")
		c.start(2, 0)
		c.want(c.setLevel(message.NewestLevel), "")
		c.want(c.startOld(2, message.FloorLevel), "node 2 is too old")
		c.want(c.setLevel(message.FloorLevel), "cannot be lowered")
	}
}

var thisRelease = []message.Endpoint{message.Release{Level: message.NewestLevel}.Endpoint()}
