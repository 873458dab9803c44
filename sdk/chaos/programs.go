package chaos

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sim/bubble"
)

// programs has the services of a run, and what all of their copies share.
type programs struct {
	t      testing.TB
	bubble *bubble.Bubble
	report *report
	addrs  []string
	// clients is the host of the clients that belong to no copy.
	clients *bubble.Host
	// effects is full while an effect runs. A mutex would stop the clock if the effect slept.
	effects chan struct{}

	// mu guards the fields below, and the state of all services, machines and copies. Nothing waits
	// while it holds mu.
	mu       sync.Mutex
	machines []*machine
	// cutOff is set while no client reaches a node.
	cutOff bool
	traps  []*trap
	// remains are the copies that have ended while their goroutines may not have.
	remains []*Copy
}

// clientsRow is the row of the report for what happens to all clients.
const clientsRow = "all clients"

func (p *programs) hasService() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.machines) > 0
}

// setCutOff separates all clients from the nodes, or joins them again.
func (p *programs) setCutOff(cutOff bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if cutOff {
		p.report.begin(clientsRow, CutOffClients, "all clients are cut off")
	} else {
		p.report.end(clientsRow, CutOffClients, "all clients reach the nodes again")
	}
	p.cutOff = cutOff
	p.clients.SetCutOff(cutOff)
	for _, m := range p.machines {
		m.applyCutOff()
	}
}

// release ends all pauses and reconnects everybody.
func (p *programs) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cutOff = false
	p.clients.SetCutOff(false)
	for _, m := range p.machines {
		m.cutOff = false
		m.applyCutOff()
		m.resume()
	}
}

// startWanted starts the copies that are down because of a fault.
func (p *programs) startWanted() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.machines {
		m.startIfWanted()
	}
}

// close waits for the goroutines of the copies, which have all ended. Some clients do not return
// before they have delivered their records. The checks are over, so they may connect again.
func (p *programs) close() {
	p.mu.Lock()
	remains := slices.Clone(p.remains)
	p.mu.Unlock()
	revive := time.AfterFunc(2*closeClientsAfter, func() {
		for _, c := range remains {
			c.host.Revive()
		}
	})
	defer revive.Stop()
	late, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for _, c := range remains {
		select {
		case <-c.gone:
		case <-late.Done():
			if !p.t.Failed() {
				p.t.Errorf("the function of %s has not returned %v after the end of the test: it must return when its context ends", c, patience)
			}
			return
		}
	}
}

// point is a step of a copy at which a fault does the most harm.
type point string

const (
	anywhere     point = ""
	beforeEffect point = " before an effect"
	afterEffect  point = " after an effect"
	beforeCommit point = " before a commit"
	afterCommit  point = " after it has sent a commit"
	afterProduce point = " after it has sent records"
)

// points are drawn from. Most lie between some work and its commit.
var points = []point{afterEffect, afterEffect, afterEffect, beforeCommit, beforeCommit, afterProduce, afterProduce,
	beforeEffect, afterCommit, anywhere}

// trap is a fault that waits for the first copy that reaches a point.
type trap struct {
	point point
	// spring begins the fault. It is called with the mutex.
	spring func(m *machine, at point)
}

// reach springs a trap that waits at a point.
func (p *programs) reach(c *Copy, at point) {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.traps, func(t *trap) bool { return t.point == at })
	if i < 0 || c.ended || c.paused != nil {
		return
	}
	t := p.traps[i]
	p.traps = slices.Delete(p.traps, i, i+1)
	t.spring(c.machine, at)
}

// trapMax is how long a trap waits at most.
const trapMax = 30 * time.Second

// inject carries out a drawn fault of a copy, and ends it after its duration. The fault waits up to
// wait for a copy to reach its point. Once the context has ended, Heal ends the fault.
func (p *programs) inject(ctx context.Context, f drawnFault, wait time.Duration) {
	at := points[f.amount%len(points)]
	if at == anywhere {
		wait = 0
	}
	waiting, sprung := context.WithCancel(ctx)
	defer sprung()
	var victim *Copy
	t := &trap{point: at, spring: func(m *machine, at point) {
		victim = m.running
		p.report.drawn(f.number, func() { m.begin(f.kind, at) })
		sprung()
	}}
	p.mu.Lock()
	p.traps = append(p.traps, t)
	p.mu.Unlock()
	delay.For(waiting, min(wait, trapMax))
	p.removeTrap(t, f, ctx.Err() == nil)
	if victim == nil {
		return
	}
	if f.kind == StopCopy {
		victim.awaitStop()
	}
	if delay.For(ctx, f.duration) {
		p.mu.Lock()
		defer p.mu.Unlock()
		victim.machine.end(f.kind)
	}
}

// removeTrap removes a trap that no copy has reached. With spring, it hits a copy wherever that is.
func (p *programs) removeTrap(t *trap, f drawnFault, spring bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.traps, t)
	if i < 0 {
		return
	}
	p.traps = slices.Delete(p.traps, i, i+1)
	up := slices.DeleteFunc(slices.Clone(p.machines), func(m *machine) bool { return m.running == nil })
	switch {
	case !spring:
	case len(up) == 0:
		p.report.event("", fmt.Sprintf("no copy runs for the fault %q", f.kind))
	default:
		t.spring(up[f.choice%len(up)], anywhere)
	}
}
