package message

// ReplicaFetch asks a partition's leader for the records that follow the sender's log. It also
// reports how far the follower is, which is its acknowledgement: with durability=fsync, only
// SyncedEnd counts.
//
// The leader parks a fetch while there is nothing to return. A follower's next fetch replaces the
// parked one, which is then answered without records. A ReplicaFetch that is sent without asking
// for an answer only reports progress and leaves the parked one in place. So a follower can report
// a synced end while nothing new arrives, and gets no records twice if a response is on its way.
type ReplicaFetch struct {
	// LeaderEpoch is the one that the follower follows.
	LeaderEpoch int32
	// LastFetchedEpoch is the leader epoch of the last batch before LogEnd; -1: the log is empty.
	LastFetchedEpoch int32
	// LogEnd is where the follower's log ends, and where the answer's records have to start.
	LogEnd int64
	// SyncedEnd is the offset up to which the follower's log is durable.
	SyncedEnd int64
	// LogStart is the follower's log start offset.
	LogStart int64
	// MaxBytes limits the batches in the answer, which holds at least one batch all the same.
	MaxBytes int32
	// HighWatermark is the last one that the follower knows; -1: none. If the leader's is higher,
	// the answer does not wait for records (KIP-1166).
	HighWatermark int64
	// AheadBytes is how many bytes of all partitions the leader's node may have in flight to the
	// follower's. If it is not 0, the leader may keep this fetch and send ahead.
	AheadBytes int32
}

// ReplicaFetched answers ReplicaFetch, or is sent ahead while the fetch stays parked.
type ReplicaFetched struct {
	// Code is OK, NotLeaderOrFollower, FencedLeaderEpoch, UnknownLeaderEpoch, ReplicaNotAvailable
	// (the sender is no replica), OffsetOutOfRange (its log ends below LogStart: it has to start
	// again there), or KafkaStorageError.
	Code          Code
	LeaderEpoch   int32
	HighWatermark int64
	LogStart      int64
	// DivergingEpoch is not -1 where the follower's log is no prefix of the leader's. It is then
	// the largest epoch that both have, and DivergingEnd is the offset at which it ends in the
	// leader's log. The follower truncates its log to the smaller of DivergingEnd and its own end
	// of that epoch (KIP-101, KIP-595).
	//
	// With OffsetOutOfRange, DivergingEnd is the follower's end if its log is a prefix of the
	// leader's, and has to start again: it has missed tombstones, or its log start may be from a
	// history that was lost. It is the tier's end if the follower has to set aside records that
	// neither the tier nor the leader has. Else it is -1.
	DivergingEpoch int32
	DivergingEnd   int64
	Batches        []byte // whole batches, offsets and epochs set
	// PooledBuffer holds Batches if they are in a buffer of persistence/bufpool. The owner of the
	// message returns it to the pool when the batches are no longer needed. It does not cross
	// between nodes.
	PooledBuffer []byte
	// Gaps: offsets may be missing between the batches, because the leader's log is or was
	// compacted.
	Gaps bool
	// Producers is set with OffsetOutOfRange if the follower is to start where the tier ends. It is
	// a snapshot of the producers at LogStart.
	Producers []byte
	// Ahead is set if the message is no answer. Its Code is then OK, and the logs do not diverge.
	Ahead *Ahead
	// ArrivedBy is a time by which old Batches had reached the cluster, in Unix milliseconds; 0 for
	// recent ones. Only an answer has it.
	ArrivedBy int64
}

// Ahead places a ReplicaFetched that is sent ahead.
type Ahead struct {
	// Fetch is the follower's number of the request that the leader has parked.
	Fetch int64
	// From is where the follower's log must end to take the batches.
	From int64
}

// FollowerDiskFull reports to a partition's leader that the sending follower's disk has no room for
// the next records, so that the leader need not wait for it. It has no answer. The follower goes on
// fetching, which shows when there is room again.
type FollowerDiskFull struct{ LeaderEpoch int32 }

// RepairFetch asks another replica of the partition for the batches with the offsets from From up
// to Next, which are damaged on the sender's disk. Only committed records are returned. With a Next
// of 0, a follower asks to empty its log (actors/partition/recopy.go).
//
// From a remote reader it has no answer: the replica uploads the lost object with From again.
type RepairFetch struct {
	// LeaderEpoch must be the current one on both sides.
	LeaderEpoch int32
	From, Next  int64
	MaxBytes    int32 // of batches in the answer, but at least one batch
}

// RepairFetched answers RepairFetch.
type RepairFetched struct {
	// Code is OK, FencedLeaderEpoch or UnknownLeaderEpoch (this replica has another leader epoch),
	// OffsetNotAvailable (this replica does not know that so much is committed), OffsetOutOfRange
	// (the records were deleted), CorruptMessage (they are damaged here as well), or
	// KafkaStorageError.
	Code    Code
	Batches []byte // whole, checked batches; the first begins at From
}
