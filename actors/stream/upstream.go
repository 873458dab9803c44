package stream

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/subject"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stream/config"
	"github.com/troupe-broker/troupe/persistence/record"
)

// upstream is another stream whose messages this one copies: its mirror or one of its sources.
type upstream struct {
	config *server.StreamSource
	// mirror: the copies keep their sequences.
	mirror     bool
	filters    []string
	transforms []transform
	// identity is how the headers of copies name the source.
	identity string
	// origin is the beginning of the source's topic id. It changes when the source is created again.
	// The header of each copy has it.
	origin string
	// next is the sequence from which on the stream is read; 0: it is not known yet.
	next uint64
	// request is a read or an append that is under way; 0: none.
	request   stage.RequestID
	appending bool
	after     uint64 // next becomes after when the append is done
	lag       uint64
	// missing is set while there is no such stream.
	missing  bool
	activeAt time.Time
}

type readUpstream struct{ identity string }

const (
	// upstreamPause is how long a stream without news is left alone.
	upstreamPause   = 50 * time.Millisecond
	upstreamTimeout = 5 * time.Second
	upstreamBytes   = 512 << 10
)

// setUpstreams prepares the streams that the configuration names. Those that stay keep their place.
// Of several partitions only the first copies.
func (s *Stream) setUpstreams(c stage.Context) {
	if s.id.Index > 0 {
		return
	}
	d := &s.definition.Stream
	all := slices.Clone(d.Sources)
	if d.Mirror != nil {
		all = append(all, d.Mirror)
	}
	before := s.upstreams
	s.upstreams = nil
	for _, one := range all {
		u := &upstream{config: one, mirror: one == d.Mirror, filters: copiedFilters(one)}
		sources, destinations := ">", ">"
		for i, t := range one.SubjectTransforms {
			u.transforms = append(u.transforms, newTransform(t.Source, t.Destination))
			if i == 0 {
				sources = t.Source
				destinations = t.Destination
			}
		}
		if one.FilterSubject != "" {
			sources = one.FilterSubject
		}
		u.identity = one.Name + " " + sources + " " + destinations
		if i := slices.IndexFunc(before, func(o *upstream) bool { return o.identity == u.identity && o.mirror == u.mirror }); i >= 0 {
			u.next = before[i].next
			u.origin = before[i].origin
		}
		s.upstreams = append(s.upstreams, u)
		c.Send(c.Self(), &readUpstream{u.identity})
	}
}

func (s *Stream) upstream(which func(u *upstream) bool) *upstream {
	if i := slices.IndexFunc(s.upstreams, which); i >= 0 {
		return s.upstreams[i]
	}
	return nil
}

// readNext asks the leader of another stream for its next messages.
func (s *Stream) readNext(c stage.Context, identity string) {
	u := s.upstream(func(u *upstream) bool { return u.identity == identity && !config.IsForeign(u.config) })
	if u == nil || !s.active || u.request != 0 {
		return
	}
	if s.definition.Stream.AllowMsgCounter && s.hasCopies() {
		c.After(upstreamPause, &readUpstream{identity})
		return
	}
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	topic, partition := config.TopicOf(u.config.Name)
	t := img.Topic(topic)
	u.missing = t == nil || t.Partition(partition) == nil
	if u.missing || t.Partition(partition).Leader == message.NoNode {
		c.After(upstreamPause, &readUpstream{identity})
		return
	}
	if origin := hex.EncodeToString(t.ID[:4]); origin != u.origin {
		u.origin = origin
		u.next = 0
	}
	ask := &message.ReadStream{From: int64(s.place(u)), Filters: u.filters}
	if ask.From == 0 && u.config.OptStartTime != nil {
		ask.Since = u.config.OptStartTime.UnixMilli()
	}
	u.request = c.Ask(message.StreamAt(t.Partition(partition).Leader, t.PartitionID(partition)), ask, upstreamTimeout)
}

