package work

import (
	"io"
	"os"
	"os/exec"
	"syscall"
)

// startGroup starts a program in a process group of its own, which Ctrl-C does not reach.
func startGroup(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
	return cmd.Start()
}

// signalGroup ends only the program itself, since Windows has no signals.
func signalGroup(leader *os.Process, _ syscall.Signal) error { return leader.Kill() }

// isBrokenPipe cannot tell on Windows.
func isBrokenPipe(io.Writer) bool { return false }

// adoptOrphans has nothing to do, since Windows has no zombies.
func (*Command) adoptOrphans() {}
