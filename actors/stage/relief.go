package stage

import "github.com/troupe-broker/troupe/actors/message"

const (
	// extraOffloadsMax bounds the offloaded jobs that run beyond Options.Offloads during a stall.
	extraOffloadsMax = 4096
	// hangCalls is how many calls of Relieve without progress show a disk that hangs.
	hangCalls = 6
)

// Relieve keeps actors running that do not need a stalled disk. Call it a few times a second during
// the stall, and once with false after it.
//
// It changes nothing while workers and offloaded jobs make progress. If none has since the last
// call, all are blocked: ready actors and waiting jobs then get goroutines of their own.
//
// Partitions and their jobs get them only after hangCalls such calls. On a disk that is
// merely busy, a thousand more reads at once would make each call wait for 20 seconds.
func (r *Real) Relieve(stalled bool) {
	r.driver.pool.relieve(stalled)
	for l, jobs := range r.driver.jobs {
		patience := 1
		if lane(l) == commonLane || lane(l) == backlogLane {
			patience = hangCalls
		}
		jobs.relieve(stalled, patience)
	}
}

func (p *pool) relieve(stalled bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.blockedCalls++
	if p.progressed || len(p.idle) > 0 {
		p.blockedCalls = 0
	}
	p.overflows = stalled && !p.closed && (p.overflows || p.blockedCalls > 0)
	p.partitionsOverflow = p.overflows && (p.partitionsOverflow || p.blockedCalls >= hangCalls)
	if p.overflows {
		for range p.length.Load() {
			if c := p.takeReady(); p.needsGoroutine(c) {
				go p.runInline(c)
			} else {
				p.enqueue(c)
			}
		}
	}
	// An actor may wait in the slot of a worker that is blocked.
	for _, w := range p.workers {
		if c := w.slot.Swap(nil); c != nil {
			go p.runInline(c)
		}
	}
	p.progressed = !stalled
}

// needsGoroutine reports whether a ready actor must not wait for a worker. The caller holds the
// lock.
func (p *pool) needsGoroutine(c *mailboxRunner) bool {
	return p.partitionsOverflow || (p.overflows && c.address.Kind != message.KindPartition)
}

func (j *offloadPool) relieve(stalled bool, patience int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.blockedCalls++
	if j.progressed || j.running < j.max+j.extra {
		j.blockedCalls = 0
	}
	switch {
	case !stalled:
		j.extra = 0
	case j.blockedCalls >= patience, j.blockedCalls > 0 && j.extra > 0:
		j.extra = min(j.running+len(j.waiting), extraOffloadsMax)
		for range min(len(j.waiting), j.max+j.extra-j.running) {
			j.running++
			go j.run()
		}
	}
	j.progressed = !stalled
}
