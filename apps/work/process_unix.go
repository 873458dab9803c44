//go:build unix

package work

import (
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// catchIgnoredSignals keeps programs from inheriting that the worker ignores these signals.
var catchIgnoredSignals = sync.OnceFunc(func() {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGXFSZ, syscall.SIGUSR1, syscall.SIGUSR2)
})

// startGroup starts a program in a session of its own, which a terminal's Ctrl-C does not reach.
func startGroup(cmd *exec.Cmd) error {
	catchIgnoredSignals()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd.Start()
}

func signalGroup(leader *os.Process, s syscall.Signal) error { return syscall.Kill(-leader.Pid, s) }

// adoptOrphans does the duty of process 1, which inherits the processes that jobs leave behind.
// Each would stay a zombie, until the container can start no more. It never returns.
func (c *Command) adoptOrphans() {
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	for range ended {
		c.reapOrphans()
		time.Sleep(100 * time.Millisecond)
	}
}

// reapOrphans collects the ended children that nobody waits for. A wait for any child would take
// the exit code of a job, or of a program that the worker has started for its login.
func (c *Command) reapOrphans() {
	entries, _ := os.ReadDir("/proc") // without it the zombies stay
	own, _ := unix.Getsid(0)
	c.starting.Lock()
	defer c.starting.Unlock()
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if _, isJob := c.running.Load(pid); err != nil || isJob {
			continue
		}
		if session, err := unix.Getsid(pid); err == nil && session != own {
			_, _ = unix.Wait4(pid, nil, unix.WNOHANG, nil) // it may be another's child
		}
	}
}

// isBrokenPipe reports whether an output is a pipe or socket that has lost its reader.
func isBrokenPipe(output io.Writer) bool {
	file, isFile := output.(*os.File)
	if !isFile {
		return false
	}
	state := []unix.PollFd{{Fd: int32(file.Fd()), Events: unix.POLLOUT}}
	_, err := unix.Poll(state, 0)
	return err == nil && state[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
}
