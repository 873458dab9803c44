package sim

import (
	"fmt"
	"math/rand/v2"
	"path"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/restart"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
	"github.com/troupe-broker/troupe/sim/world"
)

// Crash kills a node at the end of a run, and checks its next start. In a cluster, that start keeps
// the disk so busy that a read or a sync takes busyDiskLatency.
type Crash struct {
	Node message.NodeID
	// Topic is the index of a topic with many partitions.
	Topic int
	// Sickness is a real fault of that disk: Hung during the recovery, Slow after it, or empty.
	Sickness FaultKind `json:",omitempty"`
}

const (
	crashPartitions = 24
	// crashIndexInterval is index.interval.bytes. A start reads from an entry of the index on.
	crashIndexInterval = 128
	// crashLogBytes is what a start may read of each log besides the budget: its first header, and
	// from one entry of the index to the next.
	crashLogBytes = 12 * pageBytes
	// pageBytes is the unit in which reads are counted. Each page counts once, as in a page cache.
	pageBytes = 64

	// checkpointBound is the time in which a checkpoint moves the recovery points of a quiet node.
	checkpointBound = 61 * time.Second
	// snapshotBound is the time in which such a node writes its snapshots.
	snapshotBound = 5 * time.Second
	// With busyDiskLatency and one log at a time, a recovery lasts longer than a verdict takes.
	busyDiskLatency = 250 * time.Millisecond
	recoveryBound   = 2 * time.Minute
	// hangBound and slowBound are the times in which a sick disk must be noticed.
	hangBound = 10 * time.Second
	slowBound = 45 * time.Second
)

// drawRestart gives half of the worlds a budget that their few records exceed. Half of those end
// with a Crash, unless they have another ending.
func (s swarm) drawRestart(r *rand.Rand) {
	if r.IntN(2) == 0 {
		return
	}
	s.Restart = &restart.Limits{ScanBytes: int64(pickInt(r, 4<<10, 32<<10)), Opens: pickInt(r, 1, 2)}
	if s.Lasting != nil || s.Racks != nil {
		s.Restart.Opens = 0 // their bounds are for nodes that open several logs at a time
		return
	}
	if r.IntN(2) == 0 {
		return
	}
	s.Restart.Opens = 1
	s.Crash = &Crash{Node: message.NodeID(1 + r.IntN(s.Nodes)), Topic: len(s.Topics),
		Sickness: []FaultKind{"", "", Hung, Slow}[r.IntN(4)]}
	wide := lastingTopic(crashPartitions, s.replicas())
	wide.Configs["index.interval.bytes"] = fmt.Sprint(crashIndexInterval)
	s.Topics = append(s.Topics, wide)
	s.Clients = append(s.Clients, s.wideWriter("wide-producer", 40))
}

func (s *Scenario) wideWriter(name string, paceMillis int) workload.Spec {
	w := topicWriter(name, s.Crash.Topic, crashPartitions)
	w.PaceMillis = paceMillis
	w.PatienceMillis = 2000
	return w
}

// crashRun is the part of a trial from the Crash on.
type crashRun struct {
	*Crash
	trial *trial
	host  *host
	// unopened has the folder of each log of the topic that the node has not opened since the kill.
	unopened map[string]message.PartitionID
	// pages has what the node has read of their segments.
	pages map[filePage]bool
}

type filePage struct {
	path   string
	number int64
}

// crashAndRecover runs the scenario's Crash, if it has one.
func (t *trial) crashAndRecover() {
	c := t.scenario.Crash
	if c == nil || t.ended() {
		return
	}
	r := &crashRun{Crash: c, trial: t, host: t.hosts[c.Node-1]}
	for _, h := range t.hosts {
		h.Slow(1)
	}
	t.runFor(checkpointBound)
	// These logs are too small for a snapshot when they close, and only open logs are in the ledger.
	r.findLogs()
	for end := t.Now() + snapshotBound; t.Now() < end && !t.ended(); t.runFor(100 * time.Millisecond) {
		r.askForLogs()
	}
	if t.ended() {
		return
	}
	logs := len(r.unopened)
	t.Note("fault: crash of node %d", c.Node)
	r.host.Kill()
	r.pages = map[filePage]bool{}
	t.crash = r
	t.start(r.host)
	if t.checker != nil {
		r.keepDiskBusy()
	}
	if t.checker != nil && c.Sickness == Hung {
		t.runFor(4 * time.Second)
		r.host.Stall.Each = time.Hour
		r.requireProbation(hangBound)
		return
	}
	r.awaitRecovery()
	most := t.scenario.Restart.QuietBytes() + int64(logs)*crashLogBytes
	if read := int64(len(r.pages)) * pageBytes; read > most {
		t.fail(check.RestartIsBounded, "Node %d has read %d bytes of %d logs, and may read %d.", c.Node, read, logs, most)
	}
	switch {
	case t.checker == nil:
	case c.Sickness == Slow:
		r.requireProbation(slowBound)
	default:
		r.host.Stall = world.Stall{}
		t.runUntil(15*time.Second, r.refuseProbation)
	}
}

