// Package maintain keeps an Iceberg table tidy: it merges small files, expires snapshots, and
// deletes the sink's unused files. It is no stable API.
//
// It stores nothing. After a restart, files that were waiting for deletion are found as orphans.
//
// # Merging files
//
// Files of one partition are merged once four have a similar size. After ten minutes without a
// write to the partition, two are enough. A file of half the target size counts as full. With
// steady commits, a partition has at most about a dozen small data files. A row is rewritten up to
// about six times once its file has passed 128 KiB.
//
// A merge leaves out deleted rows. A larger file is rewritten when a fifth of its rows are deleted,
// or a twentieth in a quiet partition. Until then, its delete files are merged with each other.
// Delete files that no longer remove anything are dropped.
//
// A merged file is built in memory. That takes its size, and about 40 MiB for reading and encoding
// with the default row groups.
//
// These data files stay as they are:
//
//   - those of other writers, unless many of their rows are deleted
//   - those above four times buffer.bytes, or above 32 MiB if that is more
//   - those to which equality deletes may apply
//   - Avro and ORC files
//   - a file that cannot be read, which is reported and tried again after an hour
//
// If another program commits during a merge, the merge is applied on top of that commit. It is
// abandoned if the other program has deleted or moved any of its rows, or has rolled the table
// back.
//
// # Expiring snapshots
//
// Other branches than the sink's, and snapshots that are staged or rolled back, expire only by age.
// A REST catalog cannot protect a tag that is created at the moment when its snapshot expires.
//
// Old metadata files belong to the catalog. Unless the table has
// write.metadata.delete-after-commit.enabled, the sink sets it to "true" after 90 versions, so that
// the catalog deletes them.
//
// # Deleting files
//
// The sink deletes a file only if all of this holds:
//
//   - Its name shows that this connector wrote it for this table.
//   - It is in the table's data or metadata directory.
//   - No snapshot uses it, and none that expired within the grace period. If a snapshot cannot be
//     read, nothing is deleted.
//
// A crash or a lost conflict leaves orphan files, which no snapshot has ever used. A restart also
// turns the files that were waiting for deletion into orphans. The sink lists the table's
// directories every six hours, and deletes its orphans once the branch has a commit that is a day
// newer than they are. No delayed commit can add them after that.
package maintain
