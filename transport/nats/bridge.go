package nats

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// bridge connects the actors to the server in this process.
type bridge struct {
	stage stage.Stage
	log   *slog.Logger
	// mayReceive reports whether clients may receive something on a subject that they have chosen.
	mayReceive func(subject string) bool
	// rules returns nil without access control.
	rules    func() *rights.Rules
	metadata *metadata
	// hasInterest reports whether the server has a subscriber for a subject.
	hasInterest func(subject string) bool
	// lookups counts the ordered consumers that wait for reportGone.
	lookups atomic.Int64
	// closeSocket closes a client's socket. The server keeps its messages while a write is blocked.
	closeSocket func(ip string, port int)
	subscribers subscribers
	readers     readers
	outlets     outlets
	payloads    *payloads
	addresses   addressBook
	// bypassedIn and bypassedOut count the messages that the server has not seen.
	bypassedIn, bypassedOut trafficCounter
	// queueBytes is how many bytes of published messages may wait for the disk.
	queueBytes atomic.Int64
	// skipped counts the messages of streams that were not sent to a client.
	skipped atomic.Uint64
	// running are the goroutines that replace a closed connection and watch the readers, until
	// closed is closed.
	running   sync.WaitGroup
	closed    chan struct{}
	closeOnce sync.Once

	mu sync.Mutex
	// conn is the connection that the server has or gets next.
	conn *connection
	// warned is when the last message to a stream's subject was logged.
	warned time.Time
	// routes has the actors' subscriptions, and counts how many actors have each of them.
	routes routes
	counts map[subscription]int
	// announced has the announcement of each stream that this node serves.
	announced map[message.Address]subscription
	// interest are the actors that are notified when a client subscribes to exactly a subject.
	interest map[string]message.Address
	// inflows belong to the streams that get messages without a reply. askedStreams of them have an
	// open request.
	inflows      map[message.Address]*inflow
	askedStreams int
}

// subscription is a subject with its queue group.
type subscription struct{ subject, queue string }

// beginLine returns the line that begins the subscription. A queue group has one member here.
func (s subscription) beginLine() string {
	if s.queue == "" {
		return "LS+ " + s.subject
	}
	return "LS+ " + s.subject + " " + s.queue + " 1"
}

// endLine returns the line that ends the subscription.
func (s subscription) endLine() string {
	if s.queue == "" {
		return "LS- " + s.subject
	}
	return "LS- " + s.subject + " " + s.queue
}

// warningInterval is the least time between two log lines about the same mistake of clients.
const warningInterval = time.Minute

func newBridge(st stage.Stage, log *slog.Logger, mayReceive func(string) bool) *bridge {
	b := &bridge{stage: st, log: log, mayReceive: mayReceive, closed: make(chan struct{}), counts: map[subscription]int{},
		routes: newRoutes(), interest: map[string]message.Address{}}
	b.announced = map[message.Address]subscription{}
	b.inflows = map[message.Address]*inflow{}
	b.subscribers.paused = newPausedFilters()
	b.subscribers.exact = map[subscription]struct{}{}
	b.outlets.clients = map[*localClient]struct{}{}
	b.rules = func() *rights.Rules { return nil }
	b.readers.log = log
	b.readers.setSlow = b.setSlow
	b.readers.isAnyCongested = func() bool { return b.subscribers.isSlow(congestedFilter) }
	b.addresses.entries = map[message.NodeID]*addressEntry{}
	b.payloads = newPayloads(0)
	b.limitMemory(0)
	b.conn = newConnection(b)
	return b
}

// reconnectPause is how long the bridge waits before it replaces a connection.
const reconnectPause = 10 * time.Millisecond

// open connects to the server, and does so again whenever the server closes the connection.
func (b *bridge) open(s *server.Server, user, password string) error {
	hello, err := json.Marshal(map[string]any{"user": user, "pass": password, "name": "troupe", "server_id": "troupe", "headers": true})
	if err != nil {
		return err
	}
	c, err := b.connect(s, hello)
	if err != nil {
		return fmt.Errorf("nats.listener: %w", err)
	}
	b.readers.addPort(&readerPort{server: s, outlets: &b.outlets, isReader: func(c *server.ConnInfo) bool { return c.Kind == "Client" },
		disconnect: func(c *server.ConnInfo) {
			b.closeSocket(c.IP, c.Port)
			_ = s.DisconnectClientByID(c.Cid) // it may be gone
		}})
	b.running.Go(b.watchRules)
	b.running.Go(func() { b.readers.watch(s, b.closed) })
	b.running.Go(func() {
		for {
			select {
			case <-b.closed:
				_ = c.ping(closeTimeout)
				b.outlets.awaitWritten(time.Now().Add(closeTimeout))
				_ = c.Close()
				return
			case <-c.closed:
			}
			b.log.Warn("the connection to the listener for NATS clients broke and is made again")
			b.replaceConnection()
			select {
			case <-b.closed:
				return
			case <-time.After(reconnectPause):
			}
			c, err = b.connect(s, hello)
			if err != nil {
				b.log.Error("the listener for NATS clients cannot be reached", "err", err)
			}
		}
	})
	return nil
}

