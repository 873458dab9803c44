package sim

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/network"
	"github.com/troupe-broker/troupe/sim/workload"
	"github.com/troupe-broker/troupe/sim/world"
)

// trial is one run of a scenario: a world with nodes and clients, and the faults that are injected.
type trial struct {
	*world.World
	scenario   *Scenario
	history    *check.History
	hosts      []*host
	checker    *clusterChecker // nil with one node
	lastStable *lastStableChecker
	store      *objectStore  // nil in a world without one
	tiers      *tierChecker  // likewise
	queues     *queueChecker // nil in a world without share groups
	lasting    *lastingRun   // nil in a world without a lasting fault
	crash      *crashRun     // nil before the scenario's Crash
	hasGroups  bool          // the scenario has consumer groups
	topics     []*check.Topic
	clients    []workload.Client
	nemesis    *nemesis
	trace      func(line string)
	// damagedVital lists damaged files that a node may be unable to do without.
	damagedVital []string
	// damageReported: a node has named one of them in its log or in the error of its start.
	damageReported bool
	// unreportedHole is the folder of a log with a lost segment, until a node names it in its log.
	unreportedHole string
	// endedEarly: such a node cannot serve, and the run ends without a violation.
	endedEarly bool
	// hasProposedFloor: a leader has sent the entry that migrates the metadata.
	hasProposedFloor bool
	logStarts        logStarts
	// lastBounds holds the bounds that each replica had when they were last noted.
	lastBounds map[message.Address]logview.Bounds
	// unreachableRack is a rack to which clients cannot connect; empty if there is none.
	unreachableRack string
}

// host is a node and the state of its faults.
type host struct {
	*world.Node
	clockAhead time.Duration // of the node's clock before the world's
	// shutdownDue: a clean shutdown is due. It steps the world, so it cannot run inside one of the
	// world's events.
	shutdownDue bool
	downFor     time.Duration
	// damageDue is the damage that follows the shutdown.
	damageDue *Fault
	// frozenBy is the fault that has frozen the disk. It ends the node at the next step.
	frozenBy FaultKind
	// shortage: the node is short of descriptors or memory.
	shortage bool
	// diskErrored: an operation on the disk has failed. A partition that met too many failed reads
	// stays down until the node restarts.
	diskErrored bool
	// diskFailed: a write or sync has failed. Partitions may stay down until the node restarts.
	diskFailed bool
	// lostPower: the node has lost power and was not up since.
	lostPower bool
	// outdatedDirectory is the id of the data directory before the node got an earlier image of it;
	// zero if it never did. replacedDirectory is the id that the node has chosen since.
	outdatedDirectory, replacedDirectory message.TopicID
	// recovered: an operator has recovered the cluster with the node's disk.
	recovered bool
	// startedWithRack is the broker.rack of the node's last start.
	startedWithRack string
	// isUpgraded: the node no longer starts with a release below the floor.
	isUpgraded bool
	// left: the node is removed from the cluster, and never starts again.
	left bool
	// capacity is the usual size of its disk; 0: diskBytes.
	capacity int64
}

