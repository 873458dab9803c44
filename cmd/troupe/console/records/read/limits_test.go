package read

import (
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
