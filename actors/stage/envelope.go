package stage

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// Envelope carries a message, an answer or a report between actors of different nodes. The message
// belongs to the receiver of the envelope.
//
//	Ask ─▶ Envelope{EnvelopeMessage} ─▶ Transport ─▶ Receive there ─▶ the actor ─▶ Answer
//	actor ◀─ Receive ◀─ Transport ◀─ Envelope{EnvelopeAnswer | EnvelopeDown} ◀──────┘
type Envelope struct {
	From, To message.Address
	Kind     EnvelopeKind
	Request  uint64              // the sender's number; 0: it expects no answer
	Message  message.WireMessage // of EnvelopeMessage and EnvelopeAnswer, else nil
}

// EnvelopeKind is what an envelope carries. The numbers are part of the wire format.
type EnvelopeKind uint8

// The kinds of envelopes.
const (
	EnvelopeMessage    EnvelopeKind = iota + 1 // a message; Request is set if it is a request
	EnvelopeAnswer                             // the answer to Request
	EnvelopeDown                               // Request will not be answered
	EnvelopeWatch                              // From asks for EnvelopeTerminated when To ends
	EnvelopeTerminated                         // From has ended, which To watched
)

// Transport sends envelopes to other nodes. It is called from many goroutines at once. It never
// blocks, and must not call back into the stage.
//
// Envelopes to one node on one lane (message.LaneOf) arrive in order. An envelope that cannot be
// sent is dropped, and PeerDown follows for the node. Otherwise a request would wait for its
// timeout, and a watcher for ever.
type Transport interface{ Send(env Envelope) }

// LinkState is what the transport has measured of the connection to another node.
type LinkState struct {
	// RoundTrip is the time to the node and back, without queues and pauses.
	RoundTrip time.Duration
	// Patience is how long the node may send nothing before it is Silent. It grows with the round
	// trip and with recent delays on either side.
	Patience time.Duration
	// Silent is set from then until anything arrives from the node. It may be set before PeerDown.
	Silent bool
	// MayBeOlder is set unless the node is known to run this release or a later one.
	MayBeOlder bool
}

// errPeerDown is reported for a watched actor on an unreachable node. The actor may still be
// running.
var errPeerDown = errors.New("the connection to its node was lost")

// remoteRequestTimeout is how long a request from another node stays open here: its deadline is not
// sent along. If the receiving actor fails later, the sender is not notified and has to wait for
// its own timeout.
const remoteRequestTimeout = 10 * time.Minute

// isRemote reports whether an address belongs to another node and there is a transport.
func (s *actorSystem) isRemote(a message.Address) bool {
	return a.Node != s.Options.Node && a.Node >= 0 && s.Options.Transport != nil && !a.IsZero()
}

// sendRemote sends a message to an actor that is not on this node. It drops the message if the
// address is this node's.
func (s *actorSystem) sendRemote(from, to message.Address, msg any) {
	if s.isRemote(to) {
		s.Options.Transport.Send(Envelope{From: from, To: to, Kind: EnvelopeMessage, Message: toWireMessage(msg, to)})
	}
}

// toWireMessage panics if a message must not cross between nodes.
func toWireMessage(msg any, to message.Address) message.WireMessage {
	wire, ok := msg.(message.WireMessage)
	if !ok {
		panic(fmt.Sprintf("stage: %T cannot be sent to %v: it is no message.WireMessage", msg, to))
	}
	return wire
}

// Receive takes an envelope from another node. On the real stage it may be called from any
// goroutine, on a simulated one only from the goroutine that calls Step. Envelopes of unknown
// kinds, and those that are not from another node to this one, are dropped.
func (s *actorSystem) Receive(env Envelope) {
	if s.crashed || env.To.Node != s.Options.Node || env.From.Node == s.Options.Node {
		return
	}
	c := s.find(env.To)
	if c == nil {
		s.answerUndeliverable(env)
		return
	}
	if e := c.mailboxEntryOf(env); e != nil {
		c.enqueue(e, nil)
		c.envelopes.Add(1) // after the entry: see becomeIdle
	}
}

// answerUndeliverable answers an envelope to an address without an actor.
func (s *actorSystem) answerUndeliverable(env Envelope) {
	reply := Envelope{From: env.To, To: env.From, Request: env.Request}
	switch {
	case env.Kind == EnvelopeMessage && env.Request != 0:
		reply.Kind = EnvelopeDown
	case env.Kind == EnvelopeWatch:
		reply.Kind = EnvelopeTerminated
	default:
		return
	}
	if s.isRemote(reply.To) {
		s.Options.Transport.Send(reply)
	}
}

