package copying

import (
	"cmp"
	"iter"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// Copiers are the streams that copy a work queue or a stream with interest retention. A message
// stays until they have it. Nothing of this is stored: a new leader finds them in the metadata, and
// keeps all their messages until their next read shows how far they are.
type Copiers struct {
	all []*copier
	// checked is the index of the image that all is from.
	checked int64
	// timer is set while the timer for the next check runs.
	timer bool
}

// copier is a mirror, or one source of a stream.
type copier struct {
	topic   message.TopicID
	filters []string
	// next is the first sequence that it may not have stored.
	next uint64
}

// Release are messages that a copier does not need any more: those from From and before End that
// match the filters.
type Release struct {
	Filters   []string
	From, End uint64
}

// Reset returns the copiers for the time after a leadership. A timer that runs is still known.
func (k *Copiers) Reset() Copiers { return Copiers{timer: k.timer} }

// Need reports whether a copier may not have a message yet.
func (k *Copiers) Need(sequence uint64, published string) bool {
	return slices.ContainsFunc(k.all, func(one *copier) bool {
		return sequence >= one.next && subject.MatchesAny(published, one.filters)
	})
}

// Current reports whether the copiers are from the image with an index.
func (k *Copiers) Current(index int64) bool { return index == k.checked }

// Update takes the topics and filters of the copiers in an image. Those that stay keep their
// progress. Those that are gone release all messages before end.
func (k *Copiers) Update(index int64, found iter.Seq2[message.TopicID, []string], end uint64) (released []Release) {
	before := *k
	k.all = nil
	k.checked = index
	for topic, filters := range found {
		if k.find(topic, filters) == nil {
			k.all = append(k.all, cmp.Or(before.find(topic, filters), &copier{topic: topic, filters: filters}))
		}
	}
	for _, one := range before.all {
		if !slices.Contains(k.all, one) {
			released = append(released, Release{one.filters, one.next, end})
		}
	}
	return released
}

// Read takes from a copier's read that it has stored the messages before. end is the stream's next
// sequence. ok is false if the reader is no copier.
func (k *Copiers) Read(by message.TopicID, m *message.ReadStream, end uint64) (released Release, ok bool) {
	one := k.find(by, m.Filters)
	if one == nil {
		return released, false
	}
	released = Release{one.filters, one.next, min(uint64(max(m.From, 0)), end)}
	one.next = max(one.next, released.End)
	return released, true
}

// Watch reports whether a timer must be set, after which deleted copiers are looked for.
func (k *Copiers) Watch() (setTimer bool) {
	setTimer = len(k.all) > 0 && !k.timer
	k.timer = k.timer || setTimer
	return setTimer
}

// TimerFired notes that the timer does not run any more.
func (k *Copiers) TimerFired() { k.timer = false }

func (k *Copiers) find(topic message.TopicID, filters []string) *copier {
	for _, one := range k.all {
		if one.topic == topic && slices.Equal(one.filters, filters) {
			return one
		}
	}
	return nil
}
