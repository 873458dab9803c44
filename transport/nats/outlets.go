package nats

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/subject"
	"github.com/troupe-broker/troupe/transport/nats/pulls"
)

// outlets decides which of the bridge's messages bypass the server. One does if its only subscriber
// is a client of this node, and the server holds no earlier message of the bridge for that client.
//
// Sessions report subscriptions before the server reads them, so this node's are always known.
// Those of other nodes are known from the server's reports, and from its count for one filter.
type outlets struct {
	mu      sync.Mutex
	clients map[*localClient]struct{}
	filters filterSet[*localSubscription]
	// waits has the pulls that are answered on these subscriptions.
	waits pulls.Table

	// The bridge's output is numbered by takes. passed is the last take of which the server has got a
	// message, and parsed the last one that it has certainly queued for its clients.
	take, passed, parsed uint64
	// unparsed are the subjects of the messages after parsed. It is incomplete at unparsedMax.
	unparsed []string
	started  []*localClient // memory for divert
}

const (
	unparsedMax = 64
	// limitedMax is how many counts of limited subscriptions a client keeps.
	limitedMax = 1024
)

// localClient is what outlets knows of a connection. Their mutex guards the fields.
type localClient struct {
	outlet
	outlets *outlets
	// plain is set while the client's options allow the bypass. Only Read changes it.
	plain bool
	// watchesAPI is set once the client has subscribed to JetStream's own subjects. Responses must
	// not overtake the requests that it gets from the server.
	watchesAPI bool
	// isPaced is set once a consumer has delivered to one of the client's own filters.
	isPaced bool
	// removed is set once the gate has closed.
	removed bool
	byID    map[string]*localSubscription
	waits   pulls.Client
	// limited has the bypassed messages of subscriptions that have got a limit, which may get another.
	limited map[string]int
	// changed are the subscriptions whose last line the server has yet to parse. reported is set
	// with it, and belongs to Read.
	changed  []*localSubscription
	reported bool

	// passed is the last take of which the server may have got a message for the client. The server
	// has written those up to drained.
	passed, drained uint64
	// untracked is set if the client may have subscriptions that filters lacks: one that the server
	// ends after a number of messages, or the signature of a member of a queue group. Any message
	// after the take untrackedAfter may then be for it.
	untracked      bool
	untrackedAfter uint64
}

// localSubscription is one of a client of this node.
type localSubscription struct {
	client            *localClient
	id, filter, queue string
	// active is set from when the server has parsed the SUB until the session reads an UNSUB.
	active, ended bool
	// listed is set while filters has it, which is until the server has parsed the UNSUB.
	listed bool
	// bypassed counts the messages that the server has not seen.
	bypassed int
	waits    pulls.Inbox
}

// attach gives a gate its outlet, which writes to conn.
func (b *bridge) attach(g *gate, conn net.Conn) {
	t := &b.outlets
	g.local = &localClient{outlet: outlet{gate: g, conn: conn, slowConsumers: &b.readers.disconnected}, outlets: t}
	g.session.Observe(g.local)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.clients[g.local] = struct{}{}
}

// remove forgets a client whose gate is closed.
func (k *localClient) remove() {
	t := k.outlets
	t.mu.Lock()
	defer t.mu.Unlock()
	k.removed = true
	delete(t.clients, k)
	for _, s := range k.byID {
		t.unlist(s)
	}
	for _, s := range k.changed {
		t.unlist(s)
	}
	k.byID = nil
}

func (t *outlets) unlist(s *localSubscription) {
	if s.listed {
		s.listed = false
		t.waits.Forget(&s.waits)
		t.filters.set(s.filter, s, false)
	}
}

// Connected implements rights.Observer.
func (k *localClient) Connected(plain bool) {
	k.outlets.mu.Lock()
	defer k.outlets.mu.Unlock()
	k.plain = plain
}

