package probation

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

const (
	// reportLifetime is for how long a report counts.
	reportLifetime = time.Second
	// A disk hangs if a probe has waited for hangAfter, and hangRatio times as long as those of peers.
	hangAfter = 1750 * time.Millisecond
	hangRatio = 5
	// A disk is slow if its probes take slowRatio times as long as those of peers. That needs at least
	// slowProbes probes and slowSpan on both sides.
	slowRatio  = 8
	slowProbes = 4
	slowSpan   = 10 * time.Second
	// witnessProbes take nearly all of slowSpan.
	witnessProbes = 19
	// erraticMean is the mean time from which a disk is slow although many of its probes are quick.
	erraticMean = 400 * time.Millisecond
	// recoveredRatio takes the place of slowRatio on probation, so a marginal disk stays out.
	recoveredRatio = 3
	// busyRate is the least traffic, in bytes a second, that may explain a slow disk.
	busyRate = 8 << 20
	// busyHangAfter takes the place of hangAfter for a disk with far more traffic than its peers.
	busyHangAfter = 5 * time.Second
)

// reportOf returns a node's report; nil if there is no recent one.
func (j *Judge) reportOf(id message.NodeID) *message.DiskReport {
	if n := j.nodes[id]; n != nil && j.now-n.reportedAt <= reportLifetime {
		return n.report
	}
	return nil
}

// WantedReports returns the nodes that have to probe their disks: those on probation, and all while
// a disk has to be compared.
func (j *Judge) WantedReports() []message.NodeID {
	var all []message.NodeID
	compares := false
	for b := range j.image.Brokers() {
		all = append(all, b.ID)
		if r := j.reportOf(b.ID); r != nil && r.IsTroubled() && (r.Suspect || j.image.OnProbation(b.ID)) {
			compares = true
		}
	}
	if compares {
		return all
	}
	return j.image.NodesOnProbation()
}

// diskVerdict returns how a node's disk is sick; NoProbation if that is not proven.
func (j *Judge) diskVerdict(n message.NodeID) message.ProbationReason {
	switch own := j.reportOf(n); {
	case own == nil:
	case hangs(own) && j.mostPeers(n, outrunsHang):
		return message.DiskHangs
	case isSlow(own) && j.mostPeers(n, outrunsSlow):
		return message.DiskSlow
	}
	return message.NoProbation
}

// keepsUp reports whether a node's disk is known to be quick, or about as slow as those of peers.
func (j *Judge) keepsUp(n message.NodeID) bool {
	own := j.reportOf(n)
	if own == nil || own.Probes == 0 || hangs(own) {
		return false
	}
	return max(own.Waiting, own.Latest) < message.SlowSync || j.mostPeers(n, isComparable)
}

// mostPeers reports whether more than half of the other live nodes have a report that passes.
func (j *Judge) mostPeers(n message.NodeID, passes func(own, peer *message.DiskReport) bool) bool {
	own, peers, passed := j.reportOf(n), 0, 0
	for b := range j.image.LiveBrokers() {
		if b.ID == n {
			continue
		}
		peers++
		if r := j.reportOf(b.ID); r != nil && passes(own, r) {
			passed++
		}
	}
	return 2*passed > peers
}

func hangs(r *message.DiskReport) bool { return r.Waiting >= hangAfter }

func isSlow(r *message.DiskReport) bool {
	return isConclusive(r) && min(pace(r), r.Latest) >= message.SlowSync
}

func isConclusive(r *message.DiskReport) bool { return r.Span >= slowSpan && r.Probes >= slowProbes }

// isWitness reports whether other disks can be compared with this one. A node that recovers reports
// no span, and its recovery may last as long as a slow peer holds it up. Its quick probes count.
func isWitness(r *message.DiskReport) bool { return isConclusive(r) || r.Probes >= witnessProbes }

// pace returns the usual time of a probe. Occasional stalls do not change it.
func pace(r *message.DiskReport) time.Duration {
	if r.Mean >= erraticMean {
		return r.Mean
	}
	return r.Quartile
}

func outrunsHang(own, peer *message.DiskReport) bool {
	if isBusier(own.BytesPerSecond, peer.BytesPerSecond) && own.Waiting < busyHangAfter {
		return false
	}
	return peer.Probes >= 2 && hangRatio*max(peer.Waiting, peer.Latest) <= own.Waiting
}

func outrunsSlow(own, peer *message.DiskReport) bool {
	return isWitness(peer) && !isBusier(own.BytesPerSecond, peer.BytesPerSecond) &&
		slowRatio*max(peer.Waiting, peer.Mean) <= pace(own)
}

func isComparable(own, peer *message.DiskReport) bool {
	return max(own.Waiting, own.Latest) <= recoveredRatio*max(peer.Waiting, peer.Latest)
}

func isBusier(ownRate, peerRate int64) bool { return ownRate >= max(busyRate, peerRate*3/2) }