// mailboxEntryOf converts an envelope to a mailbox entry; nil if its kind is unknown.
func (c *mailboxRunner) mailboxEntryOf(env Envelope) *mailboxEntry {
	e := &mailboxEntry{from: new(env.From), requestID: env.Request}
	switch env.Kind {
	case EnvelopeMessage:
		e.kind = kindSend
		e.msg = env.Message
		e.deadline = c.stage.driver.ticks() + int64(remoteRequestTimeout)
	case EnvelopeAnswer:
		e.kind = kindRemoteAnswer
		e.msg = env.Message
	case EnvelopeDown:
		e.kind = kindRemoteAnswer
		e.msg = &Down{To: env.From}
	case EnvelopeWatch:
		e.kind = kindWatch
	case EnvelopeTerminated:
		e.kind = kindRemoteTerminated
		e.msg = &Terminated{Address: env.From}
	default:
		return nil
	}
	return e
}

// PeerDown reports that the connection to a node was lost or started anew. Requests to the node's
// actors are answered with Down, watchers of its actors get Terminated, and open requests from its
// actors are dropped. A request that is sent at the same moment may be answered with Down, too.
//
// Envelopes of the node's next incarnation must be received after this call, and none may be left
// that waits to be sent to the previous one. PeerDown is called like Receive.
func (s *actorSystem) PeerDown(n message.NodeID) {
	if s.crashed {
		return
	}
	var concerned []*mailboxRunner
	for _, c := range s.runners.all() {
		if c.envelopes.Load() > 0 {
			concerned = append(concerned, c)
		}
	}
	for _, c := range bySpawnOrder(concerned) {
		c.enqueue(&mailboxEntry{kind: kindPeerDown, requestID: uint64(n)}, nil)
	}
}

// becomeIdle marks an empty mailbox as idle; false if an entry has arrived. An actor that has
// nothing left which PeerDown would end no longer takes part in it.
//
// An envelope that arrives at this moment is either seen in the mailbox, or counted after the count
// was read. So the count is never reset over it.
func (c *mailboxRunner) becomeIdle() bool {
	envelopes := c.envelopes.Load()
	if envelopes > 0 && c.waits.live == 0 && c.openRequests.live == 0 && len(c.remoteWatches) == 0 && c.mailbox.peek() == nil &&
		!slices.ContainsFunc(c.watchers, func(w watcher) bool { return w.from != nil && w.from.Node != c.address.Node }) {
		c.envelopes.CompareAndSwap(envelopes, 0)
	}
	return c.mailbox.becomeIdle()
}

// sendEnvelope sends an envelope from this actor, which from now on takes part in PeerDown.
func (c *mailboxRunner) sendEnvelope(env Envelope) {
	c.envelopes.Add(1)
	env.From = c.address
	c.stage.Options.Transport.Send(env)
}

// remoteAnswer delivers another node's answer. It is dropped if it is late, a duplicate, or from a
// node that was not asked.
func (c *mailboxRunner) remoteAnswer(e *mailboxEntry) {
	w := c.waits.find(e.requestID)
	if w == nil || w.askedAddress.IsZero() || w.askedAddress.Node != e.from.Node {
		return
	}
	ended, _ := c.waits.remove(e.requestID)
	c.invokeAnswer(e, e.requestID, ended)
}

// watchRemote watches another node's actor, once.
func (c *mailboxRunner) watchRemote(at message.Address) {
	if !slices.Contains(c.remoteWatches, at) {
		c.remoteWatches = append(c.remoteWatches, at)
		c.sendEnvelope(Envelope{To: at, Kind: EnvelopeWatch})
	}
}

// remoteTerminated delivers the end of another node's actor if it is still watched.
func (c *mailboxRunner) remoteTerminated(e *mailboxEntry) {
	if i := slices.Index(c.remoteWatches, *e.from); i >= 0 {
		c.remoteWatches = slices.Delete(c.remoteWatches, i, i+1)
		c.invoke(e, 0)
	}
}

// peerDown ends all requests and watches between this actor and a node's actors. Each end is a
// message of its own.
func (c *mailboxRunner) peerDown(n message.NodeID) {
	c.waits.each(func(id uint64, w *wait) {
		if w.askedAddress.Node == n && !w.askedAddress.IsZero() {
			c.enqueue(&mailboxEntry{kind: kindAnswer, msg: &Down{To: w.askedAddress}, requestID: id}, c)
		}
	})
	for _, at := range c.remoteWatches {
		if at.Node == n {
			c.enqueue(&mailboxEntry{kind: kindRemoteTerminated, msg: &Terminated{Address: at, Err: errPeerDown}, from: &at}, c)
		}
	}
	c.removeOpenRequests(func(r *openRequest) bool { return r.from.Node == n })
	c.watchers = slices.DeleteFunc(c.watchers, func(w watcher) bool { return w.from != nil && w.from.Node == n })
}
