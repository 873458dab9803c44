package history

import (
	"maps"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// surveySteps is after how many steps the meter looks for deleted topics and new streams, if the
// number of topics is the same.
const surveySteps = 15

// trafficMeter reads the totals of each topic. Kafka's listeners count their clients' records. NATS
// clients write to streams past them, so the growth of a stream's logs counts as written.
type trafficMeter struct {
	sources *Sources
	totals  map[message.TopicID]kafka.TrafficTotals
	streams map[message.TopicID]*streamGrowth
	// partitions has the bytes between the last two measurements.
	partitions map[message.PartitionID]kafka.PartitionBytes
	// topicCount is that of the last survey, and steps counts those since then.
	topicCount, steps int
}

// streamGrowth is what was appended to a stream while this node led it.
type streamGrowth struct {
	bytes, records int64
	// logs has the last state of each partition that this node leads and has open.
	logs map[int32]logSize
}

type logSize struct{ end, bytes int64 }

// measure returns the totals, in a map that is valid until the next call.
func (m *trafficMeter) measure(img *image.Image) map[message.TopicID]kafka.TrafficTotals {
	m.steps++
	if m.totals == nil || m.steps >= surveySteps || m.topicCount != img.TopicCount() {
		m.survey(img)
	}
	m.sources.Traffic.Totals(m.totals)
	m.partitions = map[message.PartitionID]kafka.PartitionBytes{}
	m.sources.Traffic.TakePartitions(m.partitions)
	for id, growth := range m.streams {
		if t := img.TopicByID(id); t != nil {
			growth.measure(m.sources, t, m.partitions)
		}
		if totals := m.totals[id]; growth.records > totals[2] {
			totals[0] = max(totals[0], growth.bytes)
			totals[2] = growth.records
			m.totals[id] = totals
		}
	}
	return m.totals
}

// survey forgets deleted topics, and finds streams.
func (m *trafficMeter) survey(img *image.Image) {
	m.topicCount = img.TopicCount()
	m.steps = 0
	if m.totals == nil {
		m.totals = map[message.TopicID]kafka.TrafficTotals{}
		m.streams = map[message.TopicID]*streamGrowth{}
	}
	// A connection may have counted for a topic that is newer than img.
	deleted := func(id message.TopicID) bool {
		return img.TopicByID(id) == nil && m.sources.image().TopicByID(id) == nil
	}
	m.sources.Traffic.Forget(deleted)
	isGone := func(name string) bool {
		return name != usage.Backups && img.Topic(name) == nil && m.sources.image().Topic(name) == nil
	}
	ledger := m.sources.Traffic.Ledger
	ledger.Topics.Forget(func(name string, _ *usage.Flow) bool { return isGone(name) })
	ledger.Throttles.Topics.Forget(func(name string, _ *usage.Delays) bool { return isGone(name) })
	maps.DeleteFunc(m.totals, func(id message.TopicID, _ kafka.TrafficTotals) bool { return deleted(id) })
	maps.DeleteFunc(m.streams, func(id message.TopicID, _ *streamGrowth) bool { return deleted(id) })
	for t := range img.Topics() {
		own := img.Config(message.ResourceTopic, t.Name)
		if m.streams[t.ID] == nil && (own["nats.subjects"] != "" || own["nats.stream"] != "") {
			totals := m.totals[t.ID]
			m.streams[t.ID] = &streamGrowth{bytes: totals[0], records: totals[2], logs: map[int32]logSize{}}
		}
	}
}

// measure also puts the growth of each log into partitions, in place of what Kafka's clients wrote.
func (g *streamGrowth) measure(s *Sources, t *image.Topic, partitions map[message.PartitionID]kafka.PartitionBytes) {
	for i := range int32(len(t.Partitions)) {
		view := s.view(t.PartitionID(i))
		if view == nil || !view.Bounds().IsLeader {
			delete(g.logs, i)
			continue
		}
		now := logSize{view.Bounds().HighWatermark, view.Bytes()}
		if before, known := g.logs[i]; known && now.end > before.end {
			g.records += now.end - before.end
			bytes := partitions[t.PartitionID(i)]
			bytes.Written = max(now.bytes-before.bytes, 0)
			partitions[t.PartitionID(i)] = bytes
			g.bytes += bytes.Written
		}
		g.logs[i] = now
	}
}
