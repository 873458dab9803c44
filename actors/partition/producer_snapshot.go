package partition

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/producers"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// The state of a partition's producers is saved in a small file beside the segments. It is written
// as a whole and need not be synced: if it is lost or torn, the log is read from its start instead.
// The snapshot may be ahead of what is durable. If the log ends before the snapshot's offset after
// a crash, the snapshot is deleted durably before anything is appended.
const (
	snapshotName    = "producers.snapshot"
	newSnapshotName = "producers.snapshot.new"
	// tieredSnapshotName is a second snapshot, of a tiered partition, whose log cannot stand in for
	// the first. It is synced, and is never from before the log start. Only what it has below the
	// log start is used, so it outlasts truncations.
	tieredSnapshotName = "producers.tiered"
	// snapshotEveryBytes is how much may be appended until the next snapshot, whatever the node's
	// budget has left. It bounds what one log reads after a truncation.
	snapshotEveryBytes = 16 << 20
	// snapshotMinBytes is how much must be new for a snapshot when a log is closed. Reading less
	// costs the next start next to nothing. With many partitions, the files that are written are
	// most of the cost of a clean stop.
	snapshotMinBytes = 64 << 10
	// sentProducersMax keeps a snapshot for a follower within fetchBytesLimit.
	sentProducersMax = 100_000
)

// logProducers is the state of the producers that a log contains, and of its snapshots.
type logProducers struct {
	producers.Producers
	// bytesSinceSnapshot are the bytes in the log that the last snapshot does not cover.
	bytesSinceSnapshot int64
	// staged is a snapshot on its way; nil if there is none.
	staged *stagedSnapshot
	// skippedBytes is what a snapshot would have saved that could not be written.
	skippedBytes int64
	// incomplete: damage may have hidden batches of producers. No snapshot is written then.
	incomplete bool
	// damageEnd is the offset after the first such damage.
	damageEnd int64
	// evictedSinceSnapshot counts the evicted producers that the next opening would find again.
	evictedSinceSnapshot int
	// leftOut were evicted while the log was read, and are not reported yet.
	leftOut producers.Evicted
}

// save writes a snapshot if anything was appended or evicted since the last one. A failure only
// makes the next start slower.
//
// It runs before records are deleted. Otherwise a producer whose batch is deleted, but was not
// acknowledged yet, would be refused when it repeats the batch.
func (k *logProducers) save(c stage.Context, l localLog) {
	if (k.bytesSinceSnapshot > 0 || k.evictedSinceSnapshot > 0) && !k.incomplete {
		k.write(c, l, snapshotName)
		k.staged = nil
		k.skippedBytes = 0
		k.bytesSinceSnapshot = 0
		k.evictedSinceSnapshot = 0
	}
}

// saveTiered runs before uploaded records are deleted from the disk. They are deleted after a
// failure too, because the disk may be full.
func (k *logProducers) saveTiered(c stage.Context, l localLog) {
	if l.leadership.Tier.HasRecords() && !k.incomplete {
		k.write(c, l, tieredSnapshotName)
	}
}

// resumeSnapshots runs after a deletion. If that has taken the damage, no repair completes the
// state any more, and without a snapshot the next opening would forget the later batches too. A
// transaction from before the log start is not saved as open, since its marker may have been lost.
func (k *logProducers) resumeSnapshots(c stage.Context, l localLog, damaged []logview.Damaged) {
	remains := func(d logview.Damaged) bool { return d.Next > l.Start() }
	if !k.incomplete || l.Start() < k.damageEnd || slices.ContainsFunc(damaged, remains) ||
		k.LastStableOffset(l.End()) < l.Start() {
		return
	}
	k.incomplete = false
	k.save(c, l)
	k.saveTiered(c, l)
}

func (k *logProducers) write(c stage.Context, l localLog, name string) {
	if err := writeSnapshot(c.FS(), l.carried.ID.Dir(), name, k.Snapshot(l.End())); err != nil {
		warnOfSnapshot(c, err)
	}
}

func warnOfSnapshot(c stage.Context, err error) {
	c.Log().Warn("producer snapshot not written; the next start reads more of the log", "err", err)
}

