package jetstream

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// copiers are the streams that copy a work queue or a stream with interest retention. A message
// stays until they have it. Nothing of this is stored: a new leader finds them in the metadata, and
// keeps all their messages until their next read shows how far they are.
type copiers struct {
	all []*copier
	// checked is the index of the image that all is from.
	checked int64
	// timer is set while a checkCopiers is on its way.
	timer bool
}

// copier is a mirror, or one source of a stream.
type copier struct {
	topic   message.TopicID
	filters []string
	// next is the first sequence that it may not have stored.
	next uint64
}

// checkCopiers is a message to self: look whether a copier was deleted.
type checkCopiers struct{}

const copiersPause = time.Second

func (k *copiers) find(topic message.TopicID, filters []string) *copier {
	if i := slices.IndexFunc(k.all, func(one *copier) bool { return one.topic == topic && slices.Equal(one.filters, filters) }); i >= 0 {
		return k.all[i]
	}
	return nil
}

// need reports whether a copier may not have a message yet.
func (k *copiers) need(m index.Message) bool {
	return slices.ContainsFunc(k.all, func(one *copier) bool { return m.Sequence >= one.next && subject.MatchesAny(m.Subject, one.filters) })
}

// copiedFilters returns the subjects that are copied of a stream; nil: all.
func copiedFilters(from *server.StreamSource) []string {
	filters := filtersOf(from.FilterSubject)
	for _, t := range from.SubjectTransforms {
		filters = append(filters, cmp.Or(t.Source, ">"))
	}
	return filters
}

// copying is how another stream copies this one.
type copying struct {
	*server.StreamSource
	// name is that of the other stream.
	name   string
	mirror bool
}

// copiedBy returns the streams that copy this one, once for each source that names it.
func (s *Stream) copiedBy(c stage.Context, img *image.Image) iter.Seq2[*image.Topic, copying] {
	return func(yield func(*image.Topic, copying) bool) {
		find, named := finder(c), `"name":"`+s.name+`"`
		for topic, configs := range img.Configured(message.ResourceTopic) {
			if !strings.Contains(configs["nats.stream"], named) {
				continue
			}
			t := img.Topic(topic)
			if t == nil || t.ID == s.id.Topic {
				continue
			}
			other := find(config.StreamName(topic, 0, len(t.Partitions)))
			for _, from := range config.Origins(other) {
				if from.Name == s.name && !yield(t, copying{from, other.Name, from == other.Mirror}) {
					return
				}
			}
		}
	}
}

// updateCopiers finds the copiers if the metadata has changed.
func (s *Stream) updateCopiers(c stage.Context) {
	k := &s.copiers
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	if img == nil || img.Index == k.checked || s.definition.Stream.Retention == server.LimitsPolicy {
		return
	}
	before := *k
	k.all = nil
	k.checked = img.Index
	for t, from := range s.copiedBy(c, img) {
		if filters := copiedFilters(from.StreamSource); k.find(t.ID, filters) == nil {
			k.all = append(k.all, cmp.Or(before.find(t.ID, filters), &copier{topic: t.ID, filters: filters}))
		}
	}
	for _, one := range before.all {
		if !slices.Contains(k.all, one) {
			s.release(c, one, s.content.NextSequence())
		}
	}
	s.watchCopiers(c)
}

func (s *Stream) watchCopiers(c stage.Context) {
	if len(s.copiers.all) > 0 && !s.copiers.timer {
		s.copiers.timer = true
		c.After(copiersPause, &checkCopiers{})
	}
}

func (s *Stream) checkCopiers(c stage.Context) {
	s.copiers.timer = false
	if s.active && s.definition.Stream.Retention != server.LimitsPolicy {
		s.updateCopiers(c)
		s.watchCopiers(c)
	}
}

// noteCopied takes from a read of another stream that it has stored the messages before.
func (s *Stream) noteCopied(c stage.Context, by message.TopicID, m *message.ReadStream) {
	if s.definition.Stream.Retention == server.LimitsPolicy {
		return
	}
	s.updateCopiers(c)
	if one := s.copiers.find(by, m.Filters); one != nil {
		s.release(c, one, min(uint64(max(m.From, 0)), s.content.NextSequence()))
	}
}

// release removes the messages before a sequence that only a copier has kept. A message of a work
// queue stays until a consumer has acknowledged it.
func (s *Stream) release(c stage.Context, one *copier, end uint64) {
	var done []uint64
	copied := s.content.Select(one.filters)
	for m, ok := copied.Next(one.next); ok && m.Sequence < end; m, ok = copied.Next(m.Sequence + 1) {
		if s.definition.Stream.Retention == server.InterestPolicy || slices.ContainsFunc(s.agenda.concerned(m), func(k *consumer.Consumer) bool { return k.Matches(m.Subject) }) {
			done = append(done, m.Sequence)
		}
	}
	one.next = max(one.next, end)
	if len(done) > 0 {
		s.removeDone(c, done)
	}
}
