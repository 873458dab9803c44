// Package capture is the source that reads PostgreSQL's changes through pgoutput, and writes them
// in Debezium's format. It has no stable API.
//
// One rule makes it exactly once: at every offset, the topics hold the rows that have been read as
// they were at the offset's place in the log. Rows are read in a snapshot whose place in the log is
// known. The stream first runs up to that place, without the changes of rows that are still unread.
// The first snapshot, one that resumes, and that of a new table all work in this way.
//
// # Class names
//
// Beside the main differences, which the manual lists, Debezium's full class name changes these
// defaults:
//
//   - message.key.source=primary_key: The key is the primary key, or else the replica identity or
//     first unique index. With the short name's replica_identity, it is the primary key unless
//     deletes only have another index.
//   - fill.unsent.columns=true: NOT NULL columns that PostgreSQL does not send get their default or
//     a zero, so a delete has an insert's schema. Otherwise those old values are null.
//   - snapshot.generated.columns=true: Initial and blocking snapshots have generated columns,
//     although changes do not.
//   - stream.new.tables=true: See "New tables" below.
//   - logical.messages=true: pg_logical_emit_message goes to PREFIX.message, from PostgreSQL 14 on.
//
// Under the short name, validation refuses a table that you list by name if it cannot be captured
// in full, and a key that deletes would lack. A failing heartbeat.action.query fails the task.
// Under Debezium's name, the status reports these instead. Under that name,
// publication.autocreate.mode=filtered also adds tables to an existing publication.
//
// With other.types.mode=debezium, the default there, unknown types are left out, or are bytes with
// include.unknown.datatypes=true.
//
// # Details of settings
//
// The connector reads neither the PG* variables nor ~/.pgpass. Characters that a topic cannot have
// become "_".
//
//   - slot.confirm.delay.ms: After a task restarts, the slot stands still for this long.
//   - replica.identity.autoset.values: It can also name an index, as in
//     "public.a:FULL,public.b:INDEX b_key".
//   - snapshot.select.statement.overrides: A query must return the key. After an interruption it
//     starts over, so rows repeat.
//   - message.key.columns: The replica identity must include these columns.
//   - skip.messages.without.change: It needs REPLICA IDENTITY FULL.
//   - provide.transaction.metadata: BEGIN and END go to PREFIX.transaction. END lists tables in the
//     order of their first events. A transaction without captured changes has neither record.
//   - extended.headers.enabled: Troupe's sinks recognize schemaless events by these
//     __debezium.context.* headers.
//
// A chunk of an incremental snapshot also ends at 8,192 rows or 2 MiB. With
// column.propagate.source.type, an unscaled numeric always has the length 0. Debezium gives it 0 in
// snapshots, and can give it 131089 otherwise.
//
// Unsupported settings that change data are refused by name. They include converters,
// post.processors, topic.naming.strategy, include.schema.comments, database.initial.statements and
// notifications to a topic.
//
// The sink's troupe_connect_offsets is only captured if you list it by name.
//
// If column.truncate.to.N.chars splits a character, its half becomes "?".
//
// # Snapshots
//
// A snapshot reads rows in key order, so that it can resume. Debezium reads them in the order of
// storage.
//
// An incremental snapshot reads chunks in key order, up to the highest key at its start. Each row
// is sent once, with its values at that point in the stream. With synchronous_commit=off it can be
// slightly ahead, and the changes follow. The snapshot first waits for open transactions that write
// to the table. Streaming waits for each chunk's query, for ten minutes at most.
//
// The key is the primary key or replica identity index. A table without one is read by the
// surrogate-key, or else by its record key, such as message.key.columns. Such a key should have an
// index. The signal fails if it has NULLs, if over 65,536 rows or 32 MiB share a value, or if the
// surrogate-key is masked or excluded.
//
// A table without a key, or with a key of an extension's type, is read in the order of a hash, so
// the server has to sort it. An interrupted snapshot resumes after its last committed row, unless
// the key or a hashed column was altered. Rows that were read get their changes as events. The
// others are read as they are by then.
//
// A signal's data can have 64 KiB, and all waiting requests 256 KiB.
//
// A signal is not the only way to read a table again. With snapshot.after.gaps, you can also remove
// the table from the publication: ALTER PUBLICATION dbz_publication DROP TABLE orders. If you
// manage the publication, add the table again. With a publication for all tables or a schema, leave
// the table out of the connector's lists until "missing deletes" names it.
//
// # Unchanged values and special keys
//
// The connector reads the current TOAST values of a row from its table in these cases:
//
//   - After a key change, or when a row moves into the part of a table that an interrupted snapshot
//     has read. If the key is gone by then, the placeholders stay and a delete follows.
//   - For updates to a table that was altered before its first snapshot ended. If the row is gone
//     by then, the update becomes a create.
//
// Keys with several spellings all go to partition 0 to keep their order, unless
// key.partitioning=bytes. That applies to "citext", "jsonb", floats, "interval", "numrange",
// "bpchar" without a length, composite and unknown types, nondeterministic collations, and an
// unscaled "numeric" as a string. It also applies to a keyless table with REPLICA IDENTITY FULL.
//
// Deferrable keys can be shared by two rows within a transaction, so their events have no old-key
// and new-key headers. A delete is left out if another row has just taken its key. If that row
// leaves the key again, the delete is followed by a create of the row that has the key now, which
// can duplicate a later create. So can every delete after the first 262,144 such keys of a
// transaction.
//
// The connector also completes the updates of a compacted topic. If the table's own topic is
// missing or its configuration is hidden, topic.creation.default.cleanup.policy decides whether it
// counts as compacted.
//
// # New tables
//
// With stream.new.tables, the publication decides on the changes that a table gets before the
// connector has seen it:
//
//   - The user's publication: They are streamed from when it covers the table. If the connector saw
//     the table unpublished, the last case applies.
//   - The connector's, with Debezium's all_tables or publication.all.inserts, and a superuser at
//     its first start: Inserts are streamed through the publication NAME_all. An update or delete
//     follows if the row has changed since, so outboxes and copies are complete.
//   - The connector's, otherwise: No events, but a snapshot if snapshot.mode applies. A table that
//     is dropped by then goes unnoticed.
//
// These corrections need a table that still exists with the same key columns, and streaming waits
// for its open transactions. They skip intermediate versions, can repeat a row's state, and have no
// transaction metadata. "missing changes" names each table that may have lost more.
//
// An unlogged partition is not captured, and its table counts as altered after SET LOGGED. If the
// connector never saw it unlogged, this is only reported.
//
// When a table gains a primary key or replica identity, its updates and deletes are captured once
// the connector has seen that, and "missing deletes" reports the gap. With snapshot.after.gaps, a
// new key also has the table read again. PostgreSQL refuses SET UNLOGGED for a table that a
// publication names.
//
// A temporary rename does not move a table's changes to another topic. With snapshot.after.gaps, a
// keyless table's topic gets duplicates if the table returns to the lists or to an earlier name, or
// replaces one with the same rows.
//
// # Slots and gaps
//
// A second connector on the same slot is refused, even while the first is paused, and purging it
// leaves the slot. This does not protect another program's idle slot, or one of another worker
// group if you created the publication.
//
// With snapshot.after.gaps=false, streaming continues after a table's gap. A table is read at most
// once, and only if snapshot.mode applies to it. A table that takes the name of a captured table is
// not read.
//
// # Detecting migrations
//
// These migrations count as changing rows:
//
//   - A column is renamed, retyped, rewritten with USING, added with a rewrite, given an earlier
//     column's name, or newly allowed by the lists.
//   - An enum label is renamed.
//   - A migration writes to a column and then renames, retypes or drops it.
//   - The primary key or replica identity index is dropped and added again, so rows may have shared
//     a key. REINDEX CONCURRENTLY of an identity index without a constraint looks the same. Indexes
//     for message.key.columns are not watched.
//
// Dropping a column, adding an empty one, raising a length, REINDEX and VACUUM FULL need no
// snapshot. The catalog limits the detection:
//
//   - An event has the columns and types of its time. Defaults, NOT NULL, enum labels, and the
//     primary key under REPLICA IDENTITY FULL come from the catalog when the change is read. The
//     offset keeps the key of a dropped table.
//   - The catalog only shows that a publication was altered. A gap is therefore also assumed after
//     a SET that changes nothing, and after OWNER TO while the connector is stopped.
//   - The catalog is polled every 1 to 10 seconds. The connector misses a renamed label that is
//     newer than the last poll, or whose column is, and other changes inside composite types. With
//     a publication for all tables or a schema, it misses a table that is UNLOGGED only between two
//     polls.
//   - A restore goes unnoticed if you recreate the slot yourself, after the last captured change
//     and before the offset.
//
// # Protected columns in a table sync
//
// A table stops if a column may be a copy of an excluded or masked column:
//
//   - A new table has a column of the same name.
//   - A new column in the same table contains that name, as in ssn_new.
//   - A column of the same type appears just as the protected column disappears.
//
// # Smaller differences from Debezium
//
//   - Unchanged TOAST values are read from the table after a key change and for compacted topics.
//     Their placeholder is never masked or truncated.
//   - A mask or hash wins over truncation and type propagation for the same column, and survives a
//     rename.
//   - "box", "circle", "line", "lseg", "path", "polygon" and "sparsevec" arrive as text. All arrays
//     of supported types are included.
//
// # Limits
//
//   - Reading a table or TOAST values fails the task if the user lacks SELECT or row-level security
//     applies. Grant SELECT and BYPASSRLS.
//   - With synchronous_standby_names='*', PostgreSQL counts the connector as a standby, which the
//     status reports. Name your standbys instead.
//   - Two tables that map to the same topic name fail the task until you exclude one.
//   - Text that cannot be converted to UTF-8, as in a SQL_ASCII database, fails the task even with
//     errors.tolerance=all. With table.sync, it stops only its table.
//   - A "numeric" key that is NaN or infinite needs another key schema, which a registry can refuse
//     for Avro and JSON Schema.
//   - A partitioned table under its own name needs a primary key for updates and deletes. Each
//     partition's replica identity must include the key, as it does by default.
//
// # Offsets
//
// A position has these fields:
//
//   - "lsn": All commits before it are in the topics.
//   - lsn_commit, "changes", lsn_message, "events": The progress within one transaction.
//   - "tables", "border", newest_table: The tables that were read, the last row of a partly read
//     one, and the highest table OID seen.
//   - "known", "layouts": Their names, keys and partitions; hashes of their columns, enums and
//     indexes; and the protected columns.
//   - "published", "settings": The versions of the publications, and hashes of the transforms and
//     key converter.
//   - "history": The last transaction, which a new task expects to receive again. Changing "lsn"
//     voids it.
//   - all_inserts, all_inserts_history: Whether NAME_all is read, and the "history" in that case.
//   - reads_once, former_tables: Whether snapshot.after.gaps is off by default on Troupe 0.5.0, and
//     the tables that have left their topics.
//   - early_tables, "lists", added_tables: The new tables being corrected, the last lists, and the
//     tables that those added.
//   - "sync", "guards": With table.sync: the version of the publication, and the protected columns.
//   - "requests": The snapshots that signals asked for, and their progress.
//   - "inherited", only_deletes: The state while a slot is taken over.
//
// The connector continues after the last change of Debezium's offset, even within a transaction.
// These rules apply to such an offset:
//
//   - All records of one change share an offset in Debezium. If the last change was a delete or key
//     change, its tombstone and create are sent again.
//   - Older offsets without lsn_events_processed or messageType can repeat the changes at the last
//     LSN.
//   - An unfinished initial snapshot starts over after the waiting changes. An incremental one
//     starts its current table over. A blocking one is reported.
//   - If the slot is ahead of the offset, as Debezium's driver can leave it, a connector under
//     Debezium's name continues at the slot and reports that.
//
// Without an offset, the changes that wait in an existing slot are delivered before the snapshot.
// If the connector created the publication, as after "offsets reset", only the deletes are, and
// with initial_only nothing is. Tables without a key just get the snapshot.
package capture
