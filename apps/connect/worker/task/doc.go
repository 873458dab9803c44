// Package task runs the tasks of connectors. After any error a task takes a new producer epoch,
// which settles its last transaction, and starts again at its committed offsets. There is no other
// way of recovery.
//
// # Settings of topics
//
// A source reads a topic's settings again before it rejects a record as too large. Without
// describe-configs on a topic that it writes, a task assumes that max.message.bytes is 1 MB. On one
// that it reads, it assumes that delete.retention.ms is a day.
//
// # The first offsets of a sink
//
// With consumer.override.auto.offset.reset=latest, a sink that has no offset at all begins at the
// ends of its topics. Partitions that appear later are read from their start, unless the sink has
// had none so far and is not running.
//
// # States and counters
//
// A task stays FAILED until it has passed the place of its failure, as the type failure explains. A
// finished source is RUNNING, which the command "status" shows as FINISHED. A PAUSED task has
// closed its connections, and a STOPPED connector has no tasks. An UNASSIGNED task has no worker
// yet, and a RESTARTING task is being opened again.
//
// The command "status" keeps the last error after a task has recovered, and "list" shows it for a
// minute. The count of skipped records outlasts restarts and pauses, and the other counts begin
// again. A sink counts a record again if it reads it again after a failure. Its lag ends at a
// partition's first open transaction.
//
// If a killed task is not restarted, its open transaction can delay the start of others for 40
// seconds.
//
// # Key order
//
// A task that merges a topic keeps at least one batch of each partition in memory, and watches a
// sample of recent keys for timestamps that contradict their order.
//
// A compacted topic counts as grown once its old keys are outside the partitions that the usual
// clients choose. If the sink goes on, the detail "deleted rows" stays until the worker or the
// connector restarts.
//
// # Reports of missed records
//
// The detail "lost" shows the latest cause for each partition, or the first cause if all are due to
// compaction. The log has all causes. A sink that is paused, stopped or down reports when it runs
// again. After retention, the report has the most records that can be missing. Otherwise it has the
// offset from which records may be missing or differ. After a restore, that is the end of the
// backup, or else the last commit. An offset that an operator has set beyond the log's end fails
// the task only until the log reaches it.
//
// The last offset of a deleted topic is unknown, so the report appears even if the sink had read
// everything. Compaction is reported in three cases, even if it has removed only older values:
//
//   - The sink was behind for longer than delete.retention.ms, and an unread offset is gone.
//   - The record before a tombstone of change capture is gone, and the sink or a transform leaves
//     that tombstone out.
//   - An unread record is gone, and a later update has a placeholder for a long value.
//
// A sink recognizes its log by a checksum of the last record that it has read, since a restored log
// can have the same topic ID and leader epochs. If compaction has removed that record, a sink fails
// if it is past the end of the backup. After a node's files were replaced, that end is unknown: the
// PostgreSQL sink then continues, and reports that in "lost".
//
// # Bad records
//
// A dead letter commits in one transaction with the sink's offsets. Its header
// __connect.errors.topic always names its origin, so that the console's masks follow it.
// errors.deadletterqueue.context.headers.enable adds Kafka Connect's other __connect.errors.*
// headers.
//
// A source finds a record that its topic refuses by writing parts of its batch in transactions that
// it aborts.
package task