func newTrial(s *Scenario, o Options) (*trial, error) {
	t := &trial{scenario: s, trace: o.Trace}
	t.nemesis = &nemesis{trial: t}
	t.hasGroups = slices.ContainsFunc(s.Clients, func(c workload.Spec) bool { return c.Kind == workload.Member })
	options := world.Options{Seed: s.Seed + s.Order, NoZerosAhead: !s.Disk.ZerosAhead, Network: network.Options{SlowReader: s.Net.SlowReader, Reset: s.Net.Reset},
		Cluster: s.Nodes, Founders: s.Founders, Mesh: network.MeshOptions{Credits: s.Net.Credits, Queue: s.Net.Queue, Observe: t.observeEnvelope}}
	options.NoTails = !s.Tails
	if s.Old != nil {
		options.Mesh.MayBeOlder = t.mayBeOlder
	}
	if s.Lasting != nil {
		options.Mesh.SilenceMin = realSilence
	}
	if s.Restart != nil {
		options.Restart = *s.Restart
	}
	if g := s.Greed; g != nil {
		options.RequestBytes = g.RequestBytes
		options.DescriptionBytes = g.DescriptionBytes
		options.Network.Lines = map[string]network.Line{greedyName: g.Line}
	}
	options.Schemas = s.Schemas != nil
	options.Budgets = s.hasClient(workload.Tenant)
	options.Log = slog.New(&logHandler{trial: t})
	if o.Trace != nil && o.Messages {
		options.Trace = t.traceStep
	}
	if o.Trace != nil {
		options.Mesh.Trace = t.Note
	}
	t.World = world.New(options)
	t.history = check.New(t.Now)
	t.history.Nodes = s.nodes()
	t.history.Schemas.MayBeLost = s.mayLoseSchemas()
	t.history.OnAck(t.batchAcked)
	t.history.OnChange(func() { t.nemesis.noteChange() })
	if s.nodes() > 1 {
		t.checker = newClusterChecker(t)
		t.history.NewestEpoch = t.newestEpoch
	}
	t.lastStable = newLastStableChecker(t)
	err := t.addHosts()
	t.lasting = newLastingRun(t)
	t.placeHosts()
	t.addStore()
	return t, err
}

// addHosts creates the nodes, which are down.
func (t *trial) addHosts() error {
	s := t.scenario
	for id := message.NodeID(1); int(id) <= s.nodes(); id++ {
		h, name := &host{}, "disk"
		if id > 1 {
			name = fmt.Sprintf("disk-%d", id)
		}
		disk := vfs.MemoryOptions{Rand: t.World.Rand(name), FullAtSync: s.Disk.FullAtSync}
		disk.Trace = func(op vfs.Op, path string, at int64, bytes int, err error) {
			if op == vfs.OpRead {
				t.crash.noteRead(h, path, at, bytes)
			}
			t.nemesis.noteDiskOperation(h, name, op, path, err)
		}
		var err error
		h.Node, err = t.Add(id, s.Broker, disk)
		if err != nil {
			return err
		}
		t.hosts = append(t.hosts, h)
	}
	return nil
}

// batchAcked is called for every acknowledged batch.
func (t *trial) batchAcked(b *check.Batch, base int64) {
	if t.checker != nil {
		t.checker.checkAcked(b, base)
	}
	t.lasting.noteAck(b)
	t.nemesis.noteAck()
}

// Nodes is part of workload.World.
func (t *trial) Nodes() int { return t.scenario.nodes() }

// FaultsOver is part of workload.World.
func (t *trial) FaultsOver() bool { return t.nemesis.over }

// Rand is part of workload.World.
func (t *trial) Rand(name string) *rand.Rand { return t.World.Rand(name) }

// Dial is part of workload.World.
func (t *trial) Dial(client string, node message.NodeID, h workload.Handler) workload.Conn {
	if t.isTimed(client) {
		return t.dialTimed(client, node, h)
	}
	return t.World.Dial(client, t.reachable(node), h)
}

// DialSecured is part of workload.World.
func (t *trial) DialSecured(client string, node message.NodeID, h workload.Handler) workload.Conn {
	return t.World.Net.DialSecured(client, node, h)
}

// Metadata is part of workload.World.
func (t *trial) Metadata(node message.NodeID) (index int64, incarnation uint64) {
	h := t.hosts[node-1]
	img := h.Image()
	if img == nil {
		return 0, 0
	}
	return img.Index, h.Incarnation
}

// DialNATS is part of workload.World.
func (t *trial) DialNATS() workload.NATSConn { return t.NATS.Connect() }

// ReplacedLeader is part of workload.World.
func (t *trial) ReplacedLeader(name string) bool { return t.hasReplacedLeader(name, false) }

// ReplacedWhilePaused is part of workload.World.
func (t *trial) ReplacedWhilePaused(name string) bool { return t.hasReplacedLeader(name, true) }

