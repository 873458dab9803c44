package sim

import (
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestTierSeeds checks that the worlds with an object store upload records, break no invariant, and
// do the same with a trace.
func TestTierSeeds(t *testing.T) {
	share := Share{}.OnlyTiers()
	for n := range long.Rounds[uint64](t, 4, 1) {
		seed := share.First + n*share.Stride
		r := Run(Draw(seed), Options{})
		if r.Violation != nil || r.Uploads == 0 {
			t.Errorf("seed %d: %d uploads: %v", seed, r.Uploads, r.Violation)
		}
		if twin := Run(Draw(seed).clone(), Options{Trace: func(string) {}}); twin.Hash != r.Hash {
			t.Errorf("seed %d: hashes %x and %x", seed, r.Hash, twin.Hash)
		}
	}
}
