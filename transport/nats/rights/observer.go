package rights

import (
	"encoding/json"
	"strconv"
)

// Observer follows the lines of a session before the server gets them. It can then send messages
// to the client as the server would. Ids are those that the server knows. Signatures are left out.
type Observer interface {
	// Connected reports a CONNECT. plain is set for the first one, if the client takes headers and
	// wants no +OK.
	Connected(plain bool)
	// Subscribed reports a SUB, which may be invalid. queue is empty without a queue group.
	Subscribed(id, filter, queue string)
	// Unsubscribed reports an UNSUB; limited is set if it has a number of messages. It returns
	// how many messages the subscription has got that the server has not counted.
	Unsubscribed(id string, limited bool) (bypassed int)
	// Pulled reports a request for a consumer's messages, whose subject and reply are allowed.
	Pulled(stream, consumer, reply string)
	// Creating reports an allowed request to create a consumer, unless it is unusually large.
	Creating(stream, consumer string, request []byte)
}

// unobserved is the Observer of a session that has no other.
type unobserved struct{}

func (unobserved) Connected(bool)                    {}
func (unobserved) Subscribed(string, string, string) {}
func (unobserved) Unsubscribed(string, bool) int     { return 0 }
func (unobserved) Pulled(string, string, string)     {}
func (unobserved) Creating(string, string, []byte)   {}

// Observe sets the observer. It is called before the session is used.
func (s *Session) Observe(o Observer) { s.observer = o }

// NotifyUnanswered has a function called for each message without a reply that the client begins.
// The subject is valid until it returns.
func (s *Session) NotifyUnanswered(f func(subject []byte, size int)) { s.onUnanswered = f }

// arePlain reports whether the options of a CONNECT have headers and no +OK, as the server reads
// them.
func arePlain(text []byte) bool {
	options := struct{ Verbose, Headers bool }{Verbose: true}
	return json.Unmarshal(text, &options) == nil && !options.Verbose && options.Headers
}

// appendSubscribe appends the line of a SUB.
func (s *Session) appendSubscribe(dst []byte, fields [][]byte) []byte {
	queue := ""
	if len(fields) == 4 {
		queue = string(fields[2])
	}
	s.observer.Subscribed(string(fields[len(fields)-1]), string(fields[1]), queue)
	return appendLine(dst, fields...)
}

// appendUnsubscribe appends the line of an UNSUB. Its limit is for the messages that the server
// counts.
func (s *Session) appendUnsubscribe(dst []byte, fields [][]byte) []byte {
	limit := 0
	if len(fields) == 3 {
		limit = parseSize(fields[2])
	}
	switch bypassed := s.observer.Unsubscribed(string(fields[1]), limit > 0); {
	case bypassed == 0:
		return appendLine(dst, fields...)
	case limit > bypassed:
		return appendLine(dst, fields[0], fields[1], []byte(strconv.Itoa(limit-bypassed)))
	}
	return appendLine(dst, fields[:2]...)
}
