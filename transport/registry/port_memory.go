package registry

import (
	"github.com/troupe-broker/troupe/internal/memory"
	memoryshares "github.com/troupe-broker/troupe/internal/memory/shares"
)

// bodyWeight returns what a body takes of its share. While the node's memory is exceeded, it takes
// more than it holds, so fewer get in. One always fits.
func (p *Port) bodyWeight(bytes int64) int64 {
	if p.isExceeded() {
		return max(bytes, min(bytes*memory.ExceededDivisor, p.bodies.half))
	}
	return bytes
}

// MemoryUse returns how full the share for large bodies and responses is.
func (p *Port) MemoryUse() memoryshares.Use {
	use := memoryshares.Use{Share: memoryshares.RegistryBodies}
	for _, s := range []*shares{p.bodies, p.responses} {
		use.Bytes += s.held.Load()
		use.BytesMax += 2 * s.half
		use.Waits += s.waits.Load()
	}
	return use
}
