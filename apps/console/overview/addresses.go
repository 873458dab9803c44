package overview

import (
	"fmt"
	"net"
	"slices"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// unreachedAddresses returns a skipped check for each node that advertises another address than it
// listens on. A node's console never connects to an advertised address, so it cannot tell a port
// mapping or a DNS name from a mistake that keeps every client out.
func unreachedAddresses(nodes []admin.NodeVitals) (skipped []admin.SkippedCheck) {
	for i := range nodes {
		n := &nodes[i]
		isAdvertised := func(p vitals.Port) bool { return p.Kind == vitals.KafkaPort && listensOn(p.Address, n.Address) }
		if len(n.Ports) > 0 && !slices.ContainsFunc(n.Ports, isAdvertised) {
			skipped = append(skipped, admin.SkippedCheck{Check: fmt.Sprintf("whether clients reach node %d at %s", n.ID, n.Address),
				Reason: "its advertised.listeners differs from its listeners; 'troupe doctor' on a client's machine tries that address"})
		}
	}
	return skipped
}

// listensOn reports whether an advertised address is evidently that of a listener.
func listensOn(listener, advertised string) bool {
	host, port, _ := net.SplitHostPort(listener) // an invalid address matches no valid one
	advertisedHost, advertisedPort, _ := net.SplitHostPort(advertised)
	isEverywhere := host == "" || net.ParseIP(host).IsUnspecified()
	isLoopback := advertisedHost == "localhost" || net.ParseIP(advertisedHost).IsLoopback()
	return port == advertisedPort &&
		(host == advertisedHost || isEverywhere && isLoopback || advertisedHost == "localhost" && net.ParseIP(host).IsLoopback())
}
