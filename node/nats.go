package node

import (
	"cmp"
	"fmt"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/mesh"
	"github.com/troupe-broker/troupe/transport/nats"
)

// openNATS prepares the listener for NATS clients, if there is one.
func (n *Node) openNATS(s *clusterInfo, quotas *kafka.ClientQuotas) (err error) {
	l := n.config.Layers()
	address := l.Text("nats.listener")
	if address == "" {
		for _, other := range []string{"nats.websocket.listener", "nats.leaf.listener"} {
			if v := l.Text(other); v != "" {
				return fmt.Errorf("%s=%s needs nats.listener, too", other, v)
			}
		}
		return nil
	}
	o := n.natsOptions(address)
	o.Security.Quotas = portQuotas{n, quotas}
	o.Leaf = l.Text("nats.leaf.listener")
	o.WebSocket = nats.WebSocketOptions{Listen: l.Text("nats.websocket.listener"), Origins: setting.Elements(l.Text("nats.websocket.origins"))}
	n.nats, err = n.newNATS(s, o)
	if err == nil {
		n.monitorNATS()
	}
	return err
}

// natsOptions returns what a listener and a standby have in common.
func (n *Node) natsOptions(address string) nats.Options {
	return nats.Options{Node: n.config.ID, Listen: address, Security: n.natsSecurity(), MemoryBytes: memory.Limit(),
		Log: n.log, ServerLog: mesh.NewNATSLogger(n.log)}
}

// newNATS prepares a server, with its connections to those of other nodes.
func (n *Node) newNATS(s *clusterInfo, o nats.Options) (server *nats.Listener, err error) {
	if s.listen != "" {
		o.Cluster, err = n.natsCluster(s, n.config.Layers().Text("nats.cluster.listen"))
		if err != nil {
			return nil, err
		}
	} else if w := n.machine.Network; w != nil && len(w.founders.Voters) > 1 {
		o.Cluster = nats.ClusterOptions{Name: w.founders.Cluster, Secret: w.secret, Host: "127.0.0.1"}
	}
	server, err = nats.New(o, n.stage)
	if err == nil && o.Cluster.TLS != nil {
		err = n.config.Cluster.TLS.addOnRenew(o.Cluster.TLS, server.ReloadTLS)
	}
	return server, err
}

// natsCluster returns how the listeners of the nodes connect to each other.
func (n *Node) natsCluster(s *clusterInfo, listen string) (o nats.ClusterOptions, err error) {
	host, _, err := splitHostPort(s.listen)
	if err != nil {
		return o, err
	}
	o = nats.ClusterOptions{Name: s.Cluster, Secret: s.secret, Host: host, TLS: n.config.Cluster.TLS.Config()}
	if listen != "" {
		own, port, err := splitHostPort(listen)
		if err != nil {
			return o, fmt.Errorf("nats.cluster.listen=%s: %w", listen, err)
		}
		o.Host = cmp.Or(own, host)
		o.Port = int(port)
	}
	if advertise := n.config.Cluster.Advertise; advertise != "" {
		o.Advertise, _, err = splitHostPort(advertise)
	}
	return o, err
}
