package workload

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sim/check"
)

// The requests that a Greedy client can repeat. Its Spec has one of them in Actions.
const (
	// Produces writes Bytes to a topic that does not exist, so they cost the node only memory.
	Produces = "produce"
	// Fetches waits for WaitMillis at its topic, with a request of Bytes.
	Fetches = "fetch"
	// Describes asks for its topic's settings Records times in one request.
	Describes = "describe"
)

// GreedyStart is when a Greedy client begins. The others have found their leaders by then.
const GreedyStart = time.Second

// greedyID is the client id to which a Greedy client's quota applies.
const greedyID = "greedy"

// greedy keeps InFlight requests on each of its connections to the first node, ignores throttle
// times, and connects again when it is disconnected. It checks no response.
type greedy struct {
	connection
	spec  Spec
	frame []byte
	conns []Conn
}

func newGreedy(w World, h *check.History, s Spec, t *check.Topic) *greedy {
	g := &greedy{connection: newConnection(w, h, s.Name), spec: s, conns: make([]Conn, s.Connections)}
	g.node = firstNode
	g.frame = greedyFrame(greedyRequest(s, t))
	return g
}

func greedyFrame(req kmsg.Request) []byte {
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID(greedyID)).AppendRequest(nil, req, 1)[4:]
}

func greedyRequest(s Spec, t *check.Topic) kmsg.Request {
	switch s.Actions[0] {
	case Produces:
		return batchProduce(&check.Topic{Name: greedyID}, 0, make([]byte, s.Bytes), s.PatienceMillis)
	case Fetches:
		req := kmsg.NewPtrFetchRequest()
		req.Version = 12
		req.MaxWaitMillis = int32(s.WaitMillis)
		req.MinBytes = 1 << 30
		partition := kmsg.NewFetchRequestTopicPartition()
		partition.PartitionMaxBytes = 1 << 30
		req.Topics = []kmsg.FetchRequestTopic{{Topic: t.Name, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
		req.UnknownTags.Set(99, make([]byte, s.Bytes))
		return req
	}
	return settingsRequest(t, s.Records)
}

// settingsRequest asks for a topic's settings so many times; for all of them if it names none.
func settingsRequest(t *check.Topic, times int, names ...string) *kmsg.DescribeConfigsRequest {
	topic := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.Name,
		ConfigNames: names}
	return &kmsg.DescribeConfigsRequest{Version: 3,
		Resources: slices.Repeat([]kmsg.DescribeConfigsRequestResource{topic}, times)}
}

// Start is part of Client.
func (g *greedy) Start() {
	if g.spec.QuotaBytes > 0 {
		g.setQuota()
	}
	for i := range g.conns {
		g.later(GreedyStart+g.pace(g.spec.PaceMillis), func() { g.connect(i) })
	}
}

func (g *greedy) setQuota() {
	req := &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: new(greedyID)}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: float64(g.spec.QuotaBytes)}},
	}}}
	g.call(req, GreedyStart, func(r kmsg.Response, err error) {
		if err != nil || r.(*kmsg.AlterClientQuotasResponse).Entries[0].ErrorCode != 0 {
			g.later(g.pace(g.spec.PaceMillis), g.setQuota)
		}
	})
}

// connect opens a connection. As among real clients, only some begin with ApiVersions.
func (g *greedy) connect(i int) {
	conn := g.world.Dial(g.name, g.node, greedyHandler{g, i})
	g.conns[i] = conn
	sent := 0
	if g.oneIn(2) {
		conn.Send(greedyFrame(kmsg.NewPtrApiVersionsRequest()))
		sent++
	}
	for ; sent < g.spec.InFlight; sent++ {
		conn.Send(slices.Clone(g.frame))
	}
}

// greedyHandler handles the events of one of the connections.
type greedyHandler struct {
	*greedy
	index int
}

func (h greedyHandler) Received([]byte) {
	conn := h.conns[h.index]
	h.later(h.pace(h.spec.PaceMillis), func() { conn.Send(slices.Clone(h.frame)) })
}

func (h greedyHandler) Closed() { h.later(h.pace(h.spec.PaceMillis), func() { h.connect(h.index) }) }

// Heal is part of Client. The client's greed is a fault, and ends with the others.
func (g *greedy) Heal() { g.Stop() }

// Waiting is part of Client. The client waits for nothing.
func (g *greedy) Waiting() string { return "" }

// Stop is part of Client.
func (g *greedy) Stop() {
	g.connection.Stop()
	for _, conn := range g.conns {
		if conn != nil {
			conn.Close()
		}
	}
}

// describer asks the first node for one setting of its topic, Records times in each request.
type describer struct {
	connection
	spec      Spec
	topic     *check.Topic
	isHealing bool
	isDone    bool
}

// Start is part of Client.
func (d *describer) Start() {
	d.node = firstNode
	d.later(d.pace(d.spec.PaceMillis), d.describe)
}

func (d *describer) describe() {
	req := settingsRequest(d.topic, d.spec.Records, "retention.ms")
	d.call(req, time.Duration(d.spec.PatienceMillis)*time.Millisecond, func(_ kmsg.Response, err error) {
		d.isDone = d.isHealing && err == nil
		if !d.isDone {
			d.later(d.pace(d.spec.PaceMillis), d.describe)
		}
	})
}

// Heal is part of Client.
func (d *describer) Heal() { d.isHealing = true }

// Waiting is part of Client.
func (d *describer) Waiting() string {
	if d.isDone {
		return ""
	}
	return d.name + " has not got its settings"
}
