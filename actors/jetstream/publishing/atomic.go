package publishing

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/admission"
	"github.com/troupe-broker/troupe/actors/jetstream/batches"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

// atomicBatch is a committed atomic batch.
type atomicBatch = batches.Atomic[Message]

// publishAtomic takes a message of an atomic batch. The last one commits the batch.
func (p *Publisher[R]) publishAtomic(v *View, owner string, m *Message) {
	part := batches.AtomicPart{Key: batches.Key{Owner: owner, ID: m.header(server.JSBatchId)}, Sequence: m.header(server.JSBatchSeq),
		Unsupported: admission.RequiresHigherLevel(m.Headers)}
	part.Commit, part.Commits = content.Get(m.Headers, server.JSBatchCommit)
	reply := m.reply
	m.reply = ""
	m.removeLevel()
	part.Bytes = m.recordBytes()
	limits := batches.AtomicConfig{Allowed: v.Definition.Stream.AllowAtomicPublish, MaxMessageBytes: v.MaxMessageBytes,
		IsFull: p.isFullOfBatches(v.Queues)}
	out := p.atomic.Add(&part, *m, limits, v.Now)
	if out.Abandoned != "" {
		p.abandon(part.ID, out.Abandoned)
	}
	switch {
	case out.Refusal != nil:
		p.refuseAtomic(v, reply, out.Refusal)
	case out.Committed != nil:
		p.commitAtomic(v, out.Committed, reply)
	case reply != "":
		p.send(message.NATSMessage{Subject: reply})
	}
}

func (p *Publisher[R]) abandon(id string, reason server.BatchAbandonReason) {
	out := p.effects()
	out.Abandoned = append(out.Abandoned, Abandoned{id, reason})
}

// refuseAtomic answers a message of an atomic batch with an error. A leader that may be deposed
// does not: the other leader may have the whole batch.
func (p *Publisher[R]) refuseAtomic(v *View, reply string, err *server.ApiError) {
	if v.Deposed {
		reply = ""
	}
	p.refuse(v.Name, reply, err)
}

// commitAtomic queues the messages of a batch as one.
func (p *Publisher[R]) commitAtomic(v *View, b *atomicBatch, reply string) {
	last := &b.Messages[len(b.Messages)-1]
	if b.Marked {
		last.Headers = append(last.Headers, record.Header{Key: []byte(server.JSBatchCommit), Value: []byte("1")})
	}
	id, _ := json.Marshal(b.ID) // it is text
	last.reply = reply
	last.result = `,"batch":` + string(id) + `,"count":` + strconv.Itoa(len(b.Messages))
	for i := range b.Messages {
		b.Messages[i].Time = v.Now.UnixMilli()
	}
	e := entry[R]{atomic: b}
	e.reply = reply
	e.Checked = needsState(&v.Definition.Stream, b)
	p.enqueue(&e)
}

// needsState reports whether a batch can only be checked when everything before it is in the log.
func needsState(c *server.StreamConfig, b *atomicBatch) bool {
	return c.AllowMsgCounter || c.Discard == server.DiscardNew || slices.ContainsFunc(b.Messages, func(m Message) bool {
		return slices.ContainsFunc(m.Headers, func(h record.Header) bool {
			return string(h.Key) == server.JSMsgId || strings.HasPrefix(string(h.Key), content.ExpectedPrefix)
		})
	})
}

// repeatsID reports whether an atomic batch has the id of a message that is under way. b may be
// nil.
func (p *Publisher[R]) repeatsID(b *atomicBatch) bool {
	return b != nil && slices.ContainsFunc(b.Messages, func(m Message) bool { return p.ids[m.header(server.JSMsgId)] != nil })
}

// addAtomic adds the messages of an atomic batch to the record batch, or refuses them all.
func (p *Publisher[R]) addAtomic(v *View, d *draft[R], b *atomicBatch, reply string) {
	check := d.state.Atomic()
	for i := range b.Messages {
		m := &b.Messages[i]
		id := m.header(server.JSMsgId)
		err := cmp.Or(check.Admit(&m.Message, p.ids[id] != nil, v.Now), p.checkMemory(v, m, id))
		if err != nil {
			p.refuseAtomic(v, reply, err)
			return
		}
		m.reportTotal()
	}
	for i := range b.Messages {
		p.add(d, &b.Messages[i])
	}
}
