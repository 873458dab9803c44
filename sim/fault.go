package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Fault is one fault. It happens at AtMillis or, where On is set, at the first matching moment
// after that.
type Fault struct {
	Kind     FaultKind
	AtMillis int
	// Node is the node that the fault hits unless Who names another; 0 means the first. Peer is the
	// node at the other end of a link.
	Node, Peer message.NodeID `json:",omitempty"`
	Who        string         `json:",omitempty"`
	On         *Trigger       `json:",omitempty"`
	// ForMillis is how long the fault lasts, such as the time for which a node is down or a disk is
	// slow.
	ForMillis int `json:",omitempty"`
	// Times is a count: the crashes of a crash loop, or the operations that fail.
	Times int `json:",omitempty"`
	// InTurn makes a Wipe an operator's replacement of so many nodes, one after the other.
	InTurn int `json:",omitempty"`
	// Amount depends on the kind: milliseconds that a clock jumps or drifts in all, milliseconds of
	// delay on a link, bytes left on a disk, bytes a second on a link, the factor by which a disk
	// is slower, a bit for each node in the upper half, or milliseconds for which a node has
	// another disk.
	Amount int `json:",omitempty"`
	// Path selects the files that are hit: their paths contain it.
	Path string `json:",omitempty"`
}

// Trigger is the moment Micros after an operation of kind Op on a matching path. The first Skip
// matches do not count.
type Trigger struct {
	Op     vfs.Op `json:",omitempty"` // empty: a client gets the acknowledgement of a batch
	Path   string `json:",omitempty"` // a part of the operation's path
	Skip   int    `json:",omitempty"`
	Micros int    `json:",omitempty"`
}

// FaultKind names a kind of fault.
type FaultKind string

// Faults of a node and of its disk. Power loses everything that was not synced, Kill loses nothing.
const (
	Power     FaultKind = "power"
	Kill      FaultKind = "kill"
	PowerLoop FaultKind = "power-loop" // repeated losses of power during recovery
	// KillAndPower is a kill and, soon after, a loss of power. Bytes that only the page cache still
	// held are lost.
	KillAndPower FaultKind = "kill-and-power"
	Restart      FaultKind = "restart" // a clean shutdown
	Pause        FaultKind = "pause"
	Clock        FaultKind = "clock"
	Cut          FaultKind = "cut" // every client connection is reset
	// ProxyDrop resets the client connections of all nodes at once.
	ProxyDrop FaultKind = "proxy-drop"
	// Throttle leaves a node a tenth of its CPU time, as the quota of a container does.
	Throttle FaultKind = "throttle"

	SyncError    FaultKind = "sync-error"
	SyncDirError FaultKind = "sync-dir-error"
	WriteError   FaultKind = "write-error"
	ShortWrite   FaultKind = "short-write"
	ReadError    FaultKind = "read-error"
	Full         FaultKind = "full"
	ReadOnly     FaultKind = "read-only"
	Slow         FaultKind = "slow"
	Hung         FaultKind = "hung"
	// Budget limits a disk to Times operations and Amount KiB a second, until all faults end.
	Budget FaultKind = "budget"

	Rot     FaultKind = "rot"     // flipped bits in files at rest, after a clean shutdown
	Garbled FaultKind = "garbled" // a sector of noise in files at rest
	// Misdirected: a sector of files at rest holds bytes of another place in the file.
	Misdirected FaultKind = "misdirected"
	Backup      FaultKind = "backup" // at the end the disk is restored to its state at this time
)

