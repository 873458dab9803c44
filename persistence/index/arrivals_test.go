package index

import "testing"

// Beyond their limit, arrivals make no message older, and none much younger.
func TestArrivalsAreJoined(t *testing.T) {
	const count = 20 * arrivalsMax
	var a Arrivals
	for i := range uint64(count) {
		a.Add(i, i+1, int64(i)*1000, 10)
	}
	if len(a) > arrivalsMax {
		t.Errorf("%d entries", len(a))
	}
	for i := range uint64(count) {
		if late := a.TimeOf(i, -1) - int64(i)*1000; late < 0 || late > count*1000/100 {
			t.Fatalf("message %d is younger by %d ms", i, late)
		}
	}
}

func TestStartTimeFollowsArrivals(t *testing.T) {
	x := New(1, Files{})
	for _, timestamp := range []int64{900, 20, 0, 40} {
		x.Add(x.NextSequence(), "a", 1, timestamp, Note{})
	}
	x.Arrivals.Add(1, 2, 10, 0)
	x.Arrivals.Add(3, 4, 30, 0)
	for millis, want := range map[int64]uint64{10: 1, 11: 2, 21: 3, 31: 4, 41: 5} {
		if got := x.AtTime(millis); got != want {
			t.Errorf("at %d: %d, want %d", millis, got, want)
		}
	}
}
