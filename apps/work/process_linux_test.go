package work

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/tests/wait"
)

// A subreaper inherits orphans as process 1 does.
func TestOrphansAreReapedAndJobsKeepTheirExitCodes(t *testing.T) {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	defer unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)
	file := filepath.Join(t.TempDir(), "orphans")
	c, err := NewCommand([]string{"sh", "-c", `sleep 0.01 & echo $! >>"$0"; exit 3`, file}, io.Discard, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for delay.For(t.Context(), time.Millisecond) {
			c.reapOrphans()
		}
	}()
	for range 20 {
		if err := c.Run(t.Context(), Job{}); err == nil || err.Error() != "exit status 3" {
			t.Fatal(err)
		}
	}
	orphans, _ := os.ReadFile(file)
	for _, pid := range strings.Fields(string(orphans)) {
		wait.Until(t, time.Minute, "the end of process "+pid, func() bool {
			_, err := os.Stat("/proc/" + pid)
			return err != nil
		})
	}
}
