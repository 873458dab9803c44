package log

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// refillFrom does what a partition does for a refill, in parts of a few batches.
func refillFrom(t *testing.T, l, source *Log, d logview.Damaged) {
	t.Helper()
	r, err := l.StartRefill(d, source.PurgedBelow() > d.First)
	for err == nil && r.Next() < r.End() {
		from, limit := l, r.End()
		s, failed := l.View(logview.Bounds{}).Read(r.Next(), limit, 300, true)
		if missing, isDamaged := errors.AsType[*logview.Damaged](failed); isDamaged && !r.IsPrefix() {
			limit = missing.Next
		}
		if failed != nil || r.IsPrefix() {
			from = source
			s, err = source.View(logview.Bounds{}).Read(r.Next(), limit, 300, true)
		}
		if err == nil && s.Bytes == 0 {
			r.SkipTo(limit)
		} else if err == nil {
			raw := make([]byte, s.Bytes)
			_, err = s.File.ReadAt(raw, s.Position)
			err = errors.Join(err, r.Write(raw, from.Compacted()))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Finish(); err != nil {
		t.Fatal(err)
	}
	mustSync(t, l.UnsyncedFiles())
	if installed, err := l.InstallRefill(true); installed == nil || err != nil {
		t.Fatalf("not installed: %v", err)
	}
	mustSync(t, l.UnsyncedFiles())
}

// loseSegment closes a log, removes or shortens a sealed segment, and opens the log again.
func loseSegment(t *testing.T, l *Log, o *Options, chance *rand.Rand) (*Log, logview.Damaged) {
	t.Helper()
	mustSync(t, l.UnsyncedFiles())
	segments, err := l.Segments()
	if err := errors.Join(err, l.Close()); err != nil {
		t.Fatal(err)
	}
	lost := segments[chance.IntN(len(segments)-1)]
	if f, _ := o.FS.Open(lost.File); chance.IntN(2) == 0 {
		err = errors.Join(f.Truncate(chance.Int64N(lost.Bytes)), f.Sync())
	} else {
		err = errors.Join(o.FS.Remove(lost.File), o.FS.SyncDir(dir))
	}
	o.RecoveryPoint = l.End()
	l, found := mustOpen(t, *o)
	if err != nil || len(found.Quarantine) != 1 {
		t.Fatalf("%v, %v", err, found.Quarantine)
	}
	return l, found.Quarantine[0]
}

// tableOf returns the last value of each key that a reader from the start finds.
func tableOf(t *testing.T, l *Log) map[string]string {
	table := map[string]string{}
	for _, b := range contents(t, l) {
		for rec := range record.All(b, 1<<20) {
			table[string(rec.Key)] = string(rec.Value)
		}
	}
	maps.DeleteFunc(table, func(_, value string) bool { return value == "" })
	return table
}

// cleanAt runs a pass so many hours after the first, by which tombstones expire.
func (d *diary) cleanAt(hours int) {
	o := d.options()
	o.Now = o.Now.Add(time.Duration(hours) * time.Hour)
	d.clean(o)
}

// TestARefillSurvivesEveryCrash lets two replicas compact on their own, or not at all. After a
// crash the log is either still damaged, or has exactly the keys that were written last.
func TestARefillSurvivesEveryCrash(t *testing.T) {
	for seed := range uint64(120) {
		var files *vfs.MemoryFS
		var crashes []*vfs.MemoryFS
		chance, isWatched := rand.New(rand.NewPCG(seed, 1)), false
		files = vfs.Memory(vfs.MemoryOptions{Trace: func(op vfs.Op, _ string, _ int64, _ int, _ error) {
			if isWatched && op != vfs.OpRead && op != vfs.OpOpen && op != vfs.OpStat && op != vfs.OpWrite {
				crashes = append(crashes, files.CrashClone(chance))
			}
		}})
		o, isCompacted := keyed(files, 900), seed%4 > 0
		o.Config.Gaps = isCompacted
		l, _ := mustOpen(t, o)
		source, _ := mustOpen(t, keyed(vfs.Memory(vfs.MemoryOptions{}), 600+chance.Int64N(900)))
		own, other := newDiary(t, l, seed), newDiary(t, source, seed)
		for round := range 8 {
			for _, d := range []*diary{own, other} {
				d.write(6)
				if isCompacted && round > 2 && chance.IntN(2) == 0 {
					d.cleanAt(2 * round)
				}
			}
		}
		want := tableOf(t, l)
		l, damage := loseSegment(t, l, &o, chance)
		isWatched = true
		refillFrom(t, l, source, damage)
		isWatched = false

		check := func(l *Log, what string) {
			if found, _, err := l.Verify(0, l.End()); err != nil || len(found) > 0 || l.End() != source.End() {
				t.Fatalf("seed %d, %s: the log ends at %d, and has %v, %v", seed, what, l.End(), found, err)
			}
			if !isCompacted && !equal(contents(t, l), contents(t, source)) {
				t.Fatalf("seed %d, %s: the replicas differ", seed, what)
			}
			own.log = l
			for hours := 20; isCompacted && hours < 26; hours += 2 {
				if got := tableOf(t, l); !maps.Equal(got, want) {
					t.Fatalf("seed %d, %s, hour %d: %v, want %v", seed, what, hours, got, want)
				}
				own.cleanAt(hours)
			}
		}
		check(l, "installed")
		for i, crashed := range crashes {
			o.FS = crashed
			again, found := mustOpen(t, o)
			names, _ := crashed.List(dir)
			if slices.ContainsFunc(names, isRefilled) || slices.Contains(names, refillName) {
				t.Fatalf("seed %d, crash %d leaves %v", seed, i, names)
			}
			if len(found.Quarantine) == 0 {
				check(again, fmt.Sprint("crash ", i))
			} else if q := found.Quarantine; len(q) > 1 || q[0].First != damage.First || i == len(crashes)-1 {
				t.Fatalf("seed %d, crash %d: %v, and before it %v", seed, i, q, damage)
			}
		}
	}
}

// TestARefillKeepsAbortedRecordsHidden has transactions that begin and end on both sides of the
// lost segment. The log has indexed the later markers without knowing their first batches.
func TestARefillKeepsAbortedRecordsHidden(t *testing.T) {
	for seed := range uint64(30) {
		chance := rand.New(rand.NewPCG(seed, 2))
		o := Options{FS: vfs.Memory(vfs.MemoryOptions{}), Dir: dir}
		o.Config.SegmentBytes = 500
		l, _ := mustOpen(t, o)
		source, _ := mustOpen(t, Options{FS: vfs.Memory(vfs.MemoryOptions{}), Dir: dir})
		write := func(batches int) {
			for range batches {
				b := record.NewBuilder(l.End())
				b.ProducerID = chance.Int64N(3)
				b.Flags = record.Transactional
				if chance.IntN(4) == 0 {
					b.AddControl(1, record.Marker{Type: record.Abort})
				} else {
					b.Add(1, nil, []byte("value"))
				}
				newDiary(t, source, 0).append(b)
				newDiary(t, l, 0).append(b)
			}
			if err := errors.Join(l.IndexAborted(nil), source.IndexAborted(nil)); err != nil {
				t.Fatal(err)
			}
		}
		write(25)
		var damage logview.Damaged
		l, damage = loseSegment(t, l, &o, chance)
		write(15)
		refillFrom(t, l, source, damage)
		for range 2 { // as installed, and opened again
			for from := range l.End() {
				got, err := l.View(logview.Bounds{}).AbortedTxns(from, from+1)
				want, _ := source.View(logview.Bounds{}).AbortedTxns(from, from+1)
				if err != nil || !slices.Equal(got, want) {
					t.Fatalf("seed %d, offset %d: %v, %v, want %v", seed, from, got, err, want)
				}
			}
			o.RecoveryPoint = l.End()
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
			l, _ = mustOpen(t, o)
		}
	}
}

func TestARefillLeavesTheDiskItsRoom(t *testing.T) {
	const part = 100_000
	disk := vfs.Memory(vfs.MemoryOptions{})
	disk.SetCapacity(64 << 20)
	space := vfs.KeepSpace(vfs.Cached(disk, 4), vfs.SpaceOptions{Reserve: 1 << 20, Now: time.Now})
	admitted := 0
	for admitRefill(space, part) == nil {
		f, err := disk.Create(fmt.Sprint("part-", admitted))
		if err == nil {
			_, err = f.WriteAt(make([]byte, part), 0)
		}
		if err != nil {
			t.Fatal(err)
		}
		admitted++
	}
	if state := space.State(); admitted < 400 || state.Full || state.Shortfall() > part {
		t.Errorf("after %d parts: %+v", admitted, state)
	}
}
