package nats

import (
	"net"
	"net/netip"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// directConn is one end of a pipe, with the addresses that it stands for.
type directConn struct {
	net.Conn
	local, remote net.Addr
}

// LocalAddr implements net.Conn.
func (c directConn) LocalAddr() net.Addr { return c.local }

// RemoteAddr implements net.Conn.
func (c directConn) RemoteAddr() net.Addr { return c.remote }

// DialDirect returns a connection for a client that the node has authenticated itself: a user of
// the console. It passes a gate like any other, without TLS and without a login. The caller closes
// it when the login ends. The listener must be open.
func (l *Listener) DialDirect(principal string, remote netip.AddrPort) net.Conn {
	client, server := net.Pipe()
	conn := directConn{server, l.door.Addr(), net.TCPAddrFromAddrPort(remote)}
	g := l.door.newGate(conn, conn)
	g.session = rights.NewSession("")
	g.direct = &identity{Client: access.Client{Principal: principal, Address: addressOf(conn.remote)}}
	l.door.pass(g, g)
	return client
}
