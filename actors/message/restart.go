package message

// SnapshotsDue reports to this node's broker actor that a start would have much to read: see
// package restart. It has no answer.
type SnapshotsDue struct{}

// SaveSnapshot asks a replica to save its producers and its index, so that a start need not read
// its log up to here. SnapshotSaved answers it.
type SaveSnapshot struct{}

// SnapshotSaved reports that the disk has finished with a snapshot, also if none was written.
type SnapshotSaved struct{}

// OpenLog reports to a replica that it is its turn to open its log. It has no answer.
type OpenLog struct{}
