// Package capture is the source that reads PostgreSQL's changes through pgoutput, and writes them
// in Debezium's format. It has no stable API.
//
// One rule makes it exactly once: at every offset, the topics hold the rows that have been read as
// they were at the offset's place in the log. Rows are read in a snapshot whose place in the log is
// known. The stream first runs up to that place, without the changes of rows that are still unread.
// The first snapshot, one that resumes, and that of a new table all work in this way.
//
// The manual describes its behavior in docs/connect/postgres-source-reference.md.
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
//   - former_tables, excluded_tables: The tables that have left their topics, and those that an
//     exclude list has matched.
//   - early_tables: The new tables being corrected.
//   - "sync", "guards": With table.sync: the version of the publication, and the protected columns.
//   - "requests": The snapshots that signals asked for, and their progress.
//   - "inherited", only_deletes: The state while a slot is taken over.
//
// The offset also keeps the key of a dropped table.
package capture