// place returns the sequence from which on another stream is read. The log has the last copy. A
// source that was deleted and created again is read from its beginning.
func (s *Stream) place(u *upstream) uint64 {
	if u.next == 0 {
		u.next = u.config.OptStartSeq
		if u.mirror {
			u.next = max(u.next, s.content.NextSequence())
		} else if last := s.content.Copied[u.identity]; last > 0 && cmp.Or(s.content.CopiedFrom[u.identity], u.origin) == u.origin {
			u.next = last + 1
		}
	}
	return u.next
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
	for bytes < upstreamBytes {
		one, ok := s.content.Next(from, m.Filters)
		if !ok {
			break
		}
		from = one.Sequence + 1
		bytes += int(one.Size)
		if bytes >= upstreamBytes {
			found.Next = int64(from)
			found.Left = int64(s.content.Count(from, m.Filters))
		}
		s.output(one.Sequence, func(_ stage.Context, r *Record) {
			if r != nil {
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
	u := s.upstream(func(u *upstream) bool { return u.request == c.Answers() })
	if u == nil {
		return
	}
	u.request = 0
	u.lag = uint64(m.Left)
	if m.Code != message.OK {
		c.After(upstreamPause, &readUpstream{u.identity})
		return
	}
	u.activeAt = c.Now()
	batch := s.copyBatch(u, m.Batch)
	if batch == nil {
		u.next = uint64(m.Next)
		s.flush(c)
		s.advance(c)
		c.After(upstreamPause, &readUpstream{u.identity})
		return
	}
	u.appending = true
	u.after = uint64(m.Next)
	u.request = s.appendBatch(c, batch)
}

// copyBatch returns the batch for the messages that were read; nil if none is to be copied. Those
// of a mirror keep their offsets.
func (s *Stream) copyBatch(u *upstream, read []byte) record.Batch {
	if len(read) == 0 {
		return nil
	}
	b := record.NewBuilder(0)
	next := s.content.NextSequence()
	for r, err := range record.All(record.Batch(read), decompressedMax) {
		if err != nil {
			return nil
		}
		var headers []record.Header
		var h record.Header
		for rest := r.Headers; rest.Next(&h); {
			headers = append(headers, h)
		}
		place := binary.BigEndian.Uint64(headers[len(headers)-1].Value)
		headers = headers[:len(headers)-1]
		headers = slices.DeleteFunc(headers, func(h record.Header) bool { return strings.HasPrefix(string(h.Key), "Nats-Batch-") })
		to, ok := u.copySubject(string(r.Key))
		if !ok || u.mirror && (place < next || place-next > math.MaxInt32) {
			continue
		}
		if u.mirror {
			b.Skip(int32(place - next))
			next = place + 1
		} else {
			source, rest, _ := strings.Cut(u.identity, " ")
			headers = slices.DeleteFunc(headers, func(h record.Header) bool { return string(h.Key) == server.JSStreamSource })
			headers = append(headers, record.Header{Key: []byte(server.JSStreamSource), Value: fmt.Appendf(nil, "%s %d %s %s %s", source, place, rest, r.Key, u.origin)})
		}
		key, ok := s.definition.Prefix.Key(to)
		if !ok {
			continue
		}
		copied := Record{Subject: to, Headers: headers, Data: r.Value, Time: r.Timestamp}
		if s.definition.Stream.AllowMsgCounter {
			s.queueCopy(copied, key)
			continue
		}
		b.Add(r.Timestamp, key, copied.value(), headers...)
	}
	if b.Count() == 0 {
		return nil
	}
	batch, err := b.Build(nil)
	if err != nil {
		return nil
	}
	return batch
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

// copyAgain has the upstreams read again from the last message that the log has of each.
func (s *Stream) copyAgain() {
	for _, u := range s.upstreams {
		u.next = 0
	}
}

// copied takes the partition's answer to a batch of copies or of a backup, and reports whether it
// was one.
func (s *Stream) copied(c stage.Context, m *message.Appended) bool {
	if s.restored(c, m) {
		return true
	}
	u := s.upstream(func(u *upstream) bool { return u.appending && u.request == c.Answers() })
	if u == nil {
		return false
	}
	u.request = 0
	u.appending = false
	if m.Code != message.OK {
		c.After(upstreamPause, &readUpstream{u.identity})
		return true
	}
	u.next = u.after
	if u.mirror { // the next batch depends on the log's end, which the index has to know
		c.After(time.Millisecond, &readUpstream{u.identity})
	} else {
		s.readNext(c, u.identity)
	}
	return true
}

// upstreamFailed handles that a read or an append got no answer, and reports whether it was one.
func (s *Stream) upstreamFailed(c stage.Context) bool {
	if s.restored(c, nil) {
		return true
	}
	u := s.upstream(func(u *upstream) bool { return u.request == c.Answers() })
	if u == nil {
		return false
	}
	u.request = 0
	u.appending = false
	u.next = 0 // the log shows what was copied
	c.After(upstreamPause, &readUpstream{u.identity})
	return true
}

// sourceInfo returns an upstream as JetStream's API shows it.
func (u *upstream) sourceInfo(now time.Time) *server.StreamSourceInfo {
	i := &server.StreamSourceInfo{Name: u.config.Name, FilterSubject: u.config.FilterSubject, SubjectTransforms: u.config.SubjectTransforms, Lag: u.lag, Active: -1, External: u.config.External}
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
