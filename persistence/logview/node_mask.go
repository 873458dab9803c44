package logview

import "github.com/troupe-broker/troupe/persistence/ids"

// NodeMask is a set of nodes in which IDs share a bit if they are equal modulo 32. So it suits only
// uses in which a further node does no harm.
type NodeMask uint32

// With returns the set with another node.
func (m NodeMask) With(n ids.NodeID) NodeMask { return m | 1<<(uint32(n)%32) }

// Has reports whether a node may be in the set.
func (m NodeMask) Has(n ids.NodeID) bool { return m.With(n) == m }
