package stage

// extraOffloadsMax bounds the offloaded jobs that run beyond Options.Offloads during a stall.
const extraOffloadsMax = 4096

// Relieve keeps actors running that do not need a stalled disk. Call it a few times a second during
// the stall, and once with false after it.
//
// It changes nothing while workers and offloaded jobs make progress. If none has since the last
// call, all are blocked: ready actors and waiting jobs then get goroutines of their own.
func (r *Real) Relieve(stalled bool) {
	r.driver.pool.relieve(stalled)
	for _, jobs := range r.driver.jobs {
		jobs.relieve(stalled)
	}
}

func (p *pool) relieve(stalled bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	isBlocked := !p.progressed && len(p.idle) == 0
	p.overflows = stalled && !p.closed && (p.overflows || isBlocked)
	for p.overflows && p.head != nil {
		go p.runInline(p.takeReady())
	}
	// An actor may wait in the slot of a worker that is blocked.
	for _, w := range p.workers {
		if c := w.slot.Swap(nil); c != nil {
			go p.runInline(c)
		}
	}
	p.progressed = !stalled
}

func (j *offloadPool) relieve(stalled bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case !stalled:
		j.extra = 0
	case !j.progressed && j.running >= j.max+j.extra:
		j.extra = min(j.running+len(j.waiting), extraOffloadsMax)
		for range min(len(j.waiting), j.max+j.extra-j.running) {
			j.running++
			go j.run()
		}
	}
	j.progressed = !stalled
}
