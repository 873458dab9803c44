// Package sdk is a client for the logs of any Kafka broker. It adds to franz-go what most programs
// need: typed topics, groups that retry and keep dead letters, queues, transactions and tables.
//
// docs/develop/sdk.md shows how to use it.
//
// A program that uses this package does not compile the broker, and its go.sum does not get the
// dependencies of the broker.
//
// # Connections
//
// Key stores and trust stores are recognised by their content, and a JKS trust store needs no
// password. A certificate without DNS names is matched by its common name. With Options and
// franz-go alone, such a certificate is refused.
//
// If sasl.jaas.config names no user, the section KafkaClient of the JAAS file in KAFKA_OPTS is
// used. An OAuth token is renewed after four fifths of its lifetime.
//
// Warnings go to slog, unless Connect gets kgo.WithLogger. A delivery.timeout.ms of 0 means no
// limit.
//
// # Limits of a group
//
// A partition waits for its oldest unfinished record once it has about 2,000 ranges of unfinished
// records (offset.metadata.max.bytes), or more than its share of 32 MiB. It also waits if its next
// records are damaged, and Health and the log then name it. Other partitions continue. A member
// holds about 64 MiB of records, and what franz-go has fetched.
//
// While the brokers are unreachable, a member waits and joins again, and Health returns the cause.
// Health and the log also report the pause after PauseAfter failures.
//
// # Redrives
//
// Client.Redrive reads a record that was truncated in its dead letter from its original offset. If
// that is gone, or the topic rejects the record, the dead letter is reported and left in place.
//
// Dead-letter topics are found through the topics for which the group has offsets. If a topic was
// recreated since, name its dead-letter topic explicitly.
//
// The group GROUP.redrive records the progress. Troupe keeps its offsets as long as the dead-letter
// topic exists, while Kafka expires them offsets.retention.minutes after the last redrive.
//
// # Queues
//
// A worker renews its locks every 3 seconds, and only then notices that one is lost.
//
// If the share group has no share.retry.backoff.ms, or the worker may not read it, the worker keeps
// a failed job locked for 1, 2, 4 and then 8 seconds before each release. That takes no slot. Set
// the backoff to 0 for immediate retries.
//
// If the user may not describe or change the group's settings, a worker with Settings ends with an
// error, and one without logs a warning and continues.
//
// # Transactions
//
// Sixteen transactions of a client can commit at once. With Group.Transact, the consumer stops if
// an output's topic is missing for a minute.
package sdk
