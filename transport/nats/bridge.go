package nats

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/subject"
	"github.com/troupe-broker/troupe/actors/stage"
)

// bridge has two connections to the server in this process.
type bridge struct {
	stage stage.Stage
	log   *slog.Logger
	// mayReceive reports whether clients may receive something on a subject that they have chosen.
	mayReceive func(subject string) bool
	// client carries the requests for single messages, and responses that stand alone. leaf carries
	// everything else.
	leaf, client connection

	mu sync.Mutex
	// warned is when the last message to a stream's subject was logged.
	warned time.Time
	// routes has the actors' subscriptions, and counts how many actors have each of them.
	routes routes
	counts map[subscription]int
	// queues are the queue groups of clients.
	queues subject.Routes[string]
	// interest are the actors that are notified when a client subscribes to a subject.
	interest map[string]message.Address
}

// subscription is a subject with its queue group.
type subscription struct{ subject, queue string }

func (s subscription) args() string {
	if s.queue == "" {
		return s.subject
	}
	return s.subject + " " + s.queue
}

// warningInterval is the least time between two log lines about the same mistake of clients.
const warningInterval = time.Minute

// readBuffer is how much is read at once.
const readBuffer = 256 << 10

func newBridge(st stage.Stage, log *slog.Logger, mayReceive func(string) bool) *bridge {
	b := &bridge{stage: st, log: log, mayReceive: mayReceive, counts: map[subscription]int{}, routes: newRoutes(), interest: map[string]message.Address{}}
	b.client.client = true
	for _, c := range []*connection{&b.leaf, &b.client} {
		c.bridge = b
		c.wake.L = &b.mu
		c.flushed = make(chan struct{}, 1)
	}
	return b
}

// open connects to the server, which accepts leaf nodes at an address.
func (b *bridge) open(s *server.Server, address, user, password string) error {
	b.leaf.dial = func() (net.Conn, error) { return dialUntil(address, time.Now().Add(startTimeout)) }
	b.leaf.user = user
	b.leaf.password = password
	b.client.dial = s.InProcessConn
	if err := b.client.open(); err != nil {
		return err
	}
	return b.leaf.open()
}

// traffic returns what the bridge has sent and received as a client.
func (b *bridge) traffic() (sent, received Traffic) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.client.sent, b.client.received
}

func (b *bridge) close() {
	b.client.close()
	b.leaf.close()
}

// publish queues messages for clients. used are buffers that return to the pool when these messages
// and all before are written.
func (b *bridge) publish(all []message.NATSMessage, used [][]byte, toStreams bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var queues []string
	allowed := true
	for i := range all {
		if i == 0 || all[i].Subject != all[i-1].Subject {
			queues = b.queues.Match(queues[:0], all[i].Subject)
			allowed = toStreams || b.mayReceive(all[i].Subject)
			if !allowed && time.Since(b.warned) > warningInterval {
				b.warned = time.Now()
				b.log.Warn("a client has asked for messages on a subject of a stream, and gets none", "subject", all[i].Subject)
			}
		}
		if !allowed {
			continue
		}
		if size := len(all[i].Header) + len(all[i].Data); size > message.NATSPayloadMax {
			b.log.Warn("a message is too large for NATS clients and was not sent", "subject", all[i].Subject, "bytes", size, "most", message.NATSPayloadMax)
			continue
		}
		if all[i].Answer {
			b.client.sent.add(&all[i])
			b.client.out.addMessage(&all[i], nil, true)
			continue
		}
		b.leaf.out.addMessage(&all[i], queues, false)
	}
	b.leaf.out.buffers = append(b.leaf.out.buffers, used...)
	for _, c := range []*connection{&b.client, &b.leaf} {
		if !c.out.empty() {
			c.wake.Signal()
		}
	}
}

// forward sends messages to the actors of this node that are subscribed to them. The server does
// not return them to the connection that they came from.
func (b *bridge) forward(all []message.NATSMessage) {
	for _, m := range all {
		for _, owner := range b.owners(nil, m.Subject) {
			b.stage.Send(owner, &message.ReceivedNATS{Messages: []message.NATSMessage{m}})
		}
	}
}

// subscribe replaces the subscriptions of an actor.
func (b *bridge) subscribe(owner message.Address, m *message.SubscribeNATS) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(m.Subjects) == 0 {
		maps.DeleteFunc(b.interest, func(_ string, a message.Address) bool { return a == owner })
	}
	before := b.routes.set(owner, m)
	for _, filter := range slices.Concat(m.Published, m.Subjects) {
		s := subscription{filter, m.Queue}
		b.counts[s]++
		if b.counts[s] == 1 {
			b.connection(filter).subscribe(s)
		}
	}
	for _, filter := range slices.Concat(before.Published, before.Subjects) {
		s := subscription{filter, before.Queue}
		b.counts[s]--
		if b.counts[s] == 0 {
			delete(b.counts, s)
			b.connection(filter).unsubscribe(s)
		}
	}
}

