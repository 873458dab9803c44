package node

import (
	"net/netip"
	"sync"

	"github.com/troupe-broker/troupe/actors/jetstream"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/nats"
)

// standby is the NATS server of a node without nats.listener. It admits no client. It connects the
// streams that the node leads to the listeners of other nodes, and starts with the first of them.
type standby struct {
	once    sync.Once
	opening sync.WaitGroup
	// server is nil if it has not started.
	server *nats.Listener
}

// natsStandby returns the function that starts the standby; nil if the node needs none.
func (n *Node) natsStandby(s *clusterInfo) func() {
	if s.listen == "" || n.config.Layers().Text("nats.listener") != "" {
		return nil
	}
	return func() { n.standby.once.Do(func() { n.startStandby(s) }) }
}

// startStandby starts the server's actors at once, so that they get the streams' subscriptions. The
// server itself opens in the background, because an actor calls this.
func (n *Node) startStandby(s *clusterInfo) {
	const failure = "nats: clients cannot reach the streams that this node leads; check nats.cluster.listen and restart it"
	o := n.natsOptions("127.0.0.1:0") // the server connects to others only once it listens for clients
	o.Security.Login = func(string, string, netip.Addr) bool { return false }
	o.IsStandby = true
	server, err := n.newNATS(s, o)
	if err != nil {
		n.log.Error(failure, "err", err)
		return
	}
	n.standby.server = server
	n.registry().MustRegister(backlogCollector{n})
	n.stage.Spawn(message.StreamsAt(n.config.ID), jetstream.NewStreams(n.usage.Streams))
	n.standby.opening.Go(func() {
		if err := server.Open(); err != nil {
			n.log.Error(failure, "err", err)
		}
	})
}

// natsToClose returns the node's NATS server, with clients or without; nil if it has none. No
// standby starts afterwards.
func (n *Node) natsToClose() *nats.Listener {
	if n.nats != nil {
		return n.nats
	}
	n.standby.once.Do(func() {})
	n.standby.opening.Wait()
	return n.standby.server
}
