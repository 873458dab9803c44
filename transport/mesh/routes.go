package mesh

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/mesh/link"
)

// watchInterval is how soon a lost route or a new node is noticed. The server has no hook for
// either.
const watchInterval = 100 * time.Millisecond

// listRoutesEvery: once in so many checks, the routes are listed although their number is
// unchanged, because a new one may have replaced another.
const listRoutesEvery = 3

// routes are the server's ids of the routes to each node. For a moment, there are two to a node
// that was killed and started again.
type routes map[message.NodeID][]uint64

// watchRoutes checks routes and links until the mesh is closed.
func (m *Mesh) watchRoutes() {
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	var all routes
	for look, were := 0, 0; ; look++ {
		select {
		case <-m.ctx.Done():
			return
		case now := <-ticker.C:
			if are := m.server.NumRoutes(); are != were || look%listRoutesEvery == 0 {
				all, were = m.currentRoutes(), are
			}
			m.checkPeers(now, all)
		}
	}
}

// checkPeers resets each link whose route was lost, and lets the others check their timeouts.
func (m *Mesh) checkPeers(now time.Time, all routes) {
	for n := range all {
		m.peer(n)
	}
	for _, p := range m.allPeers() {
		p.updateLink(func(k *link.Link) {
			if p.lostRoute(all[p.node]) {
				k.Reset("the route was lost")
			}
			k.Tick(now)
		})
	}
}

// lostRoute takes the peer's current routes, and reports whether the previous one is gone.
func (p *peer) lostRoute(now []uint64) bool {
	was := p.route
	if was != 0 && slices.Contains(now, was) {
		return false
	}
	p.route = 0
	if len(now) > 0 {
		p.route = now[0]
	}
	return was != 0
}

// DuplicateNode is the host of another running process with this node's id; empty if none was
// found. The nodes that are linked to the other process ignore this one until the other is gone.
func (m *Mesh) DuplicateNode() string {
	if host := m.duplicateHost.Load(); host != nil {
		return *host
	}
	return ""
}

// Addresses returns where the connected nodes listen, as far as that is known. The map must not be
// changed.
func (m *Mesh) Addresses() map[message.NodeID]string {
	if all := m.addresses.Load(); all != nil {
		return *all
	}
	return nil
}

func (m *Mesh) currentRoutes() routes {
	all, addresses := routes{}, map[message.NodeID]string{}
	z, err := m.server.Routez(nil)
	if err != nil {
		return all
	}
	for _, r := range z.Routes {
		n, ok := nodeOfServer(r.RemoteName)
		switch {
		case ok && n == m.opts.Node:
			m.duplicateHost.Store(&r.IP)
		case ok:
			all[n] = append(all[n], r.Rid)
			if address := addressOfRoute(r); address != "" {
				addresses[n] = address
			}
		}
	}
	m.addresses.Store(&addresses)
	return all
}
