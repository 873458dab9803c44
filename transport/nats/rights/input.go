package rights

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// LineMax is the longest line of a client, without its verb. Record keys may be longer than usual
// subjects.
const LineMax = 32 << 10

// verbMax is room for the verb of a line and for its end.
const verbMax = len("CONNECT " + lineEnd)

// heldMessage is a message whose payload has to be decided on.
type heldMessage struct {
	subject string
	// check is nil if it needs no further right. fast is set if it is part of a fast batch.
	check payloadCheck
	fast  bool
	// bytes are its line and what has arrived of its payload, whose parts begin at header and body.
	bytes        []byte
	header, body int
}

// FromClient appends to dst what the server gets for bytes of the client.
func (s *Session) FromClient(dst, src []byte) []byte {
	for len(src) > 0 && !s.broken {
		switch {
		case s.held != nil:
			s.held.bytes, src = s.in.copyPayload(s.held.bytes, src)
			if s.in.missing == 0 {
				dst = s.releaseMessage(dst)
			}
		case s.in.missing > 0:
			dst, src = s.in.copyPayload(dst, src)
		default:
			line, rest, whole := s.in.cutLine(src)
			src = rest
			if max(len(line), len(s.in.partial)) > LineMax+verbMax {
				dst = s.breakWith(dst, "PUB "+strings.Repeat("x", LineMax+1))
			} else if whole {
				dst = s.clientLine(dst, line)
			}
		}
	}
	return dst
}

// breakWith appends a line for which the server sends an error and disconnects the client.
func (s *Session) breakWith(dst []byte, line string) []byte {
	s.broken = true
	return append(append(dst, line...), lineEnd...)
}

// malformed is a line that the server answers with "Unknown Protocol Operation".
const malformed = "?"

func (s *Session) clientLine(dst, line []byte) []byte {
	dst = append(dst, s.subscriptions.ended...)
	s.subscriptions.ended = nil
	if options, ok := cutConnect(line); ok {
		return s.connect(dst, options)
	}
	var room [6][]byte
	fields := splitFields(room[:0], line)
	if len(fields) == 0 || bytes.IndexByte(line, '\r') >= 0 {
		return s.breakWith(dst, malformed)
	}
	switch verb := fields[0]; {
	case isVerb(verb, "PUB"), isVerb(verb, "HPUB"):
		return s.publish(dst, fields)
	case isVerb(verb, "SUB") && (len(fields) == 3 || len(fields) == 4):
		return s.subscribe(dst, fields)
	case isVerb(verb, "UNSUB") && (len(fields) == 2 || len(fields) == 3):
		return s.unsubscribe(dst, fields)
	case isVerb(verb, "PING"):
		return s.errors.appendPing(dst)
	case isVerb(verb, "PONG"), isVerb(verb, "+OK"):
		return appendLine(dst, verb)
	}
	return s.breakWith(dst, malformed)
}

func isVerb(field []byte, verb string) bool {
	return len(field) == len(verb) && (string(field) == verb || strings.EqualFold(string(field), verb))
}

func cutConnect(line []byte) (options []byte, ok bool) {
	const verb = "CONNECT"
	if len(line) < len(verb) || line[0] != 'C' && line[0] != 'c' || !isVerb(line[:len(verb)], verb) {
		return nil, false
	}
	return line[len(verb):], true
}

// Credentials returns those in a client's first line. ok is false if that is no CONNECT.
func Credentials(line []byte) (user, password string, ok bool) {
	var given struct{ User, Pass string }
	options, ok := cutConnect(line)
	ok = ok && json.Unmarshal(options, &given) == nil
	return given.User, given.Pass, ok
}

// connect passes the client's options on without its credentials. Whenever the server's own options
// change, it disconnects all clients with a name that it does not know.
func (s *Session) connect(dst, text []byte) []byte {
	var options map[string]json.RawMessage
	if json.Unmarshal(text, &options) != nil || s.connected && s.client != nil {
		return s.breakWith(dst, malformed)
	}
	s.sendsHeaders = string(options["headers"]) == "true"
	maps.DeleteFunc(options, func(name string, _ json.RawMessage) bool {
		return strings.EqualFold(name, "user") || strings.EqualFold(name, "pass") || strings.EqualFold(name, "nkey")
	})
	text, _ = json.Marshal(options) // they were read from JSON
	s.observer.Connected(!s.connected && arePlain(text))
	s.connected = true
	return appendLine(dst, []byte("CONNECT"), text)
}

