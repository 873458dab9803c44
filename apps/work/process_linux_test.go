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

func TestOnlyAFinishedJobLeavesProcesses(t *testing.T) {
	for code, survives := range map[string]bool{"0": true, "1": false} {
		file := filepath.Join(t.TempDir(), "late")
		script := `(sleep 0.5; touch "$0") >/dev/null 2>&1 & exit ` + code
		c, err := NewCommand([]string{"sh", "-c", script, file}, io.Discard, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Run(t.Context(), Job{}); (err == nil) != survives {
			t.Fatal(err)
		}
		exists := func() bool {
			_, err := os.Stat(file)
			return err == nil
		}
		if survives {
			wait.Until(t, time.Minute, "the background process has finished", exists)
			continue
		}
		time.Sleep(time.Second)
		if exists() {
			t.Error("a process of the failed job has run on")
		}
	}
}

func TestCommandsGetNoPassword(t *testing.T) {
	for _, name := range []string{"TROUPE_PASSWORD", "TROUPE_CLIENT_SECRET", "TROUPE_BOOTSTRAP", "DB_PASSWORD"} {
		t.Setenv(name, "x")
	}
	var out strings.Builder
	const script = `echo "$TROUPE_PASSWORD|$TROUPE_CLIENT_SECRET|$TROUPE_BOOTSTRAP|$DB_PASSWORD"`
	c, err := NewCommand([]string{"sh", "-c", script}, &out, io.Discard)
	if err == nil {
		err = c.Run(t.Context(), Job{})
	}
	if err != nil || out.String() != "||x|x\n" {
		t.Errorf("%q, %v", &out, err)
	}
}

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
