package sim

import (
	"math/rand/v2"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/network"
	"github.com/troupe-broker/troupe/sim/workload"
)

// Greed describes a world in which the nodes count the memory of their clients, and one client
// wants all of it.
type Greed struct {
	// Kind names the behaviour for people.
	Kind string
	// RequestBytes and DescriptionBytes are the sizes of these shares.
	RequestBytes, DescriptionBytes int64
	Line                           network.Line
	// Rival is the ordinary client that needs the same share, and TurnMillis how long one connection
	// of the greedy client may keep it from that share.
	Rival      string
	TurnMillis int
	// IsOnlyFault is set if nothing else can make a client wait. Only then are the waits bounded.
	IsOnlyFault bool `json:",omitempty"`
}

// The names of clients.
const (
	greedyName = "greedy"
	// bulkName writes batches that need the share of requests.
	bulkName = "bulk-producer"
	// surveyName asks for responses that need the share of descriptions.
	surveyName = "wide-describer"
)

// greedKinds draw the greedy client. Seeds take them in turn.
var greedKinds = []struct {
	name string
	draw func(*rand.Rand, *Greed, *workload.Spec)
}{
	{"throttled", drawThrottled},
	{"huge requests", drawHugeRequests},
	{"huge fetches", drawHugeFetches},
	{"unfinished requests", drawUnfinishedRequests},
	{"huge responses", drawHugeResponses},
	{"unread responses", drawUnreadResponses},
	{"slow reader", drawSlowReader},
	{"asks faster than it reads", drawEagerReader},
}

// DrawGreedy makes the scenario of a seed whose only fault is a greedy client. With 0 nodes the
// seed draws their number.
func DrawGreedy(seed uint64, nodes int) *Scenario {
	s, r := swarm{Scenario: calmScenario(seed, nodes)}, stream(seed, "greedy")
	if nodes == 0 {
		s.Nodes = pickInt(r, 1, 1, 3)
	}
	s.addBusyTopic(r, "plain")
	s.addGreedy(r)
	s.Greed.IsOnlyFault = true
	// A wait that begins in the first seconds has time to exceed its bound.
	s.Millis = int((workload.GreedyStart + 3*time.Second + s.waitBound(s.Greed.Rival)).Milliseconds())
	for i := range s.Clients {
		s.Clients[i].PatienceMillis = s.Millis
	}
	return s.Scenario
}

// addGreedy adds a greedy client at the first node, and ordinary clients that need the same shares.
func (s swarm) addGreedy(r *rand.Rand) {
	if s.Lasting != nil || s.mix.Has(WithMigration) {
		return
	}
	topic := len(s.Topics)
	s.Topics = append(s.Topics, lastingTopic(1, s.replicas()))
	for i := range s.replicas() {
		s.Topics[topic].PlacedOn = append(s.Topics[topic].PlacedOn, message.NodeID(1+i))
	}
	kind := greedKinds[s.Seed%uint64(len(greedKinds))]
	s.Greed = &Greed{Kind: kind.name, RequestBytes: int64(pickInt(r, 256<<10, 1<<20)), DescriptionBytes: 2 << 20,
		Line: network.FastLine}
	greedy := workload.Spec{Name: greedyName, Kind: workload.Greedy, Topic: topic, Connections: 1 + r.IntN(3),
		InFlight: pickInt(r, 1, 2, 5), PaceMillis: pickInt(r, 5, 50)}
	kind.draw(r, s.Greed, &greedy)
	bulk := topicWriter(bulkName, topic, 1)
	bulk.InFlight = 1
	bulk.Bytes = 20 << 10
	bulk.PaceMillis = 1000
	if s.Greed.Rival == bulkName {
		bulk.PaceMillis = 100
	}
	describer := func(name string, resources int) workload.Spec {
		return workload.Spec{Name: name, Kind: workload.Describer, Topic: topic, Records: resources, PaceMillis: 400,
			PatienceMillis: 2000}
	}
	s.Clients = append(s.Clients, greedy, bulk, describer("describer", 5), describer(surveyName, 250))
}

// usualWait bounds a request that needs no contested share. Half of it is the longest wait that an
// ordinary fetch asks for.
const usualWait = time.Second

