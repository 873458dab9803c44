package jetstream

import (
	"strconv"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/lookup"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// directGet answers a request for messages without JetStream's API around them. The message follows
// as it is, with headers about its place.
func (s *Stream) directGet(c stage.Context, m *message.NATSMessage) {
	a := lookup.Direct(s.content.Index, lastFor(m), m.Data, overhead(&s.definition.Stream))
	to, bare := m.Reply, a.Bare
	if a.Single > 0 {
		s.output((*directRequest)(m), a.Single, func(c stage.Context, r *Record) {
			switch {
			case r == nil:
				s.send(message.NATSMessage{Subject: to, Header: statusHeader(lookup.NotFound), Answer: true})
			case !canSend(c, r):
				s.send(message.NATSMessage{Subject: to, Header: statusHeader("413 Message Too Large")})
			case bare:
				s.send(message.NATSMessage{Subject: to, Data: r.Data, Answer: true})
			default:
				s.send(message.NATSMessage{Subject: to, Header: r.placeHeader(s.name), Data: r.Data, Answer: true})
			}
		})
	}
	for _, one := range a.Batch {
		s.output((*directRequest)(m), one.Sequence, func(c stage.Context, r *Record) {
			if r == nil || !canSend(c, r) {
				return
			}
			out := message.NATSMessage{Subject: to, Data: r.Data}
			if !bare {
				out.Header = r.placeHeader(s.name, server.JSNumPending, strconv.FormatUint(one.Left, 10),
					server.JSLastSequence, strconv.FormatUint(one.Before, 10))
			}
			s.send(out)
		})
	}
	if a.Status != "" {
		s.directStatus(m, a.Status)
	}
}

// directRequest is a direct get as the owner of outputs.
type directRequest message.NATSMessage

// giveUp answers with an error. A status 503 would read as "no responders", and 404 as a message
// that does not exist.
func (m *directRequest) giveUp(_ stage.Context, s *Stream, _ uint64) {
	s.send(message.NATSMessage{Subject: m.Reply, Header: statusHeader("500 Object Store Unavailable")})
}

func statusHeader(text string) []byte { return []byte("NATS/1.0 " + text + "\r\n\r\n") }

func (s *Stream) directStatus(m *message.NATSMessage, text string) {
	to := m.Reply
	s.output((*directRequest)(m), 0, func(c stage.Context, _ *Record) {
		s.send(message.NATSMessage{Subject: to, Header: statusHeader(text)})
	})
}

// placeHeader returns the message's headers with those about its place in the stream.
func (r *Record) placeHeader(stream string, more ...string) []byte {
	return r.header(append([]string{server.JSStream, stream, server.JSSubject, r.Subject, server.JSSequence, strconv.FormatInt(r.Offset+1, 10),
		server.JSTimeStamp, time.UnixMilli(r.Time).UTC().Format(time.RFC3339Nano)}, more...)...)
}
