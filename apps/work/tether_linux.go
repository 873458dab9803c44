package work

import (
	"errors"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// tether has the kernel kill a program's process group when the worker dies. The job is then
// delivered again, and must not run beside itself.
//
// The program inherits the reading end of a pipe whose only writer is the worker. The loss of that
// writer raises the pipe's signal for input, which is set to SIGKILL.
type tether struct{ reader, writer *os.File }

// newTether prepares a program that has not started.
func newTether(cmd *exec.Cmd) (*tether, error) {
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	cmd.ExtraFiles = []*os.File{reader}
	return &tether{reader, writer}, nil
}

// arm names the process group. A sandbox may not support that.
func (t *tether) arm(leader *os.Process) error {
	return errors.Join(t.control(unix.F_SETOWN, -leader.Pid), t.control(unix.F_SETSIG, int(unix.SIGKILL)),
		t.control(unix.F_SETFL, unix.O_ASYNC))
}

// release spares the processes that a finished job has left in the background.
func (t *tether) release() {
	_ = t.control(unix.F_SETFL, 0) // if it fails, so has arm
	t.reader.Close()
	t.writer.Close()
}

func (t *tether) control(command, argument int) error {
	_, err := unix.FcntlInt(t.reader.Fd(), command, argument)
	return err
}
