package vitals

import (
	"testing"
	"time"
)

func TestASeriesKeepsTheChangesOfAnHour(t *testing.T) {
	var steady, busy Series
	const end = 3 * CoarseSpan
	for at := int64(0); at <= end; at += FineStep {
		steady.Set(at, Values{7})
		busy.Set(at, Values{float32(at)})
	}
	if len(steady.Fine) != 1 || len(steady.Coarse) != 1 || steady.Coarse.At(end)[0] != 7 {
		t.Errorf("a steady series is %v", steady)
	}
	if n := len(busy.Fine) + len(busy.Coarse); n > 255 || busy.Coarse.At(end - CoarseSpan)[0] != end-CoarseSpan {
		t.Errorf("a busy series has %d samples from %v", n, busy.Coarse[0])
	}
	if slope := busy.Fine.Slope(end, 60); slope != 1 {
		t.Errorf("the slope is %v", slope)
	}
	busy.Set(end-60, Values{1})
	if got := busy.Fine.At(end); got[0] != 1 {
		t.Errorf("after the clock was set back, the newest values are %v", got)
	}
}

func TestEndsFindWhenARecordArrived(t *testing.T) {
	var e Ends
	began := time.Unix(1e9, 0)
	// After a quiet hour, ten records arrive in each second.
	for s := int64(0); s <= 7200; s += 2 {
		e.Set(began.Add(time.Duration(s)*time.Second), 100+10*max(s-3600, 0))
	}
	if at, known := e.Arrival(99); known || !at.Equal(began) {
		t.Errorf("an older record has arrived at %v, %v", at, known)
	}
	for _, s := range []int64{0, 1000, 3599} {
		at, known := e.Arrival(100 + 10*s)
		if want := began.Add(time.Duration(3600+s) * time.Second); !known || at.Sub(want).Abs() > time.Second {
			t.Errorf("a record of %v has arrived at %v, %v", want, at, known)
		}
	}
	e.Forget(e.End())
	if len(e.arrivals) != 0 || e.End() != 36100 {
		t.Errorf("%d arrivals are left, and the end is %d", len(e.arrivals), e.End())
	}
}
