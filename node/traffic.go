package node

import (
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/transport/http"
	"github.com/troupe-broker/troupe/transport/nats"
)

// rackTraffic returns the ledger if the node has a rack, and otherwise nil.
func (n *Node) rackTraffic() *usage.Traffic {
	if n.config.Layers().Text("broker.rack") == "" {
		return nil
	}
	return n.usage.Traffic
}

// usageMetrics returns the gatherer for topics, users and quotas. It needs the node's reporter.
func (n *Node) usageMetrics() *http.Usage {
	nameOf := func(string) string { return "" } // people's names and email addresses need a login
	if n.config.otherPorts.http.authenticates() {
		nameOf = func(principal string) string { return n.currentImage().NameOf(principal) }
	}
	return http.NewUsage(n.usage.Traffic, n.reporter.history.TopicSizes, nameOf)
}

// trafficPoller returns the function that passes to the ledger what is counted elsewhere. Only one
// goroutine calls it.
func (n *Node) trafficPoller() func(*image.Image) {
	var natsOutput nats.Traffic
	return func(img *image.Image) {
		if n.nats != nil {
			natsOutput = n.nats.CountOpenOutput(natsOutput)
		}
		if n.mesh == nil {
			return
		}
		self := img.Broker(n.config.ID)
		for id, bytes := range n.mesh.TakeBulkBytes() {
			if peer := img.Broker(id); self != nil && peer != nil && peer.Rack != self.Rack {
				n.usage.Traffic.Racks[usage.Replication].Add(bytes)
			}
		}
	}
}
