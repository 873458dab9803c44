// Package content decides which records of a log a stream still has. Limits, roll-ups, the age of
// messages and explicit deletes remove some of them. It also remembers message ids, by which
// duplicates are recognised.
//
// All replicas apply the same records in the same order. Only the leader applies limits, because
// their effect depends on deletions, which are not in the log.
//
// # Records of Kafka clients
//
// If a header's name or value has non-ASCII bytes, those bytes and % are URL-encoded for NATS
// clients. So is the first letter of a header that only a server sets, such as Nats-Sequence, and
// of Status.
//
// Unlike in nats-server, Nats-Rollup: all from a source removes nothing. Expectation headers and
// discard_new_per_subject never reject a Kafka record: it replaces the oldest message of a full
// subject.
//
// With discard: new, max_msgs and max_bytes are not exact for Kafka producers. Batches that are
// compressed, in flight or in an open transaction can take the stream above these limits, and so
// can one batch with max_msgs_per_subject. No message is removed for them. A topic that a Kafka
// client has created refuses no record, and its stream keeps them all.
//
// In a compacted topic with min.compaction.lag.ms, the earlier messages of a key stay until
// compaction removes them, except in a bucket. Compaction by key does not wait for the duplicate
// window. Unlike Kafka, compaction keeps the last record without a key while the topic is a stream.
//
// A deleted key of a bucket is a tombstone. When compaction removes it, NATS clients keep a DEL
// marker until the replica's index is rebuilt.
//
// # Message times
//
// A record's timestamp is used as the arrival time if the two differ by at most 1% of the message's
// lifetime, and by at most 10 s.
//
// A stream remembers up to 512 arrival times that differ by more. Beyond that, neighboring messages
// share the later time, so they expire later.
//
// In a topic created by a Kafka client, a timestamp in the past remains the message's time, unless
// the stream has max_age or allow_msg_ttl.
package content
