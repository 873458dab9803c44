package chaos

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/sim/world"
)

// Fault is a kind of fault that a seed can draw.
type Fault string

// The faults of single nodes. Each is also a method of Cluster.
const (
	Kill         Fault = "kill"
	PowerCut     Fault = "power cut"
	Pause        Fault = "pause"
	Partition    Fault = "partition"
	SlowDisk     Fault = "slow disk"
	SkewClock    Fault = "skew clock"
	ResetClients Fault = "reset clients"
)

// The outages of the whole cluster. They are drawn only if a plan's Kinds name them. Each is also a
// method of Cluster.
const (
	KillAll       Fault = "kill all"
	CutOffClients Fault = "cut off clients"
)

// The faults of a service's copies. They are the methods Kill, Pause, CutOff and Stop of Service. A
// copy that was killed or stopped starts again when the fault ends.
const (
	KillCopy   Fault = "kill copy"
	PauseCopy  Fault = "pause copy"
	CutOffCopy Fault = "cut off copy"
	StopCopy   Fault = "stop copy"
)

// The faults of a plan's Topics. Each is also a method of Cluster.
const (
	RecreateTopic Fault = "recreate topic"
	AddPartitions Fault = "add partitions"
)

var (
	nodeFaults  = []Fault{Kill, PowerCut, Pause, Partition, SlowDisk, SkewClock, ResetClients}
	copyFaults  = []Fault{KillCopy, PauseCopy, CutOffCopy, StopCopy}
	topicFaults = []Fault{RecreateTopic, AddPartitions}
	allFaults   = slices.Concat(nodeFaults, []Fault{KillAll, CutOffClients}, copyFaults, topicFaults)
)

// drawnFault is a fault that a seed has drawn.
type drawnFault struct {
	// number counts the faults of a seed from 1 on.
	number int
	kind   Fault
	// withService takes the place of kind if there is a service when the fault begins.
	withService Fault
	// node counts from 0. choice is a large number that chooses a copy or a topic.
	node, choice    int
	begin, duration time.Duration
	// amount is from 0 to 99.
	amount int
}

// draw returns the faults of a seed. Each has its own share of the time, and ends within it.
func (p *Plan) draw(seed uint64) []drawnFault {
	kinds := p.Kinds
	if kinds == nil {
		kinds = nodeFaults
	}
	// The faults of nodes have a stream of their own, so that a seed which users have noted keeps
	// them.
	r, extra := rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 1))
	all := make([]drawnFault, p.Faults)
	for i := range all {
		share := p.During / time.Duration(p.Faults)
		f := drawnFault{number: i + 1, kind: kinds[r.IntN(len(kinds))], node: r.IntN(p.Nodes), choice: extra.Int()}
		f.begin = time.Duration(r.Int64N(int64(share / 2)))
		f.duration = time.Duration(r.Int64N(int64(share / 2)))
		f.amount = r.IntN(100)
		if p.Longest > 0 {
			f.duration = time.Duration(extra.Int64N(int64(p.Longest)))
			f.begin = time.Duration(extra.Int64N(int64(share - f.duration)))
		}
		f.begin += share * time.Duration(i)
		if p.Kinds == nil && len(p.Topics) > 0 && extra.IntN(4) == 0 {
			f.kind = topicFaults[extra.IntN(len(topicFaults))]
		}
		f.withService = f.kind
		if p.Kinds == nil && extra.IntN(2) == 0 {
			f.withService = defaultCopyFaults[extra.IntN(len(defaultCopyFaults))]
		}
		all[i] = f
	}
	return all
}

// defaultCopyFaults are drawn from without Kinds. Half of them are crashes, which find the most.
var defaultCopyFaults = append([]Fault{KillCopy, KillCopy}, copyFaults...)

// schedule lets the faults of the seed happen, as far as they are wanted.
func (c *Cluster) schedule(wanted func(number int) bool) {
	if c.plan.Faults == 0 {
		return
	}
	c.bubble.Do(func(w *world.World) {
		for _, f := range c.plan.draw(c.seed) {
			c.drawn.after(w, f.begin, func() {
				if wanted(f.number) {
					c.drawn.inject(w, f)
				}
			})
		}
	})
}

// drawnFaults carries out the faults of a seed.
type drawnFaults struct {
	cluster *Cluster
	// allowed ends with cancel. No fault begins after that, and those that last end early.
	allowed context.Context
	cancel  context.CancelFunc
	// alive ends with the test. Until then a topic that was deleted is created again.
	alive   context.Context
	abandon context.CancelFunc
	// running are the goroutines of faults that have to wait for a copy or for the cluster.
	running sync.WaitGroup
}

func newDrawnFaults(c *Cluster) *drawnFaults {
	d := &drawnFaults{cluster: c}
	d.alive, d.abandon = context.WithCancel(context.Background())
	d.allowed, d.cancel = context.WithCancel(d.alive)
	return d
}

// close ends the faults with the test. A plan with faults of copies needs a service.
func (d *drawnFaults) close() {
	c := d.cluster
	c.bubble.Do(func(*world.World) { d.abandon() })
	d.running.Wait()
	ofCopies := slices.IndexFunc(c.plan.Kinds, func(kind Fault) bool { return slices.Contains(copyFaults, kind) })
	if ofCopies >= 0 && !c.programs.hasService() && !c.t.Failed() && !c.t.Skipped() {
		c.t.Errorf("the plan has the fault %q, and there is no copy: hand the service to Serve", c.plan.Kinds[ofCopies])
	}
}

// after runs f in the world after a while, unless the faults have ended by then.
func (d *drawnFaults) after(w *world.World, wait time.Duration, f func()) {
	w.After(wait, func() {
		if d.allowed.Err() == nil {
			f()
		}
	})
}

// inject makes a fault happen, and ends it after its duration.
func (d *drawnFaults) inject(w *world.World, f drawnFault) {
	c := d.cluster
	if c.programs.hasService() {
		f.kind = f.withService
	}
	switch {
	case slices.Contains(copyFaults, f.kind):
		d.running.Go(func() { c.programs.inject(d.allowed, f, c.plan.During/time.Duration(2*c.plan.Faults)) })
	case slices.Contains(topicFaults, f.kind):
		d.running.Go(func() { d.changeTopic(f) })
	default:
		c.report.drawn(f.number, func() {
			if end := d.harmCluster(w, f); end != nil {
				d.after(w, f.duration, end)
			}
		})
	}
}

// harmCluster begins a fault of a node or of all. It returns what ends the fault; nil if it does
// not last.
func (d *drawnFaults) harmCluster(w *world.World, f drawnFault) (end func()) {
	c, n := d.cluster, w.Nodes()[f.node]
	switch f.kind {
	case Kill:
		c.kill(w, n)
		return func() { c.start(w, n) }
	case PowerCut:
		c.powerCut(w, n)
		return func() { c.start(w, n) }
	case Pause:
		c.pause(w, n)
		return func() { c.resume(w, n) }
	case Partition:
		c.partition(w, []int{int(n.ID)})
		return func() { c.reconnect(w) }
	case SlowDisk:
		c.slowDisk(n, float64(10+10*f.amount))
		return func() { c.slowDisk(n, 1) }
	case SkewClock:
		c.skewClock(n, time.Duration(f.amount-50)*time.Minute)
		return func() { c.skewClock(n, 0) }
	case ResetClients:
		c.resetClients(w, n)
	case KillAll:
		c.killAll(w)
		return func() { c.startAll(w) }
	case CutOffClients:
		c.CutOffClients()
		return c.ReconnectClients
	}
	return nil
}
