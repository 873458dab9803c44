package history

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/http"
)

// A topic's stored bytes are one copy of its records, on disk or in the object store. Each node
// counts the partitions that it leads, so the sum over nodes is the topic's size. Metrics,
// commands, console and budgets all take it from storedBytes.

// closedLogs is what is known of the logs that are not open. It does not change.
type closedLogs struct {
	sizes closedSizes
	// stored has the stored bytes of the logs that were closed with another size on disk.
	stored map[message.PartitionID]int64
}

// storedBytes returns the stored bytes of a partition; false if its closed log is not measured yet.
// A log that has not been open since the node's start counts with its whole first segment.
func (s *Sources) storedBytes(t *image.Topic, index int32, closed closedLogs) (int64, bool) {
	id := t.PartitionID(index)
	if view := s.view(id); view != nil {
		return logview.StoredBytes(view), true
	}
	if tier := t.Partitions[index].Tier; tier.HasRecords() { // a leader uploads before it closes
		return tier.Bytes, true
	}
	if bytes, differs := closed.stored[id]; differs {
		return bytes, true
	}
	return closed.sizes.of(id)
}

// ledSizes returns the stored bytes of all partitions that this node leads.
func (s *Sources) ledSizes(img *image.Image, closed closedLogs) map[message.PartitionID]int64 {
	return LedSizes(img, s.Stage.Node(), func(t *image.Topic, index int32) (int64, bool) {
		return s.storedBytes(t, index, closed)
	})
}

// LedSizes returns the sizes of the partitions that a node leads, as far as sizeOf knows them.
func LedSizes(img *image.Image, node message.NodeID,
	sizeOf func(t *image.Topic, index int32) (bytes int64, isKnown bool)) map[message.PartitionID]int64 {
	led := map[message.PartitionID]int64{}
	for t := range img.Topics() {
		for i := range int32(len(t.Partitions)) {
			if t.Partitions[i].Leader != node {
				continue
			}
			if bytes, isKnown := sizeOf(t, i); isKnown {
				led[t.PartitionID(i)] = bytes
			}
		}
	}
	return led
}

// storedByTopic returns this node's part of the wanted topics as of now, and opens no log. It
// reports false if it has left out closed logs, of which it lists only a limited number.
func (s *Sources) storedByTopic(img *image.Image, closed closedLogs,
	wanted func(topic string) bool) (all map[string]int64, isComplete bool) {
	all, listings := map[string]int64{}, 0
	for t := range img.Topics() {
		if !wanted(t.Name) {
			continue
		}
		for i := range int32(len(t.Partitions)) {
			if t.Partitions[i].Leader != s.Stage.Node() {
				continue
			}
			bytes, known := s.storedBytes(t, i, closed)
			if !known {
				listings++
			}
			if !known && listings <= listingsMax {
				bytes = segmentBytes(s.Files, t.PartitionID(i).Dir())
			}
			if bytes > 0 {
				all[t.Name] += bytes
			}
		}
	}
	return all, listings <= listingsMax
}

// largestTopics returns the sums of the largest topics by name, and the rest as usage.Other.
func largestTopics(img *image.Image, led map[message.PartitionID]int64, count int) []http.TopicSize {
	sums := map[message.TopicID]int64{}
	for id, bytes := range led {
		if bytes > 0 {
			sums[id.Topic] += bytes
		}
	}
	all := make([]http.TopicSize, 0, len(sums))
	for id, bytes := range sums {
		all = append(all, http.TopicSize{Topic: img.TopicByID(id).Name, Bytes: bytes})
	}
	byName := func(a, b http.TopicSize) int { return cmp.Compare(a.Topic, b.Topic) }
	if len(all) > count {
		slices.SortFunc(all, func(a, b http.TopicSize) int {
			return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), byName(a, b))
		})
		rest := http.TopicSize{Topic: usage.Other}
		for _, t := range all[count:] {
			rest.Bytes += t.Bytes
		}
		all = slices.Concat(all[:count], []http.TopicSize{rest})
	}
	slices.SortFunc(all, byName)
	return all
}

// TopicSizes returns the stored bytes of the last measurement, for the metrics. The caller must not
// change them.
func (h *History) TopicSizes() []http.TopicSize {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.topicSizes
}

// publishStored passes a complete measurement on.
func (h *History) publishStored(img *image.Image, closed closedLogs) {
	led := h.sources.ledSizes(img, closed)
	largest := largestTopics(img, led, h.sources.Traffic.Ledger.NamesMax())
	h.mu.Lock()
	h.topicSizes = largest
	h.mu.Unlock()
	if h.sources.Measured != nil {
		h.sources.Measured(img, led)
	}
}