func (t *trial) hasReplacedLeader(name string, pausedOnly bool) bool {
	newest, oldestLeader := int32(-1), int32(math.MaxInt32)
	for _, h := range t.hosts {
		img := h.Image()
		if img == nil || img.Topic(name) == nil {
			continue
		}
		topic := img.Topic(name)
		newest = max(newest, topic.Partition(0).LeaderEpoch)
		// The check does not ask img.Outdated, which it tests.
		hasLease := !img.Stale && (img.LeaseEnd.IsZero() || !h.Stage.Now().After(img.LeaseEnd))
		if view := h.View(topic.PartitionID(0)); view != nil && view.Bounds().IsLeader && hasLease && (h.Paused() || !pausedOnly) {
			oldestLeader = min(oldestLeader, view.Bounds().LeaderEpoch)
		}
	}
	return oldestLeader < newest
}

// Note is part of workload.World.
func (t *trial) Note(format string, args ...any) {
	if t.trace != nil {
		t.trace(fmt.Sprintf("%11.6f %s", t.Now().Seconds(), fmt.Sprintf(format, args...)))
	}
}

func (t *trial) traceStep(s stage.Step) {
	if !s.Address.IsZero() {
		t.Note("%v <- %v %T", s.Address, s.Caller, s.Message)
	}
}

// fail records a violation. A node that has lost a file it needs, and names it, does not have to
// serve.
func (t *trial) fail(i *check.Invariant, format string, args ...any) {
	if t.damageReported && (i == check.EveryoneIsServed || i == check.NodeLives) {
		t.endedEarly = true
		return
	}
	t.history.Fail(i, format, args...)
}

// runUntil runs the world until holds returns true, which it checks now and then. It returns false
// if that does not happen within the bound, or if an invariant is broken.
func (t *trial) runUntil(bound time.Duration, holds func() bool) bool {
	end := t.Now() + bound
	for t.Now() < end && !t.ended() {
		if holds() {
			return true
		}
		advances.Add(1)
		steps := t.Time.Steps()
		more := t.World.RunFor(inspectInterval, stepsMax)
		if t.Time.Steps() > steps {
			t.inspect()
		}
		if !more || t.Time.Steps() > stepsMax {
			t.fail(check.EveryoneIsServed, "The world has taken %d steps in %v and does not end.", stepsMax, t.Now())
		}
	}
	return !t.ended() && holds()
}

// runFor runs the world for d, unless an invariant is broken.
func (t *trial) runFor(d time.Duration) { t.runUntil(d, func() bool { return false }) }

// inspect runs the checks that look into the nodes. It is only needed after a step.
func (t *trial) inspect() {
	t.nemesis.shutDownDue()
	t.noteBounds()
	t.checkFloorOfImages()
	t.lastStable.inspect()
	t.tiers.inspect()
	t.queues.inspect()
	if t.hasGroups {
		t.checkHeldHeartbeats()
	}
}

// newestEpoch returns the newest leader epoch of a partition that any node knows.
func (t *trial) newestEpoch(of *check.Partition) (epoch int32) {
	epoch = -1
	for _, h := range t.hosts {
		if img := h.Image(); img != nil {
			if _, p := img.Partition(of.ID()); p != nil {
				epoch = max(epoch, p.LeaderEpoch)
			}
		}
	}
	return epoch
}

func (t *trial) ended() bool { return t.endedEarly || t.history.Violation() != nil }

// scanLogLine looks for the names of damaged files in what a node reports.
func (t *trial) scanLogLine(line string) {
	if strings.Contains(line, t.unreportedHole) {
		t.unreportedHole = ""
	}
	for _, path := range t.damagedVital {
		t.damageReported = t.damageReported || strings.Contains(line, path)
	}
}

const (
	inspectInterval = 5 * time.Millisecond
	stepsMax        = 1_000_000
)

// noteBounds checks the bounds of every replica that have changed, and writes them to the trace.
func (t *trial) noteBounds() {
	if t.trace == nil && t.checker == nil {
		return
	}
	if t.checker != nil {
		t.checker.compareImages() // first, because a replica may act on the newest image already
	}
	for _, h := range t.hosts {
		for _, topic := range t.topics {
			for _, p := range topic.Partitions {
				t.noteReplicaBounds(h, p)
			}
		}
	}
}

