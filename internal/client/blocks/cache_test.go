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
		outage := errors.New("no broker answers")
		isBlocked, failure, asked := false, outage, 0
		w := Watch{Cache: &Cache{}, Key: "ann", Ask: func(context.Context) (bool, error) {
			asked++
			return isBlocked && failure == nil, failure
		}}
		expect := func(after time.Duration, want error, questions int) {
			t.Helper()
			time.Sleep(after)
			if got := w.Await(); got != want || asked != questions {
				t.Fatalf("%v after %d questions, want %v after %d", got, asked, want, questions)
			}
		}
		expect(0, outage, 1)
		failure = nil
		expect(Interval, nil, 2)
		isBlocked = true
		expect(Interval-1, nil, 2)
		expect(1, ErrBlocked, 3)
		failure = outage
		expect(2*absenceMax, ErrBlocked, 4)
		failure = nil
		isBlocked = false
		expect(Interval, nil, 5)
		failure = outage
		expect(absenceMax, nil, 6)
		expect(absenceMax, nil, 7)
		expect(absenceMax+1, outage, 8)
	})
}

func TestSlowBrokersDelayOnlyANewcomerForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 3 * time.Second
		w := Watch{Cache: &Cache{}, Key: "ann", Ask: func(context.Context) (bool, error) {
			time.Sleep(delay)
			return false, nil
		}}
		began := time.Now()
		if w.Last() == nil || w.Await() != nil || time.Since(began) != delay {
			t.Errorf("the first request has waited for %v", time.Since(began))
		}
		if w.Last() != nil || w.Await() != nil || w.Await() != nil || time.Since(began) != delay+waitMax {
			t.Errorf("all requests have waited for %v", time.Since(began))
		}
		time.Sleep(delay)
	})
}
