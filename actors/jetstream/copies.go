package jetstream

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/admission"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// copied is a message of another stream that is not stored here yet.
type copied struct {
	publish
	// place is its sequence there.
	place uint64
}

// readCopies returns the messages of another stream as this one stores them.
func (s *Stream) readCopies(u *upstream, read record.Batch) (all []copied, err error) {
	if len(read) == 0 {
		return nil, nil
	}
	for r, err := range record.All(read, decompressedMax) {
		if err != nil {
			return nil, err
		}
		var headers []record.Header
		var h record.Header
		for rest := r.Headers; rest.Next(&h); {
			headers = append(headers, h)
		}
		if len(h.Value) != 8 {
			return nil, errors.New("a message has no sequence")
		}
		one := copied{place: binary.BigEndian.Uint64(h.Value)}
		one.Record = Record{Subject: string(r.Key), Time: r.Timestamp, Data: r.Value, Headers: headers[:len(headers)-1]}
		if s.convertCopy(u, &one) {
			all = append(all, one)
		}
	}
	return all, nil
}

// convertCopy gives a message its subject and headers here. It returns false for one that is left
// out.
func (s *Stream) convertCopy(u *upstream, one *copied) bool {
	one.Headers = slices.DeleteFunc(one.Headers, func(h record.Header) bool {
		name := string(h.Key)
		return strings.HasPrefix(name, "Nats-Batch-") || !u.mirror && (name == server.JSStreamSource || strings.HasPrefix(name, content.ExpectedPrefix))
	})
	if !u.mirror {
		one.Headers = content.WithoutRollupOfAll(one.Headers)
		source, rest, _ := strings.Cut(u.cursor.Identity, " ")
		value := fmt.Appendf(nil, "%s %d %s %s %s", source, one.place, rest, one.Subject, u.cursor.Origin())
		one.Headers = append(one.Headers, record.Header{Key: []byte(server.JSStreamSource), Value: value})
		one.id = one.headerValue(server.JSMsgId)
	}
	to, ok := u.copySubject(one.Subject)
	if !ok || s.definition.Stream.AllowMsgCounter && one.headerValue(server.JSMessageIncr) == "" {
		return false
	}
	if s.input.source != "" {
		to, _ = s.input.apply(to)
	}
	one.Subject = to
	one.key, ok = s.definition.Prefix.Key(to)
	return ok
}

// queueCopies queues the messages that wait in an upstream. They go into one batch, as far as they
// fit, and the others wait for its end. So none is stored after one that the partition has refused.
func (s *Stream) queueCopies(c stage.Context, u *upstream) {
	checked := u.mirror || s.rules().AlwaysChecks() || slices.ContainsFunc(u.waiting, func(one copied) bool { return one.id != "" })
	s.writer.enqueue(publish{upstream: u, checked: checked})
	s.flush(c)
	s.advance(c)
}

// addCopies adds the first of an upstream's waiting messages to the record batch. It stops at one
// that cannot be stored now.
func (s *Stream) addCopies(c stage.Context, state *admission.State, batch *inflightBatch, u *upstream) {
	batch.upstream = u
	u.taken = 0
	u.refusal = nil
	for ; u.taken < len(u.waiting) && slices.Contains(s.upstreams, u); u.taken++ {
		p, place := u.waiting[u.taken].publish, u.waiting[u.taken].place
		if len(batch.messages) > 0 && s.writer.builder.Bytes()+recordBytes(&p) > s.batchMax() {
			return
		}
		if u.mirror && place <= state.Last || s.isDuplicate(c, &p) {
			continue
		}
		u.refusal = s.rules().CheckSize(p.size()-len(p.Subject)-len(p.Data), len(p.Data))
		// Kafka's clients may write larger headers than those of NATS.
		if u.refusal != nil && u.refusal.ErrCode == uint16(server.JSStreamHeaderExceedsMaximumErr) {
			u.refusal = nil
		}
		if u.refusal != nil {
			return
		}
		if u.mirror {
			if !s.skipTo(c, state, batch, &p, place) {
				return
			}
		} else {
			if m := p.candidate(); state.CheckRoom(&m) != nil {
				return
			}
			p.Time = c.Now().UnixMilli()
		}
		if s.definition.Stream.AllowMsgCounter {
			p.counter = admission.CopiedCounter()
			if err := p.count(state); err != nil {
				s.refuse(c, "", err)
				continue
			}
		}
		s.writer.add(state, batch, &p)
	}
}

// skipTo leaves out offsets, so that a mirror's next message keeps its sequence. It returns false
// if there are too many for this batch.
func (s *Stream) skipTo(c stage.Context, state *admission.State, batch *inflightBatch, p *publish, sequence uint64) bool {
	if sequence-s.content.NextSequence() > skipMax {
		if len(batch.messages) == 0 {
			s.appendGap(c, skipMax)
		}
		return false
	}
	p.gap = int32(sequence - state.Last - 1)
	s.writer.builder.Skip(p.gap)
	state.Last = sequence - 1
	return true
}

// appendGap appends a batch that only leaves out offsets.
func (s *Stream) appendGap(c stage.Context, offsets int32) {
	skip := record.NewBuilder(0)
	skip.Skip(offsets)
	b, err := skip.Build(nil)
	if err != nil {
		c.Fail(err)
	}
	s.writer.inflight = append(s.writer.inflight, inflightBatch{request: s.appendBatch(c, b), base: -1, gap: offsets})
}

// copiesEnded continues an upstream after its batch. refusal is nil if that is stored. u may be
// nil.
func (s *Stream) copiesEnded(c stage.Context, u *upstream, refusal *server.ApiError) {
	if u == nil {
		return
	}
	if refusal != nil {
		u.refusal = refusal
		u.taken = 0
	}
	if u.taken == 0 {
		c.After(upstreamPause, &readUpstream{u})
		return
	}
	if !u.mirror {
		u.cursor.Stored(s.sources, u.waiting[u.taken-1].place)
		s.saveSoon(c, sourcesValue)
	}
	u.waiting = u.waiting[u.taken:]
	if len(u.waiting) == 0 {
		u.waiting = nil
	}
	c.Send(c.Self(), &readUpstream{u})
}

// hasCopies reports whether messages of a source are on their way to the log.
func (w *writer) hasCopies(identity string) bool {
	from := func(u *upstream) bool { return u != nil && u.cursor.Identity == identity }
	return slices.ContainsFunc(w.queue, func(p publish) bool { return from(p.upstream) }) ||
		slices.ContainsFunc(w.inflight, func(b inflightBatch) bool { return from(b.upstream) })
}
