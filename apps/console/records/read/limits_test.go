package read

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
)

func TestUsersTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLimits()
		var order string
		first, _ := l.admit("a")
		release, _ := l.acquire(t.Context(), first, largeMemory)
		for _, name := range []string{"a", "a", "a", "b"} {
			u, _ := l.admit(name)
			go func() {
				release, _ := l.acquire(t.Context(), u, largeMemory)
				order += name
				release()
			}()
			synctest.Wait()
		}
		release()
		synctest.Wait()
		if order != "abaa" {
			t.Errorf("the turns are %s", order)
		}
	})
}

func TestALongWaitIsNoOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLimits()
		u, _ := l.admit("a")
		_, _ = l.acquire(t.Context(), u, largeMemory)
		ctx, cancel := context.WithTimeout(t.Context(), 2*waitMax)
		defer cancel()
		if _, err := l.acquire(ctx, u, largeMemory); !errors.Is(err, ErrWaited) {
			t.Errorf("the error is %v", err)
		}
	})
}

func TestOneUserCannotTakeAllReaders(t *testing.T) {
	l := NewLimits()
	admitted := 0
	for i := range 2 * readersMax {
		if _, err := l.admit(fmt.Sprint(i / readersMax)); !errors.Is(err, ErrBusy) {
			admitted++
		}
	}
	if admitted != 2*userReadersMax {
		t.Errorf("two users have %d readers", admitted)
	}
}
