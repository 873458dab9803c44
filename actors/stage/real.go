package stage

import "time"

// Real is the stage of a real node.
type Real struct {
	*actorSystem
	driver *realDriver
}

// NewReal creates a stage and starts its workers.
func NewReal(o Options) *Real {
	o = o.withDefaults()
	d := &realDriver{start: time.Now(), pool: newPool(o.Workers)}
	for l := range d.jobs {
		d.jobs[l] = newOffloadPool(lane(l).workers(o.Offloads))
		d.jobs[l].runInline = d.runInline
	}
	return &Real{actorSystem: newActorSystem(o, d, newProtoSystem(o.Log)), driver: d}
}

// Close implements Stage. It also waits for offloaded work and ends the workers.
func (r *Real) Close() {
	r.actorSystem.Close()
	for _, jobs := range r.driver.jobs {
		jobs.close()
	}
	r.driver.pool.close()
}

// realDriver runs mailboxRunners on goroutines and the machine's clock.
type realDriver struct {
	start time.Time
	pool  *pool
	jobs  [laneCount]*offloadPool
}

func (d *realDriver) now() time.Time { return time.Now() }
func (d *realDriver) ticks() int64   { return int64(time.Since(d.start)) + 1 }

func (d *realDriver) ready(c, by *mailboxRunner) {
	if by == nil || by.worker == nil {
		d.pool.put(c, true)
		return
	}
	by.worker.offer(c)
}

func (d *realDriver) runInline(c *mailboxRunner) { d.pool.runInline(c) }

func (d *realDriver) setAlarm(c *mailboxRunner, at int64) {
	in := time.Duration(at - d.ticks())
	if c.alarmTimer == nil {
		c.alarmTimer = time.AfterFunc(in, func() { c.enqueue(&mailboxEntry{kind: kindAlarm}, nil) })
		return
	}
	c.alarmTimer.Reset(in)
}

func (d *realDriver) readyAfter(c *mailboxRunner, delay time.Duration) {
	time.AfterFunc(delay, func() { d.pool.put(c, true) })
}

func (d *realDriver) cancelAlarm(c *mailboxRunner) {
	if c.alarmTimer != nil {
		c.alarmTimer.Stop()
	}
}

func (d *realDriver) offload(w job, _ time.Duration) { d.jobs[w.lane].put(w) }

func (d *realDriver) awaitStopped(ended <-chan struct{}, n int) {
	for range n {
		<-ended
	}
}
