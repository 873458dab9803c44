package broker

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/broker/probing"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

const (
	// lateTicks is for how long a FollowerLate counts.
	lateTicks = 15 * probing.PingsPerSecond
	// pingReportTicks is the time between two reports.
	pingReportTicks = probing.PingsPerSecond / 2
)

// peerProbe pings the other nodes while a follower is late, or on probation for that. Otherwise it
// has no timer.
type peerProbe struct {
	// ticks counts the timer's ticks, and numbers the pings.
	ticks int64
	// lateUntil has the tick until which each late follower's node is suspect.
	lateUntil map[message.NodeID]int64
	// pings is nil while there is no timer.
	pings map[message.NodeID]*probing.Pings
}

// pingTick is a message to self.
type pingTick struct{}

// receive handles the messages about pings. img is nil before the first image.
func (p *peerProbe) receive(c stage.Context, img *image.Image, l setting.Layers) {
	switch m := c.Message().(type) {
	case *message.FollowerLate:
		if comparesPeers(img, l) {
			p.start(c)
			p.lateUntil[m.Node] = p.ticks + lateTicks
		}
	case *message.Ping:
		c.Send(c.Caller().Address, &message.Pong{Number: m.Number, SyncedBytes: syncedBytes(c)})
	case *message.Pong:
		if pings := p.pings[c.Caller().Address.Node]; pings != nil {
			pings.Answered(m, c.Now())
		}
	case *pingTick:
		p.tick(c, img, l)
	}
}

// comparesPeers reports whether slow followers are put on probation in this cluster.
func comparesPeers(img *image.Image, l setting.Layers) bool {
	return img != nil && img.BrokerCount() > 2 && img.HasProbations(l)
}

// watchProbations starts the pings that show when a slow follower has recovered.
func (p *peerProbe) watchProbations(c stage.Context, img *image.Image, l setting.Layers) {
	if hasSlowPeer(img, c.Self().Node) && comparesPeers(img, l) {
		p.start(c)
	}
}

// hasSlowPeer reports whether another node is on probation and may be slow. Packet loss leads to
// either of the two reasons.
func hasSlowPeer(img *image.Image, self message.NodeID) bool {
	return img != nil && slices.ContainsFunc(img.NodesOnProbation(), func(n message.NodeID) bool {
		reason := img.Broker(n).Probation.Reason
		return n != self && (reason == message.FollowerSlow || reason == message.LinkUnstable)
	})
}

func (p *peerProbe) start(c stage.Context) {
	if p.pings == nil {
		p.pings = map[message.NodeID]*probing.Pings{}
		p.lateUntil = map[message.NodeID]int64{}
		schedulePing(c)
	}
}

// schedulePing waits for a random time. Regular pings could always hit the same moment in the
// period of a CPU quota.
func schedulePing(c stage.Context) {
	const mean = time.Second / probing.PingsPerSecond
	c.After(mean/2+time.Duration(c.Rand().Int64N(int64(mean))), &pingTick{})
}

func (p *peerProbe) tick(c stage.Context, img *image.Image, l setting.Layers) {
	p.ticks++
	maps.DeleteFunc(p.lateUntil, func(_ message.NodeID, until int64) bool { return until < p.ticks })
	// The pings of a fenced node are kept, since a bad link gets it fenced now and then.
	maps.DeleteFunc(p.pings, func(n message.NodeID, _ *probing.Pings) bool { return img.Broker(n) == nil })
	isNeeded := len(p.lateUntil) > 0 || hasSlowPeer(img, c.Self().Node)
	if !isNeeded || !comparesPeers(img, l) {
		*p = peerProbe{ticks: p.ticks}
		return
	}
	if p.ticks%pingReportTicks == 0 {
		p.sendReport(c, img)
	}
	for b := range img.Brokers() {
		if b.ID == c.Self().Node || !img.Active(b.ID) {
			continue
		}
		if p.pings[b.ID] == nil {
			p.pings[b.ID] = new(probing.Pings)
			p.pings[b.ID].Observe(b.Incarnation, img.CatchingUp(b.ID))
		}
		p.pings[b.ID].Sent(p.ticks, c.Now())
		c.Send(message.BrokerAt(b.ID), &message.Ping{Number: p.ticks})
	}
	schedulePing(c)
}

func (p *peerProbe) sendReport(c stage.Context, img *image.Image) {
	var peers []message.PeerDelay
	for _, n := range slices.Sorted(maps.Keys(p.pings)) {
		p.pings[n].Observe(img.Broker(n).Incarnation, img.CatchingUp(n))
		if d, ok := p.pings[n].Delay(c.Link(n).RoundTrip, c.Now()); ok {
			d.Node = n
			d.IsLate = p.lateUntil[n] > 0
			peers = append(peers, d)
		}
	}
	if len(peers) > 0 && img.Leader != message.NoNode {
		c.Send(message.ControllerAt(img.Leader), &message.PingReport{Peers: peers})
	}
}
