package task

import (
	"fmt"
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
			if got := fmt.Sprint(r.snapshot().Details); got != "map["+want+"]" {
				t.Errorf("the details are %s, want %q", got, want)
			}
		}
		watch := callWatch{report: &r}
		end := watch.beginCall()
		expect(9*time.Second, "")
		expect(2*time.Second, "blocked:a write has not ended since 2000-01-01T00:00:00Z")
		for range 3 {
			watch.beginStep("")
			expect(9*time.Second, "")
		}
		watch.beginStep("publishing a")
		expect(time.Minute, "busy:it has been publishing a since 2000-01-01T00:00:38Z")
		end()
		watch.beginCall()()
		watch.beginStep("")
		expect(time.Minute, "")
	})
}
