package network

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// NATS stands for the listeners for NATS clients of all nodes, connected to each other. It carries
// messages between clients and actors. It may lose them when a node ends, and it delays them.
// Faults of the mesh do not concern it: a deposed leader still gets what clients publish.
type NATS struct {
	// Separated reports whether the route between two listeners is cut; nil: none is. It does not
	// apply to what sockets receive.
	Separated func(a, b message.NodeID) bool
	// Refuses reports whether a listener sends its clients away; nil: none does. It does not apply
	// to sockets.
	Refuses func(message.NodeID) bool

	time    *stage.Scheduler
	chance  *rand.Rand
	nodes   []*natsNode
	clients []*NATSClient
	sockets []*NATSSocket
}

// natsNode is the listener of one node.
type natsNode struct {
	id            message.NodeID
	stage         *stage.Simulated
	subscriptions []natsSubscription
	// awaited has the actors that are notified when a socket subscribes to a subject.
	awaited map[string]message.Address
	// postponed is what the node's sockets do once it is no longer paused.
	postponed []func()
	paused    bool
}

type natsSubscription struct {
	filter, queue string
	owner         message.Address
}

// NewNATS returns a network without nodes.
func NewNATS(time *stage.Scheduler, seed uint64) *NATS {
	return &NATS{time: time, chance: stage.Stream(seed, "nats")}
}

// Open starts the listener of a node.
func (n *NATS) Open(s *stage.Simulated) {
	node := &natsNode{id: s.Node(), stage: s, awaited: map[string]message.Address{}}
	n.nodes = append(n.nodes, node)
	s.Spawn(message.NATSAt(s.Node()), func() stage.Actor { return &natsListener{n, node} })
}

// Close ends the listener of a node. The clients of its sockets notice, unless silent is set.
func (n *NATS) Close(id message.NodeID, silent bool) {
	n.Cut(id, silent)
	n.nodes = slices.DeleteFunc(n.nodes, func(one *natsNode) bool { return one.id == id })
}

// natsListener is the actor of a listener.
type natsListener struct {
	network *NATS
	node    *natsNode
}

// Receive is part of stage.Actor.
func (l *natsListener) Receive(c stage.Context) {
	switch m := c.Message().(type) {
	case *stage.Started:
		c.Publish(message.NATSInterest(l.network))
	case *message.SubscribeNATS:
		owner := c.Caller().Address
		l.node.subscriptions = slices.DeleteFunc(l.node.subscriptions, func(s natsSubscription) bool { return s.owner == owner })
		for _, s := range slices.Concat(m.Published, m.Subjects) {
			l.node.subscriptions = append(l.node.subscriptions, natsSubscription{s, m.Queue, owner})
		}
	case *message.AwaitNATS:
		if owner := c.Caller().Address; !m.Ended {
			l.node.awaited[m.Subject] = owner
		} else if l.node.awaited[m.Subject] == owner {
			delete(l.node.awaited, m.Subject)
		}
	case *message.PublishNATS:
		for _, one := range m.Messages {
			one.Data = bytes.Clone(one.Data)
			l.network.toClients(l.node.id, one)
			l.network.toSockets(one, nil)
			if m.ToStreams {
				l.network.toActors(l.node.id, one)
			}
		}
		for _, b := range m.Buffers { // a reader that keeps them gets wrong bytes
			clear(b[:cap(b)])
		}
	}
}

// Has is part of message.NATSInterest.
func (n *NATS) Has(s string) bool {
	return slices.ContainsFunc(n.clients, func(c *NATSClient) bool { return c.handlers[s] != nil }) ||
		n.subscribed(func(sub *socketSubscription) bool { return subject.Matches(s, sub.filter) }) != nil ||
		slices.ContainsFunc(n.nodes, func(one *natsNode) bool {
			return slices.ContainsFunc(one.subscriptions, func(t natsSubscription) bool { return subject.Matches(s, t.filter) })
		})
}

// HasSubscriber is part of message.NATSInterest.
func (n *NATS) HasSubscriber(filter, queue string) bool {
	exact := func(t natsSubscription) bool { return t.filter == filter && t.queue == queue }
	return queue == "" && slices.ContainsFunc(n.clients, func(c *NATSClient) bool { return c.handlers[filter] != nil }) ||
		n.subscribed(func(sub *socketSubscription) bool { return sub.filter == filter && sub.queue == queue }) != nil ||
		slices.ContainsFunc(n.nodes, func(one *natsNode) bool { return slices.ContainsFunc(one.subscriptions, exact) })
}

