// Package files has the connectors that follow files and append to one. It is no stable API.
//
// # How the source follows rotations
//
// The source recognizes a file by its inode and time of creation, and by checksums of its first
// kilobyte and the kilobyte before the position.
//
//   - Copies and further rotations are found under names such as app.log.1, app.log.1.log and
//     app.log-20240131.gz. Names such as app-2024-01-31.log count once a followed file has got one.
//     Dates that begin with the year give their order, as do numbers below that of a followed file.
//     Otherwise their times of modification do.
//   - Any other new file that looks like a rotation, such as app.log.1.xz, or app.log.Tue after
//     app.log.Mon, is not read. The log and the status ("lost") name it. Follow a pattern that
//     matches such names.
//   - The NULs at the start of a file are skipped. "copytruncate" leaves them if the writer does
//     not append.
//   - Files that were rotated before the first start are read only if the pattern matches them, or
//     if they get a new time of modification.
//   - The rotations of a log that the connector has never seen are read once a file has its name.
//   - If a file is gone or overwritten, the log and the status ("lost") name the position after
//     which nothing was read. A file that the source still has open is read to its end. Avoid
//     logrotate's "olddir": other directories are not searched, and if a file that was last seen
//     empty is copied there and truncated, nothing shows that.
//   - A program can go on writing to a file that is deleted, compressed or moved to another
//     directory. The source follows such a file until it is unchanged for a minute, if it had it
//     open: that is, if it was running, and the file had changed in the minute before. Other such
//     lines are lost without a report, so use logrotate's "delaycompress".
//   - A line that is half written at a rotation becomes two records if its writer pauses for 5
//     seconds, or the new file has a line by then.
//   - A new file is read from its start, also if it has the content of a deleted one. If it has the
//     name too, the log and the status ("reread") warn of repeats. Further links to one file are
//     read once.
//   - Without times of creation, as on many network file systems, a closed file that is renamed is
//     followed only to a name of a rotation. There, and on Windows within 15 seconds, a file that
//     is deleted and written again between two scans can be mistaken for one that is overwritten in
//     place.
//   - A file that is overwritten in place, as by ">" or "cp", continues at the position if it has
//     the same bytes before it, and is otherwise read from its start. A checksum of all those bytes
//     decides. Only the two kilobytes decide for a compressed file, and for one that keeps its
//     inode while the source has it open or has read over 16 MiB of it. An edit between them then
//     goes unnoticed.
//   - NAME.1 is not read while NAME begins with all its bytes, nor NAME.gz while NAME exists. The
//     log and the status ("copy") name these, and every other new file whose first bytes are left
//     out as known.
//   - A symbolic link can move past a file while the connector is down. That file is not read. The
//     log and the status ("lost") name it, if its name differs from the new target's only in
//     digits. Follow a pattern of the targets instead, such as file=logs/app-*.log.
//   - A link that returns to an earlier file or directory, as after a rollback, has that file read
//     again, which "reread" reports. A pattern of the targets avoids it, such as
//     file=releases/*/app.log.
//   - "file" can change to another path of the same directory, also after a move within its file
//     system. Nothing is read again.
//   - "copytruncate" itself loses the lines that are written between its two steps. If it runs
//     during a stop, and the log then begins with the same lines again, the copies are not read,
//     and are reported as "lost". Prefer renaming.
//
// # Offsets
//
// Beside Java's "position", further fields identify the file, and "since" is the time of the first
// start. While there is no file, an offset for the pattern keeps that time. A name that is not
// UTF-8 is in escaped_filename, with %XX for such bytes.
//
// # Recovery of the sink
//
// The sink syncs the file before it commits. The journal .NAME.troupe-journal has the checksums of
// the uncommitted lines, which keeps the sink from removing another program's data.
//
//   - If another program changes the file between an uncommitted write and the restart, nothing is
//     cut. Those lines can repeat, and the status shows "repeated". They also repeat if the offsets
//     are reset, or the file is copied or compressed in that time.
//   - After a failover or a restore, the file has lines past its last surviving commit. While a
//     partition repeats them in order, each stands for one record with the same text, which the
//     status counts as "already written". Lines repeat beyond 32 MiB of them, in a file that was
//     rotated or copied since, after a node's files were replaced, or if the task restarts before
//     all partitions have caught up. Lines are cut off only if the worker has crashed within a
//     second of the first write after that commit.
//
// # Limits
//
//   - Files that are gone are remembered, so a directory can be away and return. Beyond 1,000 of
//     them, each new file makes the source forget the two oldest, which are read again if they
//     return.
//   - A compressed file's checksum is at its end, so lines of a damaged one can be written before
//     the task fails.
//   - The source ignores batch.size.
//   - The sink needs a regular file in a directory in which it can create the journal.
package files
