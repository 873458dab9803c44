package jetstream

import (
	"iter"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/jetstream/copying"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// checkCopiers is a message to self: look whether a copier was deleted.
type checkCopiers struct{}

const copiersPause = time.Second

// copiedAs is how another stream copies this one.
type copiedAs struct {
	*server.StreamSource
	// name is that of the other stream.
	name   string
	mirror bool
}

// copiedBy returns the streams that copy this one, once for each source that names it.
func (r *replica) copiedBy(c stage.Context, img *image.Image) iter.Seq2[*image.Topic, copiedAs] {
	return func(yield func(*image.Topic, copiedAs) bool) {
		find := finder(c)
		for _, topic := range img.CopiesOf(image.TopicOfStream(r.name)) {
			t := img.Topic(topic)
			if t == nil || t.ID == r.id.Topic {
				continue
			}
			other := find(config.StreamName(topic, 0, len(t.Partitions)))
			for _, from := range config.Origins(other) {
				if from.Name == r.name && !yield(t, copiedAs{from, other.Name, from == other.Mirror}) {
					return
				}
			}
		}
	}
}

// updateCopiers finds the copiers if the metadata has changed.
func (s *Stream) updateCopiers(c stage.Context) {
	img := imageOf(c)
	if img == nil || s.copiers.Current(img.Index) || s.replica.definition.Stream.Retention == server.LimitsPolicy {
		return
	}
	found := func(yield func(message.TopicID, []string) bool) {
		for t, from := range s.replica.copiedBy(c, img) {
			if !yield(t.ID, copying.Filters(from.StreamSource)) {
				return
			}
		}
	}
	for _, r := range s.copiers.Update(img.Index, found, s.index.content.NextSequence()) {
		s.release(c, r)
	}
	s.watchCopiers(c)
}

func (s *Stream) watchCopiers(c stage.Context) {
	if s.copiers.Watch() {
		c.After(copiersPause, &checkCopiers{})
	}
}

func (s *Stream) checkCopiers(c stage.Context) {
	s.copiers.TimerFired()
	if s.active && s.replica.definition.Stream.Retention != server.LimitsPolicy {
		s.updateCopiers(c)
		s.watchCopiers(c)
	}
}

// noteCopied takes from a read of another stream that it has stored the messages before.
func (s *Stream) noteCopied(c stage.Context, by message.TopicID, m *message.ReadStream) {
	if s.replica.definition.Stream.Retention == server.LimitsPolicy {
		return
	}
	s.updateCopiers(c)
	if r, ok := s.copiers.Read(by, m, s.index.content.NextSequence()); ok {
		s.release(c, r)
	}
}

// release removes the messages that only a copier has kept. A message of a work queue stays until
// a consumer has acknowledged it.
func (s *Stream) release(c stage.Context, r copying.Release) {
	var done []uint64
	copied := s.index.content.Select(r.Filters)
	for m, ok := copied.Next(r.From); ok && m.Sequence < r.End; m, ok = copied.Next(m.Sequence + 1) {
		matches := func(k *consumer.Consumer) bool { return k.Matches(m.Subject) }
		if s.replica.definition.Stream.Retention == server.InterestPolicy || slices.ContainsFunc(s.consumers.agenda.concerned(m), matches) {
			done = append(done, m.Sequence)
		}
	}
	if len(done) > 0 {
		s.removeDone(c, done)
	}
}
