package partition

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/persistence/bufpool"
)

// aheadBytesMax bounds what is in flight from one node to another. It is less than a link queues
// before it refuses records.
const aheadBytesMax = 48 << 20

// memory is this replica's part in the node's ledger of copied records. The account of another node
// has what is in flight to it. This node's account has the buffers that followers hold.
type memory struct {
	limit   int64
	ledger  *bufpool.Ledger
	entries []bufpool.Entry // as the ledger has them
}

// count brings the ledger up to date. It is computed from the actor's state, so no path that ends a
// fetch has to return anything.
func (m *memory) count(self message.NodeID, fetches []followerFetch, held int) {
	entries := make([]bufpool.Entry, 0, 4)
	if held > 0 {
		entries = append(entries, bufpool.Entry{Account: int32(self), Bytes: held})
	}
	for i := range fetches {
		if q := &fetches[i]; q.window.Bytes() > 0 {
			entries = append(entries, bufpool.Entry{Account: int32(q.node()), Bytes: q.window.Bytes()})
		}
	}
	if !slices.Equal(entries, m.entries) {
		m.ledger.Replace(m.entries, entries)
		m.entries = append(m.entries[:0], entries...)
	}
}

// aheadBytes returns how much may be in flight between this node and one other.
func (m *memory) aheadBytes(c stage.Context) int32 {
	img := nodeImage(c)
	if img == nil {
		return 0
	}
	return int32(min(shares.SentAhead.Of(m.limit)/int64(max(img.BrokerCount()-1, 1)), aheadBytesMax))
}

// nodeFull reports whether a follower's node has all that it may have in flight. One partition
// gets two thirds of that, so that a replica that catches up leaves room for the others.
func (m *memory) nodeFull(q *followerFetch) bool {
	return m.ledger.Bytes(int32(q.node())) >= int(q.aheadBytes) || q.window.Bytes() >= int(q.aheadBytes)/3*2
}

// mayHold reports whether a follower may keep a buffer for the journal.
func (m *memory) mayHold(self message.NodeID, bytes int) bool {
	return int64(m.ledger.Bytes(int32(self))+bytes) <= shares.Followers.Of(m.limit)
}
