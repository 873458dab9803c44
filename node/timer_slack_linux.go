package node

import (
	"errors"
	"os"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// kernelTimerSlack is how late Linux lets a thread's sleep end by default.
	kernelTimerSlack = 50 * time.Microsecond
	// timerSlack is the same for a node. Go's timers are only precise to a millisecond.
	timerSlack = 250 * time.Microsecond
)

// raiseTimerSlack lets the sleeps of the process end later, unless its parent has chosen a slack.
//
// While any goroutine runs, Go's monitor thread sleeps for 20 us at a time. A node works in short
// bursts, so that pause never grows, and the wake-ups take up to a fifth of its CPU time. The
// runtime has no setting for this. A node works the same if the slack cannot be set.
func raiseTimerSlack() {
	if hasTimerSlack(kernelTimerSlack) {
		_ = setTimerSlack(timerSlack)
	}
}

// ExecWithTimerSlack raises the timer slack of a program that will run a node. If it cannot do so
// for all threads, it replaces the process by the same program, whose threads all inherit the slack
// of the caller. Call it from an init function, which runs on the main thread.
func ExecWithTimerSlack() {
	if !hasTimerSlack(kernelTimerSlack) || setTimerSlack(timerSlack) == nil {
		return
	}
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0, 0, 0)
	if program, err := os.Executable(); err == nil && hasTimerSlack(timerSlack) {
		_ = syscall.Exec(program, os.Args, os.Environ())
	}
}

func hasTimerSlack(slack time.Duration) bool {
	current, err := currentTimerSlack()
	return err == nil && current == slack
}

// currentTimerSlack returns the slack of the calling thread.
func currentTimerSlack() (time.Duration, error) {
	ns, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	return time.Duration(ns), err
}

// setTimerSlack sets the slack of all threads, from which later ones inherit it. A binary that is
// built with cgo, unlike the released ones, needs CAP_SYS_NICE for that.
func setTimerSlack(slack time.Duration) error {
	switch _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(slack), 0); errno {
	case 0:
		return nil
	case syscall.ENOTSUP: // cgo
	default:
		return errno
	}
	threads, err := os.ReadDir("/proc/self/task")
	for _, thread := range threads {
		err = errors.Join(err, os.WriteFile("/proc/"+thread.Name()+"/timerslack_ns", strconv.AppendInt(nil, int64(slack), 10), 0))
	}
	return err
}
