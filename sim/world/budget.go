package world

import (
	"time"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

// SetBudget limits the node's disk, and the empty disks that replace it. The zero Budget ends that.
func (n *Node) SetBudget(b vfs.Budget) {
	b.Wait = func(by time.Duration) {
		if n.Up() {
			n.Stage.Queue(by)
		}
	}
	n.options.Budget = b
	n.Disk.SetBudget(b)
}