// connect gives the server the connection, and waits until the subscriptions are in force. After an
// error the connection is closed.
func (b *bridge) connect(s *server.Server, hello []byte) (*connection, error) {
	b.mu.Lock()
	c := b.conn
	c.account = s.GlobalAccount()
	c.out.answers = slices.Insert(c.out.answers, 0, outgoing{line: fmt.Sprintf("CONNECT %s\r\n", hello)})
	b.mu.Unlock()
	acceptLeaf(s, c)
	err := c.ping(startTimeout)
	if err != nil {
		_ = c.Close()
	}
	c.bypasses.Store(err == nil && knownServer)
	return c, err
}

// replaceConnection prepares another connection, with all subscriptions. Queued messages are lost.
func (b *bridge) replaceConnection() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.conn = newConnection(b)
	b.subscribers.forget()
	for s := range b.counts {
		b.conn.queueLine(s.beginLine())
	}
}

// closeTimeout limits how long the last messages may take to reach the clients.
const closeTimeout = 500 * time.Millisecond

func (b *bridge) close() {
	b.closeOnce.Do(func() { close(b.closed) })
	b.running.Wait()
}

// publish queues messages for clients, which must not change any more. used are buffers that return
// to the pool when the server has these messages and all before.
func (b *bridge) publish(all []message.NATSMessage, used [][]byte, toStreams bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := &b.conn.out
	for len(all) > 0 {
		first, n := &all[0], 1
		queues := b.subscribers.queuesOf(first.Subject)
		for n < len(all) && all[n].Subject == first.Subject && all[n].Answer == first.Answer && fits(first) && fits(&all[n]) &&
			(len(queues) == 0 || sameStream(first, &all[n])) {
			n++
		}
		switch run := (outgoing{messages: all[:n], queues: queues}); {
		case !toStreams && !b.mayReceive(first.Subject):
			if time.Since(b.warned) > warningInterval {
				b.warned = time.Now()
				b.log.Warn("a client has asked for messages on a subject of a stream, and gets none", "subject", first.Subject)
			}
		case !fits(first):
			b.skipped.Add(1)
			b.log.Warn("a message is too large for NATS clients and was not sent", "subject", first.Subject, "bytes", len(first.Header)+len(first.Data), "most", message.NATSPayloadMax,
				"reply_bytes", len(first.Reply), "reply_most", subjectsMax)
		case first.Answer:
			out.answers = append(out.answers, run)
		default:
			for _, one := range b.avoidStrangers(&run) {
				out.addMessages(one)
			}
			out.addMessages(run)
		}
		all = all[n:]
	}
	if len(used) > 0 {
		out.ordered = append(out.ordered, outgoing{buffers: used})
	}
	b.conn.wake.Signal()
}

// fits reports whether the server takes a message. It closes the connection for a larger one.
func fits(m *message.NATSMessage) bool {
	return len(m.Header)+len(m.Data) <= message.NATSPayloadMax && len(m.Subject)+len(m.Reply) <= subjectsMax
}

// subjectsMax limits the subject and the reply of a message, which has the key of a record. Between
// servers a line may be 16 times as long as a client's. It also has the names of queue groups.
const subjectsMax = 8 * controlLineMax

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
		b.addSubscription(subscription{filter, m.Queue})
	}
	for _, filter := range slices.Concat(before.Published, before.Subjects) {
		b.removeSubscription(subscription{filter, before.Queue})
	}
	b.announceLeader(owner, m.Subjects)
	if f := b.inflows[owner]; f != nil && f.asked == 0 { // otherwise the answer removes it
		delete(b.inflows, owner)
	}
}

// addSubscription counts one more use of a subscription. The caller holds the mutex.
func (b *bridge) addSubscription(s subscription) {
	b.counts[s]++
	if b.counts[s] == 1 {
		b.conn.queueLine(s.beginLine())
	}
}

// removeSubscription undoes one addSubscription.
func (b *bridge) removeSubscription(s subscription) {
	b.counts[s]--
	if b.counts[s] == 0 {
		delete(b.counts, s)
		b.conn.queueLine(s.endLine())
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

// noteSubscription takes over that clients have subscribed or unsubscribed. The name of their queue
// group may follow the subject, and the number of its members.
func (b *bridge) noteSubscription(added bool, args [][]byte) {
	if len(args) == 0 {
		return
	}
	s := subscription{subject: string(args[0])}
	if len(args) > 1 {
		s.queue = string(args[1])
	}
	isNew := added && !b.subscribers.has(s)
	b.subscribers.note(s, added)
	if isNew {
		b.noteLeader(s.subject)
	}
	if signature, ok := rights.ParseSignature(s.subject, s.queue); ok {
		s.subject = signature.Filter // the filter itself may be known already
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if owner, ok := b.interest[s.subject]; ok && added {
		b.stage.Send(owner, &message.SubscribedNATS{Subject: s.subject})
	}
}

// owners adds the actors that are subscribed to a subject to an empty slice.
func (b *bridge) owners(found []message.Address, subject string) []message.Address {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.routes.match(found, subject)
}
