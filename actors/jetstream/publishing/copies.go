package publishing

import (
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/admission"
	"github.com/troupe-broker/troupe/actors/jetstream/copying"
)

// PublishCopies queues the messages that wait in an upstream. They go into one batch, as far as
// they fit, and the others wait for its end. So none is stored after one that the partition has
// refused.
func (p *Publisher[R]) PublishCopies(v *View, u *copying.Upstream) {
	e := entry[R]{upstream: u}
	e.Checked = u.Checked() || v.Rules().AlwaysChecks()
	p.enqueue(&e)
}

// HasCopies reports whether messages of a source are on their way to the log.
func (p *Publisher[R]) HasCopies(identity string) bool {
	from := func(u *copying.Upstream) bool { return u != nil && u.Identity() == identity }
	return slices.ContainsFunc(p.queue, func(e entry[R]) bool { return from(e.upstream) }) ||
		slices.ContainsFunc(p.inflight, func(b Batch[R]) bool { return from(b.upstream) })
}

// addCopies adds the first of an upstream's waiting messages to the record batch. It stops at one
// that cannot be stored now.
func (p *Publisher[R]) addCopies(v *View, d *draft[R], u *copying.Upstream, verdict schemaVerdict) {
	d.upstream = u
	for one := range v.Upstreams.Offer(u) {
		if refusal := v.budgetRefusal(); refusal != nil {
			u.Refuse(refusal)
			return
		}
		if verdict.known && verdict.valid == 0 {
			u.Refuse(verdict.refusal)
			return
		}
		verdict.valid--
		m := messageOf(v, one)
		if len(d.Messages) > 0 && p.builder.Bytes()+m.recordBytes() > v.batchMax() {
			return
		}
		if u.IsMirror() && one.Sequence <= d.state.Last || p.isDuplicate(v, &m) {
			continue
		}
		refusal := v.Rules().CheckSize(m.size()-len(m.Subject)-len(m.Data), len(m.Data))
		// Kafka's clients may write larger headers than those of NATS.
		if refusal != nil && refusal.ErrCode != uint16(server.JSStreamHeaderExceedsMaximumErr) {
			u.Refuse(refusal)
			return
		}
		if u.IsMirror() {
			if !p.skipTo(v, d, &m, one.Sequence) {
				return
			}
		} else {
			if d.state.CheckRoom(&m.Message) != nil {
				return
			}
			m.Time = v.Now.UnixMilli()
		}
		if v.Definition.Stream.AllowMsgCounter {
			m.Counter = admission.CopiedCounter()
			if err := m.count(&d.state); err != nil {
				p.refuse(v.Name, "", err)
				continue
			}
		}
		p.add(d, &m)
	}
}

// messageOf returns the message for a copy. A null value becomes an empty one, unless the topic
// validates values: that would not pass.
func messageOf(v *View, one *copying.Copy) Message {
	return Message{Key: one.Key, tombstone: one.Data == nil && v.validatesValues(),
		Message: admission.Message{Subject: one.Subject, Time: one.Time, Headers: one.Headers, Data: one.Data, ID: one.ID}}
}

// skipTo leaves out offsets, so that a mirror's next message keeps its sequence. It returns false
// if there are too many for this batch.
func (p *Publisher[R]) skipTo(v *View, d *draft[R], m *Message, sequence uint64) bool {
	if sequence-v.Content.NextSequence() > SkipMax {
		if len(d.Messages) == 0 {
			p.appendGap(SkipMax)
		}
		return false
	}
	m.gap = int32(sequence - d.state.Last - 1)
	p.builder.Skip(m.gap)
	d.state.Last = sequence - 1
	return true
}
