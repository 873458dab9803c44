// Package capture is the source that reads the binlog of MySQL and MariaDB, and writes its changes
// in Debezium's format. It has no stable API.
//
// Records, the place in the log and the tables' definitions at that place commit together. At every
// offset, the topics hold the rows that have been read as they were at that place.
//
// # Details of settings
//
// Under Debezium's class names, a refused heartbeat.action.query is reported, and source.connector
// follows the class. Under the short names the first fails the task, and the second follows the
// server.
//
// database.server.id must differ from the ID of every other connector and replica.
// gtid.source.includes and gtid.source.excludes match a server's UUID, or DOMAIN-SERVER in MariaDB.
// Unknown security properties below "database." and "driver." are refused.
//
// On MariaDB, gtid.source.excludes only helps to leave a replica with transactions of its own if
// that replica writes in its own gtid_domain_id.
//
// # Snapshots
//
// A snapshot reads each table as it is at one place in the binlog, in key order. After a crash it
// continues at the last committed row. Busy tables can be read at different places. A row that is
// deleted before its table's turn, such as an outbox event, appears as an insert and a delete.
//
// MariaDB needs no lock, and neither does a MySQL table that pauses for a few milliseconds. Any
// other table is locked, alone, while the snapshot's transaction begins. If an open transaction is
// in the way, the lock gives up after a second and is tried again later. The global lock is used
// only for a user who has RELOAD but not LOCK TABLES. With snapshot.locking.mode=none, the stream
// can repeat a few changes that the snapshot already has. All other modes act as "minimal". MyISAM
// and Aria tables are locked for two seconds at a time, or throughout if they have no key.
//
// DDL does not wait for a snapshot: the connector releases the table within about two seconds, and
// continues with the new columns.
//
// A table without a unique key, or with a query in snapshot.select.statement.overrides, resumes
// only if the rows read so far are unchanged. Otherwise it is read again. Queries and filters run
// in UTC and must return the key's columns. A signal's surrogate-key must be unique and not null.
//
// # Schema changes
//
// The connector reads table definitions from information_schema and then follows the DDL in the
// binlog. If it cannot follow a statement, it reads that table's definition again, provided that no
// later DDL names the table. With binlog_row_metadata=FULL it can always use the binlog's own.
//
// These tables beside a table T count as working copies: _T_gho, _T_ghc, _T_ghk, _T_del,
// _T_TIMESTAMP_del, _T_new, _T_old, lhmn_T and lhma_TIMESTAMP_T. To capture one, name it in
// table.include.list. The connector trusts the tool to copy every row, so it misses an LHM
// "filter".
//
// The connector remembers the last 1,000 column names that it has seen a table give up.
//
// Each event in the schema change topic names one table, also for CREATE INDEX. The parts of a
// multiple RENAME TABLE have quoted, full names.
//
// # Values
//
// A field is optional if its column allows NULL, and a Geometry always is. Its schema has the
// column's default, unless that is an expression. As in Debezium, CURRENT_TIMESTAMP appears there
// as 1970-01-01.
//
// Validation refuses columns in armscii8, dec8, geostd8, hp8, keybcs2, "macce" and swe7. In the
// East Asian character sets, a user-defined or vendor-specific character stops the task, as do kana
// and Cyrillic in big5.
//
// The setting "converters" names Debezium's built-in converters. Their settings are below NAME.,
// and a selector lists expressions for DATABASE.TABLE.COLUMN:
//
//   - TinyIntOneToBooleanConverter ("selector", length.checker): TINYINT(1) is a boolean; with
//     length.checker=false, any TINYINT.
//   - ZeroDateFallbackConverter ("selector", target.types, fallback.date, fallback.datetime,
//     fallback.timestamp, column.DATABASE.TABLE.COLUMN.fallback): A zero date is null, or the given
//     value.
//   - JdbcSinkDataTypesConverter (selector.boolean, selector.real, selector.string,
//     treat.real.as.double): Booleans are int16, REAL is float64, and strings name their character
//     set.
//
// # Keys and topics
//
// A record's key is the primary key, or else the first unique index. Under the short class names,
// an index with a nullable column does not count, and events without a key go to partition 0 to
// keep their order. The status lists a nullable key under "key not unique".
//
// Two tables that map to the same topic name fail the task until you exclude one. If tables already
// shared a topic before a takeover, or with topic.collisions=warn, the connector continues and
// reports "missing rows".
//
// # Table sync
//
// Tables are read in chunks, and continue after a restart. A table without a key, or with a FLOAT,
// SET, TEXT or BLOB in its key, is read by one query, which starts over after a restart or a
// migration. So is a table whose reading a cascade has interrupted. MySQL needs LOCK TABLES to
// begin that query on a busy table. A MyISAM or Aria table stays locked during it.
//
// Tables such as T_new, tmp_T and _alembic_tmp_T inherit the masks and exclusions of T. So does a
// table that appears while T vanishes in a purged binlog.
//
// # Transactions and statements
//
// A transaction above 8 MiB is read from the server twice, since only its end shows what was rolled
// back. Memory does not grow with its size.
//
// A change that is logged as a statement fails the task if it writes to a captured table, or if a
// trigger, view or routine can lead from it to a captured table. The connector sees only their
// current definitions, and needs SHOW VIEW for views and TRIGGER for triggers. If it finds no such
// path, it reports the session's format and continues, so the writes of a hidden or dropped trigger
// have no events.
//
// # Offsets
//
// Debezium gives a delete, its tombstone and the insert of a changed key one offset. A takeover at
// such a row repeats the last two.
//
// The position has the checksum of a recent event, which exposes a server that reuses positions.
// The other partitions hold the table definitions.
//
// # Comparison with Debezium
//
// A test runs ten common configurations here and in Debezium 3.7.1, and compares topics,
// partitions, headers, keys, values and schemas. Apart from versions, processing times and the
// random partitions of records without a key, it allows these differences:
//
//   - In Debezium's snapshots, JSON has blanks and TIMESTAMP(n) lacks trailing zeros. Here both are
//     the same as in a change.
//   - A transaction's END record lists tables in the order of their first events. Debezium's has no
//     particular order.
//   - The schema change event of CREATE INDEX has the table and its definition. Debezium's has
//     neither, and is left out with store.only.captured.tables.ddl.
//   - In a schema change event, source.ts_us and source.ts_ns are exact. Debezium's are whole
//     milliseconds.
//   - In such an event, "generated" and "autoIncremented" are true for MariaDB's ON UPDATE, as for
//     MySQL. Debezium's are false after a snapshot.
//   - MariaDB's column comments appear only with include.schema.comments. Debezium always has them.
package capture
