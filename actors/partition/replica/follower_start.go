package replica

import "github.com/troupe-broker/troupe/actors/message"

// StartsAfter reports whether a follower's log is known to start after an offset.
func (r *Replica) StartsAfter(node message.NodeID, offset int64) bool {
	i := indexOf(r.followers, node)
	return i >= 0 && r.followers[i].logStart > offset
}
