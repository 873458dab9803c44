package node

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestOnlyTheDefaultTimerSlackIsRaised(t *testing.T) {
	before, err := currentTimerSlack()
	if err != nil {
		t.Skip(err)
	}
	runtime.LockOSThread() // a thread that starts meanwhile may inherit the earlier slack
	defer runtime.UnlockOSThread()
	t.Cleanup(func() { _ = setTimerSlack(before) })
	for chosen, want := range map[time.Duration]time.Duration{kernelTimerSlack: timerSlack, time.Microsecond: time.Microsecond} {
		if err := setTimerSlack(chosen); err != nil {
			t.Skip(err)
		}
		raiseTimerSlack()
		if got, _ := currentTimerSlack(); got != want {
			t.Errorf("a slack of %v has become %v, want %v", chosen, got, want)
		}
	}
}

const printsSlack = "TROUPE_TEST_PRINTS_SLACK"

// With printsSlack, the process gives up its privileges and checks the slack of another thread.
func init() {
	if os.Getenv(printsSlack) == "" {
		return
	}
	var none [2]unix.CapUserData
	_ = unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0])
	ExecWithTimerSlack()
	go func() {
		fmt.Print(hasTimerSlack(kernelTimerSlack))
		os.Exit(0)
	}()
	time.Sleep(time.Minute)
}

func TestAnOrdinaryUserGetsTheTimerSlack(t *testing.T) {
	runtime.LockOSThread() // the child inherits the slack of this thread, which ends with the test
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(kernelTimerSlack), 0, 0, 0)
	child := exec.Command(os.Args[0])
	child.Env = append(os.Environ(), printsSlack+"=1")
	if out, err := child.CombinedOutput(); err != nil || string(out) != "false" {
		t.Errorf("a thread has the kernel's slack: %s, %v", out, err)
	}
}