// Withholds is part of message.NATSInterest. There is no access control.
func (n *NATS) Withholds(message.NATSDelivery) bool { return false }

// Room is part of message.NATSInterest. All clients read slowly for a moment in each second.
func (n *NATS) Room(string) int {
	if n.time.Elapsed()%time.Second < 20*time.Millisecond {
		return 0
	}
	return 1 << 20
}

// QueueBytes is part of message.NATSInterest.
func (n *NATS) QueueBytes() int { return 256 << 20 }

// QueueReserve is part of message.NATSInterest.
func (n *NATS) QueueReserve() int { return 256 << 20 }

// Backlogged is part of message.NATSInterest.
func (n *NATS) Backlogged() bool { return n.chance.IntN(4) == 0 }

func (n *NATS) latency() time.Duration {
	return 50*time.Microsecond + time.Duration(n.chance.IntN(1000))*time.Microsecond
}

func (n *NATS) isSeparated(a, b message.NodeID) bool { return n.Separated != nil && n.Separated(a, b) }

func (n *NATS) isRefusing(id message.NodeID) bool { return n.Refuses != nil && n.Refuses(id) }

func (n *NATS) toClients(from message.NodeID, m message.NATSMessage) {
	for _, c := range n.clients {
		if c.handlers[m.Subject] == nil || n.isSeparated(from, c.node) {
			continue
		}
		n.deliver(c, m)
	}
}

// deliver delays a message. It arrives after those that were sent to the client before, except for
// an answer.
func (n *NATS) deliver(c *NATSClient, m message.NATSMessage) {
	delay := n.latency()
	if !m.Answer {
		c.arrival = max(c.arrival, n.time.Elapsed()+delay)
		delay = c.arrival - n.time.Elapsed()
	}
	n.time.After(delay, func() {
		if handle := c.handlers[m.Subject]; handle != nil {
			handle(m)
		}
	})
}

// toActors sends a message to all actors that are subscribed, and to one of each queue group.
func (n *NATS) toActors(from message.NodeID, m message.NATSMessage) {
	served := map[string]bool{}
	nodes := slices.DeleteFunc(slices.Clone(n.nodes), func(to *natsNode) bool { return n.isSeparated(from, to.id) })
	n.chance.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	slices.SortStableFunc(nodes, func(a, b *natsNode) int { return rank(a.id == from) - rank(b.id == from) })
	for _, node := range nodes {
		var owners []message.Address
		for _, s := range node.subscriptions {
			if !subject.Matches(m.Subject, s.filter) || slices.Contains(owners, s.owner) || s.queue != "" && served[s.queue] {
				continue
			}
			served[s.queue] = true
			owners = append(owners, s.owner)
		}
		for _, owner := range owners {
			node.stage.Send(owner, &message.ReceivedNATS{Messages: []message.NATSMessage{m}})
		}
	}
}

// rank orders the client's own node first.
func rank(own bool) int {
	if own {
		return 0
	}
	return 1
}

// NATSClient is a client's connection.
type NATSClient struct {
	network  *NATS
	handlers map[string]func(message.NATSMessage)
	node     message.NodeID
	arrival  time.Duration
}

// Connect returns a new connection.
func (n *NATS) Connect() *NATSClient {
	c := &NATSClient{network: n, handlers: map[string]func(message.NATSMessage){}}
	n.clients = append(n.clients, c)
	return c
}

// BeginAt connects the client to a node, where it stays for as long as it can. 0 is any node.
func (c *NATSClient) BeginAt(node message.NodeID) { c.node = node }

// Subscribe calls handle for every message with a subject; nil ends that.
func (c *NATSClient) Subscribe(s string, handle func(message.NATSMessage)) {
	if handle == nil {
		delete(c.handlers, s)
		return
	}
	c.handlers[s] = handle
}

// Publish publishes a message. It is lost if the client's node ends before it arrives, or if nobody
// is subscribed.
func (c *NATSClient) Publish(m message.NATSMessage) {
	n := c.network
	up := func(node *natsNode) bool { return node.id == c.node && !n.isRefusing(node.id) }
	if !slices.ContainsFunc(n.nodes, up) {
		open := slices.DeleteFunc(slices.Clone(n.nodes), func(node *natsNode) bool { return n.isRefusing(node.id) })
		if len(open) == 0 {
			return
		}
		c.node = open[n.chance.IntN(len(open))].id // it connects to another node
	}
	n.time.After(n.latency(), func() {
		if slices.ContainsFunc(n.nodes, up) {
			n.toActors(c.node, m)
		}
	})
}
