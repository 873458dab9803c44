// Package dbsink writes records to the tables of a database, exactly once. A [Dialect] has the SQL,
// the types and the driver. It has no stable API.
//
// A record becomes a row of fields, and then a change: a line with the values for the columns of
// its table. A batch of changes becomes a few statements, which run while the next records are
// decoded. Each transaction ends by storing the offsets.
//
// # Connections
//
// The URL's parameters that only tune a JDBC driver are ignored, as are the settings for retries
// and connection pools. Other unknown parameters are refused. Confluent's classes also accept the
// parameters as settings, such as connection.sslmode. Debezium's connection.username is accepted
// for connection.user.
//
// For PostgreSQL, ssl=true means sslmode=verify-full, or "require" together with the JDBC driver's
// NonValidatingFactory. Under a Java class, ssl=require means sslmode=require.
//
// # Validation
//
// Validation checks each target table for rights, row-level security, the columns in pk.fields, and
// the unique index of an upsert. It finds the tables from a constant table.name.format, or from
// "topics" and RegexRouter. It cannot foresee tables that depend on the records.
//
// With offsets.table.optional, a user without rights on the offsets table writes at least once. The
// task fails instead if it has used the offsets table before, or if you set offsets.table.name.
//
// # Java's classes
//
// New columns get the default from their schema. In a new table, required fields are NOT NULL.
//
// Confluent's and Aiven's classes cut table names at 63 bytes, and use the first two parts of a
// name with more than three. Confluent's writes a string value to the column record_value. Aiven's
// also has sql.quote.identifiers, table.name.normalize and topics.to.tables.mapping.
//
// The sink differs from Java's sinks in these points:
//
//   - It accepts some records that fail Java's task: JSON without schemas, nested structs, and,
//     under Confluent's and Aiven's classes, change events and tombstones. If a three-part name
//     begins with another database's name, its last two parts are the schema and the table.
//   - The three classes understand most of each other's settings, such as auto.create under
//     Debezium's.
//   - A string with a decimal comma is bad for "money". A float keeps its printed digits in a wider
//     column.
//   - A truncate fails the task if its topic has several partitions.
//   - New columns are "jsonb" for Debezium's geometries, and arrays for vectors.
//
// Custom naming strategies and credentials providers, primary.key.mode=record_header, CloudEvents,
// and Debezium's use.time.zone other than UTC are refused.
//
// With trust.tables, updates and deletes reach inheriting tables, and triggers see every change. An
// update that lacks large values inserts its row if that is missing, and counts as "incomplete".
//
// # Table names
//
// Names are always quoted in SQL. A record is bad if a name is longer than 63 bytes (Confluent's
// and Aiven's classes truncate table names instead), or if it targets a system table or the offsets
// table.
//
// The task fails before a second topic's first upsert, update or delete in a table. The status only
// shows "shared table" with tables.merge=warn, and for inserts, pk.mode=kafka, key transforms, and
// topics that the sink has written before. Formats with ${source.db} are not checked.
//
// # Upserts
//
// If a table has no unique index on the key's columns, auto.evolve adds the primary key. Rows with
// null or duplicate keys prevent that. Delete those rows, or all rows if the source will resend the
// table.
//
// An upsert keeps the stored spelling of an equal key, such as 1.0 for 1.00. With pk.mode=kafka, a
// recreated topic repeats keys, so its upserts replace the old topic's rows.
//
// # Recognizing change events
//
// A value is a change event if it has "op", "source", and "after" or "before". An event that has
// lost "source" is a bad record. Without a schema or Debezium's headers, it must have only an
// envelope's fields, and a truncate then needs truncate.enabled=true.
//
// # Events without schemas
//
// Without the source's time.precision.mode, binary.handling.mode and money.fraction.digits, the
// sink assumes Debezium's defaults, and counts each such value as "assumed modes" in its status. It
// refuses hex of eight or more bytes, and a timestamp that only another unit places between 1978
// and 2096, unless it reads as a whole second in early 1970. A time of day or an amount of money
// does not show its mode.
//
// Without a unit header, the column's scale or precision decides what a number or base64 string
// means. A column that the sink creates holds the raw value.
//
// A flattened event needs a __debezium.… header, or a field __op or __deleted. Otherwise it is
// plain JSON, where text for a "json" column is stored as a JSON string. Because a transform may
// have changed their unit, numeric times in a flattened event need unit headers or
// time.precision.mode.
//
// # Unchanged large values
//
// An update that lacks large values is bad if its row is missing. In a compacted topic it is
// skipped if a later event has the row, or inserted and counted as "incomplete" if the source no
// longer has the values.
//
// When a key changes, Troupe's source reads the large values again. The create event lacks them if
// the row is gone by then, or if it comes from Debezium. The sink then moves them from the old row,
// provided that it has that row, the topic has one partition, and no transform changes keys. If the
// create is then skipped or routed to another topic, the row keeps its old values under the new
// key.
//
// If the values cannot be moved, the row is logged and counted as "incomplete", and those columns
// get their defaults. A NOT NULL column without a default gets the placeholder, or an empty array
// or "hstore". With any other type the record is bad. So is a flattened create that lacks values,
// unless it has the header __debezium.oldkey or the field __op.
//
// The placeholder __debezium_unavailable_value means "unchanged" only in an update, in the create
// of a key change, and in a flattened event. For a flattened event, keep a __debezium.… header, a
// field __op or __deleted, or a schema name ending in .Value. Troupe's source marks a real value
// that equals the placeholder with __troupe.value.COLUMN. Debezium does not, so such an update is
// lost.
//
// # Compacted deletes
//
// If compaction has removed a delete event, its tombstone deletes the row even in these cases, in
// which tombstones are otherwise skipped:
//
//   - under ${source.…}, if its headers name the table;
//   - with pk.mode=record_value, if its key has pk.fields, those are the primary key, and the sink
//     has no key or value transform.
//
// Otherwise the row stays, and the sink reports it.
//
// # Fencing and recovery
//
// A database can lose commits in a restore, in a failover, or with synchronous_commit=off. The sink
// then reads those records again. Deleting a connector with --purge deletes its rows in the offsets
// table.
//
// Each offset names its table, so that the sink notices a renamed connector or a replaced table. A
// renamed connector is only reported if the other connector's offset names no table, or if its
// partition has gone to several tables. The check for replaced tables has these limits:
//
//   - A restore that also creates the offsets table again needs no action, and is not reported.
//   - The sink misses old rows that you load into the same table, and does not check a partition
//     that has gone to several tables.
//   - MySQL shows only when a table was created. So the sink can also report OPTIMIZE TABLE, and
//     misses a copy with another definition.
//
// For fencing, a new task ends its predecessor's open transaction, and the predecessor can no
// longer commit.
package dbsink
