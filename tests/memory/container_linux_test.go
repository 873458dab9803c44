//go:build integration

// Package memory_test runs a node, a worker and the proxy under a memory limit, with clients that
// ask for more than that.
package memory_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
)

const sampleInterval = 20 * time.Millisecond

// container limits the memory of one program.
//
// If the test may create a control group beneath its own, the kernel enforces the limit. Otherwise
// the program only reads the limit, in a mount namespace. In both cases the test compares the
// program's anonymous memory with it, which the kernel cannot reclaim.
type container struct {
	t        *testing.T
	name     string
	limitMiB int
	// group is the directory of the control group; empty: there is none.
	group string
	// program is a script that runs the executable under the limit, in the same process.
	program string
	pid     atomic.Int64
	peakKiB atomic.Int64
}

// showLimit replaces the control groups of a mount namespace by files with the limit.
const showLimit = `grep -E "^[^ ]+ [^ ]+ (cgroup2 |cgroup .*memory)" /proc/mounts | while read -r _ point _; do
  mount -t tmpfs tmpfs "$point" && echo $0 >"$point/memory.max" && echo $0 >"$point/memory.limit_in_bytes" || exit
done && exec "$@"`

// newContainer must be called before the program's own cleanup is registered, because only an empty
// group can be removed.
func newContainer(t *testing.T, name string, limitMiB int) *container {
	c := &container{t: t, name: name, limitMiB: limitMiB, program: filepath.Join(t.TempDir(), "troupe")}
	executable, err := broker.Executable()
	must(t, err)
	enter := fmt.Sprintf("exec unshare -rmC sh -c '%s' %d", showLimit, limitMiB<<20)
	if c.createGroup() {
		enter = fmt.Sprintf("echo $$ >'%s/cgroup.procs' && exec", c.group)
	} else {
		broker.Need(t, exec.Command("unshare", "-rmC", "true").Run() != nil, "Allow user namespaces.")
	}
	must(t, os.WriteFile(c.program, fmt.Appendf(nil, "#!/bin/sh\n%s '%s' \"$@\"\n", enter, executable), 0o755))
	go c.samplePeak()
	return c
}

// createGroup reports whether it has created a control group of version 1. Version 2 gives no
// controller to the children of a group that has processes.
func (c *container) createGroup() bool {
	groups, _ := os.ReadFile("/proc/self/cgroup")
	own := regexp.MustCompile(`(?m)^\d+:memory:(.*)$`).FindSubmatch(groups)
	if own == nil || !*isEnforced {
		return false
	}
	group, err := os.MkdirTemp(filepath.Join("/sys/fs/cgroup/memory", string(own[1])), "troupe-test-")
	if err != nil {
		return false
	}
	c.group = group
	c.t.Cleanup(func() {
		if kills := field(group+"/memory.oom_control", "oom_kill "); kills > 0 {
			c.t.Errorf("the kernel has killed the %s at %d MiB", c.name, c.limitMiB)
		}
		must(c.t, os.Remove(group))
	})
	must(c.t, os.WriteFile(group+"/memory.limit_in_bytes", fmt.Append(nil, c.limitMiB<<20), 0))
	must(c.t, os.WriteFile(group+"/memory.swappiness", []byte("0"), 0))
	return true
}

// field returns the number after a name in a file, or 0.
func field(path, name string) (value int64) {
	text, _ := os.ReadFile(path)
	_, rest, _ := strings.Cut(string(text), "\n"+name)
	_, _ = fmt.Sscan(rest, &value)
	return value
}

func (c *container) samplePeak() {
	for ; c.t.Context().Err() == nil; time.Sleep(sampleInterval) {
		if kib := field(fmt.Sprintf("/proc/%d/status", c.pid.Load()), "RssAnon:"); kib > c.peakKiB.Load() {
			c.peakKiB.Store(kib)
		}
	}
}

// checkPeak returns the peak in MiB since its last call. The program must still run.
func (c *container) checkPeak(phase string) int {
	c.t.Helper()
	peak := int(c.peakKiB.Swap(0) >> 10)
	c.t.Logf("%s: the peak of the %s is %d of %d MiB (enforced: %t)", phase, c.name, peak, c.limitMiB, c.group != "")
	if peak > c.limitMiB {
		c.t.Errorf("the %s has exceeded its limit", c.name)
	}
	if !c.runs() {
		c.t.Fatalf("the %s has ended", c.name)
	}
	return peak
}

func (c *container) runs() bool {
	return field(fmt.Sprintf("/proc/%d/status", c.pid.Load()), "RssAnon:") > 0
}

// launch runs a command until the test ends, and returns the address in its ready line.
func (c *container) launch(args ...string) string {
	command := broker.Command(c.t, args...)
	command.Path = c.program
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var log strings.Builder
	command.Stderr = &log
	out, err := command.StdoutPipe()
	must(c.t, err)
	must(c.t, command.Start())
	c.pid.Store(int64(command.Process.Pid))
	c.t.Cleanup(func() {
		_ = command.Process.Kill()
		_ = command.Wait()
		if c.t.Failed() {
			c.t.Logf("the log of the %s:\n%s", c.name, log.String()[max(0, log.Len()-2000):])
		}
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	must(c.t, err)
	_, address, _ := strings.Cut(strings.Fields(line)[1], "=")
	return address
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func number(text string) float64 {
	value, _ := strconv.ParseFloat(text, 64)
	return value
}
