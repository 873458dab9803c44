package network

import (
	"math/rand/v2"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// pair names a link by its nodes.
type pair struct{ low, high message.NodeID }

// Link connects two nodes from when they have found each other until it is reset.
type Link struct {
	mesh *Mesh
	pair
	chance     *rand.Rand
	directions [2]linkDirection
	// session numbers the connections. Messages of an earlier one are lost.
	session         uint64
	up              bool
	connecting      bool
	silenceTimer    bool                    // the other side is silent, and a timeout runs
	peerDownPending map[message.NodeID]bool // nodes that are about to get PeerDown
	// halfOpen is the direction whose sender does not know that the connection is lost.
	halfOpen *linkDirection
	// distance is the time that everything takes in one direction, on top of the mesh's delay.
	distance time.Duration
	// blockedAt is when the last silence timeout began.
	blockedAt time.Time
}

// directionFrom returns the direction in which a node sends.
func (l *Link) directionFrom(source message.NodeID) *linkDirection {
	if l.directions[0].source == source {
		return &l.directions[0]
	}
	return &l.directions[1]
}

// Other returns the node at the other end.
func (l *Link) Other(node message.NodeID) message.NodeID { return l.directionFrom(node).target }

// IsUp reports whether the nodes are connected. After Heal, a half-open link stays down until its
// silence timeout.
func (l *Link) IsUp() bool { return l.up }

// SetRoundTrip puts the nodes at a distance. It is no fault, so Heal keeps it. Messages, credits
// and new connections all take longer.
func (l *Link) SetRoundTrip(d time.Duration) { l.distance = d / 2 }

// Sever cuts both directions until Heal.
func (l *Link) Sever() {
	l.Cut(l.low)
	l.Cut(l.high)
}

// Cut blocks what a node sends until Heal. A cut that is shorter than the silence timeout only
// delays it.
func (l *Link) Cut(source message.NodeID) {
	l.note("is cut from node %d on", source)
	l.directionFrom(source).cut = true
	l.watchSilence()
}

// Clog blocks what a node sends on the bulk lane until Heal.
func (l *Link) Clog(source message.NodeID) {
	l.note("is clogged from node %d on", source)
	l.directionFrom(source).lanes[message.Bulk].clogged = true
}

// Delay adds a delay to both directions until Heal.
func (l *Link) Delay(d time.Duration) {
	l.note("takes %v longer", d)
	l.directions[0].delay = d
	l.directions[1].delay = d
}

// Narrow sets the bandwidth of both directions, in bytes a second, until Heal.
func (l *Link) Narrow(bandwidth int64) {
	l.note("takes %d bytes a second", bandwidth)
	l.directions[0].bandwidth = bandwidth
	l.directions[1].bandwidth = bandwidth
}

// Jitter adds a random delay of up to d to each message until Heal. The order stays.
func (l *Link) Jitter(d time.Duration) {
	l.note("takes up to %v longer", d)
	l.directions[0].jitter = d
	l.directions[1].jitter = d
}

// Starve lets no credits return to a node until Heal.
func (l *Link) Starve(source message.NodeID) {
	l.note("gives no credits back to node %d", source)
	l.directionFrom(source).starved = true
}

// HalfOpen loses the connection, and only one node notices. The other keeps sending until its
// silence timeout.
func (l *Link) HalfOpen(node message.NodeID) {
	if !l.up || l.halfOpen != nil {
		return
	}
	l.disconnect("the connection is lost at node %d", node)
	l.notifyPeerDown(node)
	l.halfOpen = l.directionFrom(l.Other(node))
	l.mesh.time.After(l.silenceTimeout(), func() {
		l.halfOpen = nil
		l.notifyPeerDown(l.Other(node))
		l.connectLater()
	})
}

// Reset loses everything in flight. Both nodes notice and reconnect.
func (l *Link) Reset() { l.reset("the connection is reset") }

// Heal undoes the link's faults.
func (l *Link) Heal() {
	for i := range l.directions {
		w := &l.directions[i]
		w.cut = false
		w.starved = false
		w.delay = 0
		w.jitter = 0
		w.bandwidth = 0
		w.lanes[message.Bulk].clogged = false
	}
	l.releaseHeld()
	l.connectLater()
}

// works reports whether both directions let messages through.
func (l *Link) works() bool { return !l.directions[0].blocked() && !l.directions[1].blocked() }

// watchSilence resets the link if it does not work when the silence timeout has passed.
func (l *Link) watchSilence() {
	if l.silenceTimer || !l.up {
		return
	}
	l.silenceTimer = true
	l.blockedAt = l.mesh.time.Now()
	session := l.session
	l.mesh.time.After(l.silenceTimeout(), func() {
		if l.session != session {
			return
		}
		l.silenceTimer = false
		if !l.works() {
			l.reset("the peer was silent for too long")
		}
	})
}

// silenceTimeout draws how long a peer may be silent.
func (l *Link) silenceTimeout() time.Duration {
	o := l.mesh.opts
	return o.SilenceMin + time.Duration(l.chance.Int64N(int64(o.SilenceMax-o.SilenceMin)+1))
}

// reset ends the connection. Everything in flight is lost, and both nodes get PeerDown and
// reconnect.
func (l *Link) reset(why string) {
	if !l.up {
		return
	}
	l.disconnect("is down: %s", why)
	l.notifyPeerDown(l.low)
	l.notifyPeerDown(l.high)
	l.connectLater()
}

// disconnect ends the connection and drops everything in flight.
func (l *Link) disconnect(format string, args ...any) {
	l.note(format, args...)
	l.up = false
	l.silenceTimer = false
	l.session++
	for i := range l.directions {
		l.directions[i].clear()
	}
}

// notifyPeerDown sends PeerDown to a node after a short delay.
func (l *Link) notifyPeerDown(node message.NodeID) {
	p := l.mesh.transports[node]
	if p == nil || l.peerDownPending[node] {
		return
	}
	if l.peerDownPending == nil {
		l.peerDownPending = map[message.NodeID]bool{}
	}
	l.peerDownPending[node] = true
	l.mesh.time.After(l.delay(), func() {
		l.peerDownPending[node] = false
		if l.mesh.transports[node] == p {
			p.receiver.PeerDown(l.directionFrom(node).target)
		}
	})
}

func (l *Link) delay() time.Duration {
	o := l.mesh.opts
	return l.distance + o.DelayMin + time.Duration(l.chance.Int64N(int64(o.DelayMax-o.DelayMin)+1))
}

const (
	connectMin    = time.Millisecond // never before both nodes got PeerDown
	connectSpread = 20 * time.Millisecond
	connectTrips  = 2 // one round trip for TCP, and one for the greeting
)

// connectLater connects the nodes after a while, if the link works by then.
func (l *Link) connectLater() {
	if l.up || l.connecting || l.halfOpen != nil {
		return
	}
	l.connecting = true
	o := l.mesh.opts
	l.mesh.time.After(max(connectMin, 2*o.DelayMax)+connectTrips*2*l.distance+time.Duration(l.chance.Int64N(int64(connectSpread))), func() {
		l.connecting = false
		if !l.up && l.halfOpen == nil && l.works() {
			l.up = true
			l.note("is up")
		}
	})
}

// releaseHeld delivers what was held back.
func (l *Link) releaseHeld() {
	if !l.up {
		l.connectLater()
		return
	}
	for i := range l.directions {
		l.directions[i].releaseHeld()
	}
}

func (l *Link) note(format string, args ...any) {
	l.mesh.note("link-%d-%d "+format, append([]any{l.low, l.high}, args...)...)
}
