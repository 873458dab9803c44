package network

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// NATSSocket is the connection of a real NATS client after the server's INFO. It stands for the
// embedded server, which needs real sockets: it speaks the client protocol, without logins and
// limits. Both directions keep their order.
type NATSSocket struct {
	network *NATS
	node    *natsNode
	handler Handler
	options natsOptions
	// unread is the beginning of an operation that is not complete.
	unread        []byte
	subscriptions []*socketSubscription
	// lastIn and lastOut are when the last bytes of each direction arrive.
	lastIn, lastOut time.Duration
	closed          bool
}

// natsOptions are those of a client's CONNECT.
type natsOptions struct {
	Echo         bool `json:"echo"`
	NoResponders bool `json:"no_responders"`
}

type socketSubscription struct {
	socket            *NATSSocket
	id, filter, queue string
	// The subscription ends when delivered reaches limit; 0: no limit.
	delivered, limit int
}

// Dial connects a client to a node. h receives the bytes of the protocol.
func (n *NATS) Dial(id message.NodeID, h Handler) *NATSSocket {
	s := &NATSSocket{network: n, node: n.node(id), handler: h, options: natsOptions{Echo: true}}
	if s.node == nil {
		s.closed = true
		h.Closed()
		return s
	}
	n.sockets = append(n.sockets, s)
	return s
}

// node returns the listener of a node; nil if it is down.
func (n *NATS) node(id message.NodeID) *natsNode {
	if i := slices.IndexFunc(n.nodes, func(one *natsNode) bool { return one.id == id }); i >= 0 {
		return n.nodes[i]
	}
	return nil
}

// Cut ends the sockets of a node. Their clients notice, unless silent is set.
func (n *NATS) Cut(id message.NodeID, silent bool) {
	for _, s := range slices.Clone(n.sockets) {
		if s.node.id != id {
			continue
		}
		s.remove()
		if !silent {
			s.handler.Closed()
		}
	}
}

// SetPaused stops or continues the sockets of a node.
func (n *NATS) SetPaused(id message.NodeID, paused bool) {
	node := n.node(id)
	if node == nil {
		return
	}
	node.paused = paused
	for !paused && len(node.postponed) > 0 {
		next := node.postponed[0]
		node.postponed = node.postponed[1:]
		next()
	}
}

// later calls f after a delay and after the earlier ones of its direction, if the socket is open
// then.
func (s *NATSSocket) later(last *time.Duration, f func()) {
	if s.closed {
		return
	}
	now := s.network.time.Elapsed()
	*last = max(*last, now+s.network.latency())
	ifOpen := func() {
		if !s.closed {
			f()
		}
	}
	s.network.time.After(*last-now, func() {
		if s.node.paused {
			s.node.postponed = append(s.node.postponed, ifOpen)
			return
		}
		ifOpen()
	})
}

// Send sends bytes to the node. The socket owns them from then on.
func (s *NATSSocket) Send(b []byte) { s.later(&s.lastIn, func() { s.receive(b) }) }

// Close closes the connection after what was sent.
func (s *NATSSocket) Close() { s.later(&s.lastIn, s.remove) }

func (s *NATSSocket) remove() {
	s.closed = true
	s.network.sockets = slices.DeleteFunc(s.network.sockets, func(o *NATSSocket) bool { return o == s })
}

func (s *NATSSocket) write(b []byte) { s.later(&s.lastOut, func() { s.handler.Received(b) }) }

// receive carries out the operations that are complete. A malformed one ends the connection.
func (s *NATSSocket) receive(b []byte) {
	s.unread = append(s.unread, b...)
	for {
		line, rest, found := bytes.Cut(s.unread, []byte("\r\n"))
		if !found {
			return
		}
		verb, args, _ := strings.Cut(string(line), " ")
		used, valid := s.execute(strings.ToUpper(verb), args, rest)
		if !valid {
			s.remove()
			s.handler.Received([]byte("-ERR 'Unknown Protocol Operation'\r\n"))
			s.handler.Closed()
		}
		if !valid || used > len(rest) {
			return
		}
		s.unread = rest[used:]
	}
}

// execute carries out an operation. used is how many bytes after its line belong to it. If they are
// not all in rest, nothing happens yet.
func (s *NATSSocket) execute(verb, args string, rest []byte) (used int, valid bool) {
	switch verb {
	case "CONNECT":
		return 0, json.Unmarshal([]byte(args), &s.options) == nil
	case "PING":
		s.write([]byte("PONG\r\n"))
		return 0, true
	case "PONG":
		return 0, true
	case "SUB":
		return 0, s.subscribe(strings.Fields(args))
	case "UNSUB":
		return 0, s.unsubscribe(strings.Fields(args))
	case "PUB":
		return s.publish(strings.Fields(args), 1, rest)
	case "HPUB":
		return s.publish(strings.Fields(args), 2, rest)
	}
	return 0, false
}

