package chaos

import (
	"errors"
	"os"
	"os/exec"
)

var errUnsupported = errors.New("troupe chaos needs the signals of Linux or macOS: run it in WSL")

// group is never started on Windows.
type group struct {
	exited, gone chan struct{}
	state        *os.ProcessState
}

func startGroup(*exec.Cmd) (*group, error) { return nil, errUnsupported }

func (*group) freeze()    {}
func (*group) thaw()      {}
func (*group) terminate() {}
func (*group) kill()      {}
