package history

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// scrapeTimeout bounds the answer of a coordinator or a partition for [History.CurrentLags].
const scrapeTimeout = 2 * time.Second

// GroupTopic is a consumer group and a topic that it reads.
type GroupTopic struct{ Group, Topic string }

// TopicLag is the lag of a group in a topic.
type TopicLag struct {
	// Records are known to wait.
	Records int64
	// UnknownPartitions counts the partitions in which more records may wait.
	UnknownPartitions int
	// IsMeasured is set if the leader of any partition has answered.
	IsMeasured bool
}

// CurrentLags measures the lag in records of the groups that this node coordinates, in partitions
// whose leaders answer. It takes the ends from the leaders, because a follower learns them later.
func (h *History) CurrentLags() map[GroupTopic]TopicLag {
	img := h.sources.image()
	if img == nil || img.Topic(message.OffsetsTopic) == nil {
		return nil
	}
	m, now := newLagMeter(&h.sources, scrapeTimeout), time.Now()
	m.listGroups(img)
	var asks []request
	for id, p := range m.partitions {
		if _, state := img.Partition(id); state != nil && state.Leader != message.NoNode {
			asks = append(asks, m.boundsRequests(now, p, state)...)
		}
	}
	m.askAll(asks)
	m.readRemoteStarts(img)
	lags := map[GroupTopic]TopicLag{}
	for _, c := range m.coordinators {
		for name, g := range c.groups {
			h.resumeCounting(name, g)
			for _, at := range g.positions {
				topic := img.TopicByID(at.partition.id.Topic)
				if topic == nil {
					continue
				}
				sum := lags[GroupTopic{name, topic.Name}]
				sum.Records += at.lag().Records
				sum.IsMeasured = sum.IsMeasured || at.partition.isCurrent
				if at.hasUnknownLag() {
					sum.UnknownPartitions++
				}
				lags[GroupTopic{name, topic.Name}] = sum
			}
		}
	}
	return lags
}
