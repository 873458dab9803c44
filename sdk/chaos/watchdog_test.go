package chaos

import (
	"fmt"
	"testing"
	"time"
)

// TestStandstill checks after how many looks the watchdog gives a test up. A process that gets no
// processor is never given up.
func TestStandstill(t *testing.T) {
	const never = 1000
	const inside, earlier = ", synctest bubble 2", ", synctest bubble 1"
	for _, c := range []struct {
		name       string
		states     []string
		cpuPerLook time.Duration
		want       int
	}{
		{"starved", []string{"runnable" + inside, "sync.Mutex.Lock" + inside}, stuckAfter / never / 2, never},
		{"starved while collecting", []string{"GC assist wait" + inside}, 0, never},
		{"a busy loop", []string{"runnable" + inside}, stuckAfter / 10, 11},
		{"a deadlock", []string{"sync.Mutex.Lock" + inside, "select (durable)" + inside, "chan receive" + earlier}, 0, deadlockLooks},
		{"a lock whose owner may be outside", []string{"sync.Mutex.Lock" + inside, "runnable"}, 0, looksMax},
		{"a socket", []string{"IO wait" + inside}, 0, looksMax},
		{"a slow disk", []string{"syscall" + inside}, 0, syscallFactor * looksMax},
	} {
		traces := ""
		for i, state := range c.states {
			traces += fmt.Sprintf("goroutine %d [%s]:\n\n", i, state)
		}
		var s standstill
		looks := 1
		for ; looks < never; looks++ {
			if _, stuck := s.judge(parseGoroutines(traces), "2", time.Duration(looks)*c.cpuPerLook); stuck {
				break
			}
		}
		if looks != c.want {
			t.Errorf("%s: given up after %d looks, want %d", c.name, looks, c.want)
		}
	}
}
