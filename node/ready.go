package node

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/http"
)

// readiness answers /readyz: whether this node accepts writes.
//
// Orchestrators take a node out of service that is not ready, and stop a rollout until it is. So a
// node is not ready if it has a problem of its own: its disk is full, or its replicas have not
// caught up since its start. Problems of other nodes count only if nothing can be written here any
// more. Otherwise the restart of one node could take the others out of service with it.
func (n *Node) readiness() http.Readiness {
	img := n.currentImage()
	if img == nil {
		return n.startReadiness()
	}
	if hang := n.describeHang(); hang != "" {
		return http.Readiness{Unready: hang}
	}
	if reason := n.describeMissingController(img); reason != "" {
		return http.Readiness{Unready: reason}
	}
	me := img.Broker(n.config.ID)
	if me == nil || me.Fenced {
		return http.Readiness{Unready: "the controller has fenced this node: it leads no partition"}
	}
	s := countPartitions(img, n.config.ID, n.config.Values)
	if n.space.Full() {
		// A node that lags must hold back the eviction of others, unless no node would be in service.
		return http.Readiness{Unready: fmt.Sprintf("the disk of %s is full: make room there", n.config.Data),
			LacksOnlySpace: s.catchingUp == 0 || !anotherIsWhole(img, n.config.ID, n.config.Values)}
	}
	isCatchingUp := s.catchingUp > 0 && !me.Draining && !n.caughtUp.Load()
	switch {
	case isCatchingUp && img.OnProbation(me.ID):
		return http.Readiness{Unready: probationNote(me)}
	case isCatchingUp:
		return http.Readiness{Unready: fmt.Sprintf("%d replicas here have not caught up with their leaders since the start", s.catchingUp)}
	case s.led > 0 && s.underMinISR == s.led:
		return http.Readiness{Unready: fmt.Sprintf("all %d partitions that this node leads have fewer replicas in sync than min.insync.replicas", s.led)}
	}
	if healing := n.countHealing(img); healing > 0 {
		return http.Readiness{Unready: fmt.Sprintf("%d damaged replicas here are being repaired", healing)}
	}
	n.caughtUp.Store(true)
	if s.underMinISR > 0 {
		return http.Readiness{Note: fmt.Sprintf("%d of %d partitions that this node leads have fewer replicas in sync than min.insync.replicas, and refuse writes with acks=all", s.underMinISR, s.led)}
	}
	return http.Readiness{Note: probationNote(me)}
}

// countHealing returns how many replicas count as no copy yet, although they may be in sync. It is
// 0 once the node has been ready, and leaves out damage that no other replica repairs.
func (n *Node) countHealing(img *image.Image) (count int) {
	if n.caughtUp.Load() {
		return 0
	}
	for t := range img.StoredTopics() {
		for i := range int32(len(t.Partitions)) {
			view, ok := n.stage.Published(message.PartitionAt(n.config.ID, t.PartitionID(i))).(logview.View)
			if ok && view.Bounds().Healing {
				count++
			}
		}
	}
	return count
}

const noController = "no controller is reached: writes are refused until a majority of the metadata quorum is there"

// describeMissingController returns the reason for /readyz; empty while a controller is there.
func (n *Node) describeMissingController(img *image.Image) string {
	if missing := n.voidLease.check(img, n.missingMajority); missing != "" {
		return noController + ": " + missing
	}
	if n.voidLease.covers(img) || img.Outdated(n.stage.Now()) {
		return noController
	}
	return ""
}

// startReadiness answers /readyz during the start.
func (n *Node) startReadiness() http.Readiness {
	if reason := n.floorReason.Load(); reason != nil && *reason != "" {
		return http.Readiness{Unready: "waiting: " + *reason}
	}
	if refusal := n.config.Cluster.TLS.describeRefusal(); refusal != "" {
		return http.Readiness{Unready: "starting: " + refusal}
	}
	if missing := n.missingMajority(); missing != "" {
		return http.Readiness{Unready: "starting: waiting for a majority of the metadata quorum: " + missing}
	}
	return http.Readiness{Unready: "starting"}
}

// partitionCounts are the numbers of partitions in each state, as the metadata has them. Deleted
// topics count where replicas are missing, and not where clients are refused.
type partitionCounts struct {
	leaderless int // in the whole cluster

	// Of those that the node leads:
	led             int
	underReplicated int // not all replicas are in sync, apart from one that a rack repair adds
	repairing       int // a rack repair is moving a replica
	underMinISR     int // fewer are in sync than min.insync.replicas or min.insync.racks

	// catchingUp is Image.CatchingUp.
	catchingUp int
}

func countPartitions(img *image.Image, node message.NodeID, static setting.Values) (s partitionCounts) {
	layers := img.Layers(node, static)
	s.catchingUp = img.CatchingUp(node)
	for t := range img.StoredTopics() {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if p.IsLeader(node) {
				s.countReplicas(p)
			}
			if t.IsDeleted() { // it refuses no client
				continue
			}
			var least setting.InSync
			if p.IsLeader(node) {
				least = img.MinInSync(t, p, layers)
			}
			s.count(p, node, least.Replicas, img.SpansRacks(p.ISR, least.Racks))
		}
	}
	return s
}

func (s *partitionCounts) countReplicas(p *image.Partition) {
	wanted := len(p.Replicas)
	if p.Placement == message.MovingForRepair {
		s.repairing++
		wanted -= len(p.Adding)
	}
	if len(p.ISR) < wanted {
		s.underReplicated++
	}
}

func (s *partitionCounts) count(p *image.Partition, node message.NodeID, least int, spansRacks bool) {
	switch {
	case p.Leader == message.NoNode:
		s.leaderless++
	case p.Leader == node:
		s.led++
		if len(p.ISR) < min(least, len(p.Replicas)) || !spansRacks {
			s.underMinISR++
		}
	}
}
