package sim

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAWorldWithoutStepsIsStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isStuck atomic.Bool
		defer watchSteps(func() { isStuck.Store(true) })()
		for range 20 {
			time.Sleep(30 * time.Second)
			advances.Add(1)
		}
		if isStuck.Load() {
			t.Fatal("a slow world counts as stuck")
		}
		time.Sleep(2 * time.Minute)
		if !isStuck.Load() {
			t.Fatal("a world without steps is not noticed")
		}
	})
}
