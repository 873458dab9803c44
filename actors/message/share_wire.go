package message

// Messages about the records of share groups that cross between nodes.

// ShareResult answers a request that returns no data, and refuses any other.
type ShareResult struct{ Problem }

// RegisterShareTopic reports to a group's coordinator that partitions of a topic have state of the
// group, so that it can be described and deleted. It creates the group if there is none.
// ShareTopicRegistered answers it once that is committed.
type RegisterShareTopic struct {
	Group string
	Topic TopicID
}

// ShareTopicRegistered answers RegisterShareTopic, with GroupIDNotFound for a group of another
// type.
type ShareTopicRegistered struct {
	Problem
	// Partitions is how many the topic had when the group began to use it.
	Partitions int32
}

// ResetShare replaces a group's state in a partition. ShareResult answers it once that is saved.
type ResetShare struct {
	Partition PartitionID
	Group     string
	// Offset is the new start offset. It is moved into the log if it is outside.
	Offset int64
	// Delete removes the state instead, so that share.auto.offset.reset applies again.
	Delete bool
}

// DeliveryState is the state of a record that a share group has not finished.
type DeliveryState int8

// The states. AnyDeliveryState is only for DescribeShare.
const (
	AnyDeliveryState DeliveryState = iota
	RecordReady
	RecordDelayed  // its delay or its backoff runs
	RecordBlocked  // an earlier record with its key is unfinished
	RecordInFlight // a member has it
	RecordDead     // it waits to be written to the dead-letter topic
)

// DescribeShareRecordsMax is the most records that a ShareDescribed lists.
const DescribeShareRecordsMax = 1000

// DescribeShare asks for a group's state in a partition. ShareDescribed answers it.
type DescribeShare struct {
	Partition PartitionID
	Group     string
	// MaxRecords is how many unfinished records are listed, in ascending order from the offset From.
	MaxRecords int32
	From       int64
	// State selects the listed records.
	State DeliveryState
	// Inspect asks for an answer that is Inspected.
	Inspect bool
}

// ShareTotals count records since a group's state in a partition was created or reset.
type ShareTotals struct {
	// Rejected, Exhausted (at the delivery limit) and Expired records are dead.
	Rejected, Exhausted, Expired int64
	// Deleted records were unfinished when retention or DeleteRecords removed them. DeletedMillis is
	// when that was last noticed; 0: never.
	Deleted, DeletedMillis int64
	// Malformed counts headers that could not be read.
	Malformed int64
	// These are dead too: see protocol.QueueTotals.
	Cancelled, Unschedulable, Evicted int64
}

// ShareDescribed answers DescribeShare.
type ShareDescribed struct {
	// Start is the first unfinished offset. It and Lag are -1 if the group has no state.
	Start       int64
	LeaderEpoch int32
	// Lag is the sum of Ready, Delayed, Blocked and InFlight (KIP-1226).
	Lag int64
	// Ready includes the offsets that the leader has not read yet.
	Ready, Delayed, Blocked, InFlight int64
	// DeadPending records wait to be written to the dead-letter topic.
	DeadPending int64
	Totals      ShareTotals
	// OldestMillis is since when the first record that is ready or in flight has been due; -1 if there
	// is none, or if that is not known.
	OldestMillis int64
	// Indexing: some of the records that count as ready may be delayed, blocked or expired.
	Indexing bool
	// IndexFull: no further records are read until some are finished.
	IndexFull bool
	// DeadLetterProblem is why dead letters cannot be written; empty if nothing has failed.
	DeadLetterProblem string
	Records           []QueuedRecord
	// HeldBytes is the size of the log that only unfinished records keep from retention.
	HeldBytes int64
	// Inspected: HeldBytes and the last three totals cross between nodes too.
	Inspected bool
}

// QueuedRecord is an unfinished record.
type QueuedRecord struct {
	Offset int64
	State  DeliveryState
	// Deliveries counts a delivery in flight too.
	Deliveries int16
	Priority   int8
	// UntilMillis is when a delay or a lock ends; otherwise 0.
	UntilMillis int64
	// Member has the record, if it is in flight.
	Member string
}

// WriteDeadLetters asks SharesAt of a partition's leader to append a batch. ShareResult answers it
// once the batch is committed.
type WriteDeadLetters struct {
	Partition PartitionID
	Batch     []byte
}

// SharePartition implements ShareRequest.
func (m *ResetShare) SharePartition() PartitionID { return m.Partition }

// SharePartition implements ShareRequest.
func (m *DescribeShare) SharePartition() PartitionID { return m.Partition }

func (m *ShareResult) fields(c *codec) { problemFields(c, &m.Problem) }

func (m *RegisterShareTopic) fields(c *codec) {
	c.string(&m.Group)
	c.id(&m.Topic)
}

func (m *ShareTopicRegistered) fields(c *codec) {
	problemFields(c, &m.Problem)
	number(c, &m.Partitions)
}

func (m *ResetShare) fields(c *codec) {
	partitionIDFields(c, &m.Partition)
	c.string(&m.Group)
	number(c, &m.Offset)
	c.bool(&m.Delete)
}

func (m *DescribeShare) fields(c *codec) {
	partitionIDFields(c, &m.Partition)
	c.string(&m.Group)
	number(c, &m.MaxRecords)
	number(c, &m.From)
	number(c, &m.State)
}

func (m *ShareDescribed) fields(c *codec) {
	number(c, &m.Start)
	number(c, &m.LeaderEpoch)
	t := &m.Totals
	for _, n := range [...]*int64{&m.Lag, &m.Ready, &m.Delayed, &m.Blocked, &m.InFlight, &m.DeadPending,
		&t.Rejected, &t.Exhausted, &t.Expired, &t.Deleted, &t.DeletedMillis, &t.Malformed, &m.OldestMillis} {
		number(c, n)
	}
	c.bool(&m.Indexing)
	c.bool(&m.IndexFull)
	c.string(&m.DeadLetterProblem)
	list(c, &m.Records, func(c *codec, r *QueuedRecord) {
		number(c, &r.Offset)
		number(c, &r.State)
		number(c, &r.Deliveries)
		number(c, &r.Priority)
		number(c, &r.UntilMillis)
		c.string(&r.Member)
	})
	if m.Inspected {
		for _, n := range [...]*int64{&t.Cancelled, &t.Unschedulable, &t.Evicted, &m.HeldBytes} {
			number(c, n)
		}
	}
}

func (m *WriteDeadLetters) fields(c *codec) {
	partitionIDFields(c, &m.Partition)
	c.raw(&m.Batch)
}
