package capture

import (
	"testing"
	"time"
)

func TestTheSlotStaysBehindByItsDelay(t *testing.T) {
	for _, delay := range []int64{0, 5, 3600} {
		var h holdback
		for second := range int64(10_000) {
			due := int64(h.pass(uint64(second), time.Unix(second, 0), time.Duration(delay)*time.Second))
			if due > max(second-delay, 0) || due < second-delay-delay/holdbackSteps || len(h.waiting) > holdbackSteps {
				t.Fatalf("a delay of %d s gives %d at %d, and keeps %d", delay, due, second, len(h.waiting))
			}
		}
	}
}
