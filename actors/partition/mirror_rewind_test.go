package partition

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// copyBeyondCut fills a limited copy up to 60, with its cut at 40.
func (w *cluster) copyBeyondCut() {
	w.t.Helper()
	w.mustMirror(0, ofSource(0, 60)...)
	w.cutAt(40, 40)
}

// wantSetAside checks that every node has set one range aside, or none if it is empty.
func (w *cluster) wantSetAside(first, next int64) {
	w.t.Helper()
	for _, m := range w.nodes {
		files, err := aside.List(m.files)
		if err != nil || len(files) != int(min(next-first, 1)) || len(files) > 0 && (files[0].First != first || files[0].Next != next) {
			w.t.Fatalf("seed %d: node %d has set aside %+v, want the offsets from %d to %d: %v", w.seed, m.id, files, first, next, err)
		}
	}
}

// newRestingCopy returns three replicas that may rest.
func newRestingCopy(t *testing.T) *cluster {
	w := newRestingCluster(t)
	limited(&w.leadership)
	w.cutAt(0, 0)
	return w
}

func (w *cluster) becomeDormant() {
	w.t.Helper()
	w.world.RunFor(w.lagMax) // for the check of the ISR
	w.sweep(w.nodes...)
	w.requireDormant(w.nodes...)
}

func TestEveryReplicaRewindsToTheCut(t *testing.T) {
	w := newCluster(t, 1, 3, limited)
	defer w.close()
	w.copyBeyondCut()
	w.promote()
	w.wantEnds(40, 40, 40)
	w.appendPlain(w.nodes[0], 3)
	w.kill(w.nodes[0])
	w.fence()
	w.restartAll()
	w.wantEnds(43, 43, 43)
	w.wantSetAside(40, 60)
}

func TestAReplicaThatWasAwayRewinds(t *testing.T) {
	for _, leads := range []bool{false, true} {
		w := newCluster(t, 1, 2, limited)
		w.copyBeyondCut()
		w.kill(w.nodes[1])
		w.fence()
		w.promote()
		want := int64(40)
		if leads {
			w.replaceLeader(w.nodes[1])
		} else {
			w.ask(w.nodes[0], plain(30))
			want = 70
		}
		w.restartAll()
		w.wantEnds(want, want, want)
		w.wantSetAside(40, 60)
		w.close()
	}
}

func TestADormantReplicaRewindsBeforeItServes(t *testing.T) {
	w := newRestingCopy(t)
	w.copyBeyondCut()
	w.becomeDormant()
	w.promote()
	w.requireDormant(w.nodes...)
	if a := w.ask(w.nodes[0], plain(1)).(*message.Appended); a.Code != message.OK || a.BaseOffset != 40 {
		t.Fatalf("the first producer gets %+v", a)
	}
	w.wantEnds(41, 41, 41)
	w.wantSetAside(40, 60)
}

// TestALogThatASweepOpensIsRewound has the sweep delete a segment, so the log stays open.
func TestALogThatASweepOpensIsRewound(t *testing.T) {
	for name, want := range map[string]int64{"a void tail": 40, "an open transaction": 42} {
		t.Run(name, func(t *testing.T) {
			w := newCluster(t, 1, 1, limited)
			defer w.close()
			if want == 40 {
				w.copyBeyondCut()
			} else {
				w.mustMirror(0, append(ofSource(0, 40), txnBatch(40, foreign))...)
				w.cutAt(40, 41)
			}
			w.sweep(w.nodes...)
			if w.nodes[0].stage.Published(message.PartitionAt(1, here)) != nil {
				t.Fatal("the log is open")
			}
			w.leadership.Config.RetentionBytes = 500
			w.promote()
			w.ask(w.nodes[0], &message.Sweep{})
			if a := w.ask(w.nodes[0], plain(1)).(*message.Appended); a.Code != message.OK || a.BaseOffset != want {
				t.Errorf("the first producer gets %+v, want the offset %d", a, want)
			}
			if _, b := w.read(w.nodes[0]); b.LogStart == 0 || b.LastStableOffset != want+1 {
				t.Errorf("the log has %+v", b)
			}
		})
	}
}

