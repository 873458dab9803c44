//go:build !linux

package work

import (
	"os"
	"os/exec"
)

// tether does nothing here, since only Linux can kill a process group at the end of a pipe.
type tether struct{}

func newTether(*exec.Cmd) (*tether, error) { return &tether{}, nil }
func (*tether) arm(*os.Process) error      { return nil }
func (*tether) release()                   {}