// attach adds the producers to an answer that has a follower of a tiered partition start again.
// Clients can still read the batches before that offset, so a retry must not repeat one.
func (k *logProducers) attach(answer *message.ReplicaFetched, r *replica.Replica) {
	if answer.Code != message.OffsetOutOfRange || !r.Leadership().Tier.HasRecords() {
		return
	}
	var earlier producers.Producers
	if !k.incomplete { // else their state may be wrong
		earlier = k.Rewind(answer.LogStart, r.HighWatermark())
	}
	earlier.KeepNewest(sentProducersMax)
	answer.Producers = earlier.Snapshot(answer.LogStart)
}

func writeSnapshot(files vfs.FS, dir, name string, snapshot []byte) error {
	f, err := files.Create(dir + "/" + newSnapshotName)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(snapshot, 0)
	if err == nil && name == tieredSnapshotName {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err != nil {
		return err
	}
	return files.Rename(dir+"/"+newSnapshotName, dir+"/"+name)
}

// loadProducers restores the state of the producers from the snapshot, if it fits the log, and from
// the log after it. Markers that are missing in the log's index of aborted transactions are added
// to the index.
func loadProducers(files vfs.FS, dir string, l *log.Log, loader *producers.Loader) (k logProducers, err error) {
	defer loader.Close()
	p, from, err := loadSnapshot(files, dir, l, loader)
	if err == nil && from < l.Start() {
		p, from, err = loadTieredSnapshot(files, dir, l, loader)
	}
	if err != nil {
		return k, err
	}
	k.Producers = p
	var aborted []logview.AbortedTxn
	deleted := from < l.Start()
	from = max(from, l.Start())
	if from < l.End() {
		err = l.Scan(from, func(b record.Batch) bool {
			if a, aborts := k.AbortedTxn(b); aborts && l.AbortIndexIncomplete() {
				aborted = append(aborted, a)
			}
			k.Append(b, loader.Now)
			loader.Grown(&k.Producers)
			k.bytesSinceSnapshot += int64(len(b))
			return true
		})
	}
	// The damage was reported when the log was opened. Scan has returned all other batches.
	if d, damaged := errors.AsType[*logview.Damaged](err); damaged {
		k.damageEnd = d.Next
		k.incomplete, err = true, nil
	}
	loader.Trim(&k.Producers)
	k.leftOut = loader.Evicted
	if deleted {
		k.EarlierDeleted()
	}
	if err == nil {
		err = l.IndexAborted(aborted)
	}
	return k, err
}

// loadSnapshot reads the snapshot. It returns no producers and offset 0 if there is none that fits
// the log.
//
// A snapshot from before the log start is not used: batches that are deleted now may have followed
// it. An unknown producer may go on; one whose state is wrong may not (S23). Nor is a snapshot with
// an open transaction used if the log was compacted after it, because the end of the transaction
// may be gone.
func loadSnapshot(files vfs.FS, dir string, l *log.Log, by *producers.Loader) (producers.Producers, int64, error) {
	b, err := readFile(files, dir+"/"+snapshotName)
	if errors.Is(err, fs.ErrNotExist) {
		return producers.Producers{}, 0, nil
	}
	if err == nil {
		p, offset, damaged := by.Decode(b)
		fits := damaged == nil && l.Start() <= offset && offset <= l.End()
		if fits && !(offset < l.RewrittenBelow() && p.HasOpenTxn()) {
			return p, offset, nil
		}
		err = removeSnapshot(files, dir, snapshotName)
	}
	return producers.Producers{}, 0, err
}

// loadTieredSnapshot returns the producers at the log start; none and offset 0 if they are unknown.
func loadTieredSnapshot(
	files vfs.FS, dir string, l *log.Log, by *producers.Loader,
) (producers.Producers, int64, error) {
	b, err := readFile(files, dir+"/"+tieredSnapshotName)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return producers.Producers{}, 0, err
	}
	p, offset, damaged := by.Decode(b)
	if damaged != nil || offset < l.Start() {
		return producers.Producers{}, 0, nil
	}
	return p.Rewind(l.Start(), l.Start()), l.Start(), nil
}

// removeSnapshot deletes a snapshot durably, if there is one.
func removeSnapshot(files vfs.FS, dir, name string) error {
	err := files.Remove(dir + "/" + name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return files.SyncDir(dir)
}

func readFile(files vfs.FS, path string) ([]byte, error) {
	f, err := files.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	b := make([]byte, size)
	if size == 0 {
		return b, nil
	}
	_, err = f.ReadAt(b, 0)
	return b, err
}
