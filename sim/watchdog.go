package sim

import (
	"sync/atomic"
	"time"
)

// advances rises while a world of this process makes steps.
var advances atomic.Uint64

const (
	// watchdogPause is the time between two looks at a world.
	watchdogPause = 100 * time.Millisecond
	// idleLooksMax is the number of looks without a step after which a world is stuck.
	idleLooksMax = 600
)

// watchSteps calls stuck if a single step never returns, which stepsMax cannot catch. It counts its
// own looks and not the time, so a busy machine or a suspended process fails no seed.
func watchSteps(stuck func()) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for seen, idle := advances.Load(), 0; idle < idleLooksMax; idle++ {
			select {
			case <-stopped:
				return
			case <-time.After(watchdogPause):
			}
			if now := advances.Load(); now != seen {
				seen, idle = now, 0
			}
		}
		stuck()
	}()
	return func() { close(stopped) }
}
