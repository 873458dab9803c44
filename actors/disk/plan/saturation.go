package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// Saturation reports which budget of a disk was used up for half of some seconds, and by which
// topics.
type Saturation struct {
	// Limit is NoLimit if there was none. The other fields are zero then.
	Limit Limit
	// End is when those seconds ended.
	End time.Time
	// Rate is what the disk has written for the scheduler's jobs.
	Rate Rate
	// Wait is how long an appended byte has waited on average.
	Wait time.Duration
	// Topics use most of the budget. The largest is first.
	Topics []TopicShare
}

// TopicShare is a topic's share of all appends, from 0 to 1, in the unit of a budget.
type TopicShare struct {
	Topic message.TopicID
	Share float64
}

// Usage is what the scheduler reports about the disk's budgets.
type Usage struct {
	// Saturated is for how long each budget has been used up, by its Limit.
	Saturated [3]time.Duration
	Last      Saturation
	// SharedUntil is until when other work on the disk should make room for appends.
	SharedUntil time.Time
}

const (
	// SaturationSpan is the time that a Saturation describes.
	SaturationSpan = 5 * time.Second
	topicsNamed    = 3
	// A disk below both of these rates is slow or broken. No cloud sells so small a budget.
	reportedOperationsMin, reportedUnitsMin = 50, 20
	// bytesLimitUnitsMin is below the smallest limit of bytes that clouds sell. A disk that is
	// saturated with less spends its operations on the file system's own work, or on reads.
	bytesLimitUnitsMin = 80
	// sizeVarianceMin means that sizes differ by about 7 %.
	sizeVarianceMin = 0.005
	// sharedLifetime is for how long other work makes room after appends have waited.
	sharedLifetime = 10 * time.Second
)

// usageMeter sums up periods.
type usageMeter struct {
	Usage
	span
}

// span has the periods since the last Saturation.
type span struct {
	length time.Duration
	sum    period
	topics topicLoads
	// saturated is the length of the saturated periods.
	saturated time.Duration
	// operations, bytes and sizes have the rates of those periods, and the size of their operations.
	operations, bytes, sizes scatter
}

// scatter measures by what factor values differ.
type scatter struct{ n, sum, squares float64 }

func (s *scatter) add(value float64) {
	x := math.Log(value)
	s.n++
	s.sum += x
	s.squares += x * x
}

func (s scatter) variance() float64 { return s.squares/s.n - s.sum*s.sum/(s.n*s.n) }

// addPeriod follows the end of a period, which the budget has judged.
func (m *usageMeter) addPeriod(b *budget, p *period, length time.Duration, topics []topicLoad) {
	v := b.recent[0]
	isBusy := v.Operations >= reportedOperationsMin || v.Bytes >= float64(reportedUnitsMin*b.unit)
	if v.isSaturated && isBusy && v.Bytes > 0 {
		m.saturated += length
		m.operations.add(v.Operations)
		m.bytes.add(v.Bytes)
		m.sizes.add(v.Bytes / v.Operations)
	}
	m.length += length
	m.sum.done.Add(p.done)
	m.sum.answered += p.answered
	m.sum.waited += p.waited
	for _, t := range topics {
		m.topics.add(t.Topic, t.Load)
	}
	if m.length < SaturationSpan {
		return
	}
	m.Last = Saturation{}
	if m.saturated > 0 {
		limit := m.scarceLimit(b)
		m.Saturated[limit] += m.saturated
		if m.saturated >= m.length/2 {
			m.Last = m.describe(b, limit)
		}
	}
	m.span = span{}
}

// scarceLimit returns the limit that an operator should raise. While the size of operations varies,
// that is the rate which stays the same. Otherwise a disk may be near both of its estimates, and
// only that size is a hint.
func (s *span) scarceLimit(b *budget) Limit {
	r := s.sum.rate(s.length)
	lacksBytes := r.Bytes >= lostShare*b.limits.Bytes && r.Bytes >= r.Operations*float64(b.unit)/4
	if s.sizes.variance() >= sizeVarianceMin {
		lacksBytes = s.bytes.variance() < s.operations.variance()
	}
	if lacksBytes && r.Bytes >= float64(bytesLimitUnitsMin*b.unit) {
		return BytesLimit
	}
	return OperationsLimit
}

func (s *span) describe(b *budget, limit Limit) Saturation {
	found := Saturation{Limit: limit, End: b.at, Rate: s.sum.rate(s.length), Wait: s.sum.meanWait()}
	use := func(t topicLoad) float64 { return float64(t.Bytes) }
	if limit == OperationsLimit {
		use = func(t topicLoad) float64 { return float64(t.Operations) + float64(t.Bytes)/float64(b.unit) }
	}
	total := 0.0
	for _, t := range s.topics.list {
		total += use(t)
	}
	slices.SortStableFunc(s.topics.list, func(a, b topicLoad) int { return cmp.Compare(use(b), use(a)) })
	for _, t := range s.topics.list[:min(topicsNamed, len(s.topics.list))] {
		if share := use(t) / total; share >= 0.01 {
			found.Topics = append(found.Topics, TopicShare{Topic: t.Topic, Share: share})
		}
	}
	return found
}
