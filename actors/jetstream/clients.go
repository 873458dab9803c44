package jetstream

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/message"
	ledger "github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
)

// listenerOf returns what this node's listener for NATS clients publishes; nil: nothing yet.
func listenerOf(c stage.Context) message.NATSInterest {
	l, _ := c.Published(message.NATSAt(c.Self().Node)).(message.NATSInterest)
	return l
}

// interestOf returns the function that reports whether anybody is subscribed to a subject.
func interestOf(c stage.Context) func(string) bool {
	if l := listenerOf(c); l != nil {
		return l.Has
	}
	return func(string) bool { return false }
}

// clientsOf returns the function that reports whether a consumer has a client at a subject. For a
// pull consumer that is interest, since clients receive below an inbox with a wildcard. A push
// consumer's client has subscribed to exactly its subject, in exactly its queue group.
func clientsOf(c stage.Context, stream string, k *consumer.Consumer, interest func(string) bool) func(string) bool {
	if !k.IsPush() {
		return readersOf(c, stream, interest)
	}
	return func(to string) bool {
		return hasSubscriber(c, message.NATSDelivery{Stream: stream, Subject: to, Exact: true, Queue: k.Config.DeliverGroup})
	}
}

// readersOf narrows interest to the subscribers that may read a stream.
func readersOf(c stage.Context, stream string, interest func(string) bool) func(string) bool {
	return func(to string) bool { return interest(to) && !withheldAt(c, stream)(to) }
}

// withheldAt returns the function that reports whether a subject has subscribers, and none of them
// may read a stream.
func withheldAt(c stage.Context, stream string) func(string) bool {
	return func(to string) bool {
		l := listenerOf(c)
		return l != nil && l.Withholds(message.NATSDelivery{Stream: stream, Subject: to})
	}
}

// recheckPulls ends the waiting pulls of clients that have lost the right to read the stream.
func (cs *consumers) recheckPulls(c stage.Context) {
	withheld := withheldAt(c, cs.replica.name)
	for _, name := range cs.order {
		k := cs.byName[name]
		k.DropRequests(func(to string) bool { return !withheld(to) })
		cs.reader.deliver(k, k.EndAbandoned(withheld))
	}
}

// hasSubscriber reports whether a reader of the stream has exactly the subject and queue group.
func hasSubscriber(c stage.Context, d message.NATSDelivery) bool {
	l := listenerOf(c)
	return l != nil && l.HasSubscriber(d.Subject, d.Queue) && !l.Withholds(d)
}

// respondAfterDeliveries sends a response about consumers after the deliveries that it counts. A
// client that has the response takes a delivered message that it has not received for lost, or the
// consumer for empty.
func (s *Stream) respondAfterDeliveries(c stage.Context, q *apiRequest, r *consumerResponse) {
	if r.changed && isSaved(r.counted[0]) {
		r.changed = false
		s.save(c, func(c stage.Context) { s.respondAfterDeliveries(c, q, r) }, saving.Consumer(r.counted[0].Name)...)
		return
	}
	respond := func(c stage.Context, _ *Record) {
		s.outbox.flush(c)
		q.respond(c, r.response)
	}
	var owner any // a list does not wait for the object store
	if len(r.counted) == 1 {
		owner = r.counted[0]
	}
	afterOutputs := func(c stage.Context) {
		if !s.reader.hasOutputs(owner) {
			respond(c, nil)
			return
		}
		s.reader.queue(owner, 0, respond)
	}
	if slices.ContainsFunc(r.counted, func(k *consumer.Consumer) bool { return k.UnsavedCost > 0 }) {
		s.save(c, afterOutputs)
		return
	}
	afterOutputs(c)
}

// reachesStream reports whether messages of this node's clients reach the leader of a stream. The
// subscription of another node's leader must be known exactly: a client's wildcard does not count.
func reachesStream(c stage.Context, name string) bool {
	l := listenerOf(c)
	if l == nil {
		return true
	}
	filter := "$JS.FC." + name + ".>"
	img := imageOf(c)
	if img == nil {
		return false
	}
	if t, partition := findStream(img, name); t != nil && t.Partition(partition).Leader == c.Self().Node {
		return l.Has(filter)
	}
	return l.HasSubscriber(filter, "")
}

// outbox has what leaves for clients at the end of a step.
type outbox struct {
	messages []message.NATSMessage
	// refused is how many publishes were refused in this step.
	refused int
	// buffers are returned to their pool by the listener, when it has sent what is in them.
	buffers [][]byte
	traffic stepTraffic
}

// send publishes messages to clients, together with all others of this step.
func (o *outbox) send(m ...message.NATSMessage) { o.messages = append(o.messages, m...) }

// sendStored is send for a message of the stream.
func (o *outbox) sendStored(m message.NATSMessage) {
	o.traffic.add(ledger.Out, m.Data)
	o.send(m)
}

// sendStatus publishes a message that has only a status, such as "404 Message Not Found".
func (o *outbox) sendStatus(to, status string) {
	o.send(message.NATSMessage{Subject: to, Header: statusHeader(status)})
}

func statusHeader(text string) []byte { return []byte("NATS/1.0 " + text + "\r\n\r\n") }

// flush hands over what this step publishes.
func (o *outbox) flush(c stage.Context) {
	if len(o.messages) > 0 || o.refused > 0 {
		c.Send(message.NATSAt(c.Self().Node), &message.PublishNATS{Messages: o.messages, Refused: o.refused, Buffers: o.buffers})
		*o = outbox{}
	}
}
