package history

import (
	"math"
	"time"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// withEvenSteps gives the last two minutes of a longer graph the coarse steps of the rest. Their
// own samples are ten times as dense, and would be drawn as a scribble.
func withEvenSteps(g web.Graph) web.Graph {
	times, last := g.Times, len(g.Times)-1
	if last < 0 || times[last].Sub(times[0]) <= vitals.FineSpan*time.Second {
		return g
	}
	even := g
	even.Times = nil
	even.Series = make([]web.Series, len(g.Series))
	isRate, first := g.Unit == web.UnitPerSecond || g.Unit == web.UnitBytesPerSecond, 0
	for i, at := range times {
		isTooNear := times[last].Sub(at) < vitals.CoarseStep*time.Second/2
		if i < last && (at.Unix()%vitals.CoarseStep != 0 || isTooNear) {
			continue
		}
		for at.Sub(times[first]) >= vitals.CoarseStep*time.Second {
			first++
		}
		even.Times = append(even.Times, at)
		for k, s := range g.Series {
			even.Series[k].Name = s.Name
			even.Series[k].Values = append(even.Series[k].Values, valueOfStep(s.Values[first:i+1], isRate))
		}
	}
	return even
}

// valueOfStep joins the samples of a coarse step: a rate is their mean, and any other value the
// newest. It is NaN if none is known.
func valueOfStep(samples []float64, isRate bool) float64 {
	sum, n, newest := 0.0, 0.0, math.NaN()
	for _, v := range samples {
		if !math.IsNaN(v) {
			sum += v
			n++
			newest = v
		}
	}
	if isRate {
		return sum / n
	}
	return newest
}
