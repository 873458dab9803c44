package cache

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func newCache() *Cache[int, int] {
	return &Cache[int, int]{Limit: 10, ErrorAge: func(error) time.Duration { return time.Second }}
}

func TestMissesShareALoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCache()
		var loads atomic.Int32
		load := func() (int, error) {
			time.Sleep(time.Minute)
			if loads.Add(1) == 1 {
				return 0, context.Canceled // the first caller's, which the others must not get
			}
			return 7, nil
		}
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.Get(short, 1, load); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("the wait has ended with %v", err)
		}
		var all sync.WaitGroup
		for range 20 {
			all.Go(func() {
				if value, err := c.Get(t.Context(), 1, load); value != 7 || err != nil {
					t.Errorf("got %d, %v", value, err)
				}
			})
		}
		all.Wait()
		if loads.Load() != 2 {
			t.Errorf("%d loads, want 2", loads.Load())
		}
	})
}

func TestLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCache()
		loads := 0
		fail := func() (int, error) {
			loads++
			panic("no")
		}
		for key := range 3 * failuresMax {
			c.Get(t.Context(), key, func() (int, error) { return key, nil })
			c.Get(t.Context(), -1-key, fail)
		}
		if len(c.values) != c.Limit || len(c.failures) > failuresMax || len(c.running) > 0 {
			t.Errorf("the cache has %d values, %d errors and %d loads", len(c.values), len(c.failures), len(c.running))
		}
		loads = 0
		for range 4 {
			if _, err := c.Get(t.Context(), 1<<20, fail); err == nil {
				t.Error("a panic is no error")
			}
			time.Sleep(600 * time.Millisecond)
		}
		if loads != 2 {
			t.Errorf("%d loads, want one each second", loads)
		}
	})
}