func TestARewindOutlastsCrashes(t *testing.T) {
	for seed := range uint64(60) {
		w := newCluster(t, seed, 3, limited)
		w.copyBeyondCut()
		w.beginPromotion()
		for range 4 {
			w.world.RunFor(time.Duration(w.r.IntN(6000)) * time.Microsecond)
			if m := w.nodes[w.r.IntN(3)]; m.down {
				w.restart(m)
			} else {
				w.kill(m)
				w.fence()
			}
		}
		w.restartAll()
		w.wantEnds(40, 40, 40)
		w.appendPlain(w.leading(), 1)
		w.wantEnds(41, 41, 41)
		w.wantSetAside(40, 60)
		w.close()
	}
}

func TestARewindWaitsForRoomToSetAside(t *testing.T) {
	w := newCluster(t, 1, 1, limited)
	defer w.close()
	w.copyBeyondCut()
	w.fill(w.nodes[0])
	w.promote()
	if _, b := w.read(w.nodes[0]); b.HighWatermark != 40 || b.LogEnd != 60 {
		t.Fatalf("meanwhile the log has %+v", b)
	}
	w.nodes[0].empty()
	w.world.RunFor(time.Minute)
	w.wantEnds(40, 40, 40)
	w.wantSetAside(40, 60)
}

func TestARewindIntoAGapEnds(t *testing.T) {
	w := newCluster(t, 1, 2, limited)
	defer w.close()
	w.mustMirror(0, backedUp(0, 900), backedUp(50, 900))
	w.cutAt(20, 20)
	w.promote()
	w.appendPlain(w.nodes[0], 1)
	w.wantEnds(3, 3, 3)
	w.wantSetAside(20, 52)
}

func TestALogThatRetentionHasEmptiedIsNotRewoundAgain(t *testing.T) {
	w := newCluster(t, 1, 2, limited)
	defer w.close()
	w.copyBeyondCut()
	w.promote()
	w.appendPlain(w.nodes[0], 5)
	w.emptyAndClose(45)
	w.wantEnds(45, 45, 45)
	w.kill(w.nodes[0])
	w.kill(w.nodes[1])
	w.restartAll()
	w.wantEnds(45, 45, 45)

	w.replaceDisk(w.nodes[1])
	w.wantEnds(45, 45, 45)
	w.kill(w.nodes[0])
	w.fence()
	w.restartAll()
	w.wantEnds(45, 45, 45)
}

// emptyAndClose deletes all records with their segments. The leader's log is closed afterwards.
func (w *cluster) emptyAndClose(end int64) {
	w.ask(w.leading(), &message.DeleteRecords{Offset: end, OfMirror: w.leadership.Mirrored})
	w.leadership.Config.RetentionMillis = 1
	w.sendLeadership()
	w.sweep(w.nodes...)
	w.sweep(w.nodes...)
}

// replaceDisk has a follower start with an empty disk, and catch up.
func (w *cluster) replaceDisk(m *member) {
	w.kill(m)
	w.fence()
	m.files = vfs.Memory(vfs.MemoryOptions{})
	w.restartAll()
}

func TestAnOutdatedCopyStartsOver(t *testing.T) {
	for name, prepare := range map[string]func(w *cluster){
		"with records":         func(*cluster) {},
		"emptied by retention": func(w *cluster) { w.emptyAndClose(60) },
		"a leader that knows no leader epoch": func(w *cluster) {
			w.ask(w.nodes[0], &message.DeleteRecords{Offset: 60, OfMirror: true})
			w.replaceDisk(w.nodes[1])
			w.kill(w.nodes[0])
			w.fence()
			w.restartAll()
		},
		"a follower that knows no leader epoch": func(w *cluster) {
			w.ask(w.nodes[0], &message.DeleteRecords{Offset: 60, OfMirror: true})
			w.replaceDisk(w.nodes[1])
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newCluster(t, 1, 2, mirrored)
			defer w.close()
			w.mustMirror(0, ofSource(0, 60)...)
			prepare(w)
			w.rewind(message.RewindOutdated, 0)
			w.mustMirror(0, backedUp(0, 900))
			w.wantEnds(2, 2, 2)
			w.emptyAndClose(2)
			w.wantEnds(2, 2, 2)
			w.wantSetAside(0, 0)
		})
	}
}

func TestAFailbackSetsTheTailAsideAndContinues(t *testing.T) {
	w := newCluster(t, 1, 3)
	defer w.close()
	w.appendPlain(w.nodes[0], 10)
	w.kill(w.nodes[2])
	w.fence()
	w.rewind(message.RewindDiverged, 4)
	w.mustMirror(4, ofSource(4, 20)...)
	w.restartAll()
	w.wantEnds(20, 20, 20)
	w.wantSetAside(4, 10)
}

