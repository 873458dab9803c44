package sim

import (
	"cmp"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// nemesis injects a scenario's faults.
type nemesis struct {
	trial  *trial
	armed  []*armed // faults that wait for their trigger
	over   bool
	backup *backup
	// recoveryDue: a majority has earlier images of its disks, and the cluster waits for an operator.
	recoveryDue bool
}

// armed is a fault that waits for its trigger, with the number of matches left to skip.
type armed struct {
	Fault
	skip int
}

// schedule starts a timer for each fault.
func (n *nemesis) schedule() {
	for _, f := range n.trial.scenario.Faults {
		n.trial.After(time.Duration(f.AtMillis)*time.Millisecond, func() {
			switch {
			case n.over:
			case f.On != nil:
				n.armed = append(n.armed, &armed{f, f.On.Skip})
			default:
				n.inject(f)
			}
		})
	}
}

// noteDiskOperation is called for every operation on a node's disk.
func (n *nemesis) noteDiskOperation(h *host, name string, op vfs.Op, path string, err error) {
	if n.trial.trace != nil && (err != nil || op != vfs.OpRead && op != vfs.OpStat && op != vfs.OpClose && op != vfs.OpOpen) {
		n.trial.Note("%s %s %s %v", name, op, path, err)
	}
	// A clean shutdown steps the world without inspections.
	if n.trial.tiers != nil && op == vfs.OpSync {
		n.trial.tiers.readMetadata()
	}
	if len(n.armed) > 0 {
		n.fireTriggers(h, op, path)
	}
}

// noteAck is called for every acknowledged batch.
func (n *nemesis) noteAck() {
	if len(n.armed) > 0 {
		n.fireTriggers(nil, "", "")
	}
}

// noteChange is called when a client learns of a change that must last.
func (n *nemesis) noteChange() {
	if len(n.armed) > 0 {
		n.fireTriggers(nil, changeAcked, "")
	}
}

// noteClusterEvent is called for each of the cluster's moments with the node that caused it. NoNode
// is ignored.
func (n *nemesis) noteClusterEvent(what vfs.Op, of message.NodeID) {
	if len(n.armed) > 0 && of > 0 {
		n.fireTriggers(n.trial.hosts[of-1], what, "")
	}
}

// fireTriggers injects the faults that wait for this moment on their own node or, with
// TriggeringNode, on any.
func (n *nemesis) fireTriggers(h *host, op vfs.Op, path string) {
	kept := n.armed[:0]
	for _, a := range n.armed {
		if a.On.Op != op || !strings.Contains(path, a.On.Path) || h != nil && a.Who != TriggeringNode && h != n.target(a.Fault) {
			kept = append(kept, a)
			continue
		}
		if a.skip--; a.skip >= 0 {
			kept = append(kept, a)
			continue
		}
		if a.Who == TriggeringNode && h != nil {
			a.Who = ""
			a.Node = h.ID
		}
		if a.On.Micros == 0 {
			n.freezeDisks(&a.Fault)
		}
		n.trial.After(time.Duration(a.On.Micros)*time.Microsecond, func() {
			if !n.over {
				n.thawDisks(a.Fault)
				n.inject(a.Fault)
			}
		})
	}
	n.armed = kept
}

// freezeDisks stops the disks of a fault's nodes at once. The node then ends between this operation
// and the next, even if the world makes both in one step. The target is fixed here, so a new leader
// is not hit instead.
func (n *nemesis) freezeDisks(f *Fault) {
	f.Node = n.target(*f).ID
	f.Who = ""
	for _, h := range n.targets(*f) {
		switch f.Kind {
		case Power, PowerLoop, Blackout:
			h.frozenBy = f.Kind
			h.Disk.Crash(n.trial.Rand("freeze")) // the power loss decides what is left
		case Kill, KillAndPower:
			h.frozenBy = f.Kind
			h.Disk.Kill()
		}
	}
}

// targets returns the nodes that a fault hits.
func (n *nemesis) targets(f Fault) []*host {
	if f.Kind == Blackout {
		return n.trial.hosts
	}
	return []*host{n.target(f)}
}

// thawDisks clears the freeze, because the fault that froze the disks happens now.
func (n *nemesis) thawDisks(f Fault) {
	for _, h := range n.targets(f) {
		h.frozenBy = ""
	}
}

// endFrozen ends a node whose disk is still frozen when the faults are over. Its fault will not
// happen any more.
func (n *nemesis) endFrozen(h *host) {
	switch h.frozenBy {
	case "":
	case Kill, KillAndPower:
		h.Kill()
	default:
		n.trial.powerOff(h)
	}
	h.frozenBy = ""
}

// inject makes one fault happen.
func (n *nemesis) inject(f Fault) {
	t, h := n.trial, n.target(f)
	t.Note("fault: %v", f)
	duration := time.Duration(f.ForMillis) * time.Millisecond
	switch f.Kind {
	case Power:
		t.powerOff(h)
		n.startAfter(h, duration)
	case Blackout:
		n.blackout(duration)
	case Wipe:
		if f.InTurn > 0 {
			n.replaceInTurn(h, f.InTurn, duration)
		} else {
			n.wipe(h, duration)
		}
	case Replace:
		n.replace(h, f, duration)
	case Rollback:
		n.rollBack(h, f, duration)
	case LoseLogs:
		n.loseLogs(h, f, duration)
	case MajorityRollback:
		n.rollBackMajority(h, duration)
	case Kill:
		h.Kill()
		n.startAfter(h, duration)
	case PowerLoop:
		n.powerLoop(h, f.Times, duration)
	case KillAndPower:
		h.Kill()
		t.start(h)
		n.later(duration, func() { n.powerLoop(h, 0, duration) })
	case Rot, Garbled, Misdirected, FileMissing, FileEmpty, FileShort:
		if !h.diskFailed {
			h.shutdownDue = true
			h.downFor = duration
			h.damageDue = &f
		}
	case Backup:
		n.takeBackup(h)
	case Restart:
		h.shutdownDue = true
		h.downFor = duration
	case Upgrade:
		n.upgrade(h, f.Amount != 0, duration)
	case Pause:
		n.pause(h, duration)
	case Clock:
		n.skew(h, time.Duration(f.Amount)*time.Millisecond)
	case Drift:
		n.drift(h, time.Duration(f.Amount)*time.Millisecond, duration)
	case Cut:
		t.Net.Cut(h.ID)
	case ProxyDrop:
		t.Net.CutAll()
	case Throttle:
		n.throttle(h, duration)
	case Full, ReadOnly, Slow, Hung, Budget, SyncError, SyncDirError, WriteError, ShortWrite, ReadError:
		n.injectIntoDisk(h, f, duration)
	case Descriptors, Memory:
		n.causeShortage(h, f, duration)
	case StoreDown, StoreFlaky, StoreSlow:
		n.breakStore(h, f, duration)
	case ObjectMissing:
		n.loseObject(f)
	case RackKill, RackPower, RackPause, RackCut:
		n.later(duration, n.loseRack(t.scenario.Racks.of(h.ID), f.Kind))
	case SetRack:
		n.setRack(h, duration)
	default:
		n.breakLinks(h, f, duration)
	}
}

// injectIntoDisk makes the disk of a running node fill up, slow down or fail.
func (n *nemesis) injectIntoDisk(h *host, f Fault, duration time.Duration) {
	switch f.Kind {
	case Full:
		n.fillDisk(h, int64(f.Amount), duration)
	case ReadOnly:
		h.diskErrored = true
		n.failDisk(h)
		h.Disk.SetReadOnly(true)
		n.later(duration, func() { h.Disk.SetReadOnly(false) })
	case Slow, Hung:
		h.Slow(float64(f.Amount))
		n.later(duration, func() { h.Slow(n.trial.scenario.Disk.Slow) })
	case Budget:
		n.limitDisk(h, f)
	default:
		n.breakDisk(h, f)
	}
}

// skew moves a node's clock forward.
func (n *nemesis) skew(h *host, by time.Duration) {
	h.clockAhead += by
	h.SetClock(h.clockAhead)
	if by < 0 {
		n.trial.history.Schemas.ClockWentBack = true
	}
	n.trial.history.ClockAhead = max(n.trial.history.ClockAhead, h.clockAhead)
	n.trial.history.ClockBehind = max(n.trial.history.ClockBehind, -h.clockAhead)
}

// drift moves a node's clock in small steps.
func (n *nemesis) drift(h *host, by, duration time.Duration) {
	const steps = 20
	for i := range steps {
		n.later(duration*time.Duration(i)/steps, func() { n.skew(h, by/steps) })
	}
}

func (n *nemesis) pause(h *host, duration time.Duration) {
	h.Pause()
	stage := h.Stage
	n.later(duration, func() {
		if h.Stage == stage {
			h.Resume()
		}
	})
}

// throttlePeriod is the period in which Linux applies a CPU quota.
const throttlePeriod = 100 * time.Millisecond

// throttle pauses a node for nine tenths of each period.
func (n *nemesis) throttle(h *host, duration time.Duration) {
	if duration > 0 {
		n.pause(h, throttlePeriod*9/10)
		n.later(throttlePeriod, func() { n.throttle(h, duration-throttlePeriod) })
	}
}

// blackout cuts the power of every node at once.
func (n *nemesis) blackout(duration time.Duration) {
	for _, h := range n.trial.hosts {
		n.trial.powerOff(h)
		n.startAfter(h, duration)
	}
}

// later calls do after d, unless the faults are over by then. stop undoes them all.
func (n *nemesis) later(d time.Duration, do func()) {
	n.trial.After(d, func() {
		if !n.over {
			do()
		}
	})
}

func (n *nemesis) startAfter(h *host, d time.Duration) {
	n.later(d, func() { n.trial.start(h) })
}

// powerLoop cuts the power again and again during recovery.
func (n *nemesis) powerLoop(h *host, times int, duration time.Duration) {
	n.trial.powerOff(h)
	if times == 0 {
		n.startAfter(h, duration)
		return
	}
	n.later(duration, func() {
		n.trial.start(h)
		n.later(time.Duration(n.trial.Rand("nemesis").IntN(5000))*time.Microsecond, func() { n.powerLoop(h, times-1, duration) })
	})
}

func (n *nemesis) fillDisk(h *host, left int64, duration time.Duration) {
	total, free, err := h.Disk.Usage()
	if err != nil {
		return
	}
	if n.trial.scenario.Disk.FullAtSync { // the sync fails then, not the write
		n.failDisk(h)
	}
	h.Disk.SetCapacity(total - free + left)
	n.trial.history.DiskWasShort = true
	n.later(duration, func() { h.restoreCapacity() })
}

const diskBytes = 1 << 40

// restoreCapacity gives the disk its usual size. A node that started on a larger one would keep no
// ballast, because only a real node measures its disk at intervals.
func (h *host) restoreCapacity() { h.Disk.SetCapacity(cmp.Or(h.capacity, diskBytes)) }

// failDisk notes that a node's disk fails.
func (n *nemesis) failDisk(h *host) {
	h.diskFailed = true
	n.trial.history.DiskFailed()
}

var failingOps = map[FaultKind]vfs.Op{SyncError: vfs.OpSync, SyncDirError: vfs.OpSyncDir, WriteError: vfs.OpWrite, ShortWrite: vfs.OpWrite, ReadError: vfs.OpRead}

// breakDisk makes the next operations on some files fail.
func (n *nemesis) breakDisk(h *host, f Fault) {
	h.diskErrored = true
	if f.Kind != ReadError {
		n.failDisk(h)
	}
	rates := vfs.Rates{}
	left := f.Times
	op := failingOps[f.Kind]
	rates.Match = func(o vfs.Op, path string) bool {
		if o != op || left == 0 || !strings.Contains(path, f.Path) {
			return false
		}
		left--
		return true
	}
	switch f.Kind {
	case SyncError:
		rates.Sync = 1
	case SyncDirError:
		rates.SyncDir = 1
	case WriteError:
		rates.Write = 1
	case ShortWrite:
		rates.Short = 1
	case ReadError:
		rates.Read = 1
	}
	h.Disk.SetRates(rates)
}

// stop undoes every fault that can be undone. It starts the nodes that are down and restarts those
// whose disk has failed.
func (n *nemesis) stop() {
	n.over = true
	n.armed = nil
	n.trial.Net.DisableSlowReaders()
	n.trial.Mesh.Heal()
	n.recoverCluster()
	for _, h := range n.trial.hosts {
		h.damageDue = nil
		h.shutdownDue = false
		n.endFrozen(h)
		h.clearDiskFaults()
		h.Slow(n.trial.scenario.Disk.Slow)
		h.SetBudget(vfs.Budget{})
		h.Resume()
		// After a failed sync the page cache shows what the disk does not have. The kernel calls it
		// clean, and the next process cannot find out. The log must be right all the same.
		if h.diskFailed || h.diskErrored {
			h.Kill()
		}
		n.completeRollout(h)
		n.completeMigration(h)
		n.trial.start(h)
	}
}

// clearDiskFaults makes the disk work again.
func (h *host) clearDiskFaults() {
	h.Disk.SetRates(vfs.Rates{})
	h.restoreCapacity()
	h.Disk.SetReadOnly(false)
	h.Disk.SetDescriptors(0)
	h.shortage = false
}

// shutDownDue makes the clean shutdowns that are due. They step the world, so they cannot run
// inside one of its events.
func (n *nemesis) shutDownDue() {
	for _, h := range n.trial.hosts {
		if h.shutdownDue {
			n.shutDown(h)
		}
	}
}

func (n *nemesis) shutDown(h *host) {
	h.shutdownDue = false
	if h.Up() {
		n.trial.Note("node %d shuts down", h.ID)
		err := h.Shutdown(shutdownTimeout)
		if err != nil {
			n.trial.Note("node %d: %v", h.ID, err)
		}
		if h.damageDue != nil && err == nil && !h.Up() && !h.diskFailed {
			n.damageFiles(h, *h.damageDue)
		}
		n.startAfter(h, h.downFor)
	}
	h.damageDue = nil
}

const shutdownTimeout = 20 * time.Second
