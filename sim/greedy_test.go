package sim

import (
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestGreedySeeds runs each kind of greedy client twice, the second time from its stored form.
func TestGreedySeeds(t *testing.T) {
	for seed := range long.Sample(t, uint64(len(greedKinds)), 2) {
		s := DrawGreedy(seed, 0)
		first, twin := Run(s, Options{}), Run(s.clone(), Options{})
		if first.Violation != nil || first.Acked == 0 || first.Hash != twin.Hash {
			t.Errorf("seed %d: %d batches, hashes %x and %x: %v", seed, first.Acked, first.Hash, twin.Hash, first.Violation)
		}
	}
}