// waitBound returns how long an ordinary client may wait for a response. Waiters are served in
// order, so the rival waits for the present holders, and then for each greedy connection once.
func (s *Scenario) waitBound(client string) time.Duration {
	bound := usualWait
	for _, c := range s.Clients {
		if c.Kind == workload.Greedy && client == s.Greed.Rival {
			bound += time.Duration((1+c.Connections)*s.Greed.TurnMillis) * time.Millisecond
		}
	}
	return bound
}

// The turns follow from the rules in docs/reference/memory.md, with a tenth of a second or two for
// the node to notice.
const (
	stalledTurnMillis = 2200
	slowTurnMillis    = 10_200
)

// drawThrottled exceeds a quota by far. That gives the client no turn at all.
func drawThrottled(r *rand.Rand, g *Greed, c *workload.Spec) {
	c.Actions = []string{workload.Produces}
	c.QuotaBytes = pickInt(r, 1<<10, 20<<10, 100<<10)
	c.Bytes = int(g.RequestBytes) / pickInt(r, 1, 2, 8)
	c.InFlight = pickInt(r, 5, 20)
	g.Rival = bulkName
}

// drawHugeRequests sends requests of up to several times the share, at the speed of its line.
func drawHugeRequests(r *rand.Rand, g *Greed, c *workload.Spec) {
	c.Actions = []string{workload.Produces}
	c.Bytes = pickInt(r, 1<<20, 3<<20, 5<<20)
	g.RequestBytes = int64(pickInt(r, 1<<20, 4<<20, 8<<20))
	if r.IntN(2) == 0 { // two requests fill the share, and the third takes the overdraft
		c.Connections = 3
		c.Bytes = int(g.RequestBytes)/2 - 1<<10
	}
	g.Line.SendBytes = pickInt(r, 5<<20, 20<<20)
	g.Rival = bulkName
	g.TurnMillis = 1000 * c.Bytes / g.Line.SendBytes
}

// drawHugeFetches has huge requests wait for a minute.
func drawHugeFetches(r *rand.Rand, g *Greed, c *workload.Spec) {
	drawHugeRequests(r, g, c)
	c.Actions = []string{workload.Fetches}
	c.WaitMillis = 60_000
}

// drawUnfinishedRequests stops within each huge request.
func drawUnfinishedRequests(r *rand.Rand, g *Greed, c *workload.Spec) {
	drawHugeRequests(r, g, c)
	g.Line.StopsAt = pickInt(r, 100, 40<<10, c.Bytes/2, c.Bytes-1)
	g.TurnMillis += stalledTurnMillis
}

// settingsBytes is more than the settings of one topic take in a response.
const settingsBytes = 5 << 10

// drawHugeResponses asks for responses of about the share or twice as much, and reads them.
func drawHugeResponses(r *rand.Rand, g *Greed, c *workload.Spec) {
	c.Actions = []string{workload.Describes}
	c.Records = pickInt(r, 600, 1200)
	g.Line.ReadBytes = 4 << 20
	g.Rival = surveyName
	g.TurnMillis = 1000 * c.Records * settingsBytes / g.Line.ReadBytes
}

func drawUnreadResponses(r *rand.Rand, g *Greed, c *workload.Spec) {
	drawHugeResponses(r, g, c)
	g.Line.ReadBytes = 0
	g.TurnMillis = stalledTurnMillis
}

// drawSlowReader reads just fast enough not to count as stalled.
func drawSlowReader(r *rand.Rand, g *Greed, c *workload.Spec) {
	drawHugeResponses(r, g, c)
	c.Connections = 1
	g.Line.ReadBytes = pickInt(r, 140<<10, 300<<10)
	g.TurnMillis = slowTurnMillis
}

// drawEagerReader asks for many responses at once, each too small to need a reservation.
func drawEagerReader(r *rand.Rand, g *Greed, c *workload.Spec) {
	drawSlowReader(r, g, c)
	c.Records = pickInt(r, 100, 200)
	c.InFlight = pickInt(r, 5, 10)
	g.Line.ReadBytes = pickInt(r, 300<<10, 1<<20)
}
