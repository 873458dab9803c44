package chaos

import (
	"math/rand/v2"
	"time"

	"github.com/troupe-broker/troupe/sim/world"
)

// Fault is a kind of fault that a seed can draw.
type Fault string

// The kinds of faults. Each is also a method of Cluster.
const (
	Kill         Fault = "kill"
	PowerCut     Fault = "power cut"
	Pause        Fault = "pause"
	Partition    Fault = "partition"
	SlowDisk     Fault = "slow disk"
	SkewClock    Fault = "skew clock"
	ResetClients Fault = "reset clients"
)

var allFaults = []Fault{Kill, PowerCut, Pause, Partition, SlowDisk, SkewClock, ResetClients}

// schedule draws the faults of a seed. Each has its own part of the time, and ends within it.
// They are numbered from 1 on, and only those that are wanted happen.
func (c *Cluster) schedule(wanted func(number int) bool) {
	p := c.plan
	if p.Faults == 0 {
		return
	}
	kinds := p.Kinds
	if kinds == nil {
		kinds = allFaults
	}
	r := rand.New(rand.NewPCG(c.seed, 0))
	part := p.During / time.Duration(p.Faults)
	c.bubble.Do(func(w *world.World) {
		for i := range p.Faults {
			kind, node := kinds[r.IntN(len(kinds))], w.Nodes()[r.IntN(p.Nodes)]
			begin := part*time.Duration(i) + time.Duration(r.Int64N(int64(part/2)))
			duration := time.Duration(r.Int64N(int64(part / 2)))
			amount := r.IntN(100)
			w.After(begin, func() {
				if !c.healed && wanted(i+1) {
					c.inject(w, node, kind, duration, amount)
				}
			})
		}
	})
}

// inject makes a fault happen, and ends it after a while. amount is from 0 to 99.
func (c *Cluster) inject(w *world.World, n *world.Node, kind Fault, duration time.Duration, amount int) {
	end := func(f func()) {
		w.After(duration, func() {
			if !c.healed {
				f()
			}
		})
	}
	switch kind {
	case Kill:
		c.kill(w, n)
		end(func() { c.start(w, n) })
	case PowerCut:
		c.powerCut(w, n)
		end(func() { c.start(w, n) })
	case Pause:
		c.pause(w, n)
		end(func() { c.resume(w, n) })
	case Partition:
		c.partition(w, []int{int(n.ID)})
		end(func() { c.reconnect(w) })
	case SlowDisk:
		c.slowDisk(n, float64(10+10*amount))
		end(func() { c.slowDisk(n, 1) })
	case SkewClock:
		c.skewClock(n, time.Duration(amount-50)*time.Minute)
		end(func() { c.skewClock(n, 0) })
	case ResetClients:
		c.resetClients(w, n)
	}
}
