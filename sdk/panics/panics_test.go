package panics

import (
	"strings"
	"sync/atomic"
	"testing"
)

func TestPanicReachesTheWaiter(t *testing.T) {
	for _, limit := range []int{0, 1} {
		var finished atomic.Int32
		_, err := Get(func() (int, error) {
			outer := Group{Limit: limit}
			outer.Go(func() {
				var inner Group
				inner.Go(func() { panic("a bad record") })
				inner.Wait()
			})
			outer.Go(func() { finished.Add(1) })
			outer.Wait()
			return 1, nil
		})
		if err == nil || !strings.Contains(err.Error(), "a bad record") || finished.Load() != 1 {
			t.Errorf("limit %d: the error is %v, and %d others have finished", limit, err, finished.Load())
		}
	}
}