// Subscribed implements rights.Observer.
func (k *localClient) Subscribed(id, filter, queue string) {
	t := k.outlets
	t.mu.Lock()
	defer t.mu.Unlock()
	if k.removed || k.byID[id] != nil || !subject.Valid(filter) {
		return
	}
	if k.byID == nil {
		k.byID = map[string]*localSubscription{}
	}
	s := &localSubscription{client: k, id: id, filter: filter, queue: queue, listed: true}
	k.byID[id] = s
	k.watchesAPI = k.watchesAPI || strings.HasPrefix(filter, "$JS.")
	k.noteChange(s)
	delete(k.limited, id)
	t.filters.set(filter, s, true)
	if queue != "" {
		k.untrack()
	}
	for i, to := range t.unparsed {
		if i == unparsedMax-1 || subject.Matches(to, filter) {
			k.passed = t.take
			return
		}
	}
}

// Unsubscribed implements rights.Observer.
func (k *localClient) Unsubscribed(id string, limited bool) (bypassed int) {
	k.outlets.mu.Lock()
	defer k.outlets.mu.Unlock()
	bypassed = k.limited[id]
	delete(k.limited, id)
	if s := k.byID[id]; s != nil {
		delete(k.byID, id)
		s.active = false
		s.ended = true
		k.noteChange(s)
		bypassed = s.bypassed
	}
	if limited {
		k.untrack()
	}
	if limited && bypassed > 0 {
		if k.limited == nil || len(k.limited) == limitedMax {
			k.limited = map[string]int{}
		}
		k.limited[id] = bypassed
	}
	return bypassed
}

func (k *localClient) noteChange(s *localSubscription) {
	k.changed = append(k.changed, s)
	k.reported = true
}

func (k *localClient) untrack() {
	if !k.untracked {
		k.untracked = true
		k.untrackedAfter = k.outlets.parsed
	}
}

// inputParsed notes that the server has parsed all lines that the session has reported.
func (k *localClient) inputParsed() {
	if !k.reported {
		return
	}
	k.reported = false
	k.outlets.mu.Lock()
	defer k.outlets.mu.Unlock()
	for _, s := range k.changed {
		s.active = !s.ended
		if s.ended {
			k.outlets.unlist(s)
		}
	}
	k.changed = nil
}

// mayBypass reports whether a message may go to the client's outlet now.
func (k *localClient) mayBypass() bool {
	if k.watchesAPI {
		return false
	}
	return k.plain && !k.closed.Load() && k.passed <= k.drained && (!k.untracked || k.outlets.passed <= max(k.drained, k.untrackedAfter))
}

// outputParsed notes that the server has parsed everything that it has got from the bridge.
func (t *outlets) outputParsed() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.parsed = t.take
	clear(t.unparsed)
	t.unparsed = t.unparsed[:0]
}

// divert moves the messages that bypass the server from a take to their outlets. It returns their
// total.
func (c *connection) divert(taken []outgoing) (total Traffic) {
	t := &c.bridge.outlets
	t.mu.Lock()
	defer t.mu.Unlock()
	t.take++
	find := subscriberSearch{connection: c, enabled: c.bypasses.Load()}
	for i := range taken {
		o := &taken[i]
		if len(o.messages) == 0 {
			continue
		}
		to := o.messages[0].Subject
		if s := find.soleSubscriber(to); s != nil && len(o.queues) == 0 && s.client.mayBypass() {
			s.noteMessage(&o.messages[0])
			added := s.client.add(s.id, o.messages)
			o.messages = o.messages[added.Messages:]
			s.bypassed += int(added.Messages)
			total.Messages += added.Messages
			total.Bytes += added.Bytes
			if n := len(t.started); n == 0 || t.started[n-1] != s.client {
				t.started = append(t.started, s.client)
			}
		}
		if len(o.messages) > 0 {
			c.pass(&o.messages[0])
		}
	}
	c.bridge.bypassedOut.add(total)
	for _, k := range t.started {
		k.start()
	}
	clear(t.started)
	t.started = t.started[:0]
	return total
}

