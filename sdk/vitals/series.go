package vitals

import (
	"slices"
	"sort"
)

// Steps and spans of a [Series], in seconds.
const (
	FineStep   = 2
	FineSpan   = 120
	CoarseStep = 20
	CoarseSpan = 3600
)

// Values are measured together. A negative one is unknown. Their order is:
//
//	traffic  bytes in, bytes out, records in, records out; each in a second
//	latency  seconds of produce requests at p50 and p99, and those of syncs
//	disk     bytes used and bytes free of the file system, bytes of the logs
//	lag      records, seconds
type Values [4]float32

// Unknown returns values of which none is known.
func Unknown() Values { return Values{-1, -1, -1, -1} }

// Sample has the values from a time on, in seconds since 1970.
type Sample struct {
	At     int64  `json:"t"`
	Values Values `json:"v"`
}

// Track has samples by rising time. It has changes only: a sample holds until the next.
type Track []Sample

// At returns the values at a time.
func (t Track) At(at int64) Values {
	if i := t.after(at); i > 0 {
		return t[i-1].Values
	}
	return Unknown()
}

// after returns the index of the first sample after a time.
func (t Track) after(at int64) int {
	return sort.Search(len(t), func(i int) bool { return t[i].At > at })
}

// Set records the values from a time on, and drops the samples that have ended span seconds before.
// It drops later samples too, which a clock that was set back leaves.
func (t *Track) Set(at, span int64, v Values) {
	s := *t
	if len(s) > 0 && s[len(s)-1].At >= at {
		s = s[:s.after(at-1)]
	}
	if len(s) > 1 && s[1].At <= at-span {
		s = slices.Delete(s, 0, s.after(at-span)-1)
	}
	if len(s) == 0 || s[len(s)-1].Values != v {
		s = append(s, Sample{at, v})
	}
	*t = s
}

// Series has values of the last hour, with finer steps for the last minutes.
type Series struct {
	Fine   Track `json:"fine,omitempty"`
	Coarse Track `json:"coarse,omitempty"`
}

// Set records a level, such as a lag, in both tracks.
func (s *Series) Set(at int64, v Values) {
	s.Fine.Set(at, FineSpan+CoarseStep, v)
	// A step keeps its latest values, under the time of its end.
	s.Coarse.Set((at+CoarseStep-1)/CoarseStep*CoarseStep, CoarseSpan, v)
}

// Clone returns a copy that shares no memory.
func (s Series) Clone() Series { return Series{slices.Clone(s.Fine), slices.Clone(s.Coarse)} }

// Slope returns by how much the first value has changed in a second, over the part of the span
// before a time in which it is known.
func (t Track) Slope(at, span int64) float64 {
	from := at - span
	for _, s := range t[t.after(from):t.after(at)] {
		if t.At(from)[0] >= 0 {
			break
		}
		from = s.At
	}
	before, now := t.At(from)[0], t.At(at)[0]
	if before < 0 || now < 0 || from == at {
		return 0
	}
	return float64(now-before) / float64(at-from)
}
