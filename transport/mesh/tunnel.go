package mesh

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/mesh/link"
)

// A tunnel is a connection to another node's bulk listener that belongs to no link, so it delays no
// message. It begins like a stream of the bulk lane, with another magic. The mesh does not
// interpret what follows.
const tunnelMagic = "TRPT\x01"

// OpenTunnel connects to Options.Tunnel of another node.
func (m *Mesh) OpenTunnel(ctx context.Context, to message.NodeID) (net.Conn, error) {
	at, isUp := m.endpointOf(to)
	if !isUp {
		return nil, errors.New("it is not connected to this node")
	}
	conn, err := m.dialEndpoint(ctx, at)
	if err != nil {
		return nil, err
	}
	t := newTunnel(conn)
	if _, err := t.Write(at.handshake(tunnelMagic)); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	return t, nil
}

// endpointOf returns the bulk endpoint of a node whose link is up.
func (m *Mesh) endpointOf(node message.NodeID) (at bulkEndpoint, isUp bool) {
	m.mu.RLock()
	p := m.peers[node]
	m.mu.RUnlock()
	if p == nil {
		return at, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bulk.endpoint, p.link.State() == link.Up && p.bulk.endpoint.address != ""
}

// serveTunnel hands over an authenticated tunnel, and returns when it or the mesh is closed.
func (m *Mesh) serveTunnel(conn net.Conn) {
	if m.opts.Tunnel == nil {
		return
	}
	t := newTunnel(conn)
	m.opts.Tunnel(t)
	select {
	case <-t.closed:
	case <-m.ctx.Done():
	}
}

// tunnel is one end of a tunnel.
type tunnel struct {
	net.Conn
	closed    chan struct{}
	closeOnce sync.Once
}

func newTunnel(conn net.Conn) *tunnel { return &tunnel{Conn: conn, closed: make(chan struct{})} }

// Close implements net.Conn. It sends no close_notify, which may block.
func (t *tunnel) Close() error {
	t.closeOnce.Do(func() { close(t.closed) })
	if secure, ok := t.Conn.(*tls.Conn); ok {
		return secure.NetConn().Close()
	}
	return t.Conn.Close()
}
