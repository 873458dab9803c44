package node

import (
	"cmp"
	"crypto/rand"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/transport/mesh"
)

// peerNetwork connects a node with others: a mesh.Mesh or, inside of a test, a port of a Network.
type peerNetwork interface {
	stage.Transport
	Peers() []message.NodeID
	Close() error
}

// openMesh starts to connect to the other nodes. Their messages wait until this node's actors are
// spawned: see spawnActors.
func (n *Node) openMesh(s *clusterInfo) error {
	if n.machine.Network != nil {
		n.peers = n.machine.Network.port(n.config.ID, n.actorsReady)
		return nil
	}
	if s.listen == "" {
		return nil
	}
	remembered, err := loadPeerAddresses(n.files)
	if err != nil {
		n.log.Warn("addresses of other nodes not read: only those of cluster.join are tried", "err", err)
	}
	c := &n.config.Cluster
	own := cmp.Or(c.Advertise, s.listen)
	if remembered.isOfOtherSite(own, s.join) {
		remembered = nil
	}
	o := mesh.Options{Node: n.config.ID, Cluster: s.Cluster, Listen: s.listen, Advertise: c.Advertise, Join: remembered.appendTo(s.join, own),
		Secret: s.secret, Bulk: c.Bulk, TLS: c.TLS.Config(), Log: n.log, PeerStops: n.peerStops, Tunnel: n.serveTunnel}
	o.Limits.WindowMax[message.Bulk] = int(shares.LinkWindow.Of(memory.Limit()))
	o.EncryptBulk = slices.ContainsFunc(n.config.Listeners, func(l Listener) bool { return l.tls != nil })
	_, _ = rand.Read(o.Incarnation[:]) // it never fails (crypto/rand)
	o.Receive = func(l stage.Envelope) {
		<-n.actorsReady
		n.stage.Receive(l)
	}
	o.PeerDown = func(peer message.NodeID) {
		<-n.actorsReady
		n.stage.PeerDown(peer)
	}
	n.mesh, err = mesh.Open(o)
	if err != nil {
		return err
	}
	n.peers = watchMesh(n, own, remembered)
	if n.http != nil {
		n.http.Ready(n.startReadiness)
	}
	if o.TLS != nil {
		err = n.config.Cluster.TLS.addOnRenew(o.TLS, n.mesh.ReloadTLS)
	}
	return err
}

// currentImage returns the published image; nil before there is one. Any goroutine may call it.
func (n *Node) currentImage() *image.Image {
	s := n.published.Load()
	if s == nil {
		return nil
	}
	img, _ := s.Published(message.BrokerAt(s.Node())).(*image.Image)
	return img
}

// peerStops reports whether the end of the link to another node is expected: that node or this one
// shuts down.
func (n *Node) peerStops(peer message.NodeID) bool {
	if n.closing.Load() || peer >= temporaryNodeIDs {
		return true
	}
	img := n.currentImage()
	return img != nil && img.Broker(peer) != nil && img.Broker(peer).Draining
}

// closePeers disconnects from the other nodes. A node that is not killed does that last, so that
// they learn of everything that ends here.
func (n *Node) closePeers() error {
	if n.peers == nil {
		return nil
	}
	return n.peers.Close()
}
