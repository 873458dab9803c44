package sdk

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// TestProgress compares the set of handled offsets with a plain one, also after a commit.
func TestProgress(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for range 500 {
		var handled [300]bool
		p := newProgress(0, -1)
		for range random.IntN(80) {
			from := random.Int64N(290)
			to := from + 1 + random.Int64N(9)
			p.add(span{from, to, -1})
			for offset := from; offset < to; offset++ {
				handled[offset] = true
			}
		}
		sent := (&checkpoint{origin{1, [16]byte{2}, 3}, p, 4}).position()
		c, ok := sent.checkpoint()
		if !ok || !slices.Equal(c.done.spans, p.spans) || c.done.bits != p.bits || c.partitions != 3 || c.newest != 4 {
			t.Fatalf("%+v is read as %+v, %v", p, c, ok)
		}
		if room := spanBits(len(sent.metadata)); room < p.bits || room >= p.bits+8 {
			t.Fatalf("spans of %d bits take %d", p.bits, room)
		}
		for offset, want := range handled {
			if p.has(int64(offset)) != want {
				t.Fatalf("offset %d is handled: %v", offset, !want)
			}
		}
		sent.offset++
		if _, ok := sent.checkpoint(); ok {
			t.Fatal("the metadata counts for another offset")
		}
	}
}
