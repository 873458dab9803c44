package sim

import (
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestSchemaSeeds runs seeds with a schema registry twice each, on one node and on three.
func TestSchemaSeeds(t *testing.T) {
	for i := range long.Sample[uint64](t, 20, 1) {
		for _, nodes := range []int{1, 3} {
			s := DrawCluster(firstSchemaSeed+i*schemaSeedStride, nodes)
			first, twin := Run(s, Options{}), Run(s.clone(), Options{})
			if s.Schemas == nil || first.Violation != nil || first.Hash != twin.Hash {
				t.Errorf("%d nodes, seed %d: %v, hashes %x and %x", nodes, s.Seed, first.Violation, first.Hash, twin.Hash)
			}
		}
	}
}
