package metadata

import (
	"cmp"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// UnknownRecords stands for the records of a topic whose leaders have not answered.
const UnknownRecords = math.MaxInt64

// tinyRecords is the number of records below which a topic is tiny.
const tinyRecords = 1000

// Worth is what the order of purges knows of a deleted topic.
type Worth struct {
	// Records is the sum of its partitions' high watermarks, or UnknownRecords.
	Records int64
	// IsShortLived is set if it was deleted soon after its creation.
	IsShortLived bool
}

// compare orders topics by their worth. Empty ones come first, then those that are both tiny and
// short-lived, then those that are either. Among these, only the magnitude of the records counts.
func (w Worth) compare(other Worth) int {
	return cmp.Or(cmp.Compare(w.class(), other.class()), cmp.Compare(w.magnitude(), other.magnitude()))
}

func (w Worth) class() int {
	switch isTiny := w.Records < tinyRecords; {
	case w.Records == 0:
		return 0
	case isTiny && w.IsShortLived:
		return 1
	case isTiny || w.IsShortLived:
		return 2
	}
	return 3
}

// magnitude is the same for all topics of the highest class, so the oldest of them goes first.
func (w Worth) magnitude() (digits int) {
	for n := w.Records; n > 0 && w.class() < 3; n /= 10 {
		digits++
	}
	return digits
}

// PurgeExcess purges the deleted topics beyond deleted.topic.max.partitions, those of least worth
// first, and the oldest first among equals. It has no answer.
//
// The topics of the latest request stay, and displace no topic that is worth more than they are.
// Otherwise one cleanup of a test suite would purge a topic that was deleted by mistake.
type PurgeExcess struct {
	// Worths lacks the topics that are not measured yet. Those neither count nor are purged.
	Worths map[message.TopicID]Worth
}

func (m *PurgeExcess) decide(t *task) {
	all := slices.Collect(t.image().DeletedTopics())
	excess := -int(t.layers().Number(setting.DeletedTopicPartitions))
	var earlier []*image.Topic
	var latestPartitions int
	var latestWorth Worth
	for _, topic := range all {
		switch worth, isMeasured := m.Worths[topic.ID]; {
		case !isMeasured:
		case topic.Deletion().Index == all[len(all)-1].Deletion().Index:
			latestPartitions += len(topic.Partitions)
			if worth.Records != UnknownRecords && worth.compare(latestWorth) > 0 {
				latestWorth = worth
			}
		default:
			excess += len(topic.Partitions)
			earlier = append(earlier, topic)
		}
	}
	slices.SortStableFunc(earlier, func(a, b *image.Topic) int { return m.Worths[a.ID].compare(m.Worths[b.ID]) })
	var records []message.MetadataRecord
	for _, topic := range earlier {
		isDisplaced := excess+latestPartitions > 0 && m.Worths[topic.ID].compare(latestWorth) <= 0
		if excess <= 0 && !isDisplaced {
			break
		}
		excess -= len(topic.Partitions)
		records = append(records, &message.TopicRemoved{ID: topic.ID})
	}
	t.apply(records...)
}
