// Package jetstream shows topics to NATS clients as JetStream streams.
//
// A Stream runs beside each replica of such a topic's partition and keeps an index of the log. If
// that replica leads, the stream appends what NATS clients publish, and delivers messages to
// consumers. The log is the topic's own: a message's sequence is its record's offset plus one.
//
//	NATS client ─▶ transport/nats ─▶ Stream ─ Append ─▶ partition ─ Appended ─▶ Stream
//	  ─▶ index ─▶ consumers ─▶ transport/nats ─▶ NATS client
//
// Streams, one for each node, creates and lists streams, and passes other requests to the leader.
//
// Consumer state and message deletions last as long as the topic. If nats.subjects and nats.stream
// are unset and set again, durable consumers continue where they were, and removed messages stay
// hidden. A topic that is deleted and recreated inherits nothing.
//
// A stream's info shows the partition's leader, its followers, and how many messages each of them
// lacks. While a transaction is open, consumers and requests get the messages before its first
// record, even after a restart. A record of a Kafka client that is too large for NATS clients still
// counts as pending.
//
// # Several partitions
//
// A topic with several partitions appears as one stream for each, such as orders:1. These streams
// have some restrictions:
//
//   - An update of orders:1 can change only that partition's replicas.
//   - One of these streams can be purged, but not deleted.
//   - A backup of one of them is refused, since a restore makes a topic with one partition.
//   - Sources are copied into the first partition. A scheduled message stays in the partition of
//     its schedule.
//   - A stream that another one copies cannot get a second partition.
//
// When partitions are added, a message that is published while the nodes learn the new number can
// be stored in both its old and its new partition, or in neither. So a stream with records
// gets more only with partitions.fixed=false.
//
// # Failover
//
// A new leader can differ from the old one in these ways:
//
//   - Acknowledgement timers restart, while the delay of a negative acknowledgement is kept.
//   - After a crash, the records that Kafka clients wrote in the last half second have their age
//     reset.
//   - A stream with interest retention may keep the last messages that no consumer wanted, until a
//     consumer is deleted or gets another filter.
//   - A message that max_bytes has removed in the last second returns if there is room for it.
//
// Open pulls end as soon as the new leader serves. Some clients, such as those of a leaf node, only
// continue when their pull expires or they miss heartbeats.
//
// After a start, a node is ready before its streams have read their state. That usually takes some
// tens of milliseconds, during which a publish can get "no responders".
//
// # Tiered streams
//
// The index of all messages stays on each replica's disk, with about 16 bytes for each besides the
// subjects.
//
// After a restart or a change of leader, a stream reads from the object store only the uploaded
// records of its duplicate window, if that has message IDs. After a crash it also reads the records
// that were uploaded a moment before. A new replica does the same, once it has copied the index
// from an in-sync replica.
//
// No replica has an index when a tiered topic becomes a stream, is restored from a backup, or gets
// another nats.prefix. Each replica then reads all records once, and waits at a damaged object.
//
// While the store is down, or an object is damaged:
//
//   - A consumer waits at the first message that it cannot read, even if that is a redelivery. No
//     delivery is counted and no ack_wait runs for it. To skip a lost message, delete it or purge
//     up to it.
//   - A get of such a message fails after 3 s, and never with "not found". A backup of the stream
//     fails.
//   - If a stream cannot read the message IDs in its duplicate window, it does not start until
//     those IDs have expired. A local.retention.ms above duplicate_window avoids that wait, except
//     on a new replica.
//
// # Memory
//
// Each removed message after the first one takes a bit on the leader and one in __stream_state, and
// up to three more on each replica whose log has sealed segments.
//
// Subjects and message IDs beyond the stream's part of the node's memory spill to files, where a
// lookup costs one 2 KiB read. A filter with wildcards reads all files of subjects. They are
// rewritten at startup. If the disk is full, subjects and IDs stay in memory.
package jetstream
