package sim

import (
	"math/rand/v2"
	"path"
	"time"

	"github.com/troupe-broker/troupe/actors/broker"
	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/message"
)

// LoseLogs cuts a node's power and removes the directories of most of its logs. It keeps the rest
// of its disk. With an Amount of 1 all others lose power at the same time.
const LoseLogs FaultKind = "lose-logs"

func (n *nemesis) loseLogs(h *host, f Fault, downFor time.Duration) {
	t := n.trial
	n.when(func() bool { return h.frozenBy == "" && len(checkedLogs(h)) > 0 && t.checker.mayLoseDisk(h) }, func() {
		logs := checkedLogs(h)
		if f.Amount == 1 {
			n.blackout(downFor)
		}
		t.powerOff(h)
		h.clearDiskFaults()
		for _, l := range logs {
			if t.Rand("lose-logs").IntN(4) == 0 {
				continue
			}
			dir := l.Partition.Dir()
			t.Note("node %d loses %s: %v, %v", h.ID, dir, h.Disk.RemoveAll(dir), h.Disk.SyncDir(path.Dir(dir)))
		}
		n.startAfter(h, downFor)
	})
}

// checkedLogs returns the logs whose loss a node can report after a power cut.
func checkedLogs(h *host) []message.DurableLog {
	disk := h.Disk.CrashClone(rand.New(rand.NewPCG(0, 0)))
	if stamps, err := controller.ReadStamps(disk); err != nil || stamps.Stamp == 0 {
		return nil
	}
	logs, _ := broker.ReadDurableLogs(disk) // none after an error
	return logs
}
