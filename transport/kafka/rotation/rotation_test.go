package rotation

import (
	"testing"
	"time"
)

// skips counts the fetches before the first that waits.
func skips(o *Others, partitions int) (n int) {
	for n < 10_000 && o.SkipWait(partitions) {
		n++
	}
	return n
}

func TestNoFetchWaitsDuringABacklog(t *testing.T) {
	for _, job := range []time.Duration{0, 50 * time.Millisecond, time.Second, time.Hour} {
		for _, partitions := range []int{1, 4, 100} {
			var full Own
			var empty Others
			now, sent := time.Unix(1, 0), 0
			for lap := range 1600 {
				if full.Make(now) {
					empty.Note(1, true)
					sent++
				}
				now = now.Add(job)
				for range partitions {
					if !empty.SkipWait(partitions) {
						t.Fatalf("jobs of %v, %d partitions: a fetch of lap %d waits", job, partitions, lap)
					}
				}
			}
			if job == 0 && sent != 100 {
				t.Errorf("%d offers for 1,600 quick fetches, want 100", sent)
			}
		}
	}
}

func TestFetchesWaitAgain(t *testing.T) {
	var o Others
	check := func(when string, want int) {
		t.Helper()
		if got := skips(&o, 3); got != want {
			t.Errorf("%s: %d fetches end at once, want %d", when, got, want)
		}
	}
	check("the first lap", 3)
	check("without an offer", 0)
	o.Note(1, true)
	o.Note(1, false)
	check("after a withdrawal", 0)
	o.Note(1, true)
	o.Note(2, false)
	check("with an offer that is never withdrawn", 3*offerLaps)
}

func TestOnlyChangesAreSent(t *testing.T) {
	var o Own
	now := time.Unix(1, 0)
	got := [...]bool{o.Withdraw(), o.Make(now), o.Make(now), o.Withdraw(), o.Withdraw(), o.Make(now),
		o.Make(now.Add(renewInterval))}
	if want := [...]bool{false, true, false, true, false, true, true}; got != want {
		t.Errorf("sent: %v, want %v", got, want)
	}
}
