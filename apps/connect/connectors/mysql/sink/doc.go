// Package sink is the part of the sink for databases that knows MySQL and MariaDB. It has no stable
// API.
//
// A change is a line of SQL literals, and a statement has many of them. A deadlock undoes a whole
// transaction, so each has just one batch with its offsets, and can be run again.
//
// # New columns
//
// MySqlSink creates these types. Under a Java class name, new columns have the types of that
// class's MySQL dialect:
//
//   - String: "longtext", also under Debezium's class. Confluent's has "text", and Aiven's
//     varchar(256).
//   - String in the key: Up to varchar(768), with a binary collation. Confluent's and Aiven's have
//     varchar(256), and Debezium's varchar(255).
//   - Bytes: "longblob". Confluent's and Aiven's have varbinary(1024).
//   - Decimal: decimal(65,s). Debezium's has decimal(p,s).
//   - Connect's timestamp: datetime(6). Confluent's and Aiven's have datetime(3).
//   - Debezium's dates, times, years and bits: The matching type. Confluent's and Aiven's keep the
//     type in the record.
//   - Timestamp with a zone: datetime(6) in UTC. Confluent's and Aiven's have a string, and
//     Debezium's timestamp(6).
//   - Enum, set: "longtext". Confluent's and Aiven's have a string, and Debezium's "enum" and
//     "set".
//
// Structs and arrays become "json", geometries "geometry" or "point", and plain JSON numbers
// decimal(65,30). MySQL cannot undo DDL, so a column stays even if the record that added it turns
// out to be bad.
//
// Dates and times within arrays and structs stay numbers in a "json" column, in the unit of their
// field. The date 2024-01-01 is 19723 there, its days since 1970.
//
// # Wider and changed types
//
// With auto.evolve, MySqlSink widens integers, decimals, bits, times, texts and binary columns, and
// keeps the rest of their definitions. A "varchar" grows to 255 or 768 characters, and then to
// "longtext". It does not widen "enum", "set", "binary" or "bigint unsigned", and MySQL refuses to
// change an integer in a foreign key. A float becomes "double" or decimal(65,30), unless that would
// round a row. Earlier rows then show their binary values, such as 19.989999771118164.
//
// If a source column becomes text, the copy's old type could change it: 1.5 to 1.50, 12.50 in
// "json" to 12.5, or 2024-01-03 to a "datetime". With auto.evolve and widen.columns, such a change
// event is bad, and the error has the ALTER TABLE. Otherwise the status counts it as "coerced".
// Texts for floats and for decimals of under 65 digits, padded seconds, and JSON documents are only
// counted. If the source has decimal.handling.mode=string, set that in the sink too.
//
// MySQL's "json" can change the last digit of a double with over 15 digits or a large exponent. A
// "longtext" column keeps it.
//
// # Transactions
//
// Each batch commits together with its offsets, and runs again after a deadlock. The sink commits
// before it creates or alters a table, and applies a truncate as DELETE, so MySQL's implicit
// commits never separate rows from offsets.
//
// Inserts, upserts and deletes share statements. insert.mode=update and partial rows can need a
// statement for each row, and are slower.
//
// Batches are split to fit max_allowed_packet. A single row that exceeds it is a bad record. Binary
// values count twice.
//
// The URL needs no database if table.name.format names a fixed one, as shop.${topic} does. The
// offsets table is then in that database.
package sink
