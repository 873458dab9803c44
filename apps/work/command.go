package work

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/sdk"
)

const (
	// rejectCode is EX_DATAERR of sysexits.h.
	rejectCode = 65
	// killDelay is the time between SIGTERM and SIGKILL.
	killDelay = 2 * time.Second
)

var errOutputClosed = errors.New("the program that reads the jobs' output has ended")

// Command runs a program for each job, without a shell.
type Command struct {
	args []string
	// dir is entered anew for each job, since a deploy can replace it.
	dir            string
	stdout, stderr io.Writer
	// running has the *os.Process for each process ID.
	running sync.Map
	// starting is held for reading until a new process is in running.
	starting   sync.RWMutex
	untethered sync.Once
}

// NewCommand checks that the program exists. Several runs write to the outputs at once.
func NewCommand(args []string, stdout, stderr io.Writer) (*Command, error) {
	dir, err := os.Getwd()
	c := &Command{args: slices.Clone(args), dir: dir, stdout: stdout, stderr: stderr}
	if program := args[0]; filepath.Base(program) != program && !filepath.IsAbs(program) {
		c.args[0] = dir + string(filepath.Separator) + program
	}
	err = cmp.Or(err, c.Check(context.Background()))
	if err != nil && strings.Contains(args[0], " ") {
		err = fmt.Errorf("%w: write its arguments without quotes, or use sh -c", err)
	}
	if err == nil && os.Getpid() == 1 {
		go c.adoptOrphans()
	}
	return c, err
}

// CanEndJobs implements Runner.
func (*Command) CanEndJobs() bool { return true }

// Check implements Runner. A deploy can remove the program for a moment.
func (c *Command) Check(context.Context) error {
	_, dirErr := os.Stat(c.dir)
	_, err := exec.LookPath(c.args[0])
	return cmp.Or(dirErr, err)
}

// Run implements Runner.
func (c *Command) Run(ctx context.Context, job Job) error {
	input, err := inputFile(job.Value)
	if input != nil {
		defer os.Remove(input.Name())
		defer input.Close()
	}
	if err != nil {
		return sdk.Stop(fmt.Errorf("%w: its input needs a temporary file, so check $TMPDIR: %w", errNotStarted, err))
	}
	cmd, stderr := exec.CommandContext(ctx, c.args[0], c.args[1:]...), &tail{to: c.stderr}
	cmd.Dir = c.dir
	cmd.Stdin = input
	cmd.Stdout = c.stdout
	cmd.Stderr = stderr
	cmd.Env = slices.DeleteFunc(os.Environ(), isSecret)
	for name, value := range job.fields() {
		cmd.Env = append(cmd.Env, "JOB_"+strings.ToUpper(name)+"="+value)
	}
	cmd.Cancel = func() error { return signalGroup(cmd.Process, syscall.SIGTERM) }
	cmd.WaitDelay = killDelay
	tether, err := newTether(cmd)
	if err != nil {
		return c.notStarted(ctx, err)
	}
	defer tether.release()
	if err := c.start(cmd); err != nil {
		return cmp.Or(context.Cause(ctx), c.notStarted(ctx, err))
	}
	defer c.running.CompareAndDelete(cmd.Process.Pid, cmd.Process)
	if err := tether.arm(cmd.Process); err != nil {
		c.untethered.Do(func() { slog.Warn("commands will outlive a killed worker on this system", "err", err) })
	}
	err = cmd.Wait()
	if err == nil || errors.Is(err, exec.ErrWaitDelay) { // a process in the background has the output
		return nil
	}
	_ = signalGroup(cmd.Process, syscall.SIGKILL) // the retry must run alone; the group may be empty
	switch {
	case ctx.Err() != nil:
		return failure(context.Cause(ctx), stderr.last)
	case cmd.ProcessState.ExitCode() == rejectCode:
		return sdk.Final(failure(err, stderr.last))
	case isBrokenPipe(c.stdout): // every job that prints would fail
		return sdk.Stop(errOutputClosed)
	default:
		return failure(err, stderr.last)
	}
}

// isSecret reports whether a variable has one of Troupe's secrets, such as the worker's password.
func isSecret(variable string) bool {
	name, _, _ := strings.Cut(strings.ToUpper(variable), "=")
	hasSecret := strings.HasSuffix(name, "_PASSWORD") || strings.HasSuffix(name, "_SECRET")
	return hasSecret && strings.HasPrefix(name, "TROUPE_")
}

func (c *Command) start(cmd *exec.Cmd) error {
	c.starting.RLock()
	defer c.starting.RUnlock()
	if err := startGroup(cmd); err != nil {
		return err
	}
	c.running.Store(cmd.Process.Pid, cmd.Process)
	return nil
}

// notStarted ends the worker if the program exists and can never start.
func (c *Command) notStarted(ctx context.Context, err error) error {
	err = fmt.Errorf("%w: %w", errNotStarted, err)
	if c.Check(ctx) == nil && (errors.Is(err, syscall.ENOEXEC) || errors.Is(err, fs.ErrNotExist)) {
		return sdk.Stop(fmt.Errorf("%w: a script must begin with a line such as #!/bin/sh, without a BOM or CRLF", err))
	}
	return err
}

// Kill ends all running programs at once.
func (c *Command) Kill() {
	for _, process := range c.running.Range {
		_ = signalGroup(process.(*os.Process), syscall.SIGKILL) // it may have ended
	}
}

// inputFile returns a file with a job's value. With a pipe, a program whose worker is killed would
// take the part that it has read for the whole.
func inputFile(value []byte) (*os.File, error) {
	file, err := os.CreateTemp("", "troupe-job-")
	if err == nil {
		_ = os.Remove(file.Name()) // Windows removes no open file
		_, err = file.WriteAt(value, 0)
	}
	return file, err
}

// tail passes output on, and keeps its end.
type tail struct {
	to   io.Writer
	last []byte
}

func (t *tail) Write(b []byte) (int, error) {
	t.last = append(t.last, b[max(0, len(b)-detailBytesMax):]...)
	t.last = t.last[max(0, len(t.last)-detailBytesMax):]
	_, _ = t.to.Write(b) // a closed log must not fail the job
	return len(b), nil
}