// Faults of a cluster.
const (
	Blackout FaultKind = "blackout" // every node loses power at once
	Wipe     FaultKind = "wipe"     // a node loses power and its disk, and starts with an empty one
	Replace  FaultKind = "replace"  // like Wipe, and later the node gets its old disk back

	Sever   FaultKind = "sever"   // a node and its peer cannot reach each other
	OneWay  FaultKind = "one-way" // a node cannot reach its peer, which reaches it
	Isolate FaultKind = "isolate" // a node and all others cannot reach each other
	Mute    FaultKind = "mute"    // a node cannot reach the others
	Deafen  FaultKind = "deafen"  // the others cannot reach a node
	Halves  FaultKind = "halves"  // two halves of the nodes cannot reach each other
	Lag     FaultKind = "lag"     // a node's links have more delay
	Narrow  FaultKind = "narrow"  // a node's links have little bandwidth
	Clog    FaultKind = "clog"    // nothing of the bulk lane arrives from a node
	Unlink  FaultKind = "unlink"  // the connection between a node and its peer is reset

	Ring   FaultKind = "ring"   // each node reaches only its two neighbours
	Bridge FaultKind = "bridge" // two halves cannot reach each other, and one node reaches both
	// Swizzle cuts a node's links one after the other and heals them in another order.
	Swizzle FaultKind = "swizzle"
	Jitter  FaultKind = "jitter" // a node's links delay each message differently
	Starve  FaultKind = "starve" // a node gets no credits back
	// HalfOpen loses a connection, and only one node learns it. Its peer finds out by the silence.
	HalfOpen FaultKind = "half-open"
	Drift    FaultKind = "drift" // a node's clock drifts
)

func (f Fault) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s at %d ms", f.Kind, f.AtMillis)
	switch {
	case f.Who != "":
		fmt.Fprintf(&b, ", of the %s", f.Who)
	case f.Node > 0:
		fmt.Fprintf(&b, ", of node %d", f.Node)
	}
	if f.Peer > 0 {
		fmt.Fprintf(&b, " to node %d", f.Peer)
	}
	if f.On != nil {
		fmt.Fprintf(&b, ", %d us after %s %s (%d more first)", f.On.Micros, f.On.Op, f.On.Path, f.On.Skip)
	}
	if f.Path != "" {
		fmt.Fprintf(&b, ", of %s", f.Path)
	}
	if f.ForMillis > 0 {
		fmt.Fprintf(&b, ", for %d ms", f.ForMillis)
	}
	if f.Times > 0 {
		fmt.Fprintf(&b, ", %d times", f.Times)
	}
	if f.Amount != 0 {
		fmt.Fprintf(&b, ", by %d", f.Amount)
	}
	return b.String()
}

// faultMixes lists the kinds that are drawn together in one world.
var faultMixes = [][]FaultKind{
	{},
	{Power},
	{Power, Kill, PowerLoop, KillAndPower},
	{Power, Kill, Restart, Pause, Clock, Cut},
	{Kill, Power, SyncError, SyncDirError},
	{Power, WriteError, ShortWrite, SyncError},
	{Power, Full, ReadOnly, Slow, Hung},
	{Cut, Pause, Slow},
	{Power, Cut, Slow},
	{Power, Power, Cut, Hung, Slow},
	{Rot, Garbled, Misdirected, Power},
	{ReadError, Power, Restart},
	{Backup, Power, Kill, Restart},
}

// faultMixWeights holds the weight of each mix.
var faultMixWeights = []int{1, 5, 5, 3, 4, 3, 3, 1, 3, 3, 2, 1, 1}

func (s *Scenario) drawFaults(r *rand.Rand) {
	mix := faultMixes[pickWeighted(r, faultMixWeights)]
	if len(mix) == 0 {
		return
	}
	for range 1 + r.IntN(4) {
		s.Faults = append(s.Faults, s.drawFault(r, mix[r.IntN(len(mix))]))
	}
}

func pickWeighted(r *rand.Rand, shares []int) int {
	sum := 0
	for _, n := range shares {
		sum += n
	}
	at := r.IntN(sum)
	for i, n := range shares {
		at -= n
		if at < 0 {
			return i
		}
	}
	return 0
}

