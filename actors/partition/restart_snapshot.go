package partition

import (
	"errors"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Opening a log reads it from the snapshot of its producers on, and from the end of its last
// segment's index. A running replica saves both when the broker actor asks for it, which keeps the
// node within its budget, and at the latest after snapshotEveryBytes.
//
//	SaveSnapshot ─▶ write ─▶ sync off the actor ─▶ SnapshotSaved … records committed ─▶ rename
//
// The new snapshot replaces the old one only when it is synced and its records are committed. A
// snapshot that is torn, or ahead of the log after a crash or a truncation, is useless, and the
// whole log would be read in its place.
const (
	// stagedSnapshotName has the snapshot until then. Opening the log removes that file.
	stagedSnapshotName = "producers.snapshot.tmp"
	// snapshotSyncCost is the expected duration of its sync.
	snapshotSyncCost = time.Millisecond
	// producersPerGrain is for how many producers a snapshot has to save one more grain of reading.
	producersPerGrain = 64
	// replicatedSyncDelay is when a log with durability=replicated is synced after a snapshot, since
	// a start reads everything above the recovery point too. Linux would write it then anyway.
	replicatedSyncDelay = 30 * time.Second
)

// stagedSnapshot is a snapshot that has not replaced the last one yet.
type stagedSnapshot struct {
	// end is the offset up to which it describes the log.
	end int64
	// bytes and evicted are the counts of logProducers that it covers.
	bytes    int64
	evicted  int
	isSynced bool
}

// snapshotSynced is the result of syncing a staged snapshot off the actor.
type snapshotSynced struct {
	staged *stagedSnapshot
	// to gets the answer; zero if nobody has asked.
	to  stage.Caller
	err error
}

// scanBytes returns how much less an opening would read after a snapshot, less what the snapshot
// itself costs. That grows with the number of producers.
func (k *logProducers) scanBytes(l localLog) int64 {
	if k.incomplete {
		return 0
	}
	bytes := max(k.bytesSinceSnapshot, l.UnindexedBytes()) - k.skippedBytes
	if k.staged != nil {
		bytes = k.bytesSinceSnapshot - k.staged.bytes
	}
	return max(bytes-int64(k.Len())*l.carried.Restart.Limits.GrainBytes()/producersPerGrain, 0)
}

// saveAfter counts appended bytes, and begins a snapshot once there are too many for one log.
func (k *logProducers) saveAfter(c stage.Context, l localLog, disk *commits, bytes int) {
	k.bytesSinceSnapshot += int64(bytes)
	l.carried.appendedBytes += int64(bytes)
	if k.scanBytes(l) < snapshotEveryBytes {
		return
	}
	if k.staged != nil && k.staged.isSynced { // its records may never be committed
		k.install(c, l)
	}
	k.stage(c, l, disk, stage.Caller{})
}

// stage writes a snapshot and the index, and has them synced. A full disk keeps its room for
// what is needed more.
func (k *logProducers) stage(c stage.Context, l localLog, disk *commits, to stage.Caller) {
	if !l.open || k.incomplete || k.staged != nil {
		c.Answer(to, &message.SnapshotSaved{})
		return
	}
	if l.DiskFull() {
		k.skip(l)
		c.Answer(to, &message.SnapshotSaved{})
		return
	}
	staged := &stagedSnapshot{end: l.End(), bytes: k.bytesSinceSnapshot, evicted: k.evictedSinceSnapshot}
	k.staged = staged
	index, file, err := writeStaged(c.FS(), l, k.Snapshot(l.End()))
	if err != nil {
		k.synced(c, l, &snapshotSynced{staged, to, err})
		return
	}
	c.Offload(snapshotSyncCost, func() any {
		if index != nil { // or the kernel would write the indexes of all logs in one burst
			index.WriteBack(0)
		}
		return &snapshotSynced{staged, to, errors.Join(file.Sync(), file.Close())}
	})
	disk.flushWithin(c, l, replicatedSyncDelay)
}

// writeStaged writes both files to the page cache. It leaves the snapshot's file open.
func writeStaged(files vfs.FS, l localLog, snapshot []byte) (logsync.WriteBacker, vfs.File, error) {
	index, err := l.SaveActiveIndex()
	if err != nil {
		return nil, nil, err
	}
	file, err := files.Create(l.carried.ID.Dir() + "/" + stagedSnapshotName)
	if err != nil {
		return nil, nil, err
	}
	if _, err := file.WriteAt(snapshot, 0); err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	return index, file, nil
}

// synced answers the broker actor. The log may have been closed, truncated or saved meanwhile.
func (k *logProducers) synced(c stage.Context, l localLog, m *snapshotSynced) {
	c.Answer(m.to, &message.SnapshotSaved{})
	switch {
	case !l.open || m.staged != k.staged:
	case m.err != nil:
		warnOfSnapshot(c, m.err)
		k.skip(l)
	default:
		k.staged.isSynced = true
	}
}

// skip gives a snapshot up. The next one is due when as much has been appended again.
func (k *logProducers) skip(l localLog) {
	k.staged = nil
	k.skippedBytes = max(k.bytesSinceSnapshot, l.UnindexedBytes())
}

// isInstallable reports whether there is a staged snapshot that no crash or truncation can outdate.
// Under durability=replicated a loss of power still can.
func (k *logProducers) isInstallable(r *replica.Replica) bool {
	s := k.staged
	if s == nil || !s.isSynced {
		return false
	}
	return s.end <= r.HighWatermark() && (s.end <= r.SyncedEnd() || !r.Leadership().Config.Fsync)
}

// install replaces the last snapshot with the staged one.
func (k *logProducers) install(c stage.Context, l localLog) {
	dir := l.carried.ID.Dir()
	if err := c.FS().Rename(dir+"/"+stagedSnapshotName, dir+"/"+snapshotName); err != nil {
		warnOfSnapshot(c, err)
		k.skip(l)
		return
	}
	k.bytesSinceSnapshot -= k.staged.bytes
	k.evictedSinceSnapshot -= k.staged.evicted
	k.skippedBytes = 0
	k.staged = nil
}

// advanceSnapshot follows each message to an open log. It returns the bytes for the node's ledger.
func (k *logProducers) advanceSnapshot(c stage.Context, l localLog, r *replica.Replica) int64 {
	if k.isInstallable(r) {
		k.install(c, l)
	}
	if k.staged != nil { // no other snapshot can begin
		return 0
	}
	return k.scanBytes(l)
}

// countScan brings the node's ledger up to date. It counts in grains, so most appends take no lock.
func (k *carried) countScan(c stage.Context, bytes int64) {
	bytes -= bytes % k.Restart.Limits.GrainBytes()
	if bytes == k.scanBytes {
		return
	}
	k.scanBytes = bytes
	if k.Restart.Scans.Set(k.ID, bytes, k.appendedBytes) {
		c.Send(message.BrokerAt(c.Self().Node), &message.SnapshotsDue{})
	}
	k.appendedBytes = 0
}