// await notes whether an actor is notified when a client subscribes to a subject.
func (b *bridge) await(owner message.Address, m *message.AwaitNATS) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !m.Ended {
		b.interest[m.Subject] = owner
	} else if b.interest[m.Subject] == owner {
		delete(b.interest, m.Subject)
	}
}

// connection returns the connection that has the subscriptions for a subject.
func (b *bridge) connection(subject string) *connection {
	if strings.HasPrefix(subject, directGet) {
		return &b.client
	}
	return &b.leaf
}

// read passes messages on until the connection ends.
func (b *bridge) read(c *connection, r *bufio.Reader) {
	batches := map[message.Address][]message.NATSMessage{}
	var order, owners []message.Address
	for {
		line, err := r.ReadSlice('\n')
		if err != nil {
			c.warn(err)
			return
		}
		verb, args, _ := bytes.Cut(line, []byte(" "))
		switch string(bytes.TrimSpace(verb)) {
		case "PING":
			c.append("PONG\r\n")
		case "LMSG", "MSG", "HMSG":
			m, err := readMessage(r, verb[0] == 'H', c.client, bytes.TrimSpace(args))
			if err != nil {
				c.warn(err)
				return
			}
			c.noteReceived(&m)
			owners = b.owners(owners[:0], m.Subject)
			for _, owner := range owners {
				if batches[owner] == nil {
					order = append(order, owner)
				}
				batches[owner] = append(batches[owner], m)
			}
		case "PONG":
			c.flushed <- struct{}{}
		case "LS+", "LS-":
			b.noteSubscription(verb[2] == '+', bytes.Fields(args))
		case "-ERR":
			b.log.Warn("the listener for NATS clients reports an error", "err", string(bytes.TrimSpace(args)))
		}
		if r.Buffered() > 0 {
			continue
		}
		for i, owner := range order {
			send := b.stage.Send
			if i == len(order)-1 { // nothing else is to be done
				send = b.stage.Deliver
			}
			send(owner, &message.ReceivedNATS{Messages: batches[owner]})
			delete(batches, owner)
		}
		order = order[:0]
	}
}

// noteSubscription takes over that clients have subscribed or unsubscribed. The name of their queue
// group may follow the subject, and the number of its members.
func (b *bridge) noteSubscription(added bool, args [][]byte) {
	if len(args) == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	filter := string(args[0])
	if len(args) > 1 {
		b.queues.Remove(filter, string(args[1]))
		if added {
			b.queues.Add(filter, string(args[1]))
		}
	}
	if !added {
		return
	}
	if owner, ok := b.interest[filter]; ok {
		b.stage.Send(owner, &message.SubscribedNATS{Subject: filter})
		return
	}
	if subject.Literal(filter) {
		return
	}
	for s, owner := range b.interest {
		if subject.Matches(s, filter) {
			b.stage.Send(owner, &message.SubscribedNATS{Subject: s})
		}
	}
}

// owners adds the actors that are subscribed to a subject to an empty slice.
func (b *bridge) owners(found []message.Address, subject string) []message.Address {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.routes.match(found, subject)
}

// readMessage reads a message after its verb. Between subject and sizes there may be a reply. A
// client has the number of its subscription before that. A leaf node may have + with a reply and
// queue groups instead, or | with queue groups only.
func readMessage(r *bufio.Reader, headers, client bool, args []byte) (m message.NATSMessage, err error) {
	var room [8][]byte
	fields := room[:0]
	for f := range bytes.FieldsSeq(args) {
		fields = append(fields, f)
	}
	if client && len(fields) > 1 {
		fields = append(fields[:1], fields[2:]...)
	}
	sizes := 1
	if headers {
		sizes = 2
	}
	if len(fields) < 1+sizes {
		return m, fmt.Errorf("a message without a size: %q", args)
	}
	m.Subject = string(fields[0])
	switch rest := fields[1 : len(fields)-sizes]; {
	case len(rest) == 1:
		m.Reply = string(rest[0])
	case len(rest) > 1 && rest[0][0] == '+':
		m.Reply = string(rest[1])
	}
	size, err := strconv.Atoi(string(fields[len(fields)-1]))
	if err != nil || size < 0 {
		return m, fmt.Errorf("a message with the size %q", fields[len(fields)-1])
	}
	header := 0
	if headers {
		header, err = strconv.Atoi(string(fields[len(fields)-2]))
		if err != nil || header < 0 || header > size {
			return m, fmt.Errorf("a message with the sizes %q", args)
		}
	}
	data := make([]byte, size+2)
	if _, err := io.ReadFull(r, data); err != nil {
		return m, err
	}
	if header > 0 {
		m.Header = data[:header:header]
	}
	m.Data = data[header:size:size]
	return m, nil
}
