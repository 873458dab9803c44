package kafka

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// DirectListener is the listener's name in the audit log of direct connections.
const DirectListener = "CONSOLE"

// Direct is a client that a node has authenticated itself: a user of the console, or a node's
// balancer. Its connection has neither TLS nor SASL, and is otherwise like one to a listener.
type Direct struct {
	Principal string
	Groups    *access.Groups
	// Remote is the address for access rules, quotas and the audit log.
	Remote netip.AddrPort
	// Listener names the listener whose advertised addresses the client gets.
	Listener string
	// Password is what the client has logged in with; nil if the metadata does not decide that.
	Password *message.Login
	// IsAlone is set if the node has no cluster, so that any address leads to it.
	IsAlone bool
	// IsNode is set if a node acts for itself. It is a super user.
	IsNode bool
}

// directConn is a connection with the addresses that it stands for.
type directConn struct {
	net.Conn
	local, remote net.Addr
}

// LocalAddr implements net.Conn.
func (c directConn) LocalAddr() net.Addr { return c.local }

// RemoteAddr implements net.Conn.
func (c directConn) RemoteAddr() net.Addr { return c.remote }

// ServeDirect begins to serve a connection of a direct client. After an error the caller closes it.
func (l *Listener) ServeDirect(conn net.Conn, client Direct) error {
	img, _ := l.stage.Published(message.BrokerAt(l.opts.Node)).(*image.Image)
	switch {
	case img == nil:
		return errors.New("the node is starting or stopping")
	case client.Password.Revoked(img):
		return errPasswordChanged
	case l.limits.Connections.full() || limitReached(l.limits.Connections.count(), l.layers().Number("max.connections")):
		return errors.New("the node has as many connections as max.connections and the limit of open files allow")
	}
	local := *l.Addr().(*net.TCPAddr)
	if local.IP.IsUnspecified() {
		local.IP = net.IPv4(127, 0, 0, 1)
	}
	s := newSocket(l, directConn{conn, &local, net.TCPAddrFromAddrPort(client.Remote)})
	s.direct = &client
	s.authenticated.Store(true)
	if !l.addSocket(s) {
		return errors.New("the node is stopping, or this address has as many connections as max.connections.per.ip allows")
	}
	return nil
}

// Descriptors returns the budget that the node's clients share.
func (l *Listener) Descriptors() *ConnectionQuotas { return l.limits.Connections }

// forDirect returns the options of a direct client's connection.
func (o Options) forDirect(client *Direct) Options {
	o.TLS = nil
	o.SASL = nil
	o.Listener = client.Listener
	o.principal = client.Principal
	o.direct = client
	if client.IsNode {
		o.policy = o.policy.WithSuperUser(client.Principal)
	}
	return o
}

// beginDirect treats the login of a direct client as one that this node has decided now.
func (k *connection) beginDirect(c stage.Context) {
	if k.login == nil {
		return
	}
	if img := k.latestImage(c, nil); img != nil {
		k.noteLoginStep(img, c.Now())
	}
}

// A node without an address of its own at the client's listener gets one that no resolver knows.
const (
	directHostPrefix = "node-"
	directHostSuffix = ".invalid"
	directPort       = 9092
)

// DirectAddress returns an address that leads to a node, whatever it advertises.
func DirectAddress(node message.NodeID) string {
	return net.JoinHostPort(directHost(node), strconv.Itoa(directPort))
}

func directHost(node message.NodeID) string {
	return directHostPrefix + strconv.Itoa(int(node)) + directHostSuffix
}

// directEndpoint returns the address of a broker for a direct client. No other broker has it.
func directEndpoint(img *image.Image, listener string, b *image.Broker) (host string, port int32) {
	for _, e := range b.Endpoints {
		if e.Listener == listener && e.Host != "" && e.Port != 0 && len(advertisers(img, listener, e.Host, e.Port)) == 1 {
			return e.Host, e.Port
		}
	}
	return directHost(b.ID), directPort
}

// advertisers returns the brokers that advertise an address.
func advertisers(img *image.Image, listener, host string, port int32) (all []message.NodeID) {
	for b := range img.Brokers() {
		for _, e := range b.Endpoints {
			if e.Listener == listener && e.Host == host && e.Port == port {
				all = append(all, b.ID)
			}
		}
	}
	return all
}

// NodeAt returns the node for an address that a direct client of a listener was given.
func NodeAt(img *image.Image, listener, address string) (message.NodeID, error) {
	host, portText, _ := net.SplitHostPort(address) // no node has an address that is invalid
	number := strings.TrimSuffix(strings.TrimPrefix(host, directHostPrefix), directHostSuffix)
	if id, err := strconv.ParseInt(number, 10, 32); err == nil && host == directHost(message.NodeID(id)) {
		return message.NodeID(id), nil
	}
	port, _ := strconv.ParseInt(portText, 10, 32)
	if all := advertisers(img, listener, host, int32(port)); len(all) == 1 {
		return all[0], nil
	}
	return message.NoNode, fmt.Errorf("no node has the address %s", address)
}
