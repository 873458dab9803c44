package message

// Messages of transactions that may cross between nodes (KIP-98, KIP-890). A transaction's
// coordinator runs where its partition of __transaction_state is led; the partitions of the
// transaction may be led on any node.

// TransactionStateTopic is the internal topic that stores transactions.
const TransactionStateTopic = "__transaction_state"

// WriteTxnMarker asks a partition's leader to end a producer's transaction in the partition by
// appending a marker, a control batch. TxnMarkerWritten answers it.
//
// A transaction's coordinator sends it to PartitionAt the leader. For a partition of
// __consumer_offsets, it sends it to CoordinatorAt the leader, and that coordinator forwards it to
// the partition beside it. It may be sent again: a marker that is in the log already is answered
// and, in version 2, not written again.
type WriteTxnMarker struct {
	ProducerID int64
	// ProducerEpoch is the marker's. In version 2 it must be above the transaction's (KIP-890).
	ProducerEpoch int16
	// CoordinatorEpoch is the leader epoch of the coordinator's partition. One below the highest
	// that the partition has seen is fenced.
	CoordinatorEpoch int32
	Commit           bool  // false: abort
	TxnVersion       int16 // transaction.version: 0, 1 or 2
}

// TxnMarkerWritten answers WriteTxnMarker once the marker is committed: synced by all in-sync
// replicas, and below the high watermark.
type TxnMarkerWritten struct {
	// Code is OK, NotLeaderOrFollower, UnknownTopicOrPartition, InvalidProducerEpoch (the marker's
	// epoch is older than the producer's or, in version 2, not above the transaction's),
	// TransactionCoordinatorFenced, NotEnoughReplicas, NotEnoughReplicasAfterAppend,
	// RequestTimedOut, or KafkaStorageError.
	Code    Code
	Message string // for people; empty on success
	Offset  int64  // of the marker; -1 on error, or if it was in the log before
}

// VerifyTxn asks the coordinator of a transactional id about partitions of the producer's
// transaction. With VerifyOnly, it asks whether they belong to the transaction. Otherwise the
// coordinator adds them, and begins a transaction if none is open.
//
// It is sent for a client's AddPartitionsToTxn, and by a partition's leader before it appends the
// first batch of a transaction. TxnVerified or CoordinatorInactive answers it.
type VerifyTxn struct {
	TransactionalID string
	ProducerID      int64
	ProducerEpoch   int16
	Partitions      []TopicPartition
	VerifyOnly      bool
}

// TxnVerified answers VerifyTxn. Codes are those of the partitions, in order. If Code is not OK, it
// applies to all of them, and Codes is nil: ConcurrentTransactions (the last transaction has not
// ended in time: ask again), InvalidProducerIDMapping, ProducerFenced, InvalidTxnState,
// TransactionAbortable (KIP-890).
type TxnVerified struct {
	Code    Code
	Message string // for people; empty on success
	Codes   []Code
}