func (t *trial) noteReplicaBounds(h *host, p *check.Partition) {
	id := p.ID()
	at, view := message.PartitionAt(h.ID, id), h.View(id)
	if view == nil || view.Bounds() == t.lastBounds[at] {
		return
	}
	if t.lastBounds == nil {
		t.lastBounds = map[message.Address]logview.Bounds{}
	}
	b := view.Bounds()
	t.lastBounds[at] = b
	if t.checker != nil {
		t.checker.checkBounds(h, p, b)
		t.logStarts.check(t.checker, h, p, b)
	}
	if t.trace == nil {
		return
	}
	name := p.String()
	if t.checker != nil {
		name += fmt.Sprintf("@%d", h.ID)
	}
	t.Note("state %s leads=%v epoch=%d start=%d high-watermark=%d end=%d", name, b.IsLeader, b.LeaderEpoch, b.LogStart, b.HighWatermark, b.LogEnd)
}

// startAll starts every node that is down.
func (t *trial) startAll() {
	for _, h := range t.hosts {
		t.start(h)
	}
}

// start starts a node unless it is up or has left.
func (t *trial) start(h *host) {
	if h.Up() || h.left {
		return
	}
	t.history.NodeStarted()
	if h.lostPower { // until it is back another node may have had everything, and lead
		h.lostPower = false
		t.history.PowerLoss()
	}
	t.chooseRelease(h)
	h.startedWithRack = h.Rack
	err := h.Start()
	// The node's supervisor tries again.
	if err != nil && (h.diskErrored || h.shortage || h.hasNoRoomToBegin(err)) && !t.nemesis.over {
		t.nemesis.startAfter(h, restartDelay)
		return
	}
	if err != nil {
		t.scanLogLine(err.Error())
		t.fail(check.NodeLives, "A node does not start: %v.", err)
	}
	t.Note("node %d starts: incarnation %d", h.ID, h.Incarnation)
}

// hasNoRoomToBegin reports whether err is a full disk on which the node has no data directory yet.
// A full disk does not keep a node down that has one.
func (h *host) hasNoRoomToBegin(err error) bool {
	if !errors.Is(err, vfs.ErrDiskFull) {
		return false
	}
	_, err = h.Disk.Open("format")
	return errors.Is(err, fs.ErrNotExist)
}

const restartDelay = 100 * time.Millisecond

// powerOff cuts a node's power.
func (t *trial) powerOff(h *host) {
	t.Note("node %d loses power", h.ID)
	h.PowerOff()
	h.lostPower = true
	t.history.PowerLoss()
}

// logHandler writes the nodes' log lines to the trace, and checks their errors.
type logHandler struct {
	trial *trial
	attrs []slog.Attr
}

// Enabled is part of slog.Handler.
func (l *logHandler) Enabled(_ context.Context, level slog.Level) bool {
	return l.trial.trace != nil || level >= slog.LevelError
}

// Handle is part of slog.Handler.
func (l *logHandler) Handle(_ context.Context, r slog.Record) error {
	line := r.Message
	for _, a := range l.attrs {
		line += " " + a.String()
	}
	byDisk := false
	r.Attrs(func(a slog.Attr) bool {
		if err, ok := a.Value.Any().(error); ok {
			byDisk = vfs.Shortage(err) || errors.Is(err, syscall.EIO) || errors.Is(err, vfs.ErrCrashed) ||
				errors.Is(err, vfs.ErrReadOnly)
		}
		if a.Key == "stack" && !byDisk { // the actor's restart would hide the bug
			l.trial.fail(check.NodeLives, "An actor has panicked: %s.", line)
		}
		line += " " + a.String()
		return true
	})
	if r.Level >= slog.LevelError {
		l.trial.scanLogLine(line)
	}
	l.trial.Note("log %s: %s", r.Level, line)
	return nil
}

// WithAttrs is part of slog.Handler.
func (l *logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &logHandler{trial: l.trial, attrs: append(l.attrs[:len(l.attrs):len(l.attrs)], attrs...)}
}

// WithGroup is part of slog.Handler.
func (l *logHandler) WithGroup(string) slog.Handler { return l }