func (s *Scenario) drawFault(r *rand.Rand, kind FaultKind) Fault {
	f := Fault{Kind: kind, AtMillis: r.IntN(s.Millis), ForMillis: pickInt(r, 1, 10, 50, 200)}
	switch kind {
	case Power, Blackout, Kill, PowerLoop, KillAndPower, SyncError, WriteError:
		if r.IntN(3) > 0 {
			f.On = drawTrigger(r)
		}
	}
	switch kind {
	case KillAndPower:
		f.ForMillis = 1 + r.IntN(40)
		if r.IntN(2) == 0 {
			f.On = &Trigger{Op: vfs.OpWrite, Path: "journal/", Skip: pickInt(r, 0, 1, 3, 10)}
		}
	case PowerLoop:
		f.Times = 1 + r.IntN(4)
	case Clock:
		f.Amount = pickInt(r, -2000, -100, 100, 1000, 3000)
	case SyncError, SyncDirError, WriteError, ShortWrite, ReadError:
		f.Times = pickInt(r, 1, 1, 2, 5)
		f.Path = pick(r, "", "", "journal/", "topics/", "metadata/", ".log")
	case Full:
		f.Amount = pickInt(r, 0, 1000, 20000)
	case Slow:
		f.Amount = pickInt(r, 5, 50, 200)
	case Hung:
		f.ForMillis = pickInt(r, 50, 300)
		f.Amount = 1000
	case Rot, Garbled, Misdirected:
		f.Times = 1 + r.IntN(3)
		f.Path = pick(r, ".log", ".log", ".log", ".index", "epochs", "producers", "journal/", "checkpoint", "metadata/")
	}
	return f
}

// changeAcked is the moment at which a client learns of a change that must last: a topic was
// created, deleted or got partitions, a config has changed, or records were deleted.
const changeAcked vfs.Op = "news"

// Moments of a cluster.
const (
	leaderElected      vfs.Op = "leads"     // a node becomes the leader of a partition
	isrChangeRequested vfs.Op = "isr"       // a leader asks for another in-sync set
	snapshotSent       vfs.Op = "snapshots" // the leader of the metadata quorum sends a snapshot
	replicaAdded       vfs.Op = "adding"    // a reassignment adds a replica
)

// clusterTriggers are these moments, and the one between the truncation of a log and its sync.
var clusterTriggers = []Trigger{{Op: leaderElected}, {Op: leaderElected}, {Op: isrChangeRequested}, {Op: isrChangeRequested}, {Op: snapshotSent}, {Op: replicaAdded}, {Op: vfs.OpTruncate, Path: "topics/"}}

// triggerFamilies groups moments in the middle of an operation by what the broker does. Each family
// is drawn equally often.
var triggerFamilies = [][]Trigger{
	{{}}, // the batch that was just acknowledged must survive
	{{Op: changeAcked}},
	{{Op: vfs.OpWrite, Path: "journal/"}}, // recovery depends on what is torn here
	{{Op: vfs.OpSync, Path: "journal/"}, {Op: vfs.OpCreate, Path: "journal/"}, {Op: vfs.OpRename, Path: "checkpoint"}},
	{{Op: vfs.OpSync, Path: "topics/"}, {Op: vfs.OpWrite, Path: "topics/"}, {Op: vfs.OpCreate, Path: "topics/"}},
	{{Op: vfs.OpRename, Path: "topics/"}, {Op: vfs.OpRemove, Path: "topics/"}, {Op: vfs.OpTruncate}, {Op: vfs.OpSyncDir}},
	{{Op: vfs.OpRename, Path: "metadata/"}, {Op: vfs.OpWrite, Path: "metadata/"}},
}

func drawTrigger(r *rand.Rand) *Trigger {
	family := triggerFamilies[r.IntN(len(triggerFamilies))]
	p := family[r.IntN(len(family))]
	p.Skip = pickInt(r, 0, 0, 1, 3, 10)
	p.Micros = pickInt(r, 0, 0, 0, 1, 50, 1000)
	return &p
}
