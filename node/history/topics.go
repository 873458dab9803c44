package history

import (
	"maps"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// topicSeries is the history of the topics that have had traffic on this node.
type topicSeries struct {
	// began is when the history began, and last when it was last recorded.
	began, last time.Time
	all         map[message.TopicID]*topicHistory
	// withSeries counts those of all that have a series.
	withSeries int
	// total is the traffic of all topics, also of deleted ones.
	total kafka.TrafficTotals
}

type topicHistory struct {
	readings readings[kafka.TrafficTotals]
	// series is nil if there was no room for it, or no traffic for an hour.
	series *vitals.Series
	// changed is when the totals last rose, and unrecorded when they last did without a series.
	changed, unrecorded time.Time
}

// record adds the totals of each topic, and returns those of the node.
func (s *topicSeries) record(now time.Time, img *image.Image, totals map[message.TopicID]kafka.TrafficTotals) kafka.TrafficTotals {
	if s.all == nil {
		s.all = map[message.TopicID]*topicHistory{}
	}
	for id, next := range totals {
		t := s.all[id]
		if t == nil {
			t = &topicHistory{}
			s.all[id] = t
		}
		s.recordTopic(now, t, next)
	}
	if len(s.all) > len(totals) {
		maps.DeleteFunc(s.all, func(id message.TopicID, t *topicHistory) bool {
			deleted := img.TopicByID(id) == nil
			if deleted {
				s.dropSeries(t)
			}
			return deleted
		})
	}
	s.last = now
	return s.total
}

// settledAfter is how long after its last traffic a topic's readings and series are all zero.
const settledAfter = 3 * vitals.CoarseStep * time.Second

func (s *topicSeries) recordTopic(now time.Time, t *topicHistory, next kafka.TrafficTotals) {
	r := &t.readings
	before, quiet := r.newest().totals, s.last.Sub(t.changed)
	if next == before && quiet > settledAfter {
		if quiet > vitals.CoarseSpan*time.Second {
			s.dropSeries(t)
		}
		return
	}
	if quiet > settledAfter {
		*r = readings[kafka.TrafficTotals]{}
		r.add(reading[kafka.TrafficTotals]{s.last, before})
	}
	r.add(reading[kafka.TrafficTotals]{now, next})
	if next != before {
		t.changed = now
		for i := range next {
			s.total[i] += max(next[i]-before[i], 0)
		}
	}
	if t.series == nil && s.withSeries < seriesMax {
		t.series = new(s.quietSeries(t))
		s.withSeries++
	}
	if t.series == nil {
		t.unrecorded = now
		return
	}
	r.record(t.series, &r.recent[1], topicRates)
}

func topicRates(from, to *reading[kafka.TrafficTotals]) vitals.Values {
	return trafficRates(from.totals, to.totals, to.at.Sub(from.at))
}

func (s *topicSeries) dropSeries(t *topicHistory) {
	if t.series != nil {
		t.series = nil
		s.withSeries--
	}
}

// quietSeries returns the series of a topic that has none: zero since it is known to have had no
// traffic. t may be nil.
func (s *topicSeries) quietSeries(t *topicHistory) (series vitals.Series) {
	since := s.began
	if t != nil && !t.unrecorded.IsZero() {
		since = t.unrecorded.Add(settledAfter)
	}
	if !since.After(s.last) {
		series.Set(stepOf(since), vitals.Values{})
	}
	return series
}

// of returns the series of a topic.
func (s *topicSeries) of(id message.TopicID) vitals.Series {
	t := s.all[id]
	if t == nil || t.series == nil {
		return s.quietSeries(t)
	}
	return t.series.Clone()
}

// rates returns the recent traffic of the visible topics that have some.
func (s *topicSeries) rates(img *image.Image, visible func(topic string) bool) map[string]vitals.Rates {
	all := map[string]vitals.Rates{}
	for id, t := range s.all {
		v := topicRates(t.readings.oldest(), t.readings.newest())
		if v == (vitals.Values{}) {
			continue
		}
		if topic := img.TopicByID(id); topic != nil && visible(topic.Name) {
			all[topic.Name] = vitals.Rates{BytesIn: float64(v[0]), BytesOut: float64(v[1]), RecordsIn: float64(v[2]), RecordsOut: float64(v[3])}
		}
	}
	return all
}
