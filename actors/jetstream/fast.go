package jetstream

import (
	"github.com/troupe-broker/troupe/actors/jetstream/batches"
	"github.com/troupe-broker/troupe/actors/stage"
)

// publishFast takes a message of a fast batch.
func (s *Stream) publishFast(c stage.Context, owner string, p *publish) {
	m := batches.FastMessage{Owner: owner, Reply: p.reply, Unsupported: requiresHigherLevel(p.Headers)}
	place, responses := s.writer.fast.Add(m, batches.FastConfig{Stream: s.name, Allowed: s.definition.Stream.AllowBatchPublish}, c.Now())
	s.respondFast(c, responses)
	if !place.InBatch() {
		return
	}
	p.fast = place
	p.reply = ""
	p.Headers = withoutLevel(p.Headers)
	if err := p.checkHeaders(s.rules()); err != nil {
		s.refusePublish(c, p, err)
		return
	}
	s.writer.enqueue(*p)
}

// isDropped reports whether a message is left out because one before it in its batch has failed.
func (s *Stream) isDropped(c stage.Context, p *publish) bool {
	dropped, responses := s.writer.fast.Drop(p.fast)
	s.respondFast(c, responses)
	return dropped
}

// respondFast sends responses to the clients of fast batches.
func (s *Stream) respondFast(c stage.Context, responses []batches.Response) {
	for _, r := range responses {
		if r.Refusal != nil {
			s.refuse(c, r.Reply, r.Refusal)
		} else {
			s.answer(c, r.Reply, r.Body)
		}
	}
}
