package node

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/mesh"
)

const (
	clusterWatchInterval = 100 * time.Millisecond
	// majorityGrace is how long a node may lack a controller before the log reports it. Nodes that
	// start together need some of it to connect.
	majorityGrace = 3 * time.Second
	// nameGrace is how long other nodes may take to learn the new address of a restarted node that
	// they know by its name. Kubernetes' DNS caches an address for 30 seconds.
	nameGrace = 45 * time.Second
)

// watchedMesh is a mesh with a goroutine that follows the cluster for the operator. It stores the
// addresses of other nodes, and logs a missing majority, a new feature level, and a node whose
// place this one may have taken.
type watchedMesh struct {
	*mesh.Mesh
	node *Node
	// address is where other nodes reach this one.
	address string
	// links has a goroutine of its own, which never waits for the disk.
	links *linkWatch
	// running has the goroutines. They end when the node begins to stop.
	running sync.WaitGroup

	// saved is the content of the file of addresses.
	saved peerAddresses
	// nextSave delays the next attempt after a failure.
	nextSave time.Time
	// nextMajorityCheck is pushed ahead while there is a controller.
	nextMajorityCheck time.Time
	// awaitsNameUntil is when a start stops blaming DNS for a missing majority. It is zero for a node
	// without a name, and once there has been a controller.
	awaitsNameUntil time.Time
	// level is the feature level that was logged last; 0 before the first image.
	level message.Level
	// examined are the nodes that were logged as predecessors, or are known to be none.
	examined []message.NodeID
}

func watchMesh(n *Node, address string, saved peerAddresses) *watchedMesh {
	w := &watchedMesh{Mesh: n.mesh, node: n, address: address, saved: saved,
		nextMajorityCheck: time.Now().Add(majorityGrace)}
	if host, _, _ := splitHostPort(address); net.ParseIP(host) == nil && !isLoopback(host) {
		w.awaitsNameUntil = time.Now().Add(nameGrace)
	}
	w.links = &linkWatch{node: n, oneMachine: onlyLocal(address), remembered: maps.Clone(saved)}
	w.running.Go(w.run)
	w.running.Go(w.links.run)
	if c := n.config.Cluster.TLS; c != nil {
		w.running.Go(func() { c.tryPeers(n.closed, w.otherNodes(saved), n.log) })
	}
	return w
}

// otherNodes returns a function for one goroutine that lists the other members of the cluster, also
// if their links are down. It begins with the stored addresses.
func (w *watchedMesh) otherNodes(stored peerAddresses) func() peerAddresses {
	known := peerAddresses{}
	maps.Copy(known, stored)
	return func() peerAddresses {
		img := w.node.currentImage()
		maps.Copy(known, w.Addresses())
		maps.DeleteFunc(known, func(n message.NodeID, address string) bool {
			return n == w.node.config.ID || address == w.address || n >= temporaryNodeIDs ||
				(img != nil && img.Broker(n) == nil)
		})
		return known
	}
}

// Close waits for the goroutine, which writes to the data directory, and closes the mesh.
func (w *watchedMesh) Close() error {
	w.running.Wait()
	return w.Mesh.Close()
}

func (w *watchedMesh) run() {
	ticker := time.NewTicker(clusterWatchInterval)
	defer ticker.Stop()
	for {
		select {
		case <-w.node.closed:
			return
		case now := <-ticker.C:
			img := w.node.currentImage()
			w.saveAddresses(img, now)
			w.logMissingMajority(img, now)
			if img != nil {
				// The voters may return between two probes of readiness.
				w.node.voidLease.check(img, w.node.missingMajority)
				w.logPredecessors(img)
				w.logLevel(img)
			}
		}
	}
}

// saveAddresses stores the addresses if they have changed. It forgets nodes that have left the
// cluster.
func (w *watchedMesh) saveAddresses(img *image.Image, now time.Time) {
	next := peerAddresses{}
	for n, address := range w.saved {
		if img == nil || img.Broker(n) != nil {
			next[n] = address
		}
	}
	for n, address := range w.Addresses() {
		if n < temporaryNodeIDs {
			next[n] = address
		}
	}
	next[w.node.config.ID] = w.address
	if maps.Equal(next, w.saved) || now.Before(w.nextSave) {
		return
	}
	if err := next.save(w.node.files); err != nil {
		w.node.log.Warn("addresses of other nodes not saved; it is tried again", "err", err)
		w.nextSave = now.Add(time.Minute)
		return
	}
	w.saved = next
}

