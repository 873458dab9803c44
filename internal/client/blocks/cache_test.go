package blocks

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestAnAnswerLastsForAnIntervalOrAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isBlocked bool
		var failure error
		asked := 0
		w := Watch{Cache: &Cache{}, Key: "ann", Ask: func(context.Context) (bool, error) {
			asked++
			return isBlocked && failure == nil, failure
		}}
		expect := func(after time.Duration, want bool, questions int) {
			t.Helper()
			time.Sleep(after)
			if got := w.IsBlocked(); got != want || asked != questions {
				t.Fatalf("blocked: %t after %d questions, want %t after %d", got, asked, want, questions)
			}
		}
		expect(0, false, 1)
		isBlocked = true
		expect(Interval-1, false, 1)
		expect(1, true, 2)
		failure = errors.New("no broker answers")
		expect(Interval, true, 3)
		failure = nil
		isBlocked = false
		expect(Interval, false, 4)
	})
}

func TestBrokersThatHangDelayARequestOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := Watch{Cache: &Cache{}, Key: "ann", Ask: func(ctx context.Context) (bool, error) {
			<-ctx.Done()
			return false, ctx.Err()
		}}
		began := time.Now()
		if w.WasBlocked() || w.IsBlocked() || w.IsBlocked() || time.Since(began) != waitMax {
			t.Errorf("the requests have waited for %v", time.Since(began))
		}
		time.Sleep(checkTimeout)
	})
}
