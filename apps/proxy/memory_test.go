package proxy

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestRequestsThatEachNeedMoreAllFinish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const step, steps = 1 << 20, 6
		b := &budget{bytes: 8 * step}
		var requests sync.WaitGroup
		for range 50 {
			requests.Go(func() {
				l := &lease{from: b}
				defer l.release()
				for range steps {
					if err := l.spend(step); err != nil {
						t.Error(err)
						return
					}
					b.mu.Lock()
					if b.used > b.bytes+steps*step {
						t.Errorf("%d bytes are used", b.used)
					}
					b.mu.Unlock()
					time.Sleep(time.Millisecond)
				}
			})
		}
		requests.Wait()
		if b.used != 0 || len(b.waiting) != 0 {
			t.Errorf("%d bytes and %d requests are left", b.used, len(b.waiting))
		}
	})
}

func TestStalledFinisherIsReplacedUnlessItOverdraws(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const mib = 1 << 20
		b := &budget{bytes: 8 * mib}
		first, stalled, next := &lease{from: b}, &lease{from: b}, &lease{from: b}
		if err := errors.Join(first.spend(6*mib), stalled.spend(6*mib)); err != nil {
			t.Fatal(err)
		}
		if err := (&lease{from: b}).spend(mib); !errors.Is(err, errBusy) {
			t.Errorf("an overdrawn budget answers %v", err)
		}
		first.release()
		if err := next.spend(6 * mib); err != nil {
			t.Error(err)
		}
	})
}
