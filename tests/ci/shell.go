package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"
)

// shell runs the programs of one job.
type shell struct {
	out *os.File
	// env is the whole environment; nil: the runner's own.
	env []string
	// cpu is the CPU time in seconds of the programs that have ended, with their children.
	cpu float64
}

// run runs a program in a process group of its own, and ends the group afterwards.
func (s *shell) run(ctx context.Context, stdout io.Writer, args ...string) error {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = s.env
	cmd.Stdout = stdout
	cmd.Stderr = s.out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = 5 * time.Second
	err := cmd.Run()
	if state := cmd.ProcessState; state != nil {
		_ = syscall.Kill(-state.Pid(), syscall.SIGKILL) // the group is usually empty
		s.cpu += (state.UserTime() + state.SystemTime()).Seconds()
	}
	return errors.Join(err, ctx.Err())
}

// goTest runs go test once with these arguments. It returns results also after an error.
func (s *shell) goTest(ctx context.Context, allowedSkips *regexp.Regexp, args []string) (*results, error) {
	all := newResults(s.out, allowedSkips)
	self, err := os.Executable()
	if err != nil {
		return all, err
	}
	work, err := os.MkdirTemp("", "troupe-ci-")
	if err != nil {
		return all, err
	}
	defer os.RemoveAll(work)
	graph := filepath.Join(work, "actions.json")

	command := []string{"go", "test", "-json", "-count=1", "-debug-actiongraph", graph, "-exec", `"` + self + `" exec`}
	events, stdout := io.Pipe()
	ended := make(chan error, 1)
	go func() { ended <- errors.Join(s.run(ctx, stdout, append(command, args...)...), stdout.Close()) }()
	err = errors.Join(all.read(ctx, events), <-ended)
	if err == nil {
		fmt.Fprintln(s.out, strings.Join(all.tests, "\n"))
		err = printTimes(s.out, all.packages, graph)
	}
	return all, errors.Join(err, all.conclude())
}
