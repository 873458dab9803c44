package share

import "github.com/troupe-broker/troupe/internal/memory/shares"

// indexMemory is a partition's part of the node's memory for the indexes of queues.
type indexMemory struct {
	pool *shares.Pool
	held *shares.Holding
}

// count notes what the groups hold.
func (m indexMemory) count(p *partition, groups []*group) {
	var bytes int64
	for _, g := range groups {
		if g.state != nil {
			bytes += g.state.IndexBytes()
		}
	}
	m.held.Set(p.topicName(), bytes)
}

// divide gives each group its allowance. An index above it keeps what it has, and reads no further
// records until workers have finished some.
func (m indexMemory) divide(p *partition, groups []*group) {
	m.count(p, groups)
	for _, g := range groups {
		if g.state != nil {
			g.state.SetAllowance(m.pool.Allowed(g.state.IndexBytes()))
		}
	}
}
