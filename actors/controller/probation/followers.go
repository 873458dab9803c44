package probation

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// Late acknowledgements make a follower suspect, and its leader's pings confirm that. Only pings
// from the same node are compared, so a slow leader blames no follower.

// Pinged records a node's report of its pings.
func (j *Judge) Pinged(id message.NodeID, r *message.PingReport) {
	n := j.node(id)
	n.delays = r.Peers
	n.pingedAt = j.now
	j.busyUntil = j.now + reportLifetime
}

// isSlowFollower reports whether a node delays writes, and most nodes stay fit without it.
func (j *Judge) isSlowFollower(id message.NodeID) bool {
	isMinority := 2*(len(j.image.NodesOnProbation())+1) < j.image.BrokerCount()
	return isMinority && j.image.Active(id) && j.trailsPeers(id, isFarSlower)
}

func isFarSlower(own, peer message.PeerDelay) bool {
	return own.IsLate && own.Quartile >= max(message.SlowAnswer, slowRatio*peer.Mean) &&
		!isBusier(own.BytesPerSecond, peer.BytesPerSecond)
}

// isStillSlower takes the place of isFarSlower on probation, so a marginal node stays out.
func isStillSlower(own, peer message.PeerDelay) bool {
	return own.Quartile >= max(message.SlowAnswer/2, recoveredRatio*peer.Mean)
}

// trailsPeers reports whether a fit node finds this node slower than most other fit nodes. That
// does not count while a disk hangs, whose ISRs need even a slow node in its place.
func (j *Judge) trailsPeers(id message.NodeID, isSlower func(own, peer message.PeerDelay) bool) bool {
	hasHangingDisk := func(n message.NodeID) bool { return j.diskVerdict(n) == message.DiskHangs }
	if slices.ContainsFunc(j.image.NodesOnProbation(), hasHangingDisk) {
		return false
	}
	for b := range j.image.Brokers() {
		delays := j.delaysFrom(b.ID)
		at := slices.IndexFunc(delays, func(d message.PeerDelay) bool { return d.Node == id })
		if at < 0 {
			continue
		}
		peers, quicker := 0, 0
		for _, peer := range delays {
			if peer.Node == id || !j.image.Fit(peer.Node) {
				continue
			}
			peers++
			if isSlower(delays[at], peer) {
				quicker++
			}
		}
		if 2*quicker > peers {
			return true
		}
	}
	return false
}

// delaysFrom returns a fit node's recent report; nil if there is none.
func (j *Judge) delaysFrom(id message.NodeID) []message.PeerDelay {
	if n := j.nodes[id]; n != nil && j.now-n.pingedAt <= reportLifetime && j.image.Fit(id) {
		return n.delays
	}
	return nil
}
