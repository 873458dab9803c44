package delay

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestBackoff(t *testing.T) {
	usual, long := Backoff{Min: 100, Max: 1000}, Backoff{Min: 2000, Max: 1000}
	for _, c := range []struct {
		backoff     Backoff
		failures    int
		after, next time.Duration
	}{
		{usual, 0, 100, 200}, {usual, 1, 100, 200}, {usual, 2, 200, 400}, {usual, 4, 800, 1000}, {usual, 5, 1000, 1000},
		{usual, math.MaxInt, 1000, 1000}, {long, 1, 2000, 2000}, {long, 9, 2000, 2000},
	} {
		after := c.backoff.After(c.failures)
		if next := c.backoff.Next(after); after != c.after || next != c.next {
			t.Errorf("%v after %d failures: %d and then %d, want %d and %d", c.backoff, c.failures, after, next, c.after, c.next)
		}
	}
	if first := usual.Next(0); first != usual.Min {
		t.Errorf("the first pause is %d", first)
	}
}

func TestFor(t *testing.T) {
	for _, c := range []struct {
		pause, timeout, took time.Duration
		isOpen               bool
	}{{1, 2, 1, true}, {3, 2, 2, false}, {-1, 2, 0, true}, {0, 0, 0, false}} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			began := time.Now()
			if isOpen := For(ctx, c.pause); isOpen != c.isOpen || time.Since(began) != c.took {
				t.Errorf("%+v: it returns %v after %v", c, isOpen, time.Since(began))
			}
		})
	}
}

func TestQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var quota Quota
		for i, c := range []struct {
			after   time.Duration
			refused int
			ok      bool
		}{{0, 0, true}, {0, 0, true}, {0, 0, false}, {9, 0, false}, {1, 2, true}, {0, 0, true}, {0, 0, false}} {
			time.Sleep(c.after)
			if refused, ok := quota.Take(2, 10); refused != c.refused || ok != c.ok {
				t.Errorf("call %d returns %d and %v, want %d and %v", i, refused, ok, c.refused, c.ok)
			}
		}
	})
}
