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
func (d *reader) directGet(c stage.Context, m *message.NATSMessage) {
	a := lookup.Direct(d.index.content.Index, lastFor(m), m.Data, overhead(&d.replica.definition.Stream))
	to, bare := m.Reply, a.Bare
	if a.Single > 0 {
		d.queue((*directRequest)(m), a.Single, func(c stage.Context, r *Record) {
			switch {
			case r == nil:
				d.outbox.send(message.NATSMessage{Subject: to, Header: statusHeader(lookup.NotFound), Answer: true})
			case !canSend(c, r):
				d.outbox.sendStatus(to, "413 Message Too Large")
			case bare:
				d.outbox.sendStored(message.NATSMessage{Subject: to, Data: r.Data, Answer: true})
			default:
				d.outbox.sendStored(message.NATSMessage{Subject: to, Header: r.placeHeader(d.replica.name),
					Data: r.Data, Answer: true})
			}
		})
	}
	for _, one := range a.Batch {
		d.queue((*directRequest)(m), one.Sequence, func(c stage.Context, r *Record) {
			if r == nil || !canSend(c, r) {
				return
			}
			out := message.NATSMessage{Subject: to, Data: r.Data}
			if !bare {
				out.Header = r.placeHeader(d.replica.name, server.JSNumPending, strconv.FormatUint(one.Left, 10),
					server.JSLastSequence, strconv.FormatUint(one.Before, 10))
			}
			d.outbox.sendStored(out)
		})
	}
	if a.Status != "" {
		d.directStatus(m, a.Status)
	}
}

// directRequest is a direct get as the owner of outputs.
type directRequest message.NATSMessage

// giveUp answers with an error. A status 503 would read as "no responders", and 404 as a message
// that does not exist.
func (m *directRequest) giveUp(_ stage.Context, d *reader, _ uint64) {
	d.outbox.sendStatus(m.Reply, "500 Object Store Unavailable")
}

func (d *reader) directStatus(m *message.NATSMessage, text string) {
	to := m.Reply
	d.queue((*directRequest)(m), 0, func(c stage.Context, _ *Record) {
		d.outbox.sendStatus(to, text)
	})
}

// placeHeader returns the message's headers with those about its place in the stream.
func (r *Record) placeHeader(stream string, more ...string) []byte {
	return r.header(append([]string{server.JSStream, stream, server.JSSubject, r.Subject, server.JSSequence, strconv.FormatInt(r.Offset+1, 10),
		server.JSTimeStamp, time.UnixMilli(r.Time).UTC().Format(time.RFC3339Nano)}, more...)...)
}
