package node

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/tier/reading"
)

func TestLimitsFollowTheMachine(t *testing.T) {
	for _, c := range []struct {
		memory, cache, tails   int64
		cores, offloads, calls int
	}{
		{256 << 20, 1 << 20, 8 << 20, 1, 32, 16},
		{12 << 30, 128 << 20, 128 << 20, 2, 32, 64},
		{32 << 30, 512 << 20, 1 << 30, 16, 64, 256},
		{1 << 40, 1 << 40, 4 << 30, 64, 256, 512},
	} {
		tails, offloads, calls := tailsBytes(c.memory, c.cores), plainOffloads(c.cores), reading.CallsMax(c.cache)
		if tails != c.tails || offloads != c.offloads || calls != c.calls {
			t.Errorf("%+v: tails of %d bytes, %d offloads, %d downloads", c, tails, offloads, calls)
		}
	}
}