func (r *crashRun) findLogs() {
	r.unopened = map[string]message.PartitionID{}
	for _, of := range r.trial.topics[r.Topic].Partitions {
		if _, p := r.host.Image().Partition(of.ID()); p != nil && p.IsReplica(r.Node) {
			r.unopened[of.ID().Dir()] = of.ID()
		}
	}
}

// askForLogs has the node open the unopened logs and keep them open, as readers would.
func (r *crashRun) askForLogs() {
	for _, of := range r.trial.topics[r.Topic].Partitions {
		if _, isLocal := r.unopened[of.ID().Dir()]; isLocal {
			r.host.Stage.Send(message.PartitionAt(r.Node, of.ID()), &message.WatchLog{HighWatermark: -1})
		}
	}
}

// keepDiskBusy slows the disk down, and gives it appends, whose rounds make the node probe it.
func (r *crashRun) keepDiskBusy() {
	t := r.trial
	r.host.Stall = world.Stall{Ops: []vfs.Op{vfs.OpRead, vfs.OpSync}, Each: busyDiskLatency, Until: t.Now() + time.Hour}
	workload.New(t, t.history, t.scenario.wideWriter("crash-producer", 500), t.topics).Start()
}

// noteRead is called for every read from a node's disk. A scrubber's reads of an open log do not
// count.
func (r *crashRun) noteRead(h *host, name string, at int64, bytes int) {
	if r == nil || h != r.host || !strings.HasSuffix(name, ".log") {
		return
	}
	id, counts := r.unopened[path.Dir(name)]
	if !counts || r.isOpen(id) {
		return
	}
	r.trial.Note("node %d reads %d bytes at %d of %s", h.ID, bytes, at, name)
	for page := at / pageBytes; page*pageBytes < at+int64(bytes); page++ {
		r.pages[filePage{name, page}] = true
	}
}

func (r *crashRun) isOpen(id message.PartitionID) bool {
	replica, ok := r.host.Stage.Actor(message.PartitionAt(r.Node, id)).(message.InspectableReplica)
	return ok && replica.Reach() >= 0
}

// awaitRecovery waits until the node has opened all logs of the topic.
func (r *crashRun) awaitRecovery() {
	t, askedAt := r.trial, time.Duration(0)
	isOver := t.runUntil(recoveryBound, func() bool {
		if r.host.Serving() && t.Now()-askedAt > time.Second {
			askedAt = t.Now()
			r.askForLogs()
		}
		for dir, id := range r.unopened {
			if r.isOpen(id) {
				delete(r.unopened, dir)
			}
		}
		return r.refuseProbation() || len(r.unopened) == 0
	})
	if !isOver {
		t.fail(check.NodesCatchUp, "After %v node %d has not opened %d logs.", recoveryBound, r.Node, len(r.unopened))
	}
}

// diskProbation returns why the node's disk counts as sick; empty if it does not.
func (r *crashRun) diskProbation() string {
	if r.trial.checker == nil {
		return ""
	}
	reason := r.trial.checker.newestImage.Broker(r.Node).Probation.Reason
	if reason != message.DiskHangs && reason != message.DiskSlow {
		return ""
	}
	return reason.String()
}

// refuseProbation fails the run if the node's disk counts as sick, and reports whether it does.
func (r *crashRun) refuseProbation() bool {
	reason := r.diskProbation()
	if reason != "" {
		r.trial.fail(check.RecoveryIsNoSickness, "Node %d is on probation for %s.", r.Node, reason)
	}
	return reason != ""
}

func (r *crashRun) requireProbation(bound time.Duration) {
	if !r.trial.runUntil(bound, func() bool { return r.diskProbation() != "" }) {
		r.trial.fail(check.RecoveryHidesNothing, "After %v node %d is not on probation, and its disk is %s.", bound, r.Node, r.Sickness)
	}
}
