//go:build !linux

package node

func raiseTimerSlack() {}

// ExecWithTimerSlack does nothing on this system.
func ExecWithTimerSlack() {}
