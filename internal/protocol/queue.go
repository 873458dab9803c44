package protocol

import "encoding/json"

// QueueTag asks DescribeShareGroupOffsets for the QueueState of each partition. In the request it
// is a field of the whole request, and is empty or has a QueueQuery.
const QueueTag = 10_000

// Tags of an acknowledgement batch in ShareFetch and ShareAcknowledge.
const (
	// JobErrorTag has the handler's error for the released or rejected records, as text.
	JobErrorTag = 10_000
	// JobReturnedTag is empty. The released records have not failed: their worker stops.
	JobReturnedTag = 10_001
)

// JobErrorBytesMax is the length to which the value of JobErrorTag is cut.
const JobErrorBytesMax = 1024

// QueueRecordsMax is the most records that a QueueState lists.
const QueueRecordsMax = 1000

// RecordState is the state of a record that a share group has not finished.
type RecordState string

// The states of an unfinished record.
const (
	RecordReady    RecordState = "ready"
	RecordDelayed  RecordState = "delayed" // its delay or its backoff runs
	RecordBlocked  RecordState = "blocked" // an earlier record with its key is unfinished
	RecordInFlight RecordState = "in_flight"
	RecordDead     RecordState = "dead" // it waits to be written to the dead-letter topic
)

// QueueQuery selects the unfinished records that are listed for each partition.
type QueueQuery struct {
	// MaxRecords is cut to QueueRecordsMax. With 0 no record is listed.
	MaxRecords int32 `json:"max_records,omitempty"`
	// From is the lowest offset that is listed.
	From int64 `json:"from,omitempty"`
	// State is empty for records in any state.
	State RecordState `json:"state,omitempty"`
}

// QueueState is a share group's state in a partition.
type QueueState struct {
	// Start is the first unfinished offset. It and Lag are -1 if the group has no state.
	Start       int64 `json:"start"`
	LeaderEpoch int32 `json:"leader_epoch"`
	// Lag is the sum of Ready, Delayed, Blocked and InFlight.
	Lag int64 `json:"lag"`
	// Ready includes the offsets that the leader has not read yet.
	Ready    int64 `json:"ready,omitempty"`
	Delayed  int64 `json:"delayed,omitempty"`
	Blocked  int64 `json:"blocked,omitempty"`
	InFlight int64 `json:"in_flight,omitempty"`
	// DeadPending records wait to be written to the dead-letter topic.
	DeadPending int64       `json:"dead_pending,omitempty"`
	Totals      QueueTotals `json:"totals"`
	// OldestMillis is the Unix time since which the first record that is ready or in flight has been
	// due; -1 if there is none, or if that is not known.
	OldestMillis int64 `json:"oldest_ms"`
	// NowMillis is the time of the node that responds, from which ages are computed.
	NowMillis int64 `json:"now_ms"`
	// Indexing: some of the records that count as ready may be delayed, blocked or expired.
	Indexing bool `json:"indexing,omitempty"`
	// IndexFull: no further records are read until some are finished.
	IndexFull bool `json:"index_full,omitempty"`
	// DeadLetterProblem is why dead letters cannot be written; empty if nothing has failed.
	DeadLetterProblem string `json:"dead_letter_problem,omitempty"`
	// HeldBytes is the size of the log that only unfinished records keep from retention.
	HeldBytes int64 `json:"held_bytes,omitempty"`
	// Records are those of the QueueQuery, by ascending offset.
	Records []QueuedRecord `json:"records,omitempty"`
}

// QueueTotals count records since a group's state in a partition was created or reset.
type QueueTotals struct {
	// Rejected, Exhausted (at the delivery limit) and Expired records are dead.
	Rejected  int64 `json:"rejected,omitempty"`
	Exhausted int64 `json:"exhausted,omitempty"`
	Expired   int64 `json:"expired,omitempty"`
	// Deleted records were unfinished when retention or DeleteRecords removed them. DeletedMillis is
	// when that was last noticed; 0: never.
	Deleted       int64 `json:"deleted,omitempty"`
	DeletedMillis int64 `json:"deleted_ms,omitempty"`
	// Malformed counts headers that could not be read.
	Malformed int64 `json:"malformed,omitempty"`
	// Cancelled records were cancelled or purged. Unschedulable ones had a time that could not be read
	// or kept. Evicted ones had to give way to retention. All of them are dead.
	Cancelled     int64 `json:"cancelled,omitempty"`
	Unschedulable int64 `json:"unschedulable,omitempty"`
	Evicted       int64 `json:"evicted,omitempty"`
}

// QueuedRecord is an unfinished record.
type QueuedRecord struct {
	Offset int64       `json:"offset"`
	State  RecordState `json:"state"`
	// Deliveries counts a delivery in flight too.
	Deliveries int16 `json:"deliveries,omitempty"`
	Priority   int8  `json:"priority"`
	// UntilMillis is when a delay or a lock ends; otherwise 0.
	UntilMillis int64 `json:"until_ms,omitempty"`
	// Member has the record, if it is in flight.
	Member string `json:"member,omitempty"`
}

// Encode returns the value of QueueTag in a request.
func (q QueueQuery) Encode() []byte {
	encoded, _ := json.Marshal(q) // its types cannot fail
	return encoded
}

// Encode returns the value of QueueTag in a response.
func (s *QueueState) Encode() []byte {
	encoded, _ := json.Marshal(s) // its types cannot fail
	return encoded
}
