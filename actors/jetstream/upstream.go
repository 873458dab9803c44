package jetstream

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/copying"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

type upstream = copying.Upstream

// readUpstream is a message to self: continue to copy.
type readUpstream struct{ upstream *upstream }

const (
	// upstreamPause is how long a stream without news is left alone.
	upstreamPause   = 50 * time.Millisecond
	upstreamTimeout = 5 * time.Second
)

// setUpstreams begins to copy the streams that the configuration names. Of several partitions only
// the first copies, once the copies of earlier leaders are known.
func (s *Stream) setUpstreams(c stage.Context) {
	if s.id.Index > 0 || s.lacksEarlierRecords() {
		return
	}
	added, save := s.upstreams.Configure(&s.definition.Stream, s.content)
	if save {
		s.saveSoon(c, saving.Sources)
	}
	for _, u := range added {
		c.Send(c.Self(), &readUpstream{u})
	}
}

// readNext takes the next step of an upstream.
func (s *Stream) readNext(c stage.Context, u *upstream) {
	origin := func(name string) *copying.Origin {
		img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
		t, partition := findStream(img, name)
		if t == nil {
			return nil
		}
		p := t.Partition(partition)
		return &copying.Origin{ID: t.PartitionID(partition), Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Unclean: p.Unclean}
	}
	s.applyCopying(c, u, s.upstreams.Next(u, s.content, copying.Lookup{Origin: origin, HasCopies: s.publisher.HasCopies}))
}

// streamRead handles the end of an upstream's read, and reports whether it was one. m is nil if
// there is no answer.
func (s *Stream) streamRead(c stage.Context, m *message.StreamRead) bool {
	u, out := s.upstreams.ReadEnded(uint64(c.Answers()), m, copying.Target{Definition: &s.definition, Input: s.input}, c.Now())
	s.applyCopying(c, u, out)
	return u != nil
}

// applyCopying carries out what was decided for an upstream.
func (s *Stream) applyCopying(c stage.Context, u *upstream, out copying.Effects) {
	if out.Lost != nil {
		where := []any{"stream", s.name, "origin", u.Name(), "first", out.Lost.First, "last", out.Lost.Last}
		if u.IsMirror() {
			c.Log().Error("stream: mirror differs from its origin, which has lost messages: save them, and create the mirror again", where...)
		} else {
			c.Log().Warn("stream: source moved back: its origin has lost messages", where...)
		}
	}
	if out.Save {
		s.saveSoon(c, saving.Sources)
	}
	switch {
	case out.Queue:
		v := s.view(c)
		s.publisher.PublishCopies(&v, u)
		s.flush(c)
		s.advance(c)
	case out.Pause:
		c.After(upstreamPause, &readUpstream{u})
	case out.Continue:
		c.Send(c.Self(), &readUpstream{u})
	case out.Compare != nil:
		s.ask(c, out.To, out.Compare, func(c stage.Context, answer any) {
			m, _ := answer.(*message.EpochStartFound)
			s.applyCopying(c, u, s.upstreams.Compared(u, m, s.content))
		})
	case out.Read != nil:
		u.Requested(uint64(c.Ask(out.To, out.Read, upstreamTimeout)))
	}
}

// readStream answers the leader of a stream that copies this one.
func (s *Stream) readStream(c stage.Context, m *message.ReadStream) {
	caller := c.Caller()
	if !s.active {
		c.Answer(caller, &message.StreamRead{Code: message.NotLeaderOrFollower})
		return
	}
	s.noteCopied(c, caller.Address.Partition.Topic, m)
	sequences, answer := copying.Select(s.content, m)
	q := &copyRequest{caller: caller, sequences: sequences, answer: answer, batch: record.NewBuilder(0)}
	add := func(c stage.Context, r *Record) {
		if r != nil && canSend(c, r) {
			r = r.exported(&s.definition, s.id.Index)
			one := copying.Copy{Sequence: uint64(r.Offset) + 1, Subject: r.Subject, Time: r.Time, Headers: r.Headers, Data: r.Data}
			one.AddTo(q.batch)
		}
	}
	for _, sequence := range sequences {
		s.output(q, sequence, add)
	}
	s.output(q, 0, func(c stage.Context, _ *Record) { q.respond(c) })
	s.advance(c)
}

// copyRequest is a ReadStream whose messages are being read.
type copyRequest struct {
	caller    stage.Caller
	sequences []uint64
	answer    *message.StreamRead
	batch     *record.Builder
}

func (q *copyRequest) respond(c stage.Context) {
	if q.batch.Count() > 0 {
		batch, err := q.batch.Build(nil)
		if err != nil {
			c.Fail(err)
		}
		q.answer.Batch = batch
	}
	c.Answer(q.caller, q.answer)
}

// giveUp answers with the messages that were read. The other stream asks for the rest.
func (q *copyRequest) giveUp(c stage.Context, _ *Stream, next uint64) {
	q.answer.Next = int64(next)
	q.answer.Left += int64(len(q.sequences) - slices.Index(q.sequences, next))
	q.respond(c)
}
