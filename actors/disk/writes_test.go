package disk

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

const (
	// slicedBatch is written in several slices, and journaledBatch is written back in the background.
	slicedBatch    = 8 << 20
	journaledBatch = 200 << 10
)

// A write that has waited has consumed the error, so the sync after it would succeed.
func TestAFailedWriteCountsAsAFailedSync(t *testing.T) {
	for name, c := range map[string]struct {
		bytes, skip int
		want        []string
	}{
		"first slice": {slicedBatch, 0, []string{"failed"}},
		"later slice": {slicedBatch, 1, []string{"failed"}},
		"writeback":   {journaledBatch, 0, []string{"synced 1", "failed"}},
		"checkpoint":  {smallBatch, 0, []string{"synced 1", "failed"}},
	} {
		t.Run(name, func(t *testing.T) {
			n := startWithSlow(t, "", 0)
			n.files.Inject(vfs.Fault{Op: vfs.OpSync, Path: "log0", Skip: c.skip})
			n.commit(0, c.bytes)
			n.run(2 * time.Minute)
			n.want(0, c.want...)
			if r := n.ask(&message.Recover{Partition: id(0)}).(*message.Recovered); !r.Suspect || r.RecoveryPoint != 0 {
				t.Errorf("the log counts as synced up to %d; suspect: %v", r.RecoveryPoint, r.Suspect)
			}
		})
	}
}

// Only one of the two would report an error.
func TestASyncWaitsForTheWriteback(t *testing.T) {
	n := startWithSlow(t, "log0", 0)
	n.commit(0, journaledBatch)
	n.run(time.Second)
	n.want(0, "synced 1")
	n.syncFile(0)
	n.run(slowSync + time.Second)
	n.want(0)
	n.run(slowSync)
	n.want(0, "synced 1")
}

func TestWritebacksDoNotStarveACheckpoint(t *testing.T) {
	n := startWithSlow(t, "log0", 0)
	// With tails, small batches keep to the journal.
	d := n.stage.Actor(diskAddress).(*Disk)
	d.sweeper.tails = new(vfs.Tails)
	for range 1500 {
		n.commit(0, 10<<10)
		n.run(200 * time.Millisecond)
	}
	// A direct round would move the recovery point too.
	r := n.ask(&message.Recover{Partition: id(0)}).(*message.Recovered)
	if r.RecoveryPoint == 0 || d.stats.Direct.Rounds > 0 {
		t.Errorf("no checkpoint has synced the log in time: it is synced up to %d, by %d direct rounds",
			r.RecoveryPoint, d.stats.Direct.Rounds)
	}
}

// countingLog counts batches as they pass through a log's tail and the page cache.
type countingLog struct {
	appended, written, durable int64
	writes                     int
	isUnsupported              bool
}

func (l *countingLog) WriteBack(int64) (logsync.Writing, bool) {
	l.writes++
	if l.isUnsupported {
		return nil, false
	}
	l.written = l.appended
	return countedWrite{l}, true
}

func (l *countingLog) Sync() error {
	l.written = l.appended
	return countedWrite{l}.Sync()
}

type countedWrite struct{ log *countingLog }

func (countedWrite) Await() error { return nil }

func (w countedWrite) Sync() error {
	w.log.durable = w.log.written
	return nil
}

func (b *fakeStage) append(i int, l *countingLog, batch []byte) {
	l.appended++
	b.deliver(message.PartitionAt(1, id(i)), &message.Commit{Partition: id(i), Incarnation: 1,
		BaseOffset: l.appended - 1, LogEnd: l.appended, Batch: batch, Files: []logsync.Syncer{l}})
}

// Appends arrive faster than slices are written. They still get answers, and no answer covers one
// that arrived after the last slice, which may be in the log's tail.
func TestASyncAfterSlicesCoversWhatWasWritten(t *testing.T) {
	batch := make([]byte, slicedBatch/2)
	for seed := range uint64(20) {
		b, l, answered := newFakeStage(vfs.Memory(vfs.MemoryOptions{}), seed, Options{}), &countingLog{}, int64(0)
		b.runAll(false)
		for range 100 {
			b.append(0, l, batch)
			if b.Random.IntN(2) == 0 { // the commit overtakes the result of the job
				slices.Reverse(b.Inbox)
			}
			for len(b.Inbox) > 0 {
				b.Receive()
			}
			b.Time = b.Time.Add(time.Second)
			b.finishWork()
			for _, sent := range b.Sent {
				if m, ok := sent.Message.(*message.Synced); ok {
					answered = m.End
				}
			}
			if answered > l.durable {
				t.Fatalf("seed %d: %d batches are answered, and %d are durable", seed, answered, l.durable)
			}
		}
		if answered == 0 {
			t.Fatalf("seed %d: no batch is answered", seed)
		}
	}
}

// Files whose data is durable only in the journal are written back in portions, unless the system
// cannot do that.
func TestJournaledFilesAreWrittenBack(t *testing.T) {
	for isUnsupported, want := range map[bool]int{false: 12, true: 1} {
		b, l := newFakeStage(vfs.Memory(vfs.MemoryOptions{}), 1, Options{}), &countingLog{isUnsupported: isUnsupported}
		b.runAll(false)
		d := b.Instance.(*Disk)
		p := d.partitionOf(id(0))
		p.addFile(l)
		for range 8 * 12 {
			p.unwritten += d.writebackBytes() / 8
			d.queueWriteback(p)
			d.startWrites(b)
			b.runAll(true)
		}
		if l.writes != want {
			t.Errorf("%d writebacks of twelve portions, want %d", l.writes, want)
		}
	}
}

// Partitions that fill evenly are due at the same moment, and do not flood the disk then. But when
// many have much to write, they share portions, or the next checkpoint would have to write it all.
func TestOnlyOverdueWritebacksShareAPortion(t *testing.T) {
	const partitions = 1000
	for bytes, areShared := range map[int64]bool{128 << 10: false, 512 << 10: true} {
		b := newFakeStage(vfs.Memory(vfs.MemoryOptions{}), 1, Options{})
		b.runAll(false)
		d, portions := b.Instance.(*Disk), map[*write]bool{}
		for i := range partitions {
			p := d.partitionOf(id(i))
			p.addFile(&countingLog{})
			p.unwritten = bytes
			d.queueWriteback(p)
		}
		for d.startWrites(b); b.step(true); {
			if w := d.writeback.running; w != nil {
				portions[w] = true
			}
		}
		if n := len(portions); (areShared && n > partitions/8) || (!areShared && n != partitions) {
			t.Errorf("%d bytes each: %d portions for %d partitions", bytes, n, partitions)
		}
	}
}
