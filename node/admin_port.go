package node

import (
	"context"
	"log/slog"
	"net"

	"github.com/troupe-broker/troupe/transport/kafka"
)

// AdminPort gives a client within the node's process connections with all rights to each node.
type AdminPort struct {
	Log       *slog.Logger
	node      *Node
	principal string
}

// AdminPort returns a port whose requests the audit log attributes to a principal.
func (n *Node) AdminPort(principal string) AdminPort { return AdminPort{n.log, n, principal} }

// Seed returns the address with which a client of DialKafka begins.
func (p AdminPort) Seed() string { return kafka.DirectAddress(p.node.config.ID) }

// DialKafka returns a connection to the node that an address names: Seed, or one from a response.
func (p AdminPort) DialKafka(ctx context.Context, _, address string) (net.Conn, error) {
	return p.node.dialAsNode(ctx, p.principal, address)
}
