package web

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestALoadThatIgnoresItsContextIsLeftBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), pageTimeout)
		defer cancel()
		began, stuck := time.Now(), make(chan int)
		defer close(stuck)
		quick := Begin(ctx, func() (int, error) { return 7, nil })
		_, err := Begin(ctx, func() (int, error) { return <-stuck, nil })()
		if took := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || took > pageTimeout+lateness {
			t.Errorf("got %v after %v", err, took)
		}
		if n, err := quick(); n != 7 || err != nil {
			t.Errorf("a load that has ended in time gives %d, %v", n, err)
		}
	})
}
