// Package admin inspects and operates a cluster: its state, moves of replicas, the draining and
// removal of nodes, the lag and the offsets of groups, and queues. The troupe command is built on
// it.
//
// Results are plain structs. A method that works on many items reports an error for each of them in
// its result. Every wait ends with its context, and nothing is printed.
//
// Errors of brokers wrap the errors of package kerr. Topics, settings, users and access rules need
// no more than a request each: use franz-go's kadm for them.
//
// # What a shorter retention would delete
//
// In the preview of a change of retention, bytes, and records beyond retention.bytes, are estimated
// from the mean record size. Records that compaction would remove are not counted.
//
// # What more partitions would harm
//
// Client.PreviewGrowth, like the command and the console, recognizes what depends on a topic's keys
// by these signs. It also reports what it could not read.
//
//   - Compaction: cleanup.policy, if there are records.
//   - A database capture: Debezium's headers or JSON envelope in recent records.
//   - A sink connector: a group whose name begins with "connect-".
//   - A queue with key order: share.key.order.enable.
//   - A stream application: its group, or the name of an internal topic.
//   - A NATS stream: the topic's settings.
package admin
