package jetstream

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/copying"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// upstream is another stream whose messages this one copies: its mirror or one of its sources.
type upstream struct {
	config *server.StreamSource
	// mirror: the copies keep their sequences.
	mirror     bool
	filters    []string
	transforms []transform
	cursor     copying.Cursor
	// request is the read that is under way; 0: none.
	request stage.RequestID
	// waiting are messages that were read and are not stored. Nothing is read until they are.
	waiting []copied
	// taken is how many of them the last batch has dealt with.
	taken int
	// refusal is why the first of them cannot be stored; nil also if the stream is only full.
	refusal *server.ApiError
	lag     uint64
	// missing is set while there is no such stream.
	missing  bool
	activeAt time.Time
}

// readUpstream is a message to self: continue to copy. An upstream has one of these under way, or
// a read, or its copies.
type readUpstream struct{ upstream *upstream }

const (
	// upstreamPause is how long a stream without news is left alone.
	upstreamPause   = 50 * time.Millisecond
	upstreamTimeout = 5 * time.Second
	upstreamBytes   = 512 << 10
)

// setUpstreams prepares the streams that the configuration names. Those that stay keep their place.
// Of several partitions only the first copies, once the copies of earlier leaders are known.
func (s *Stream) setUpstreams(c stage.Context) {
	if s.id.Index > 0 || s.lacksEarlierRecords() {
		return
	}
	s.noteLoggedSources(c)
	d := &s.definition.Stream
	all := slices.Clone(d.Sources)
	if d.Mirror != nil {
		all = append(all, d.Mirror)
	}
	before := s.upstreams
	s.upstreams = nil
	for _, one := range all {
		u := &upstream{config: one, mirror: one == d.Mirror, filters: copiedFilters(one)}
		u.cursor = copying.Cursor{Identity: identityOf(one), Mirror: u.mirror, Start: one.OptStartSeq}
		for _, t := range one.SubjectTransforms {
			u.transforms = append(u.transforms, newTransform(t.Source, t.Destination))
		}
		same := func(o *upstream) bool { return o.cursor.Identity == u.cursor.Identity && o.mirror == u.mirror }
		if i := slices.IndexFunc(before, same); i >= 0 {
			kept := before[i]
			before = slices.Delete(before, i, i+1)
			kept.config = u.config
			kept.cursor.Start = u.cursor.Start
			kept.filters = u.filters
			kept.transforms = u.transforms
			s.upstreams = append(s.upstreams, kept)
			continue
		}
		s.upstreams = append(s.upstreams, u)
		c.Send(c.Self(), &readUpstream{u})
	}
}

// identityOf returns how the headers of copies name a source: with its first filter and
// destination.
func identityOf(from *server.StreamSource) string {
	if len(from.SubjectTransforms) > 0 {
		return from.Name + " " + from.SubjectTransforms[0].Source + " " + from.SubjectTransforms[0].Destination
	}
	return from.Name + " " + cmp.Or(from.FilterSubject, ">") + " >"
}

// answeredUpstream returns the upstream whose read the current message answers, or nil.
func (s *Stream) answeredUpstream(c stage.Context) *upstream {
	for _, u := range s.upstreams {
		if u.request == c.Answers() {
			u.request = 0
			return u
		}
	}
	return nil
}

// readNext stores the messages of another stream that wait, or asks its leader for the next ones.
func (s *Stream) readNext(c stage.Context, u *upstream) {
	switch {
	case !slices.Contains(s.upstreams, u):
		return
	case len(u.waiting) > 0:
		s.queueCopies(c, u)
		return
	case config.IsForeign(u.config), !u.cursor.Placed() && s.writer.hasCopies(u.cursor.Identity):
		c.After(upstreamPause, &readUpstream{u})
		return
	}
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	t, partition := findStream(img, u.config.Name)
	u.missing = t == nil
	if u.missing || t.Partition(partition).Leader == message.NoNode {
		c.After(upstreamPause, &readUpstream{u})
		return
	}
	u.cursor.SetOrigin(hex.EncodeToString(t.ID[:4]), s.sources)
	if s.askForLoss(c, u, t, partition) {
		return
	}
	ask := &message.ReadStream{From: int64(u.cursor.Place(s.sources, s.content.NextSequence())), Filters: u.filters}
	if ask.From == 0 && u.config.OptStartTime != nil {
		ask.Since = u.config.OptStartTime.UnixMilli()
	}
	u.request = c.Ask(message.StreamAt(t.Partition(partition).Leader, t.PartitionID(partition)), ask, upstreamTimeout)
}

