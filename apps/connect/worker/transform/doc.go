// Package transform has the transforms and predicates of Kafka Connect, and the common ones of
// Debezium, Confluent and Iceberg. It is no stable API.
//
// # Errors and warnings
//
// An error names the field, but never its value. Warnings that any record can cause are logged on
// the 1st, 2nd, 4th, 8th occurrence and so on, with a count.
//
// # Class names
//
// The manual has the main differences between a short and a full Java name. These are the others:
//
//   - Unknown settings are refused under a short name. Under a full name they are ignored with a
//     warning, unless the name suggests a filter or protection. Confluent's transforms refuse them.
//   - The key field of ToLogicalTopicRouter is __dbz__physicalTableIdentifier under the short name,
//     and __dbz__sourceIdentifier under the full one.
//   - ExtractNewRecordState drops a logical decoding message under the short name, and passes it
//     unchanged under the full one.
//   - A null or empty route.by.field column makes a bad record under the short name. Under the full
//     one the topic stays.
//
// # Older settings of ExtractNewRecordState
//
// Debezium 3.2 and later ignore delete.handling.mode ("drop", "rewrite" or "none") and
// drop.tombstones. Troupe still obeys both if delete.handling.mode is set, so older configurations
// keep their results. Under the full class name, drop.tombstones alone handles deletes as Debezium
// 3.7 does, and false lets a sink keep its tombstones. Under the short name it implies
// delete.handling.mode=drop. delete.tombstone.handling.mode overrides both.
//
// The settings drop.fields.header.name, and Debezium 1's add.source.fields and operation.header,
// are refused.
//
// # TimezoneConverter
//
// TimezoneConverter takes converted.timezone, such as Europe/Paris or +02:00. In both rows of an
// event with a schema, zoned times get that offset, and timestamps without a zone are read as its
// local time. include.list and exclude.list are refused.
//
// # Iceberg's transforms
//
// The full names begin with org.apache.iceberg.connect.transforms or
// io.tabular.iceberg.connect.transforms. All pass tombstones.
//
//   - DebeziumTransform (cdc.target.pattern, by default {db}.{table}): The event's row, with a
//     struct _cdc of "op" (I, U or D), "ts", "offset", "source", "target" and "key". An event
//     without a row, such as a truncate, is dropped if it has no schema, and otherwise a bad
//     record.
//   - DmsTransform: The same for the JSON of AWS DMS, with op, ts and source. Records without a row
//     are dropped.
//   - CopyValue (source.field, target.field): Copies a top-level field.
//   - KafkaMetadataTransform (field_name, "nested", external_field=NAME,TEXT): In a sink, adds
//     _kafka_metadata_topic, _partition, _offset and _timestamp, or one struct with them.
//   - JsonToMapTransform (json.root): Parses a string, and turns nested objects into maps of
//     strings. With json.root=true, the whole object becomes the map "payload".
//
// # Outbox event router
//
// A value of route.by.field that does not match route.topic.regex is used as the topic. The record
// has the time of capture, unless table.field.event.timestamp names a "timestamp" or "timestamptz"
// column. The column in table.field.event.schema.version must be an integer.
//
// Updates are skipped, and logged at the level in table.op.invalid.behavior, "warn" or "error".
// With "fatal" they are bad records.
//
// Expansion keeps null fields with table.json.payload.null.behavior=optional_bytes, and empty
// arrays with table.json.payload.empty.array.behavior=optional_string.
//
// Expansion rounds fractions to float64. As in Debezium, a payload stays a string, with a warning,
// if it is not a JSON object, has an integer beyond 64 bits, or mixes types in an array. [1, 2.5]
// counts as mixed, and so does [{"price": 1}, {"price": 2.5}]. Troupe also leaves it a string if a
// nested object's path exceeds 1 KiB, or if giving all objects in its arrays the same fields would
// add about a million nulls.
//
// The router differs from Debezium's in these cases:
//
//   - An envelope's schema is named after each record's route. Debezium reuses the name of the
//     first route that it saw.
//   - Objects in an array get each other's fields at every depth, in order of appearance. Debezium
//     merges one level, in no fixed order.
//   - Truncates and "timestamptz" timestamps work, where Debezium fails.
//   - field.name.adjustment.mode is refused. Use the converter's scrub.invalid.names instead.
//
// # Headers of changed columns
//
// The headers of a changed column are removed after the last transform. Changes are found by
// comparing fields. For a key column, __debezium.oldkey and __debezium.newkey become "{}". Other
// columns keep their headers, even after ExtractNewRecordState.
//
//   - A delete that becomes a tombstone keeps only the headers of its key. An unwrapped update has
//     no __troupe.before.COLUMN for a column that is now null.
//   - __troupe.unchanged.COLUMN contains no data, and stays as long as its field does. ReplaceField
//     renames both. If another transform moves the field, such as Flatten on a whole event or
//     HoistField on a row, the record is bad, because a sink would overwrite the value with null.
//     The PostgreSQL sink also refuses an upsert with a text placeholder inside an object.
//   - Error messages omit the record's key if a transform that might mask it has not run yet.
//
// # Smaller differences from Java
//
//   - Date patterns support the letters yYMLdDEuwaHkKhmsSzZX of SimpleDateFormat, with English
//     names. SSSSSS is a fraction of a second. Weeks cannot be parsed, and zones only as Z, UTC,
//     GMT or an offset. "a" also applies after HH, and "hh" without it reads 12 as noon.
//   - Without a schema, a Date, Time or Timestamp is a number of milliseconds. TimestampConverter
//     leaves the schema of a null value unchanged.
//   - TimestampRouter and timestamp.field use the current time for a source record that has none.
//   - MaskField and HeaderFrom pass tombstones. InsertHeader writes its value exactly as
//     configured.
//   - The flattened field names of one record may total 16 MiB.
//   - These are bad records, where Java writes a wrong value: a number outside the range of its new
//     type, a date such as 30 February, an offset, zone or PM that "format" lacks, a two-digit year
//     for "yyyy", a format with a letter in the wrong case (YYYY-MM-DD, HH:MM), and two fields that
//     get the same name from Flatten or "renames".
package transform