func (w *watchedMesh) logMissingMajority(img *image.Image, now time.Time) {
	if img != nil && img.Leader != message.NoNode {
		w.nextMajorityCheck = now.Add(majorityGrace)
		w.awaitsNameUntil = time.Time{}
	}
	if now.Before(w.nextMajorityCheck) {
		return
	}
	w.nextMajorityCheck = now.Add(majorityGrace)
	refusal := w.node.config.Cluster.TLS.describeRefusal()
	switch missing := w.node.missingMajority(); {
	case missing == "":
		return
	case refusal != "":
		w.node.log.Warn("this node cannot join the others for a certificate", "err", refusal)
	case now.Before(w.awaitsNameUntil):
		w.node.log.Info("waiting for the other nodes: if this node's address has changed, DNS may give them the old one for 30 s",
			"name", w.address, "err", missing)
	default:
		w.node.log.Warn("no majority of the metadata quorum: start the missing nodes; if they are lost, see docs/operate/restore.md", "err", missing)
	}
	w.nextMajorityCheck = now.Add(waitLogInterval)
}

func (w *watchedMesh) logLevel(img *image.Image) {
	if level := img.Level(); level != w.level {
		w.level = level
		w.node.log.Info("feature level in force", "level", level, "newest", message.NewestLevel)
	}
}

// logPredecessors logs each fenced node that this one may replace. A node without node.id gets a
// new number after the loss of its disk, and the replicas of its old number do not follow.
//
// The signs are the same address for clients or, at the first start, no replicas here. The old
// number is not taken over: an address may belong to another machine by now. A node that has run
// beside this one is no predecessor, whatever its address.
func (w *watchedMesh) logPredecessors(img *image.Image) {
	me := img.Broker(w.node.config.ID)
	for b := range img.Brokers() {
		switch {
		case me == nil || b == me || slices.Contains(w.examined, b.ID):
		case w.Status(b.ID).Session != 0:
			w.examined = append(w.examined, b.ID)
		case !b.Fenced:
		case sharesListener(b, me) || (w.level == 0 && !hasUserReplicas(img, me.ID) && hasUserReplicas(img, b.ID)):
			w.examined = append(w.examined, b.ID)
			const advice = "node %[1]d is down, and its replicas do not move here by themselves: " +
				"if it is gone for good and this node replaces it, " +
				"run 'troupe node drain %[1]d --wait' and 'troupe node remove %[1]d'%[2]s"
			w.node.log.Warn(fmt.Sprintf(advice, b.ID, directoryAdvice(img, me.ID, b.ID)))
		}
	}
}

// directoryAdvice suggests an empty directory only to the newer node, and only if it has no replica
// to lose.
func directoryAdvice(img *image.Image, me, predecessor message.NodeID) string {
	keeps := me < predecessor
	for t := range img.StoredTopics() {
		keeps = keeps || slices.ContainsFunc(t.Partitions, func(p image.Partition) bool { return p.IsReplica(me) })
	}
	if keeps {
		return "; keep this node's data directory"
	}
	return fmt.Sprintf(", or, while this node has no replicas, start it with a new directory and --node-id %d",
		predecessor)
}

func sharesListener(a, b *image.Broker) bool {
	return slices.ContainsFunc(a.Endpoints, func(e message.Endpoint) bool { return !e.IsRelease() && slices.Contains(b.Endpoints, e) })
}

// hasUserReplicas reports whether a node has a replica of a topic that is not internal.
func hasUserReplicas(img *image.Image, n message.NodeID) bool {
	for t := range img.StoredTopics() {
		if !t.Internal && slices.ContainsFunc(t.Partitions, func(p image.Partition) bool { return p.IsReplica(n) }) {
			return true
		}
	}
	return false
}
