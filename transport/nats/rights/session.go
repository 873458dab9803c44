package rights

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
)

// Session filters what one client and the server send to each other.
//
// The server gets only lines that the session has understood and written again, so the two cannot
// read the client's bytes in different ways. Without rules, the session only removes the client's
// credentials, and what the server sends need not pass through it.
type Session struct {
	// client is nil without rules.
	client *client
	// info is added to the server's information.
	info     string
	observer Observer
	// onUnanswered is set by NotifyUnanswered.
	onUnanswered func(subject []byte, size int)

	in, out frames
	// connected is set after CONNECT. broken is set after a line for which the server disconnects.
	connected, broken bool
	// sendsHeaders is set if the client has announced headers.
	sendsHeaders bool
	// held is a message that waits for the rest of its payload; nil: none does.
	held *heldMessage
	// advisory is the same for an advisory about a request, on its way to the client.
	advisory      *heldMessage
	subscriptions subscriptions
	errors        errorQueue
	events        []Event
	// checked are the rules that all subscriptions were last checked with.
	checked *Rules
	// exposures counts the changes of the rules that have taken hidden subjects from their stream.
	exposures int
	// traffic has the messages since TakeTraffic.
	traffic [2]Traffic
	// published is the size of the messages that the client has begun since TakePublished.
	published int
}

// Event is something for the audit log: a refusal, or a change that the client was allowed.
type Event struct {
	// Request is PUB, SUB, or MSG for a consumer's delivery, with the subject.
	Request string
	// Change is what an allowed request changes.
	Change   string
	Action   access.Action
	Decision access.Decision
}

// NewSession returns the session of a new connection. info is members of a JSON object, each with a
// comma after it, that the client gets with the server's information.
func NewSession(info string) *Session { return &Session{info: info, observer: unobserved{}} }

// Restrict applies rules from now on. secret is a token that no other connection has or can guess.
func (s *Session) Restrict(r *Rules, who access.Client, secret string) {
	s.client = newClient(r, who)
	s.subscriptions.private = privatePrefix + secret + "."
}

// SetRules replaces the rules of a restricted session.
func (s *Session) SetRules(r *Rules) {
	if s.client != nil && s.client.rules != r {
		if s.exposes(r) {
			s.exposures++
		}
		s.client = newClient(r, s.client.who)
	}
}

// exposes reports whether a stream that the client may not read loses subjects in the next rules,
// and the client is subscribed to them.
func (s *Session) exposes(next *Rules) bool {
	for _, topic := range next.image.StreamsChangedSince(s.client.rules.image) {
		old, now := s.client.rules.stream(topic), next.stream(topic)
		if old == nil || now == old || s.client.messages(read, old.topic).Allowed {
			continue
		}
		gone := slices.Concat(old.stored, old.republished)
		if now != nil {
			kept := slices.Concat(now.stored, now.republished)
			gone = slices.DeleteFunc(gone, func(c *claim) bool { return slices.ContainsFunc(kept, func(k *claim) bool { return *k == *c }) })
		}
		for _, sub := range s.subscriptions.byID {
			if overlapsClaim(sub.filter, gone) {
				return true
			}
		}
	}
	return false
}

// Exposures rises when messages that the server holds for the client may be those of a stream that
// it must not read, and the rules no longer show that.
func (s *Session) Exposures() int { return s.exposures }

// CheckSubscriptions reports whether the rules still allow all subscriptions. If not, the client
// gets nothing that they deny, but learns that only by subscribing again.
func (s *Session) CheckSubscriptions() bool {
	if s.client == nil || s.checked == s.client.rules {
		return true
	}
	for _, sub := range s.subscriptions.byID {
		if v := s.client.subscribe(sub.filter, sub.queue); !v.Allowed {
			s.noteRefusal("SUB", sub.filter, v)
			return false
		}
	}
	s.checked = s.client.rules
	return true
}

// TakeEvents returns the events since the last call.
func (s *Session) TakeEvents() []Event {
	all := s.events
	s.events = nil
	return all
}

// TakePublished returns the size of the messages that the client has begun to send since the last
// call. Requests to JetStream and acknowledgements do not count, but the chunks of a backup do.
func (s *Session) TakePublished() int {
	bytes := s.published
	s.published = 0
	return bytes
}

// Traffic is a number of messages, with the bytes of their headers and payloads.
type Traffic struct{ Messages, Bytes int64 }

func (t *Traffic) add(e envelope) {
	t.Messages++
	t.Bytes += int64(e.size)
}

// TakeTraffic returns the messages from and to the client since the last call. The first
// leaves out the same as TakePublished.
func (s *Session) TakeTraffic() [2]Traffic {
	taken := s.traffic
	s.traffic = [2]Traffic{}
	return taken
}

// Receiving returns the size of the payload that the client is sending, 0 if it is sending none.
// number distinguishes that payload from the earlier ones.
func (s *Session) Receiving() (size int, number uint64) {
	if s.in.missing == 0 || s.in.withheld {
		return 0, 0
	}
	return s.in.size, s.in.payloads
}

// Unfinished returns how many bytes the server has yet to get of a message that it has begun.
func (s *Session) Unfinished() int {
	if s.in.withheld || s.held != nil {
		return 0
	}
	return s.in.missing
}

func (s *Session) noteRefusal(verb, subject string, v verdict) {
	s.events = append(s.events, Event{Request: verb + " " + subject, Action: v.Action, Decision: v.Decision})
}

// noteChange records an allowed request if it changes a stream.
func (s *Session) noteChange(subject string) {
	requestKinds.Visit(subject, func(kind *requestKind) {
		if kind.change == "" {
			return
		}
		name, _ := kind.stream(subject)
		topic, _ := config.TopicOf(name)
		e := Event{Request: "PUB " + subject, Change: fmt.Sprintf("%s %.*s", kind.change, nameMax, name),
			Action: onTopic(kind.operation, topic), Decision: access.Decision{Allowed: true, Reason: access.NotConfigured}}
		if kind.admin {
			e.Action = access.OnCluster(kmsg.ACLOperationAlter)
		}
		if s.client != nil {
			e.Decision = s.client.decide(e.Action).Decision
		}
		s.events = append(s.events, e)
	})
}

// errorQueue puts the session's errors in order with what the server sends. The server gets a PING
// instead of a refused line, and the client gets the error instead of its PONG.
type errorQueue struct {
	// pings counts those that the server was sent, and pongs its responses.
	pings, pongs uint64
	waiting      []queuedError
	bytes        int
}

type queuedError struct {
	ping uint64
	text string
}

// errorBytesMax limits the errors that wait for a client which does not read. It gets no more.
const errorBytesMax = 64 << 10

// appendPing appends a PING for the server.
func (q *errorQueue) appendPing(dst []byte) []byte {
	q.pings++
	return append(dst, "PING"+lineEnd...)
}

// appendError appends what makes the client get an error.
func (q *errorQueue) appendError(dst []byte, text string) []byte {
	if q.bytes > errorBytesMax {
		return dst
	}
	dst = q.appendPing(dst)
	q.waiting = append(q.waiting, queuedError{q.pings, text})
	q.bytes += len(text)
	return dst
}

// appendPong appends what the client gets for a PONG of the server.
func (q *errorQueue) appendPong(dst []byte) []byte {
	q.pongs++
	if len(q.waiting) == 0 || q.waiting[0].ping != q.pongs {
		return append(dst, "PONG"+lineEnd...)
	}
	text := q.waiting[0].text
	q.waiting = q.waiting[1:]
	q.bytes -= len(text)
	return fmt.Appendf(dst, "-ERR '%s'%s", text, lineEnd)
}
