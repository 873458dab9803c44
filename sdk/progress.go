package sdk

import (
	"math"
	"math/bits"
	"slices"
	"sort"
)

// span is a range of offsets. It includes offsets that have no record.
type span struct {
	from, to int64 // to is not included
	epoch    int32 // the leader epoch of the last record; -1 if it is unknown
}

// progress is the set of a partition's offsets that a group has handled.
type progress struct {
	// spans are in order and do not touch. The first has all offsets before the first record that is
	// not handled.
	spans []span
	// bits is the size of the other spans in a commit.
	bits int
}

// newProgress returns the progress of a group that has handled all records before an offset.
func newProgress(offset int64, epoch int32) progress {
	return progress{spans: []span{{math.MinInt64, offset, epoch}}}
}

// known reports whether the group has a place in the partition.
func (p *progress) known() bool { return len(p.spans) > 0 }

// offset returns the first offset that is not handled.
func (p *progress) offset() int64 { return p.spans[0].to }

// end returns the offset after the last that is handled.
func (p *progress) end() int64 { return p.spans[len(p.spans)-1].to }

func (p *progress) clone() progress { return progress{slices.Clone(p.spans), p.bits} }

func (p *progress) has(offset int64) bool {
	i := sort.Search(len(p.spans), func(i int) bool { return p.spans[i].to > offset })
	return i < len(p.spans) && p.spans[i].from <= offset
}

// missing returns how many offsets before end are not handled.
func (p *progress) missing(end int64) int64 {
	n := end - p.offset()
	for _, s := range p.spans[1:] {
		n -= s.to - s.from
	}
	return max(n, 0)
}

// add marks offsets as handled.
func (p *progress) add(s span) {
	first := sort.Search(len(p.spans), func(i int) bool { return p.spans[i].to >= s.from })
	last := first
	for ; last < len(p.spans) && p.spans[last].from <= s.to; last++ {
		other := p.spans[last]
		p.bits -= p.cost(last)
		s.from = min(s.from, other.from)
		if other.to > s.to {
			s.to = other.to
			s.epoch = other.epoch
		}
	}
	p.bits -= p.cost(last)
	p.spans = slices.Replace(p.spans, first, last, s)
	p.bits += p.cost(first) + p.cost(first+1)
}

// forget removes the spans that end after an offset, except for the first.
func (p *progress) forget(offset int64) {
	for len(p.spans) > 1 && p.end() > offset {
		p.dropLast()
	}
}

// shrink removes the last spans until the others fit into a number of bits.
func (p *progress) shrink(limit int) {
	for p.bits > limit {
		p.dropLast()
	}
}

func (p *progress) dropLast() {
	last := len(p.spans) - 1
	p.bits -= p.cost(last)
	p.spans = p.spans[:last]
}

// cost returns the bits of a span in a commit: the distance from the one before, and its length.
func (p *progress) cost(i int) int {
	if i == 0 || i >= len(p.spans) {
		return 0
	}
	return gammaBits(p.spans[i].from-p.spans[i-1].to) + gammaBits(p.spans[i].to-p.spans[i].from)
}

// gammaBits returns the length of a positive number in Elias' gamma code.
func gammaBits(n int64) int { return 2*bits.Len64(uint64(n)) - 1 }