// readStream answers the leader of a stream that copies this one.
func (s *Stream) readStream(c stage.Context, m *message.ReadStream) {
	from, caller := uint64(max(m.From, 1)), c.Caller()
	if !s.active {
		c.Answer(caller, &message.StreamRead{Code: message.NotLeaderOrFollower})
		return
	}
	s.noteCopied(c, caller.Address.Partition.Topic, m)
	if m.Since > 0 {
		from = s.content.AtTime(m.Since)
	}
	found := &message.StreamRead{Next: int64(max(from, s.content.NextSequence()))}
	b, bytes := record.NewBuilder(0), 0
	for selected := s.content.Select(m.Filters); bytes < upstreamBytes; {
		one, ok := selected.Next(from)
		if !ok {
			break
		}
		from = one.Sequence + 1
		bytes += int(one.Size)
		if bytes >= upstreamBytes {
			found.Next = int64(from)
			found.Left = int64(selected.Count(from))
		}
		s.output(one.Sequence, func(c stage.Context, r *Record) {
			if r != nil && canSend(c, r) {
				r = r.exported(&s.definition, s.id.Index)
				place := binary.BigEndian.AppendUint64(nil, uint64(r.Offset)+1)
				b.Add(r.Time, []byte(r.Subject), r.Data, append(slices.Clip(r.Headers), record.Header{Key: []byte("sequence"), Value: place})...)
			}
		})
	}
	s.output(0, func(c stage.Context, _ *Record) {
		if b.Count() > 0 {
			batch, err := b.Build(nil)
			if err != nil {
				c.Fail(err)
			}
			found.Batch = batch
		}
		c.Answer(caller, found)
	})
	s.advance(c)
}

// streamRead copies messages of another stream.
func (s *Stream) streamRead(c stage.Context, m *message.StreamRead) {
	u := s.answeredUpstream(c)
	if u == nil {
		return
	}
	all, err := s.readCopies(u, m.Batch)
	if err != nil {
		u.refusal = server.NewJSStreamGeneralError(err)
	}
	if m.Code == message.OK && err == nil {
		u.activeAt = c.Now()
		u.lag = uint64(m.Left)
		u.cursor.Read(uint64(m.Next))
		u.waiting = all
	}
	if len(u.waiting) == 0 {
		c.After(upstreamPause, &readUpstream{u})
		return
	}
	s.queueCopies(c, u)
}

// copySubject returns the subject that a copy gets; ok is false if the message is not copied.
func (u *upstream) copySubject(s string) (mapped string, ok bool) {
	for i := range u.transforms {
		mapped, ok = u.transforms[i].apply(s)
		if ok {
			return mapped, true
		}
	}
	return s, len(u.transforms) == 0 && subject.MatchesAny(s, u.filters)
}

// upstreamFailed handles that a read got no answer, and reports whether it was one.
func (s *Stream) upstreamFailed(c stage.Context) bool {
	u := s.answeredUpstream(c)
	if u != nil {
		c.After(upstreamPause, &readUpstream{u})
	}
	return u != nil
}

// sourceInfo returns an upstream as JetStream's API shows it.
func (u *upstream) sourceInfo(now time.Time) *server.StreamSourceInfo {
	i := &server.StreamSourceInfo{Name: u.config.Name, FilterSubject: u.config.FilterSubject, SubjectTransforms: u.config.SubjectTransforms,
		Active: -1, External: u.config.External, Lag: u.lag + uint64(len(u.waiting)), Error: u.refusal}
	if first := u.cursor.Diverged(); first > 0 && i.Error == nil {
		i.Error = server.NewJSStreamGeneralError(
			fmt.Errorf("the origin has lost its messages from sequence %d on, and the mirror lacks those that replace them", first))
	}
	if u.missing {
		i.Error = server.NewJSStreamNotFoundError()
	}
	if config.IsForeign(u.config) {
		i.Error = server.NewJSSourceConsumerSetupFailedError(errors.New("streams of other domains and accounts cannot be copied"))
	}
	if !u.activeAt.IsZero() {
		i.Active = now.Sub(u.activeAt)
	}
	return i
}
