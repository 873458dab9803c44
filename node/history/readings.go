package history

import (
	"time"

	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// reading has the values of counters at a time.
type reading[T any] struct {
	at     time.Time
	totals T
}

// readings are the latest readings of counters.
type readings[T any] struct {
	// recent span ten seconds, the newest first. The first reading fills them all.
	recent [6]reading[T]
	// coarse is the last one before the coarse step of the newest.
	coarse reading[T]
}

// add adds a reading, and reports whether it begins a coarse step.
func (r *readings[T]) add(next reading[T]) bool {
	if r.coarse.at.IsZero() {
		r.coarse = next
		for i := range r.recent {
			r.recent[i] = next
		}
		return true
	}
	begins := coarseStepOf(next.at) != coarseStepOf(r.recent[0].at)
	if begins {
		r.coarse = r.recent[0]
	}
	copy(r.recent[1:], r.recent[:])
	r.recent[0] = next
	return begins
}

func (r *readings[T]) newest() *reading[T] { return &r.recent[0] }
func (r *readings[T]) oldest() *reading[T] { return &r.recent[len(r.recent)-1] }

// record sets the values between two readings in a series. The fine ones are those since from.
func (r *readings[T]) record(s *vitals.Series, from *reading[T], between func(from, to *reading[T]) vitals.Values) {
	to := r.newest()
	s.Fine.Set(stepOf(to.at), vitals.FineSpan+vitals.CoarseStep, between(from, to))
	s.Coarse.Set(coarseStepOf(to.at), vitals.CoarseSpan, between(&r.coarse, to))
}

// coarseStepOf returns the end of the coarse step with a time.
func coarseStepOf(t time.Time) int64 {
	return (stepOf(t) + vitals.CoarseStep - 1) / vitals.CoarseStep * vitals.CoarseStep
}

// trafficRates returns the growth of totals in a second.
func trafficRates(from, to kafka.TrafficTotals, span time.Duration) (v vitals.Values) {
	for i := range v {
		v[i] = float32(float64(max(to[i]-from[i], 0)) / max(span, step/2).Seconds())
	}
	return v
}

// durations is a histogram. Its last bucket has no upper bound.
type durations struct {
	counts []int64
	bound  func(i int) time.Duration
	sum    time.Duration
}

func (d durations) count() (n int64) {
	for _, c := range d.counts {
		n += c
	}
	return n
}

// quantile estimates the duration that a share of all stay below; -1 s if there are none.
func (d durations) quantile(share float64) time.Duration {
	rank, last := share*float64(d.count()), len(d.counts)-1
	if rank == 0 {
		return -time.Second
	}
	low, rest := time.Duration(0), d.sum
	for i, n := range d.counts[:last] {
		high := d.bound(i)
		if rank <= float64(n) {
			return min(low+time.Duration(float64(high-low)*rank/float64(n)), max(d.sum, low))
		}
		rank -= float64(n)
		rest -= time.Duration(n) * (low + high) / 2
		low = high
	}
	return max(low, rest/time.Duration(max(d.counts[last], 1)))
}