// TestAReplicaThatMissedTwoRewindsDropsBothTails has a replica that knows only the second one.
func TestAReplicaThatMissedTwoRewindsDropsBothTails(t *testing.T) {
	w := newCluster(t, 1, 2)
	defer w.close()
	w.appendPlain(w.nodes[0], 10)
	w.kill(w.nodes[1])
	w.fence()
	w.rewind(message.RewindDiverged, 4)
	w.mustMirror(4, ofSource(4, 20)...)
	w.rewind(message.RewindToCut, 8)
	w.restartAll()
	w.wantEnds(8, 8, 8)
}

// newCompactedCopy returns two replicas that compact soon. All batches of ofSource have the same
// keys.
func newCompactedCopy(t *testing.T, kind func(*message.Leadership)) *cluster {
	w := newCluster(t, 1, 2, kind, func(l *message.Leadership) {
		compacted(nil, l)
		l.Config.CleanerBackoff = 10 * time.Millisecond
	})
	t.Cleanup(w.close)
	for _, m := range w.nodes {
		m.stage.Send(message.DiskAt(m.id), &message.CleanerConfig{Enabled: true, Threads: 1, DedupeBufferBytes: 1 << 12, DedupeBufferLoadFactor: 0.9,
			IOBufferBytes: 300, BytesPerSecond: 5e6})
	}
	return w
}

// records counts those that a node's readers get, and returns the offset of the last one.
func (w *cluster) records(m *member) (count int32, last int64) {
	raw, _ := w.read(m)
	for b := record.Batch(raw); len(b) > 0; b = b[b.Size():] {
		count += b.Count()
		if b.Count() > 0 {
			last = b.LastOffset()
		}
	}
	return count, last
}

func TestCompactionStaysBelowTheCut(t *testing.T) {
	w := newCompactedCopy(t, limited)
	w.mustMirror(0, ofSource(0, 200)...)
	w.cutAt(100, 100)
	w.sweep(w.nodes...)
	w.promote()
	for _, m := range w.nodes {
		if count, last := w.records(m); count > 50 || last != 99 {
			t.Errorf("node %d has %d records, and the last at %d", m.id, count, last)
		}
	}
}

func TestAFailbackEmptiesALogThatIsCompactedWithItsTail(t *testing.T) {
	w := newCompactedCopy(t, mirrored)
	w.mustMirror(0, ofSource(0, 200)...)
	w.sweep(w.nodes...)
	w.rewind(message.RewindDiverged, 100)
	w.wantEnds(0, 0, 0)
	w.wantSetAside(100, 200)
	w.mustMirror(0, ofSource(0, 4)...)
	w.wantEnds(4, 4, 4)
}

// beginCopyAnew is a failback from Troupe that keeps nothing.
func (w *cluster) beginCopyAnew(asideFrom int64) {
	w.leadership.LeaderEpoch++
	w.leadership.Mirrored = true
	w.leadership.Mirror = &message.MirroredPartition{Limited: true, Rewind: message.Rewind{
		Cause: message.RewindDiverged, LeaderEpoch: w.leadership.LeaderEpoch, AsideFrom: asideFrom}}
}

func TestALogThatIsCopiedAnewSetsOnlyItsTailAside(t *testing.T) {
	w := newCluster(t, 1, 3)
	defer w.close()
	w.appendPlain(w.nodes[0], 10)
	w.beginCopyAnew(4)
	w.cutAt(0, 0)
	w.wantEnds(0, 0, 0)
	w.wantSetAside(4, 10)
}

// The replicas know no leader epoch, and an election follows before they learn of the rewind.
func TestAFailbackRewindsEmptyLogsInALaterEpoch(t *testing.T) {
	w := newCluster(t, 1, 2)
	defer w.close()
	w.appendPlain(w.nodes[0], 4)
	w.ask(w.nodes[0], &message.DeleteRecords{Offset: 4})
	w.replaceDisk(w.nodes[1])
	w.replaceDisk(w.nodes[0])
	w.beginCopyAnew(0)
	w.leadership.LeaderEpoch++
	w.cutAt(0, 0)
	w.mustMirror(0, ofSource(0, 10)...)
	w.cutAt(10, 10)
	w.wantEnds(10, 10, 10)
}
