// Package iceberg writes records to Apache Iceberg tables, exactly once. It has no stable API.
//
// A record becomes a change, which is routed to its targets. A target collects files and deletes
// for one table, and commits them together with its offsets. See docs/design/tables.md.
//
// # Routing
//
// A missing commit-branch is created from "main".
//
// With route.moves.rows, a record deletes its key from the other tables. With dynamic routing,
// these are the tables written since the offsets were last set, of which there must be at most
// 1,000. Without route.moves.rows, a task looks for shared keys in up to 8 tables.
//
// # Renamed connectors
//
// A task stops before it appends a record that the table has from another connector name.
//
// That includes a table that was replaced by a copy, unless the old name's offsets are deleted. The
// old name stops likewise if it falls behind the new one.
//
// With rename.check=warn on both connectors, the status only shows "repeated rows". Connectors of
// another cluster or group of workers are not compared.
//
// # Upserts
//
// Flattened change events are upserted by default only if they have struct keys, and one of these:
// Debezium's headers, the field __op or __deleted, or a schema and ExtractNewRecordState in the
// sink. A record key that is no struct goes into the column _kafka_key, as text unless it has a
// schema.
//
// One task upserts each topic, so a key keeps its order when the topic gets more partitions. If a
// task still reads a key's records from two partitions out of order, the later timestamp wins.
//
// A tombstone has only the record's key. Once a task has seen a non-struct key that differs from
// its row's ID, that topic's tombstones with non-struct keys are bad records until the offsets are
// set. Apache's class skips them.
//
// # Rollbacks
//
// If other programs commit and expire all earlier snapshots, a rollback can look like a rewrite. A
// task that starts and finds neither the snapshot nor a file of its last commit continues with a
// warning, and the detail "unverified". A running task does not check that.
//
// A task stops if a table has lost rows from before the offsets were last set. Dynamically routed
// tables are not checked for such rows.
//
// # Apache's class
//
// As in Java, Debezium's logical types get columns of their physical types. Protobuf's times are
// truncated to milliseconds, and properties outside a JSON Schema are dropped. These differ from
// Java:
//
//   - No control topic is written, and iceberg.kafka.* is ignored.
//   - upsert-mode-enabled and cdc-field work, and tombstones then delete.
//   - Without them, id-columns only declares the identifier fields of new tables, and is refused if
//     none are created.
//   - Routing and upsert settings without an effect are refused. Other names that Java ignores get
//     a warning.
//   - A number that an integer column cannot hold, or a text that is no boolean, is a bad record.
//   - A dropped or rolled-back table gets its records again.
//   - iceberg.tables.id-columns, which Java ignores, is another name for
//     iceberg.tables.default-id-columns.
//
// After Apache's sink, a task looks in Java's control topic for an unfinished commit. A missing
// control topic is only noticed if a table in iceberg.tables has a commit of Java's.
package iceberg
