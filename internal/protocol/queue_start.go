package protocol

// QueueStartIfNew is a start offset for AlterShareGroupOffsets. If all listed partitions have it,
// the group begins at the start of each partition of those topics in which it has no state. The
// group may have members.
const QueueStartIfNew = -10_000
