package restart

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/ids"
)

func partition(index int32) ids.PartitionID { return ids.PartitionID{Index: index} }

func TestTheLargestScansAreTakenUntilTheRestFits(t *testing.T) {
	for _, c := range []struct {
		budget int64
		most   int
		want   []int32
	}{{150, 8, nil}, {149, 8, []int32{2}}, {60, 8, []int32{2, 1, 4}}, {0, 2, []int32{2, 1}}} {
		s := &New(Limits{}).Scans
		for i, bytes := range []int64{10, 30, 50, 0, 30, 30} {
			s.Set(partition(int32(i)), bytes, 1)
		}
		var got []int32
		for _, id := range s.TakeLargest(c.budget, c.most) {
			got = append(got, id.Index)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("budget %d: %v, want %v", c.budget, got, c.want)
		}
	}
}

func TestTheBrokerIsCalledOnceUntilItStopsWatching(t *testing.T) {
	s := &New(Limits{ScanBytes: 800}).Scans
	if s.Set(partition(0), 100, 1) || !s.Set(partition(1), 1, 1) || s.Set(partition(1), 50, 1) || s.Unwatch() {
		t.Fatal("want one call, above the quiet budget")
	}
	s.TakeLargest(100, 8)
	if !s.Unwatch() || !s.Set(partition(0), 100, 1) || s.Appended() != 4 {
		t.Errorf("no second call, or %d bytes were appended", s.Appended())
	}
}

func TestLogsAreOpenedInTurn(t *testing.T) {
	r := &New(Limits{Opens: 2}).Recovery
	for i := range int32(5) {
		for range 2 { // a replica may ask again
			if hasTurn := r.BeginOpen(partition(i), false); hasTurn != (i < 2) {
				t.Fatalf("log %d has its turn: %v", i, hasTurn)
			}
		}
	}
	// Log 2 stops while it waits, and log 3 before it has learned of its turn.
	for _, step := range []struct{ ends, next int32 }{{2, -1}, {0, 3}, {3, 4}, {3, -1}, {1, -1}} {
		next, ok := r.EndOpen(partition(step.ends), time.Time{})
		if ok != (step.next >= 0) || (ok && next.Index != step.next) {
			t.Fatalf("after log %d: %v, %v", step.ends, next, ok)
		}
	}
	if !r.BeginOpen(partition(4), false) || !r.BeginOpen(partition(5), false) || r.BeginOpen(partition(6), false) {
		t.Error("a turn was lost or added")
	}
}

func TestARecoveryEndsWithoutProgress(t *testing.T) {
	r, now := &New(Limits{}).Recovery, time.UnixMilli(0)
	expect := func(after time.Duration, want bool) {
		t.Helper()
		now = now.Add(after)
		if r.IsRunning(now) != want {
			t.Errorf("at %v it runs: %v", now.Sub(time.UnixMilli(0)), !want)
		}
	}
	r.BeginOpen(partition(0), false)
	expect(0, false)
	r.EndOpen(partition(0), now)
	expect(0, false)
	r.BeginOpen(partition(1), true)
	expect(time.Hour, true)
	r.EndOpen(partition(1), now)
	expect(progressLasts-1, true)
	expect(1, false)
	r.Progressed(now)
	expect(time.Second, true)
	expect(-time.Hour, false)
}
