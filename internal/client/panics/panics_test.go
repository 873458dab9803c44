package panics

import (
	"io/fs"
	"os"
	"path/filepath"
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

func TestConsoleHasNoPlainWaitGroup(t *testing.T) {
	for _, root := range []string{"../../../sdk/admin", "../../../apps/console"} {
		err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			if strings.Contains(string(source), "sync.WaitGroup") {
				t.Errorf("%s has a sync.WaitGroup, in which a panic ends the broker: use panics.Group", path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
