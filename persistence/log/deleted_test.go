package log

import (
	"math"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/seqset"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// A pass for deleted records removes those and no others, and leaves segments without any alone.
func TestOnlyDeletedRecordsAreRemoved(t *testing.T) {
	for seed := range uint64(20) {
		o := keyed(vfs.Memory(vfs.MemoryOptions{}), 1000)
		o.Config.Gaps = false
		l, _ := mustOpen(t, o)
		d := newDiary(t, l, seed)
		d.write(80)
		first := l.layout.segments[0]
		deleted := &DeletedRecords{Sequences: seqset.Set{}}
		var want []int64
		for offset := range l.End() {
			if offset >= first.bound && d.r.IntN(3) > 0 {
				deleted.Sequences.Add(uint64(offset) + 1)
			}
			if !deleted.has(offset) || offset >= l.SealedEnd() {
				want = append(want, offset)
			}
		}
		stats := l.DeletedStats(math.MaxInt64, deleted)
		if stats.Ratio() < 0.5 || stats.Ratio() > 0.8 {
			t.Errorf("seed %d: two thirds are deleted, and the ratio is %.2f", seed, stats.Ratio())
		}
		options := d.options()
		options.Deleted = deleted
		options.OnlyDeleted = true
		options.End = stats.End
		done := d.clean(options)

		again, r := mustOpen(t, o)
		if got := offsetsIn(t, again); r.Quarantine != nil || !slices.Equal(got, want) {
			t.Fatalf("seed %d: %+v, offsets %v, want %v", seed, r, got, want)
		}
		if l.layout.segments[0] != first || again.FirstDirty() != 0 {
			t.Errorf("seed %d: the first segment was rewritten, or keys count as compacted up to %d", seed, again.FirstDirty())
		}
		left := l.DeletedStats(math.MaxInt64, &DeletedRecords{Sequences: deleted.Sequences, Removed: deleted.Sequences, RemovedBelow: done.FirstDirty})
		if left != (DeletedStats{}) {
			t.Errorf("seed %d: after the pass, %+v is left", seed, left)
		}
	}
}

// A deleted record does not go before those that it supersedes, even if its key found no room in
// the pass's memory.
func TestDeletedRecordsUncoverNoOlderOnes(t *testing.T) {
	for seed := range uint64(40) {
		l, _ := mustOpen(t, keyed(vfs.Memory(vfs.MemoryOptions{}), 1000))
		d := newDiary(t, l, seed)
		d.write(15)
		d.append(filler(l.End()))
		last := map[string]int64{}
		for _, e := range d.written {
			last[e.key] = e.offset
		}
		options := d.options()
		options.DedupeBufferBytes = 240
		options.Deleted = &DeletedRecords{Sequences: seqset.Set{}}
		for _, offset := range last {
			options.Deleted.Sequences.Add(uint64(offset) + 1)
		}
		for l.HasDirty() {
			d.clean(options)
			left := offsetsIn(t, l)
			for _, e := range d.written {
				if slices.Contains(left, e.offset) && !slices.Contains(left, last[e.key]) {
					t.Fatalf("seed %d: %+v is the last of its key again", seed, e)
				}
			}
		}
		if left := offsetsIn(t, l); len(left) != 1 {
			t.Fatalf("seed %d: the offsets %v are left", seed, left)
		}
	}
}

// filler returns a batch that needs a segment of its own.
func filler(offset int64) *record.Builder {
	b := record.NewBuilder(offset)
	b.LeaderEpoch = 100
	b.Add(epoch0.UnixMilli(), []byte("filler"), make([]byte, 900))
	return b
}

func offsetsIn(t *testing.T, l *Log) (all []int64) {
	t.Helper()
	for _, b := range contents(t, l) {
		for r, err := range record.All(b, 1<<20) {
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, b.BaseOffset()+int64(r.OffsetDelta))
		}
	}
	return all
}
