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

// worth is what the order of purges knows of a deleted topic. The zero value is an empty topic.
type worth struct {
	records int64
	class   image.PurgeClass
}

// compare puts empty topics first, and the others in the order of their classes. Within a class,
// only the magnitude of the records counts.
func (w worth) compare(other worth) int {
	return cmp.Or(cmp.Compare(min(w.records, 1), min(other.records, 1)), cmp.Compare(w.class, other.class),
		cmp.Compare(w.magnitude(), other.magnitude()))
}

// magnitude is the same for all valuable topics, so the oldest of them goes first.
func (w worth) magnitude() (digits int) {
	for n := w.records; n > 0 && w.class != image.Valuable; n /= 10 {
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
	// Records has the sum of each topic's high watermarks, or UnknownRecords. It lacks the topics
	// that are not measured yet. Those neither count nor are purged.
	Records map[message.TopicID]int64
}

func (m *PurgeExcess) worthOf(t *image.Topic) worth {
	records := m.Records[t.ID]
	if records == 0 {
		return worth{}
	}
	return worth{records, t.PurgeClass(records < tinyRecords)}
}

func (m *PurgeExcess) decide(t *task) {
	all := slices.Collect(t.image().DeletedTopics())
	excess := -int(t.layers().Number(setting.DeletedTopicPartitions))
	var earlier []*image.Topic
	var latestPartitions int
	var latestWorth worth
	for _, topic := range all {
		switch records, isMeasured := m.Records[topic.ID]; {
		case !isMeasured:
		case topic.Deletion().Index == all[len(all)-1].Deletion().Index:
			latestPartitions += len(topic.Partitions)
			if records != UnknownRecords && m.worthOf(topic).compare(latestWorth) > 0 {
				latestWorth = m.worthOf(topic)
			}
		default:
			excess += len(topic.Partitions)
			earlier = append(earlier, topic)
		}
	}
	slices.SortStableFunc(earlier, func(a, b *image.Topic) int { return m.worthOf(a).compare(m.worthOf(b)) })
	var records []message.MetadataRecord
	for _, topic := range earlier {
		isDisplaced := excess+latestPartitions > 0 && m.worthOf(topic).compare(latestWorth) <= 0
		if excess <= 0 && !isDisplaced {
			break
		}
		excess -= len(topic.Partitions)
		records = append(records, &message.TopicRemoved{ID: topic.ID})
	}
	t.apply(records...)
}
