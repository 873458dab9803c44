package rights

import (
	"bytes"
	"fmt"
	"strings"
)

// ToClient appends to dst what the client gets for bytes of the server. After an error, the
// connection has to be closed.
func (s *Session) ToClient(dst, src []byte) ([]byte, error) {
	for len(src) > 0 {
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
			if passed {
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

// admit reports whether the client gets a message. It gives the fields the subject and the id that
// the client knows.
func (s *Session) admit(fields [][]byte, e envelope) bool {
	subject, mark, reply := string(fields[1]), fields[2][0], ""
	if e.reply != 0 {
		reply = string(fields[e.reply])
	}
	delivery := strings.HasPrefix(reply, deliveryPrefix)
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