// pass notes that the server gets a message, which later ones must not overtake.
func (c *connection) pass(m *message.NATSMessage) {
	t, to := &c.bridge.outlets, m.Subject
	if t.passed != t.take && c.account.SubscriptionInterest(to) { // most advisories have no subscriber
		t.passed = t.take
	}
	t.filters.Visit(to, func(s *localSubscription) {
		s.client.passed = t.take
		s.noteMessage(m)
	})
	if len(t.unparsed) < unparsedMax {
		t.unparsed = append(t.unparsed, to)
	}
}

// subscriberSearch finds the subscribers of one take. The mutex of outlets is held meanwhile.
type subscriberSearch struct {
	connection *connection
	enabled    bool
	// found is the only subscription for the subjects that are parent and one more token, and nobody
	// has one for only some of them. That is so for a client's acknowledgements.
	parent string
	found  *localSubscription
}

// soleSubscriber returns the only subscription for a subject; nil if there are others, or none.
func (f *subscriberSearch) soleSubscriber(to string) (sole *localSubscription) {
	if !f.enabled {
		return nil
	}
	b := f.connection.bridge
	last := lastToken(to)
	parent, alike := to[:len(to)-len(last)], isWord(last) && !b.outlets.filters.endsWith(last) && !b.subscribers.endsWith(last)
	if alike && f.found != nil && parent == f.parent {
		return f.found
	}
	count := 0
	b.outlets.filters.Visit(to, func(s *localSubscription) {
		sole = s
		count++
	})
	if count != 1 || !sole.active || sole.queue != "" || !sole.client.mayBypass() || !subject.Literal(to) || b.subscribers.hasOther(to, sole.filter) {
		return nil
	}
	// The server reports a filter once for all of its subscribers. Interest counts those of the first
	// matching filter only, which therefore must not be one of the bridge.
	var room [2]message.Address
	if len(b.owners(room[:0], to)) > 0 || f.connection.account.Interest(to) != 1 {
		return nil
	}
	if alike {
		f.parent = parent
		f.found = sole
	}
	return sole
}

// isWord reports whether a token is certainly literal.
func isWord(token string) bool {
	for i := range len(token) {
		if token[i] <= '*' || token[i] == '>' {
			return false
		}
	}
	return token != ""
}

// connections is readerPort.connections: it adds the bytes in outlets to the pending ones of list.
// It also notes for which clients the server has written everything.
func (t *outlets) connections(list func() []*server.ConnInfo) (all []*server.ConnInfo, paced map[uint64]bool) {
	t.mu.Lock()
	parsed := t.parsed
	t.mu.Unlock()
	all = list()
	t.mu.Lock()
	defer t.mu.Unlock()
	byAddress := map[string][]*localClient{}
	for k := range t.clients {
		if k.pending.Load() > 0 || ((k.plain || k.isPaced) && !k.mayBypass()) {
			address := k.gate.RemoteAddr().String()
			byAddress[address] = append(byAddress[address], k)
		}
	}
	if len(byAddress) == 0 {
		return all, nil
	}
	paced = map[uint64]bool{}
	// Connections to different ports can have the same remote address.
	drained := map[*localClient]bool{}
	for _, c := range all {
		empty := c.Pending == 0
		for _, k := range byAddress[net.JoinHostPort(c.IP, strconv.Itoa(c.Port))] {
			before, seen := drained[k]
			drained[k] = empty && (before || !seen)
			c.Pending += int(k.pending.Load())
			paced[c.Cid] = paced[c.Cid] || k.isPaced
		}
	}
	for k, empty := range drained {
		if empty {
			k.drained = max(k.drained, parsed)
		}
	}
	return all, paced
}

// awaitWritten returns when all outlets are empty, or at the deadline.
func (t *outlets) awaitWritten(deadline time.Time) {
	t.mu.Lock()
	all := slices.Collect(maps.Keys(t.clients))
	t.mu.Unlock()
	for _, k := range all {
		for k.pending.Load() > 0 && time.Now().Before(deadline) {
			time.Sleep(time.Millisecond)
		}
	}
}
