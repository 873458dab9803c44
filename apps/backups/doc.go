// Package backups makes, checks, restores and deletes the backups in a store
// (docs/operate/backup.md).
//
// A backup is made in rounds. Each takes a cut through all logs, and copies what the store lacks of
// it. The leaders keep the records of the cut meanwhile, so one round is the rule. Another follows,
// with less to copy, if a leader changes, or if a log without a hold loses records before they are
// read. The first round that has missed nothing gives the catalog.
//
// # Cuts and holds
//
//   - Transaction commits pause during the cut, for a few requests to each node. If a node does not
//     respond, they resume after 0.5 s and the cut is retried, with a backoff of up to 4 s.
//   - A group's offset is never past the end of its partition.
//   - Streams and compacted topics are copied first. Tiered topics need no extra disk space.
//   - DeleteRecords, purges, acknowledgements and stream limits still take effect for clients. Only
//     the files are retained.
//   - A leader releases the records 30 s after a backup is killed, or immediately if its disk is
//     full.
//   - If a leader changes or records disappear before they are copied, the backup takes a later cut
//     and copies the difference. This can happen after a full disk, or when clients delete records
//     from a tiered topic. After 50 rounds, the backup fails and names the partition.
//
// # Copying
//
//   - A resumed backup takes a new cut and keeps what it has copied. Killing the command loses
//     about 10 s of work.
//   - All backup commands and restore wait until --timeout for a busy or unavailable store, and
//     print the cause every 10 s. A hung request can take 30 s, or longer for a large object. They
//     fail immediately on denied access, an archived object, an unusable KMS key, a wrong region or
//     an expired token.
//   - After a promotion from Troupe or a failback, the next backup copies the mirror's topics in
//     full.
//   - A partial backup is marked in the list, and the console does not count it as the last backup.
//   - A backup and a restore warn if one of the cluster's own tiered objects is missing. Every
//     backup fails if it has to copy damaged records, or while a tiered partition's newest object
//     is damaged.
//   - A new backup replaces missing objects, and those that verify or prune has marked as damaged.
//     It does not repair the cluster's own tiered objects.
//   - Once a cluster has started with a URL as its remote.storage.url, no other cluster can write
//     backups there. To undo that for a location without tiered data, shut the cluster down
//     permanently and delete claims/.
//   - With --json, verify prints one object for each backup.
//
// # Checks of a restore
//
// If the URL also holds another cluster's backup with topics that the newest backup lacks, the
// restore warns. If that backup is larger and shares no topics with the newest, --id is required,
// because the newest may come from an empty replacement cluster.
//
// A restore checks the following before it changes anything:
//
//   - The user's permissions, including under the restored ACLs.
//   - Topic names, replicas, settings and subjects, and the cluster's settings and quotas.
//   - Groups with active members, whose offsets cannot be restored.
//   - For share groups, name conflicts with other groups.
//   - Missing or unreadable objects. A dry run also downloads and checks all records that would be
//     copied. A real restore checks them as it copies.
//
// A single topic is refused in these cases, unless the rules are skipped:
//
//   - A deny ACL, in the backup or the cluster, covers the original name but not the restored one.
//   - The topic had ACLs, and the cluster has no authorizer or allow.everyone.if.no.acl.found would
//     open it to everyone.
//
// It is also refused if the registry lacks its schema IDs, or uses them for other schemas.
//
// The warning about retention names the queues whose saved settings keep or dead-letter unfinished
// jobs. Dead letters without a copy of their job can be redriven, also if their topic was deleted
// and restored, unless the job's timestamp is later than the letter's.
//
// A later run continues each partition from the same backup, and is refused if nothing is left to
// do. A damaged topic is not created or stays closed. The others are restored, and the command
// lists the damaged offsets and object and exits with 1.
//
// # What a restore changes
//
//   - The topics of a partial backup are restored as single topics. With --id alone, its schemas
//     are restored too, unless the cluster has its own.
//   - An existing _schemas that never held a record is replaced.
//   - The initial administrator from sasl.jaas.config keeps its password if the restore uses that
//     password.
//   - A warning names the settings that the cluster does not know.
//   - If the new cluster's defaults retain less, each topic gets the old retention.ms,
//     retention.bytes or cleanup.policy as an override, with a warning.
//   - A tiered JetStream stream reads all its records once before it serves NATS clients.
//
// # Pruning
//
//   - Each selection of topics is counted separately.
//   - A backup is kept while it is being restored, and for an hour after an interrupted restore.
//     This requires write access to holds/; without it, the restore warns.
//   - No objects are deleted while a backup or restore runs, or for an hour after one is killed.
//   - No objects are deleted while a backup's catalog or object list is damaged, or a cluster
//     cannot find that list. Delete that backup with --id.
package backups