// subscribe takes "filter [queue] id".
func (s *NATSSocket) subscribe(args []string) (valid bool) {
	if len(args) < 2 || len(args) > 3 || !subject.Valid(args[0]) {
		return false
	}
	sub := &socketSubscription{socket: s, filter: args[0], id: args[len(args)-1]}
	if len(args) == 3 {
		sub.queue = args[1]
	}
	s.subscriptions = append(s.subscriptions, sub)
	for _, node := range s.network.nodes {
		if owner, ok := node.awaited[sub.filter]; ok {
			node.stage.Send(owner, &message.SubscribedNATS{Subject: sub.filter})
		}
	}
	return true
}

// unsubscribe takes "id [limit]".
func (s *NATSSocket) unsubscribe(args []string) (valid bool) {
	if len(args) < 1 || len(args) > 2 {
		return false
	}
	limit, err := strconv.Atoi(append(args, "0")[1])
	for _, sub := range s.subscriptions {
		if sub.id == args[0] {
			sub.limit = limit
		}
	}
	s.subscriptions = slices.DeleteFunc(s.subscriptions, func(sub *socketSubscription) bool {
		return sub.id == args[0] && sub.delivered >= limit
	})
	return err == nil
}

// publish takes "subject [reply] [header-size] size", where sizes is the number of sizes.
func (s *NATSSocket) publish(args []string, sizes int, rest []byte) (used int, valid bool) {
	names := len(args) - sizes
	if names < 1 || names > 2 {
		return 0, false
	}
	header, headerErr := strconv.Atoi(args[names])
	size, sizeErr := strconv.Atoi(args[len(args)-1])
	if headerErr != nil || sizeErr != nil || header < 0 || header > size || size > message.NATSPayloadMax {
		return 0, false
	}
	if len(rest) < size+2 {
		return size + 2, true
	}
	m := message.NATSMessage{Subject: args[0], Data: bytes.Clone(rest[:size])}
	if sizes == 2 {
		m.Header = m.Data[:header:header]
		m.Data = m.Data[header:]
	}
	if names == 2 {
		m.Reply = args[1]
	}
	s.route(m)
	return size + 2, true
}

// route passes on a message of the client. A request that nobody receives gets the status 503.
func (s *NATSSocket) route(m message.NATSMessage) {
	n := s.network
	if n.Has(m.Subject) {
		n.toSockets(m, s)
		n.toActors(s.node.id, m)
		return
	}
	if m.Reply != "" && s.options.NoResponders {
		n.toSockets(message.NATSMessage{Subject: m.Reply, Header: []byte("NATS/1.0 503\r\n\r\n")}, nil)
	}
}

// subscribed returns the subscriptions of all sockets that accept does.
func (n *NATS) subscribed(accept func(*socketSubscription) bool) (found []*socketSubscription) {
	for _, s := range n.sockets {
		for _, sub := range s.subscriptions {
			if accept(sub) {
				found = append(found, sub)
			}
		}
	}
	return found
}

// toSockets sends a message to all subscriptions, and to one of each queue group. from is nil for a
// message of a node.
func (n *NATS) toSockets(m message.NATSMessage, from *NATSSocket) {
	found := n.subscribed(func(sub *socketSubscription) bool {
		return subject.Matches(m.Subject, sub.filter) && (sub.socket != from || from.options.Echo)
	})
	n.chance.Shuffle(len(found), func(i, j int) { found[i], found[j] = found[j], found[i] })
	// A delivery of JetStream has the subject that the client sees at the end of its reply.
	if reply, original, ok := strings.Cut(m.Reply, "@"); ok && from == nil && strings.HasPrefix(reply, "$JS.ACK.") {
		m.Subject = original
		m.Reply = reply
	}
	var served []string
	for _, sub := range found {
		if sub.queue == "" || !slices.Contains(served, sub.queue) {
			served = append(served, sub.queue)
			sub.deliver(m)
		}
	}
}

func (sub *socketSubscription) deliver(m message.NATSMessage) {
	s, size := sub.socket, len(m.Header)+len(m.Data)
	names := strings.TrimSpace(m.Subject + " " + sub.id + " " + m.Reply)
	if m.Header == nil {
		s.write(fmt.Appendf(nil, "MSG %s %d\r\n%s\r\n", names, size, m.Data))
	} else {
		s.write(fmt.Appendf(nil, "HMSG %s %d %d\r\n%s%s\r\n", names, len(m.Header), size, m.Header, m.Data))
	}
	sub.delivered++
	if sub.delivered == sub.limit {
		s.subscriptions = slices.DeleteFunc(s.subscriptions, func(o *socketSubscription) bool { return o == sub })
	}
}
