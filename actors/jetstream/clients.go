package jetstream

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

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
func (s *Stream) recheckPulls(c stage.Context) {
	withheld := withheldAt(c, s.name)
	for _, name := range s.order {
		k := s.consumers[name]
		k.DropRequests(func(to string) bool { return !withheld(to) })
		s.deliver(k, k.EndAbandoned(withheld))
	}
	s.advance(c)
}

// hasSubscriber reports whether a reader of the stream has exactly the subject and queue group.
func hasSubscriber(c stage.Context, d message.NATSDelivery) bool {
	l := listenerOf(c)
	return l != nil && l.HasSubscriber(d.Subject, d.Queue) && !l.Withholds(d)
}

// respondAfterDeliveries sends a response about consumers after the deliveries that it counts. A
// client that has the response takes a delivered message that it has not received for lost, or the
// consumer for empty.
func (s *Stream) respondAfterDeliveries(c stage.Context, q *apiRequest, response any, counted ...*consumer.Consumer) {
	respond := func(c stage.Context, _ *Record) {
		s.sendOutgoing(c)
		q.respond(c, response)
	}
	var owner any // a list does not wait for the object store
	if len(counted) == 1 {
		owner = counted[0]
	}
	afterOutputs := func(c stage.Context) {
		if !s.hasOutputs(owner) {
			respond(c, nil)
			return
		}
		s.output(owner, 0, respond)
	}
	if slices.ContainsFunc(counted, func(k *consumer.Consumer) bool { return k.UnsavedTurns > 0 }) {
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
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	if img == nil {
		return false
	}
	if t, partition := findStream(img, name); t != nil && t.Partition(partition).Leader == c.Self().Node {
		return l.Has(filter)
	}
	return l.HasSubscriber(filter, "")
}
