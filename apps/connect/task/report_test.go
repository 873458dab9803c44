package task

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyALongWriteIsShownAsBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r report
		expect := func(after time.Duration, want string) {
			t.Helper()
			time.Sleep(after)
			if got := r.snapshot().Details["blocked"]; got != want {
				t.Errorf("the detail is %q, want %q", got, want)
			}
		}
		end := r.watchCall()
		expect(9*time.Second, "")
		expect(2*time.Second, "a write has not ended since 2000-01-01T00:00:00Z")
		end()
		r.watchCall()()
		expect(time.Minute, "")
	})
}