func (s *Session) publish(dst []byte, fields [][]byte) []byte {
	e, ok := parseEnvelope(fields, 2)
	if !ok {
		return s.breakWith(dst, malformed)
	}
	if e.size > message.NATSPayloadMax {
		return s.breakWith(dst, fmt.Sprint("PUB x ", e.size))
	}
	s.in.expect(e.size, true)
	if e.reply == 0 && s.onUnanswered != nil {
		s.onUnanswered(fields[1], e.size)
	}
	if to := fields[1]; to[0] != '$' || !isRequest(string(to)) || bytes.HasPrefix(to, []byte(restorePrefix)) {
		s.published += len(to) + e.size
		s.traffic[usage.In].add(e)
	}
	if s.client == nil {
		if bytes.HasPrefix(fields[1], []byte(streamPrefix)) {
			s.noteChange(string(fields[1]))
		}
		if s.observeRequest(fields, e) {
			line := appendLine(nil, fields...)
			s.held = &heldMessage{subject: string(fields[1]), bytes: line, header: len(line), body: len(line)}
			return dst
		}
		return appendLine(dst, fields...)
	}
	to := string(fields[1])
	if v := s.client.publish(to); !v.Allowed {
		s.in.withheld = true
		return s.refusePublish(dst, to, v)
	}
	if e.reply != 0 {
		reply := string(fields[e.reply])
		if sub := s.privateReceiver(to, reply); sub != nil {
			dst = s.listenPrivately(dst)
			fields[e.reply] = s.subscriptions.privateReply(sub, reply)
		} else if v := s.decideReply(to, reply); !v.Allowed {
			s.in.withheld = true
			return s.refusePublish(dst, to, v)
		}
	}
	check, inBatch := s.client.payloadCheck(to, e.header > 0, e.reply != 0), s.mayBeInBatch(to, fields, e)
	isCreation := s.observeRequest(fields, e)
	if check != nil || inBatch || isCreation {
		line := appendLine(nil, fields...)
		s.held = &heldMessage{subject: to, check: check, fast: inBatch && isFast(fields, e),
			bytes: line, header: len(line), body: len(line) + e.header}
		return dst
	}
	s.noteChange(to)
	return appendLine(dst, fields...)
}

// listenPrivately appends the line that subscribes to the session's private subjects, once.
func (s *Session) listenPrivately(dst []byte) []byte {
	if s.subscriptions.listening {
		return dst
	}
	s.subscriptions.listening = true
	return s.appendSubscribe(dst, [][]byte{[]byte("SUB"), []byte(s.subscriptions.private + ">"), {privateMark}})
}

// privateReceiver returns the subscription that alone gets the response to a request; nil if the
// response goes to all subscribers of the reply. A pull request keeps its reply, because it lasts
// only while somebody is subscribed to that. Each delivery names its stream instead.
func (s *Session) privateReceiver(to, reply string) *subscription {
	if !strings.HasPrefix(to, apiPrefix) || strings.HasPrefix(to, pullPrefix) {
		return nil
	}
	return s.subscriptions.narrowest(reply)
}

// decideReply decides on a reply whose response reaches all of its subscribers. Another client
// responds with its own rights, so it is enough that the requester is subscribed and not denied.
func (s *Session) decideReply(to, reply string) verdict {
	v, r := s.client.direct(reply), s.client.rules
	if v.Allowed {
		return v
	}
	if !isRequest(to) && !r.stores(to) && r.MayRespond(reply) && s.subscriptions.narrowest(reply) != nil {
		v = onlyDenial(v)
	}
	v.advice = "its reply subject needs the right to publish"
	return v
}

// releaseMessage decides on the held message, whose payload is complete.
func (s *Session) releaseMessage(dst []byte) []byte {
	q := s.held
	s.held = nil
	if q.check != nil {
		if v := q.check(s.client, q.bytes[q.header:q.body], q.bytes[q.body:]); !v.Allowed {
			return s.refusePublish(dst, q.subject, v)
		}
	}
	s.observeCreation(q)
	s.noteChange(q.subject)
	return s.appendOwned(dst, q)
}

// refusePublish reports a refusal in the server's words, which clients parse.
func (s *Session) refusePublish(dst []byte, to string, v verdict) []byte {
	s.noteRefusal("PUB", to, v)
	text := fmt.Sprintf("Permissions Violation for Publish to %q", to)
	if v.advice != "" {
		text += " (" + v.advice + ")"
	}
	return s.errors.appendError(dst, text)
}

func (s *Session) subscribe(dst []byte, fields [][]byte) []byte {
	if s.client == nil {
		return s.appendSubscribe(dst, fields)
	}
	last := len(fields) - 1
	sub := &subscription{id: string(fields[last]), filter: string(fields[1])}
	if last == 3 {
		sub.queue = string(fields[2])
	}
	if s.subscriptions.byID[sub.id] != nil { // the server would keep the first one, too
		return dst
	}
	if !subject.Valid(sub.filter) {
		return s.errors.appendError(dst, "Invalid Subject")
	}
	if v := s.client.subscribe(sub.filter, sub.queue); !v.Allowed {
		s.noteRefusal("SUB", sub.filter, v)
		text := fmt.Sprintf("Permissions Violation for Subscription to %q", sub.filter)
		if sub.queue != "" {
			text += fmt.Sprintf(" using queue %q", sub.queue)
		}
		return s.errors.appendError(dst, text)
	}
	s.subscriptions.add(sub)
	fields[last] = sub.serverID()
	return s.appendSubscribe(sub.appendSignature(dst, s.client.who), fields)
}

func (s *Session) unsubscribe(dst []byte, fields [][]byte) []byte {
	if s.client == nil {
		return s.appendUnsubscribe(dst, fields)
	}
	sub := s.subscriptions.byID[string(fields[1])]
	if sub == nil {
		return dst
	}
	fields[1] = sub.serverID()
	if len(fields) == 3 && parseSize(fields[2]) > sub.received {
		sub.max = parseSize(fields[2])
		return s.appendUnsubscribe(dst, fields)
	}
	s.observer.Unsubscribed(string(fields[1]), false)
	s.subscriptions.remove(sub)
	return sub.appendEnd(dst)
}
