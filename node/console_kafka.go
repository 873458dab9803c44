package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/login"
)

// tunnelRequest begins a user's connection to another node, which is a tunnel of the mesh. The
// other node answers with a tunnelReply, both in JSON, and Kafka's protocol follows. Names and keys
// are bytes, since JSON would change a string that is no UTF-8.
type tunnelRequest struct {
	Principal []byte
	Groups    [][]byte `json:",omitempty"`
	Remote    netip.AddrPort
	Listener  string
	IsNode    bool `json:",omitempty"`
	// User, Mechanism and StoredKey are those of a message.Login. User is empty without a password.
	User, StoredKey []byte
	Mechanism       message.SCRAMMechanism
}

func newTunnelRequest(client kafka.Direct) tunnelRequest {
	q := tunnelRequest{Principal: []byte(client.Principal), Remote: client.Remote, Listener: client.Listener, IsNode: client.IsNode}
	for _, name := range client.Groups.Encode() {
		q.Groups = append(q.Groups, []byte(name))
	}
	if p := client.Password; p != nil {
		q.User = []byte(p.User)
		q.StoredKey = []byte(p.StoredKey)
		q.Mechanism = p.Mechanism
	}
	return q
}

func (q *tunnelRequest) client() kafka.Direct {
	client := kafka.Direct{Principal: string(q.Principal), Remote: q.Remote, Listener: q.Listener, IsNode: q.IsNode}
	var groups []string
	for _, name := range q.Groups {
		groups = append(groups, string(name))
	}
	client.Groups = access.NewGroups(groups)
	if len(q.User) > 0 {
		client.Password = &message.Login{SCRAMUser: message.SCRAMUser{User: string(q.User), Mechanism: q.Mechanism},
			StoredKey: string(q.StoredKey)}
	}
	return client
}

// tunnelReply is the answer to a tunnelRequest.
type tunnelReply struct {
	// Refusal is empty if the connection is served.
	Refusal string
	// HasGroups confirms the request's groups. Nodes of the previous release require that.
	HasGroups bool `json:",omitempty"`
}

const (
	// tunnelTimeout is how long the beginning of a tunnel may take.
	tunnelTimeout = 2 * time.Second
	// tunnelHeadMax limits its first message in each direction, in bytes.
	tunnelHeadMax = 256 << 10
)

// Seed returns the address with which a client of DialKafka begins.
func (l *ConsoleLogin) Seed() string { return kafka.DirectAddress(l.node.config.ID) }

// DialKafka returns a connection with the user's rights at a remote address. address is Seed or one
// from a response. It only names a node: nothing connects to it.
func (l *ConsoleLogin) DialKafka(ctx context.Context, remote netip.AddrPort, address string) (net.Conn, error) {
	conn, err := l.dialKafka(ctx, remote, address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	return conn, nil
}

func (l *ConsoleLogin) dialKafka(ctx context.Context, remote netip.AddrPort, address string) (net.Conn, error) {
	n := l.node
	if n.currentImage() == nil || !l.IsValid() {
		return nil, login.ErrEnded
	}
	return n.dialDirect(ctx, kafka.Direct{Principal: l.Principal, Remote: remote, Password: l.proven.Password,
		Groups: l.proven.Groups, Listener: n.config.Listeners[n.listenerIndex(l.proven.Realm)].Name}, address)
}

// dialAsNode returns a connection with all rights, for work that the node does by itself.
func (n *Node) dialAsNode(ctx context.Context, principal, address string) (net.Conn, error) {
	client := kafka.Direct{Principal: principal, IsNode: true, Listener: n.config.Listeners[0].Name,
		Remote: netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), 0)}
	conn, err := n.dialDirect(ctx, client, address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	return conn, nil
}

// dialDirect returns a client's connection to the node that an address names.
func (n *Node) dialDirect(ctx context.Context, client kafka.Direct, address string) (conn net.Conn, err error) {
	to, img := n.config.ID, n.currentImage()
	if img == nil {
		return nil, errors.New("the node is starting or stopping")
	}
	client.IsAlone = n.mesh == nil
	if !client.IsAlone {
		to, err = kafka.NodeAt(img, client.Listener, address)
		if err != nil {
			return nil, err
		}
	}
	if to == n.config.ID {
		conn, served := net.Pipe()
		return conn, n.serveDirect(served, client)
	}
	conn, err = n.openTunnel(ctx, to, client)
	if err != nil {
		return nil, fmt.Errorf("node %d: %w", to, err)
	}
	return conn, nil
}

// listenerIndex returns the index of the listener for Kafka clients with a name, or else 0.
func (n *Node) listenerIndex(name string) int {
	return max(0, slices.IndexFunc(n.config.Listeners, func(one Listener) bool { return one.Name == name }))
}

func (n *Node) serveDirect(conn net.Conn, client kafka.Direct) error {
	if !n.started.Load() {
		return errors.New("the node is starting")
	}
	return n.listeners[n.listenerIndex(client.Listener)].ServeDirect(conn, client)
}

func (n *Node) openTunnel(ctx context.Context, to message.NodeID, client kafka.Direct) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, tunnelTimeout)
	defer cancel()
	budget := n.listeners[0].Descriptors()
	if !budget.Take() {
		return nil, errors.New("this node has no file descriptor for another connection: raise the limit of open files")
	}
	tunnel, err := n.mesh.OpenTunnel(ctx, to)
	if err != nil {
		budget.Release()
		return nil, err
	}
	conn := budgetedConn{tunnel, sync.OnceFunc(budget.Release)}
	keep := context.AfterFunc(ctx, func() { _ = conn.Close() })
	var reply tunnelReply
	err = writeTunnelHead(conn, newTunnelRequest(client))
	if err == nil {
		err = readTunnelHead(conn, &reply)
	}
	switch {
	case !keep():
		err = errors.New("it does not answer")
	case err == nil && reply.Refusal != "":
		err = errors.New(reply.Refusal)
	case err == nil:
		return conn, nil
	}
	_ = conn.Close()
	return nil, err
}

// budgetedConn returns its descriptor to the budget of clients when it is closed.
type budgetedConn struct {
	net.Conn
	release func()
}

// Close implements net.Conn.
func (c budgetedConn) Close() error {
	defer c.release()
	return c.Conn.Close()
}

// serveTunnel serves a tunnel that another node has opened. Nodes trust each other, so its claim of
// a principal counts.
func (n *Node) serveTunnel(conn net.Conn) {
	var request tunnelRequest
	late := time.AfterFunc(tunnelTimeout, func() { _ = conn.Close() })
	defer late.Stop()
	err := readTunnelHead(conn, &request)
	if err == nil {
		err = n.serveDirect(conn, request.client())
	}
	reply := tunnelReply{HasGroups: len(request.Groups) > 0}
	if err != nil {
		reply.Refusal = err.Error()
	}
	if writeTunnelHead(conn, reply) != nil || err != nil {
		_ = conn.Close()
	}
}

func writeTunnelHead(conn net.Conn, head any) error {
	encoded, err := json.Marshal(head)
	if err == nil {
		_, err = conn.Write(encoded)
	}
	return err
}

// readTunnelHead reads nothing beyond the message, since its sender waits for the other side.
func readTunnelHead(conn net.Conn, head any) error {
	return json.NewDecoder(io.LimitReader(conn, tunnelHeadMax)).Decode(head)
}
