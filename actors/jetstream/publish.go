package jetstream

import (
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/jetstream/publishing"
	"github.com/troupe-broker/troupe/actors/message"
	ledger "github.com/troupe-broker/troupe/actors/message/usage"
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
		case !v.Deposed && addressee(one.Subject) == s.replica.name:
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
	topic := &s.replica.leadership.Config
	return publishing.View{Name: s.replica.name, Definition: &s.replica.definition, Content: s.index.content, Upstreams: &s.upstreams.state, Now: c.Now(),
		MaxMessageBytes: int(topic.MaxMessageBytes), SegmentBytes: int(topic.SegmentBytes), Schemas: topic.Schemas,
		Active: s.active, Deposed: s.replica.maybeDeposed(c), Incomplete: s.index.lacksEarlierRecords(),
		FullOfIDs: s.index.isFullOfIDs(), PromotedTo: topic.PromotedTo, FullBudget: topic.FullBudget,
		Reserve: &s.carried.budgetReserve}
}

// publish passes a message for this partition to the publisher.
func (s *Stream) publish(c stage.Context, v *publishing.View, m *message.NATSMessage) {
	if s.partitionOf != nil && s.partitionOf(m.Subject) != s.replica.id.Index {
		return
	}
	subject := m.Subject
	if s.input.IsSet() {
		subject, _ = s.input.Apply(m.Subject)
	}
	if s.publisher.Backlog() > 0 {
		v.Queues = nodeQueues(c, s.carried.queued)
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
			"stream", s.replica.name)
	}
	if out.RefusedForMemory > 0 {
		s.index.memory.pool.AddWaits(out.RefusedForMemory)
	}
	for _, b := range out.Abandoned {
		adviseAbandoned(c, s.replica.name, b.ID, b.Reason)
	}
	s.outbox.send(out.Send...)
	s.outbox.refused += out.Refused
	if len(out.Conflicts) > 0 {
		s.sendConflicts(c, out.Conflicts)
	}
	for _, m := range out.Load {
		s.loadCounter(m)
	}
	if out.Append != nil {
		s.publisher.Requested(uint64(s.replica.appendBatch(c, out.Append)))
	}
	if out.Copied != nil {
		s.upstreams.apply(c, out.Copied, s.upstreams.state.BatchEnded(out.Copied, out.CopyRefusal))
	}
	s.serveAll(c, out.Serve)
}

// sendConflicts sends refusals that rest on the stream's state. A deposed leader sends none: its
// successor may have got the same messages, and have stored them.
func (s *Stream) sendConflicts(c stage.Context, refusals []message.NATSMessage) {
	send := func(_ stage.Context, isLeader bool) {
		if isLeader {
			s.outbox.send(refusals...)
		}
	}
	if s.mayRead(c) {
		send(c, !s.replica.maybeDeposed(c))
		return
	}
	bytes := 0
	for i := range refusals {
		bytes += len(refusals[i].Subject) + len(refusals[i].Data)
	}
	s.holdRead(c, bytes, send) // if too many wait, their publishers time out
}

// flush sends queued messages to the partition.
func (s *Stream) flush(c stage.Context) {
	if s.index.content == nil { // a late answer of the partition, after a reset
		return
	}
	if s.barrier.predecessor != nil {
		return
	}
	s.serveHeld(c)
	for more := true; more && s.publisher.HasQueued() && !s.index.awaitsFiles(); {
		v := s.view(c)
		s.applyPublishing(c, s.publisher.Refill(&v))
		out, taken := s.publisher.Cut(&v)
		s.applyPublishing(c, out)
		more = taken
		if records, needed := s.publisher.Unvalidated(&v); needed {
			s.checkSchemas(c, records)
			more = !s.publisher.IsValidating()
		}
	}
}

// loadCounter reads a counter's last message for the publisher.
func (s *Stream) loadCounter(m publishing.CounterMessage) {
	s.reader.queue(m, m.Sequence, func(c stage.Context, r *Record) {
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
func (r *replica) appendBatch(c stage.Context, b record.Batch) stage.RequestID {
	m := &message.Append{Batch: b, Acks: -1, MaxTimestamp: b.MaxTimestamp()}
	return c.Ask(r.partition(c), m, appendTimeout)
}

// appended takes the partition's answer to a batch.
func (s *Stream) appended(c stage.Context, m *message.Appended) {
	if s.restored(c, m) {
		return
	}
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
	for b := p.Ready(s.index.content); b != nil; b = p.Ready(s.index.content) {
		var r Record
		now := c.Now()
		for i := range b.Messages {
			m := &b.Messages[i]
			s.outbox.traffic.add(ledger.In, m.Data)
			if m.Offset >= s.index.next() {
				r = Record{Offset: m.Offset, Subject: m.Subject, Time: m.Time, Headers: m.Headers, Data: m.Data}
				s.apply(c, &r, now)
			}
			s.applyPublishing(c, p.Indexed(s.replica.name, m))
		}
		s.index.content.Skip(uint64(b.End) + 1)
		s.applyPublishing(c, p.EndBatch())
	}
	s.applyPublishing(c, p.TakeAcks())
}

// An open transaction of a Kafka client keeps the index from following the log. The stream serves
// the messages before it, and what is published meanwhile waits for its end.

// lacksEarlierRecords reports whether records from before this leader are not in the index. Earlier
// leaders may have written messages among them, and have acknowledged none. Until they are known,
// nothing is appended: it could repeat one, or expect a state that they have changed.
func (x *streamIndex) lacksEarlierRecords() bool { return x.next() < x.follow.start }

// awaitsTransaction reports whether published messages wait for the end of a transaction.
func (s *Stream) awaitsTransaction(c stage.Context) bool {
	if !s.index.lacksEarlierRecords() && !s.publisher.AwaitsLog(s.index.content) {
		return false
	}
	view := s.replica.log(c)
	if view == nil {
		return false
	}
	b := view.Bounds()
	return s.index.next() >= b.LastStableOffset && b.LastStableOffset < b.HighWatermark
}

// serveHeld serves the requests that wait for such messages.
func (s *Stream) serveHeld(c stage.Context) {
	if s.awaitsTransaction(c) {
		s.serveAll(c, s.publisher.TakeRequests())
	}
}
