package message

import "github.com/cespare/xxhash/v2"

// A Fetch names no group. So a coordinator learns from the partition's leader where a member has
// begun to read, and recognizes the member by its client.
//
//	coordinator ─ WatchFirstFetches ─▶ broker ◀─ FirstFetches ─ connection
//	            ◀──── GroupStarted ────┘

// ClientKey stands for a client's host and client ID; 0 for an unknown client.
type ClientKey int64

// NewClientKey returns the key of a client.
func NewClientKey(host, clientID string) ClientKey {
	return ClientKey(xxhash.Sum64String(host+"\x00"+clientID) | 1)
}

// FromEarliest is the offset, in GroupStarted, of a first fetch that cannot have followed a reset
// to the end.
const FromEarliest int64 = -2

// ReadPosition is where a client reads a partition, in a leader epoch.
type ReadPosition struct {
	Partition   PartitionID
	LeaderEpoch int32
	Offset      int64
	// Tenure identifies the assignment by which a member has the partition. Connections leave it 0.
	Tenure int32
}

// WatchFirstFetches asks a node's broker actor for the offsets at which a member begins to read
// partitions that the node leads. FirstFetchesWatched answers it, and GroupStarted may follow.
type WatchFirstFetches struct {
	Group  string
	Client ClientKey
	// Partitions have no offsets yet.
	Partitions []ReadPosition
}

// FirstFetchesWatched answers WatchFirstFetches.
type FirstFetchesWatched struct{}

// FirstFetches reports to the broker actor the partitions that a connection has begun to read.
type FirstFetches struct {
	Client    ClientKey
	Positions []ReadPosition
}

// GroupStarted reports to a coordinator the lowest first fetches so far. It has no answer.
type GroupStarted struct {
	Group     string
	Positions []ReadPosition
}

func readPositionFields(c *codec, p *ReadPosition) {
	partitionIDFields(c, &p.Partition)
	number(c, &p.LeaderEpoch)
	number(c, &p.Offset)
	number(c, &p.Tenure)
}

func (m *WatchFirstFetches) fields(c *codec) {
	c.string(&m.Group)
	number(c, &m.Client)
	list(c, &m.Partitions, readPositionFields)
}

func (*FirstFetchesWatched) fields(*codec) {}

func (m *GroupStarted) fields(c *codec) {
	c.string(&m.Group)
	list(c, &m.Positions, readPositionFields)
}
