package mirror

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestTopicsOverlapAndShareARead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads, began := 0, time.Now()
		shared := readOnce(func(context.Context) (int, error) {
			time.Sleep(time.Second)
			reads++
			return reads, nil
		})
		err := overlap(t.Context(), make([]*topic, 3*topicsAtOnce), func(ctx context.Context, _ int, _ *topic) error {
			_, err := shared(ctx)
			time.Sleep(time.Second)
			return err
		})
		if took := time.Since(began); err != nil || reads != 1 || took != 4*time.Second {
			t.Fatalf("%d reads in %v, with the error %v", reads, took, err)
		}
	})
}

func TestOverlapEndsAtTheFirstError(t *testing.T) {
	var calls atomic.Int32
	gone := errors.New("the source is gone")
	err := overlap(t.Context(), make([]*topic, 500), func(context.Context, int, *topic) error {
		calls.Add(1)
		return gone
	})
	if err != gone || calls.Load() > topicsAtOnce {
		t.Fatalf("%d calls, with the error %v", calls.Load(), err)
	}
}
