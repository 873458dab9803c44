package partition

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

func restoring(l *message.Leadership) {
	l.Restoring = true
	l.LeaderEpoch = 100
}

// backedUp is a batch of two records as a backup has it.
func backedUp(offset int64, epoch int32) record.Batch {
	b := record.Batch(plain(2).Batch)
	b.SetBaseOffset(offset)
	b.SetLeaderEpoch(epoch)
	return b
}

// compactedBackup returns batches with gaps between them, of several leader epochs.
func compactedBackup(r *rand.Rand) (all []record.Batch) {
	for offset := int64(0); len(all) < 60; offset += 2 + r.Int64N(2)*r.Int64N(50) {
		all = append(all, backedUp(offset, int32(len(all)/9)))
	}
	return all
}

func (w *cluster) restore(from int64, last bool, batches ...record.Batch) *message.Appended {
	return w.ask(w.nodes[w.leadership.Leader-1], &message.RestoreBatches{From: from, Batches: slices.Concat(batches...), Last: last}).(*message.Appended)
}

// restoreSome sends the batches after end as the command does, and returns the end that the leader
// reports within a moment.
func (w *cluster) restoreSome(backup []record.Batch, end int64) int64 {
	leader := w.nodes[w.leadership.Leader-1]
	rest := slices.DeleteFunc(slices.Clone(backup), func(b record.Batch) bool { return b.NextOffset() <= end })
	ask := &message.RestoreBatches{From: end, Batches: slices.Concat(rest[:min(len(rest), 1+w.r.IntN(4))]...)}
	if !leader.down {
		leader.stage.Ask(message.PartitionAt(leader.id, here), ask, time.Minute, func(answer any) {
			if a, ok := answer.(*message.Appended); ok && a.Code == message.OK {
				end = a.BaseOffset
			}
		})
	}
	w.world.RunFor(time.Duration(w.r.IntN(20_000)) * time.Microsecond)
	return end
}

func TestARestoreOutlastsCrashesAndElections(t *testing.T) {
	for seed := range uint64(60) {
		w := newCluster(t, seed, 3, restoring)
		backup := compactedBackup(w.r)
		want, end := backup[len(backup)-1].NextOffset(), int64(0)
		for step := 0; step < 80 && end < want; step++ {
			end = w.restoreSome(backup, end)
			switch m := w.nodes[w.r.IntN(3)]; {
			case m.down:
				w.restart(m)
			case w.r.IntN(5) == 0:
				w.kill(m)
				w.fence()
			}
		}
		for _, m := range w.nodes {
			if m.down {
				w.restart(m)
			}
		}
		w.world.RunFor(10 * time.Second)
		for range 200 {
			end = w.restoreSome(backup, end)
		}
		for _, m := range w.nodes {
			if got, b := w.read(m); !bytes.Equal(got, slices.Concat(backup...)) || b.LogEnd != want {
				t.Fatalf("seed %d: node %d has %d bytes and %+v, want the backup up to %d", seed, m.id, len(got), b, want)
			}
		}
		w.close()
	}
}

func TestARestoreAppendsOnlyWhatContinuesTheLog(t *testing.T) {
	w := newCluster(t, 1, 2, restoring)
	defer w.close()
	if a := w.restore(0, false, backedUp(7, 3)); a.Code != message.OK || a.BaseOffset != 9 {
		t.Fatalf("the first batch: %+v", a)
	}
	if a := w.restore(20, false, backedUp(30, 3)); a.Code != message.OK || a.BaseOffset != 9 {
		t.Errorf("a batch after missing ones: %+v", a)
	}
	for name, b := range map[string]record.Batch{"overlaps": backedUp(8, 3), "has an older epoch": backedUp(9, 2),
		"has the leader's epoch": backedUp(9, 100)} {
		if a := w.restore(9, false, b); a.Code != message.InvalidRecord {
			t.Errorf("a batch that %s: %+v", name, a)
		}
	}
	w.kill(w.nodes[1])
	w.restart(w.nodes[1])
	w.wantCopy(w.nodes[1])
	if _, b := w.read(w.nodes[1]); b.LogStart != 0 || b.LogEnd != 9 {
		t.Errorf("the log has %+v, want the offsets from 0 to 9", b)
	}
}

func TestOnlyARestoreWritesWhileItLasts(t *testing.T) {
	w := newCluster(t, 1, 1, restoring)
	defer w.close()
	if a := w.ask(w.nodes[0], plain(1)).(*message.Appended); a.Code != message.PolicyViolation {
		t.Errorf("a producer gets %+v", a)
	}
	if a := w.ask(w.nodes[0], &message.WriteTxnMarker{ProducerID: 4}).(*message.TxnMarkerWritten); a.Code != message.OK {
		t.Errorf("a coordinator gets %+v", a)
	}
	if a := w.restore(0, true, backedUp(0, 0)); a.BaseOffset != 2 {
		t.Errorf("the restore gets %+v", a)
	}
	w.leadership.Restoring = false
	w.sendLeadership()
	w.world.RunFor(time.Second)
	if a := w.restore(2, false, backedUp(2, 0)); a.Code != message.PolicyViolation {
		t.Errorf("a late restore gets %+v", a)
	}
	w.appendPlain(w.nodes[0], 1)
}

func TestARestoreLeavesNoTransactionOpen(t *testing.T) {
	w := newCluster(t, 1, 2, restoring)
	defer w.close()
	open := record.NewBuilder(2)
	open.Add(noon.UnixMilli(), nil, []byte("undecided"))
	open.Flags = record.Transactional
	open.ProducerID = 4
	open.ProducerEpoch = 0
	open.BaseSequence = 0
	open.LeaderEpoch = 0
	b, err := open.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	w.restore(0, true, backedUp(0, 0), b)
	if a := w.restore(4, true); a.Code != message.OK || a.BaseOffset != 4 {
		t.Fatalf("repeated: %+v", a)
	}
	for _, m := range w.nodes {
		_, bounds := w.read(m)
		aborted, err := m.stage.Published(message.PartitionAt(m.id, here)).(logview.View).AbortedTxns(0, 4)
		if err != nil || bounds.LastStableOffset != 4 || len(aborted) != 1 || aborted[0].FirstOffset != 2 {
			t.Errorf("node %d has %+v and the aborted transactions %+v: %v", m.id, bounds, aborted, err)
		}
	}
}
