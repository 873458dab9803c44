//go:build integration && linux

package tablediff

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
)

// cost is what a process has used.
type cost struct {
	wall, cpu time.Duration
	peakKiB   int
}

// measure samples the peak memory, since the system's account includes the parent's memory.
func measure(t *testing.T, c *exec.Cmd, exitCode int) (used cost) {
	began, ended, peak := time.Now(), make(chan error), regexp.MustCompile(`VmHWM:\s*(\d+)`)
	must(t, c.Start())
	go func() { ended <- c.Wait() }()
	for {
		select {
		case err := <-ended:
			if c.ProcessState.ExitCode() != exitCode {
				t.Fatalf("%s: %v, want exit code %d", c, err, exitCode)
			}
			return cost{time.Since(began), c.ProcessState.UserTime() + c.ProcessState.SystemTime(), used.peakKiB}
		case <-time.After(5 * time.Millisecond):
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.Process.Pid))
			if match := peak.FindSubmatch(status); match != nil {
				used.peakKiB, _ = strconv.Atoi(string(match[1]))
			}
		}
	}
}

func (c cost) String() string {
	return fmt.Sprintf("%.2f s, %.2f s of CPU, %d MiB", c.wall.Seconds(), c.cpu.Seconds(), c.peakKiB>>10)
}

// TestDiffSpeedAndMemory only logs the times, which depend on the machine's load.
func TestDiffSpeedAndMemory(t *testing.T) {
	rows, err := strconv.Atoi(cmp.Or(os.Getenv("TEST_DIFF_ROWS"), "1000000"))
	must(t, err)
	postgres := servers.StartPostgres(t)
	create := inPostgres(postgres)
	var peaks [][2]int
	for _, count := range []int{rows / 10, rows} {
		from, to := create(t), create(t)
		for _, d := range []*database{from, to} {
			d.run(fmt.Sprintf(`CREATE UNLOGGED TABLE a AS SELECT n id, md5(n::text) name, n * 0.01 price,
				to_timestamp(n) at, jsonb_build_object('n', n) doc FROM generate_series(1, %d) n`, count),
				"ALTER TABLE a ADD PRIMARY KEY (id)")
			psql := postgres.Command(t.Context(), "psql", "-c", "COPY a TO STDOUT", d.url)
			t.Log(count, "rows, psql:", measure(t, psql, 0))
		}
		args := []string{"table", "diff", from.url, to.url, "--wait=0"}
		equal := measure(t, broker.Command(t, args...), 0)
		from.run("ALTER TABLE a ADD v int DEFAULT 1")
		to.run("ALTER TABLE a ADD v int DEFAULT 2")
		unequal := measure(t, broker.Command(t, args...), 4)
		t.Log(count, "rows, all equal:", equal, "; all different:", unequal)
		peaks = append(peaks, [2]int{equal.peakKiB, unequal.peakKiB})
	}
	if 10*peaks[1][0] > 13*peaks[0][0] || 10*peaks[1][1] > 13*peaks[0][1] {
		t.Errorf("ten times the rows need more than 1.3 times the memory: %v KiB", peaks)
	}
}
