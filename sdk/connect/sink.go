package connect

import (
	"context"
	"errors"
)

// ErrNoTopic is the error of a task's ReadBacklog or ReadTopic for a missing topic.
var ErrNoTopic = errors.New("there is no such topic")

// Sink writes to another system. One goroutine calls its methods. After an error it is closed, and
// later opened again at its committed checkpoints. No more records are read while a method waits.
type Sink interface {
	// Put takes records, which are in order within each partition. It may keep them, but not the
	// slice. It can end the task before one of them with [Stop].
	Put(ctx context.Context, records []Record) error
	// Flush makes the records durable. It is called soon after Put, and once a second without one.
	//
	// c has the place after all records so far, and is committed when Flush returns. A sink that
	// still holds records back lowers Next to the first of them. It can also set State.
	Flush(ctx context.Context, c Checkpoints) error
	Close() error
}

// Finisher is a sink that holds records back. Before an orderly end, Finish is called and then
// Flush. Both have a few seconds.
type Finisher interface {
	Finish(ctx context.Context) error
}

// Checkpoints has an entry for each partition of a task.
type Checkpoints map[Partition]Checkpoint

// Checkpoint is the place at which a sink continues in a partition.
type Checkpoint struct {
	// Next is the offset of the first record that is not durable.
	Next int64
	// State is a note of the sink, such as the length of its file. It is committed with Next.
	State string
	// Lineage changes when an operator sets the offset, or the topic is created again. State is then
	// empty, and an offset that the sink has stored under another lineage is void.
	Lineage string
	// Checksum is the checksum of the record before Next, or 0 if it is unknown. It is not
	// committed.
	Checksum uint32
}

// SinkTask is a task of a sink. Its partitions never change: if topics come, go or grow, the task
// is opened again.
type SinkTask struct {
	Task
	// Checkpoints are the committed checkpoints. OpenSink can lower a Next, to read records again
	// that the other system has lost.
	Checkpoints Checkpoints
	// Partitions has the number of partitions of each topic that any task of the connector reads.
	Partitions map[string]int32
	// Commit commits some checkpoints at once, from within OpenSink or a method of the sink. It fails
	// if the task is fenced. So a sink can note what it is about to do, and repeat that after a crash.
	Commit func(ctx context.Context, c Checkpoints) error
	// Verify is for a sink that stores offsets in the other system, and skips the records before
	// them. It stores a Checksum with each, and OpenSink passes both. Verify fails unless the logs
	// still have those records: restored brokers give their offsets to new ones.
	Verify func(ctx context.Context, own Checkpoints) error
	// Rewind is Verify for a sink that can lower its offsets. If a mirror's failover has lost records
	// that the sink has written, Rewind lowers their Next in own to the first new record. The sink
	// must store that before it writes.
	Rewind func(ctx context.Context, own Checkpoints) error
	// MayBeAhead is set after a failover or a restore of the brokers, until an operator sets the
	// offsets. The other system can then have records after Checkpoints that were once committed.
	MayBeAhead bool
	// Reject reports a record that the other system will never take. With errors.tolerance=all it
	// returns nil when the dead letter is durable. Otherwise the sink must return its error.
	//
	// The record must have been put since the last Flush.
	Reject func(ctx context.Context, r *Record, reason error) error
	// Publish adds a record to the next commit, such as a report about a write. The topic is created
	// if it is missing.
	Publish func(ctx context.Context, topic NewTopic, key, value []byte, headers []Header) error
	// PrepareTopic creates a topic for Publish, and fails unless the worker may write to it.
	PrepareTopic func(ctx context.Context, topic NewTopic) error
	// ReadBacklog visits the committed values of a topic after a group's offsets, such as the work
	// that Java's sink has left unfinished. It fails if some have been deleted.
	ReadBacklog func(ctx context.Context, topic, group string, visit func(value []byte) error) error
	// LastHeaders returns the headers of the last committed record in the partition of a record.
	LastHeaders func(ctx context.Context, since *Record) ([]Header, error)
	// MissDelete is the check behind [SinkTask.Ignore].
	MissDelete func(r *Record)
	// OrderKeys is for a sink that keeps one row for each key, and comes before it replaces or deletes
	// a row for a record of a topic. Put then gets a key's records in their order, also if the key has
	// moved to another partition. The sink must return the error, which opens the tasks again.
	// isKept is false if the topic stays divided among tasks, as with key.order=false.
	OrderKeys func(ctx context.Context, topic string) (isKept bool, err error)
	// OffsetsGroup is the consumer group in which an operator sets the sink's offsets.
	OffsetsGroup string
	// OtherSinks returns the checkpoints that other connectors of these workers have in the task's
	// partitions, by name. One of them can be this connector under an earlier name.
	OtherSinks func() map[string]Checkpoints
	// BeginStep divides a long Put or Flush into steps, and is called from within it. The status shows
	// the sink as blocked only if one step takes long. For a step that is expected to, work is a text
	// such as "publishing orders", and the status shows the sink as busy with that.
	BeginStep func(work string)
}

// NewTopic is a topic that a sink writes to. A size below 1 is the broker's default.
type NewTopic struct {
	Name       string
	Partitions int32
	Replicas   int16
}

// Ignore is for a tombstone that the sink leaves out. If the sink has not got the delete event
// either, that is a [Loss]. Unless the user accepts it, Commit fails, and the task ends after Put.
//
// Deprecated: Call [Losses.CheckIgnored], and pass its error to [Stop].
func (t *SinkTask) Ignore(r *Record) {
	if r.ReplacesDelete {
		t.MissDelete(r)
	}
}
