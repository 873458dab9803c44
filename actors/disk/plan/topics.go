package plan

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// topicLoad is the work that a topic has caused.
type topicLoad struct {
	Topic message.TopicID
	Load
}

// topicLoads has the topics in a reproducible order. Sorting the list ends its use until a reset.
type topicLoads struct {
	list  []topicLoad
	index map[message.TopicID]int
}

func (t *topicLoads) add(topic message.TopicID, l Load) {
	i, ok := t.index[topic]
	if !ok {
		if t.index == nil {
			t.index = map[message.TopicID]int{}
		}
		i = len(t.list)
		t.index[topic] = i
		t.list = append(t.list, topicLoad{Topic: topic})
	}
	t.list[i].Add(l)
}

// topicUse separates quiet topics from busy ones.
type topicUse struct {
	// topicLoads covers the running period.
	topicLoads
	// busy has the topics that were not quiet in the last period.
	busy map[message.TopicID]bool
}

// quietShare divides the disk's bytes, for those of all quiet topics together.
const quietShare = 16

// endPeriod counts topics as quiet, the smallest first, until they have their share. limit is the
// disk's bytes for a second, or 0.
func (u *topicUse) endPeriod(length time.Duration, limit float64) {
	slices.SortFunc(u.list, func(a, b topicLoad) int {
		return cmp.Or(cmp.Compare(a.Bytes, b.Bytes), bytes.Compare(a.Topic[:], b.Topic[:]))
	})
	total := int64(0)
	for _, t := range u.list {
		total += t.Bytes
	}
	room := max(total, int64(limit*length.Seconds())) / quietShare
	clear(u.busy)
	for _, t := range u.list {
		room -= t.Bytes
		if room < 0 {
			u.busy[t.Topic] = true
		}
	}
	clear(u.index)
	u.list = u.list[:0]
}
