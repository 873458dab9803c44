package rights

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/message/usage"
)

// ToClient appends to dst what the client gets for bytes of the server. After an error, the
// connection has to be closed.
func (s *Session) ToClient(dst, src []byte) ([]byte, error) {
	for len(src) > 0 {
		if s.advisory != nil {
			dst, src = s.continueAdvisory(dst, src)
			continue
		}
		if s.out.missing > 0 {
			dst, src = s.out.copyPayload(dst, src)
			continue
		}
		line, rest, whole := s.out.cutLine(src)
		if !whole {
			break
		}
		src = rest
		switch verb, args, _ := bytes.Cut(line, []byte{' '}); string(verb) {
		case "MSG", "HMSG":
			var room [6][]byte
			fields := splitFields(room[:0], line)
			e, ok := parseEnvelope(fields, 3)
			if !ok {
				return dst, fmt.Errorf("the server has sent the line %q", line)
			}
			passed := s.client == nil || s.admit(fields, e)
			s.out.expect(e.size, passed)
			if passed && s.client != nil && !s.client.super && string(fields[1]) == requestAdvisory && !isDelivery(fields, e) {
				line := appendLine(nil, fields...)
				s.advisory = &heldMessage{bytes: line, body: len(line) + e.header}
			} else if passed {
				s.traffic[usage.Out].add(e)
				dst = appendLine(dst, fields...)
			}
		case "PONG":
			dst = s.errors.appendPong(dst)
		case "INFO":
			dst = fmt.Appendf(dst, "INFO {%s%s%s", s.info, bytes.TrimPrefix(args, []byte{'{'}), lineEnd)
		default:
			dst = appendLine(dst, line)
		}
	}
	return dst, nil
}

// continueAdvisory takes the payload of the held advisory, and decides on it when it is complete.
func (s *Session) continueAdvisory(dst, src []byte) (out, rest []byte) {
	a := s.advisory
	a.bytes, src = s.out.copyPayload(a.bytes, src)
	if s.out.missing > 0 {
		return dst, src
	}
	s.advisory = nil
	if s.client.advisedRequest(a.bytes[a.body:]).Allowed {
		dst = append(dst, a.bytes...)
	}
	return dst, src
}

// isDelivery reports whether a message comes from a consumer.
func isDelivery(fields [][]byte, e envelope) bool {
	return e.reply != 0 && bytes.HasPrefix(fields[e.reply], []byte(deliveryPrefix))
}

// admit reports whether the client gets a message. It gives the fields the subject and the id that
// the client knows.
func (s *Session) admit(fields [][]byte, e envelope) bool {
	subject, mark, reply := string(fields[1]), fields[2][0], ""
	if e.reply != 0 {
		reply = string(fields[e.reply])
	}
	delivery := isDelivery(fields, e)
	if mark == privateMark {
		to, id, ok := s.subscriptions.parsePrivate(subject)
		if !ok || delivery {
			return false
		}
		fields[1] = to
		fields[2] = id
		s.subscriptions.count(id)
		return true
	}
	if mark == signatureMark && !delivery {
		return false
	}
	fields[2] = fields[2][1:]
	s.subscriptions.count(fields[2])
	if !delivery && strings.HasPrefix(subject, privatePrefix) {
		return false
	}
	v := s.client.receive(subject, reply, mark == inboxMark)
	if !v.Allowed && delivery {
		s.noteRefusal("MSG", subject, v)
	}
	return v.Allowed
}
