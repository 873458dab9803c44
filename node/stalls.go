package node

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

const (
	// writesBlockAfter is the stall of a write from which the controller attempts none.
	writesBlockAfter = 500 * time.Millisecond
	// hangAfter is the stall from which the log and /readyz report a hang.
	hangAfter = 5 * time.Second
	// abandonAfter is the stall from which a shutdown does not wait for the disk.
	abandonAfter = 10 * time.Second
)

var errDiskHangs = errors.New("the disk hangs: the next start recovers everything that was acknowledged")

// watchStalls keeps the node responsive while system calls on the data directory do not return.
func (n *Node) watchStalls() {
	var last vfs.Stall
	vfs.OnStall(n.files, func(s vfs.Stall) {
		n.stage.Relieve(s.Any > 0)
		ReportStall(n.stage, n.config.ID, last, s)
		switch {
		case s.Any >= hangAfter && last.Any < hangAfter:
			n.log.Error("disk hangs: a sync or write has not returned", "path", n.config.Data, "waited", s.Any)
		case s.Any < hangAfter && last.Any >= hangAfter:
			n.log.Info("disk responds again", "path", n.config.Data, "waited", last.Any)
		}
		last = s
	})
}

// ReportStall has the broker actor probe a disk that stalls, and keeps the controller from writing
// while writes block. last is the stall of the previous report.
func ReportStall(s stage.Stage, id message.NodeID, last, now vfs.Stall) {
	if now.Any > 0 {
		s.Send(message.BrokerAt(id), &message.DiskStalled{})
	}
	if max(now.Write, last.Write) >= writesBlockAfter {
		s.Send(message.ControllerAt(id), &message.WritesBlock{Yes: now.Write >= writesBlockAfter})
	}
}

// diskStall returns for how long the oldest unfinished call on the data directory has run.
func (n *Node) diskStall() time.Duration { return vfs.StallOf(n.files).Any }

// describeHang returns the reason for /readyz; empty unless the disk hangs.
func (n *Node) describeHang() string {
	stall := n.diskStall().Truncate(time.Second)
	if stall < hangAfter {
		return ""
	}
	return fmt.Sprintf("the disk of %s hangs: a sync or write has not returned for %s", n.config.Data, stall)
}

// unlessDiskHangs returns the result of work, or leaves it running if the disk hangs.
func (n *Node) unlessDiskHangs(work func() error) error {
	done := make(chan error, 1)
	go func() { done <- work() }()
	for {
		select {
		case err := <-done:
			return err
		case <-time.After(time.Second):
			if n.diskStall() >= abandonAfter {
				return errDiskHangs
			}
		}
	}
}
