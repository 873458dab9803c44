package jetstream

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/admission"
	"github.com/troupe-broker/troupe/actors/jetstream/batches"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// atomicBatch is a committed atomic batch.
type atomicBatch = batches.Atomic[publish]

// recordOverhead is the most that a record has besides its key, value and headers, and
// headerOverhead the same for a header.
const (
	recordOverhead = 40
	headerOverhead = 10
)

// recordBytes is the most that a message's record takes in a batch.
func recordBytes(p *publish) int {
	n := recordOverhead + len(p.key) + len(p.Data)
	for _, h := range p.Headers {
		n += headerOverhead + len(h.Key) + len(h.Value)
	}
	return n
}

// publishAtomic takes a message of an atomic batch. The last one commits the batch.
func (s *Stream) publishAtomic(c stage.Context, key batches.Key, p *publish) {
	part := batches.AtomicPart{Key: key, Sequence: p.headerValue(server.JSBatchSeq), Unsupported: requiresHigherLevel(p.Headers)}
	part.Commit, part.Commits = content.Get(p.Headers, server.JSBatchCommit)
	reply := p.reply
	p.reply = ""
	p.Headers = withoutLevel(p.Headers)
	part.Bytes = recordBytes(p)
	limits := batches.AtomicConfig{Allowed: s.definition.Stream.AllowAtomicPublish, MaxMessageBytes: int(s.leadership.Config.MaxMessageBytes)}
	out := s.writer.atomic.Add(&part, *p, limits, c.Now())
	if out.Abandoned != "" {
		s.adviseAbandoned(c, key.ID, out.Abandoned)
	}
	switch {
	case out.Refusal != nil:
		s.refuseAtomic(c, reply, out.Refusal)
	case out.Committed != nil:
		s.commitAtomic(c, out.Committed, reply)
	case reply != "":
		s.send(message.NATSMessage{Subject: reply})
	}
}

// refuseAtomic answers a message of an atomic batch with an error. A leader that may be deposed
// does not: the other leader may have the whole batch.
func (s *Stream) refuseAtomic(c stage.Context, reply string, err *server.ApiError) {
	if s.maybeDeposed(c) {
		reply = ""
	}
	s.refuse(c, reply, err)
}

// commitAtomic queues the messages of a batch as one.
func (s *Stream) commitAtomic(c stage.Context, b *atomicBatch, reply string) {
	last := &b.Messages[len(b.Messages)-1]
	if b.Marked {
		last.Headers = append(last.Headers, record.Header{Key: []byte(server.JSBatchCommit), Value: []byte("1")})
	}
	id, err := json.Marshal(b.ID)
	if err != nil {
		c.Fail(err)
	}
	last.reply = reply
	last.result = `,"batch":` + string(id) + `,"count":` + strconv.Itoa(len(b.Messages))
	for i := range b.Messages {
		b.Messages[i].Time = c.Now().UnixMilli()
	}
	s.writer.enqueue(publish{atomic: b, reply: reply, checked: s.needsState(b)})
}

// needsState reports whether a batch can only be checked when everything before it is in the log.
func (s *Stream) needsState(b *atomicBatch) bool {
	d := &s.definition.Stream
	return d.AllowMsgCounter || d.Discard == server.DiscardNew || slices.ContainsFunc(b.Messages, func(p publish) bool {
		return slices.ContainsFunc(p.Headers, func(h record.Header) bool {
			return string(h.Key) == server.JSMsgId || strings.HasPrefix(string(h.Key), content.ExpectedPrefix)
		})
	})
}

// abandonAtomic gives up the batches whose clients have sent nothing for too long.
func (s *Stream) abandonAtomic(c stage.Context) {
	for _, id := range s.writer.atomic.Expire(c.Now()) {
		s.adviseAbandoned(c, id, server.BatchTimeout)
	}
}

// addAtomic adds the messages of an atomic batch to the record batch, or refuses them all.
func (s *Stream) addAtomic(c stage.Context, state *admission.State, batch *inflightBatch, b *atomicBatch, reply string) {
	check := state.Atomic()
	for i := range b.Messages {
		p := &b.Messages[i]
		m := p.candidate()
		if err := check.Admit(&m, s.writer.ids[p.headerValue(server.JSMsgId)] != nil, c.Now()); err != nil {
			s.refuseAtomic(c, reply, err)
			return
		}
		p.adopt(&m)
		p.reportTotal()
	}
	for i := range b.Messages {
		s.writer.add(state, batch, &b.Messages[i])
	}
}
