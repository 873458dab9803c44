package jetstream

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/jetstream/publishing"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// appendTimeout is long, because the partition always answers or fails.
const appendTimeout = time.Hour

// eventPrefix begins the subjects of advisories, which a stream can have.
const eventPrefix = "$JS.EVENT."

// received sorts messages by what they are for.
func (s *Stream) received(c stage.Context, m *message.ReceivedNATS) {
	if !s.active {
		return
	}
	v := s.view(c)
	for i := range m.Messages {
		one := &m.Messages[i]
		switch {
		case !strings.HasPrefix(one.Subject, "$JS.") || strings.HasPrefix(one.Subject, eventPrefix):
			s.publish(c, &v, one)
		case !v.Deposed && addressee(one.Subject) == s.name:
			s.control(c, one)
		}
	}
	s.flush(c)
	s.advance(c)
}

// controlPrefixes begin the subjects that a stream's leader takes itself. Its name follows.
var controlPrefixes = []string{"$JS.ACK.", requestNext, directGetPrefix, "$JS.FC.", "$JS.SNAPSHOT.ACK.", "$JS.SNAPSHOT.RESTORE."}

// addressee returns the stream that a subject of JetStream is for; empty: none. A stream whose
// subjects begin with a wildcard also gets the messages for others.
func addressee(subject string) string {
	for _, prefix := range controlPrefixes {
		if rest, ok := strings.CutPrefix(subject, prefix); ok {
			name, _, _ := strings.Cut(rest, ".")
			return name
		}
	}
	return ""
}

// view returns the stream as its publisher sees it now. The index must be open.
func (s *Stream) view(c stage.Context) publishing.View {
	topic := &s.leadership.Config
	return publishing.View{Name: s.name, Definition: &s.definition, Content: s.content, Upstreams: &s.upstreams, Now: c.Now(),
		MaxMessageBytes: int(topic.MaxMessageBytes), SegmentBytes: int(topic.SegmentBytes), Schemas: topic.Schemas,
		Active: s.active, Deposed: s.maybeDeposed(c), Incomplete: s.lacksEarlierRecords()}
}

// publish passes a message for this partition to the publisher.
func (s *Stream) publish(c stage.Context, v *publishing.View, m *message.NATSMessage) {
	if s.partitionOf != nil && s.partitionOf(m.Subject) != s.id.Index {
		return
	}
	subject := m.Subject
	if s.input.IsSet() {
		subject, _ = s.input.Apply(m.Subject)
	}
	if s.publisher.Backlog() > 0 {
		v.QueueMax, v.OthersQueued = nodeQueues(c, s.carried.queued)
	}
	s.applyPublishing(c, s.publisher.Publish(v, subject, m))
}

// applyPublishing carries out what the publisher has decided. out may be nil.
func (s *Stream) applyPublishing(c stage.Context, out *publishing.Effects[apiRequest]) {
	switch {
	case out == nil:
		return
	case out.Err != nil:
		c.Fail(out.Err)
	case out.Restart:
		s.reset(c)
		c.After(followPause, &followAgain{})
		return
	case out.WarnFlood:
		c.Log().Warn("stream: messages arrive faster than they are stored and are refused; have publishers wait for acknowledgements",
			"stream", s.name)
	}
	for _, b := range out.Abandoned {
		s.advisor.batchAbandoned(c, b.ID, b.Reason)
	}
	s.send(out.Send...)
	s.refused += out.Refused
	for _, m := range out.Load {
		s.loadCounter(m)
	}
	if out.Append != nil {
		s.publisher.Requested(uint64(s.appendBatch(c, out.Append)))
	}
	if out.Copied != nil {
		s.applyCopying(c, out.Copied, s.upstreams.BatchEnded(out.Copied, out.CopyRefusal))
	}
	s.serveAll(c, out.Serve)
}

func (s *Stream) answer(c stage.Context, reply string, response any) {
	data, err := json.Marshal(response)
	if err != nil {
		c.Fail(err)
	}
	s.send(message.NATSMessage{Subject: reply, Data: data, Answer: true})
}

// send publishes messages to clients, together with all others of this step.
func (s *Stream) send(m ...message.NATSMessage) { s.outgoing = append(s.outgoing, m...) }

// sendOutgoing hands over what this step publishes.
func (s *Stream) sendOutgoing(c stage.Context) {
	if len(s.outgoing) > 0 || s.refused > 0 {
		c.Send(message.NATSAt(c.Self().Node), &message.PublishNATS{Messages: s.outgoing, Refused: s.refused, Buffers: s.reader.used})
		s.reader.used = nil
		s.outgoing = nil
		s.refused = 0
	}
}

// flush sends queued messages to the partition.
func (s *Stream) flush(c stage.Context) {
	if s.content == nil { // a late answer of the partition, after a reset
		return
	}
	s.serveHeld(c)
	for more := true; more && s.publisher.HasQueued(); {
		v := s.view(c)
		out, taken := s.publisher.Cut(&v)
		s.applyPublishing(c, out)
		more = taken
		if records, needed := s.publisher.Unvalidated(&v); needed {
			checkSchemas(c, s, records)
			more = !s.publisher.IsValidating()
		}
	}
}

// loadCounter reads a counter's last message for the publisher.
func (s *Stream) loadCounter(m publishing.CounterMessage) {
	s.output(m, m.Sequence, func(c stage.Context, r *Record) {
		if r == nil {
			r = &Record{Offset: int64(m.Sequence) - 1}
		}
		if s.publisher.CounterLoaded(m.Subject, uint64(r.Offset)+1, r.Headers, r.Data) {
			s.flush(c)
		}
	})
}

// appendBatch asks the partition to append a batch. The answer comes when all in-sync replicas have
// it.
func (s *Stream) appendBatch(c stage.Context, b record.Batch) stage.RequestID {
	m := &message.Append{Batch: b, Acks: -1, MaxTimestamp: b.MaxTimestamp()}
	return c.Ask(message.PartitionAt(c.Self().Node, s.id), m, appendTimeout)
}

// appended takes the partition's answer to a batch.
func (s *Stream) appended(c stage.Context, m *message.Appended) {
	if id := uint64(c.Answers()); m.Code != message.OK && s.publisher.Awaits(id) {
		v := s.view(c)
		out := s.publisher.Failed(&v, id, m)
		restart := out.Restart
		s.applyPublishing(c, out)
		if restart {
			return
		}
	} else {
		s.publisher.Appended(id, m.BaseOffset)
		s.appendedReady(c)
	}
	s.flush(c)
	s.advance(c)
	s.continueFollow(c)
}

// appendedReady adds the batches to the index that follow what it has, and acknowledges them.
func (s *Stream) appendedReady(c stage.Context) {
	p := &s.publisher
	for b := p.Ready(s.content); b != nil; b = p.Ready(s.content) {
		var r Record
		for i := range b.Messages {
			m := &b.Messages[i]
			if m.Offset >= s.next() {
				r = Record{Offset: m.Offset, Subject: m.Subject, Time: m.Time, Headers: m.Headers, Data: m.Data}
				s.apply(c, &r)
			}
			s.applyPublishing(c, p.Indexed(s.name, m))
		}
		s.content.Skip(uint64(b.End) + 1)
		s.applyPublishing(c, p.EndBatch())
	}
	s.applyPublishing(c, p.TakeAcks())
}
