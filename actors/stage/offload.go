package stage

import (
	"runtime/debug"
	"sync"

	"github.com/troupe-broker/troupe/actors/message"
)

// offloadPanic is a panic in offloaded work, which fails the actor.
type offloadPanic struct {
	reason any
	stack  []byte
}

// runOffloaded does offloaded work and returns the entry for the actor's mailbox.
func runOffloaded(id uint64, work func() any) (e *mailboxEntry) {
	defer func() {
		if r := recover(); r != nil {
			e = &mailboxEntry{kind: kindOffloadPanic, requestID: id, msg: &offloadPanic{reason: r, stack: debug.Stack()}}
		}
	}()
	return &mailboxEntry{kind: kindAnswer, requestID: id, msg: work()}
}

// A lane has its own queue and limit of offloaded jobs.
//
// The actors on which a whole node depends never queue behind its partitions. When a replaced node
// creates 2,000 logs on a small disk, those jobs take a minute. A journal round, a vote or a probe
// behind them would make a healthy disk look as if it hung.
type lane uint8

const (
	commonLane lane = iota
	diskLane
	controllerLane
	brokerLane
	// backlogLane has the jobs of Context.OffloadBacklog, of any actor.
	backlogLane
	laneCount
)

// backlogWorkers keep a disk busy, and leave its queue short for the syncs that clients wait for.
const backlogWorkers = 4

// workers returns how many jobs of the lane run at once, given Options.Offloads.
func (l lane) workers(offloads int) int {
	if l == backlogLane {
		return min(offloads, backlogWorkers)
	}
	return offloads
}

func laneOf(c *mailboxRunner) lane {
	switch c.address.Kind {
	case message.KindDisk:
		return diskLane
	case message.KindController:
		return controllerLane
	case message.KindBroker:
		return brokerLane
	}
	return commonLane
}

// job is offloaded work that waits for its turn.
type job struct {
	runner *mailboxRunner
	id     uint64
	lane   lane
	work   func() any
}

// offloadPool runs offloaded work in order, at most max jobs at once. Its goroutines end when there
// is no work, except for a few spare ones: a new goroutine takes as long to grow its stack as a
// read from the page cache takes.
type offloadPool struct {
	max int
	// runInline runs an actor on the goroutine that has made its result.
	runInline func(*mailboxRunner)

	mu      sync.Mutex
	waiting []job
	running int
	idle    sync.Cond // signalled when nothing runs
	// spares wake the spare goroutines. Closing one ends its goroutine.
	spares []chan struct{}
	// extra is how many jobs may run beyond max, because others are blocked.
	extra int
	// progressed is set if a job has started since the last relieve.
	progressed bool
	// blockedCalls counts the last calls of relieve that have found no progress.
	blockedCalls int
}

const sparesMax = 4

func newOffloadPool(max int) *offloadPool {
	j := &offloadPool{max: max}
	j.idle.L = &j.mu
	return j
}

func (j *offloadPool) put(w job) {
	j.mu.Lock()
	j.waiting = append(j.waiting, w)
	if j.running >= j.max+j.extra {
		j.mu.Unlock()
		return
	}
	j.running++
	last := len(j.spares) - 1
	if last < 0 {
		j.mu.Unlock()
		go j.run()
		return
	}
	spare := j.spares[last]
	j.spares = j.spares[:last]
	j.mu.Unlock()
	spare <- struct{}{}
}

func (j *offloadPool) run() {
	wake := make(chan struct{}, 1)
	for more := true; more; {
		w, spare := j.next(wake)
		switch {
		case spare:
			_, more = <-wake
		case w.runner == nil:
			return
		case w.runner.mailbox.push(runOffloaded(w.id, w.work)):
			j.runInline(w.runner)
		}
	}
}

// next takes a job. Without one, the caller becomes a spare goroutine, unless there are enough.
func (j *offloadPool) next(wake chan struct{}) (w job, spare bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.running > j.max+j.extra {
		j.running--
		return job{}, false
	}
	if len(j.waiting) == 0 {
		j.waiting = nil
		if j.running--; j.running == 0 {
			j.idle.Broadcast()
		}
		if len(j.spares) == sparesMax {
			return job{}, false
		}
		j.spares = append(j.spares, wake)
		return job{}, true
	}
	w = j.waiting[0]
	j.progressed = true
	j.waiting[0] = job{}
	j.waiting = j.waiting[1:]
	return w, false
}

// close waits until nothing runs any more, and ends the spare goroutines.
func (j *offloadPool) close() {
	j.mu.Lock()
	defer j.mu.Unlock()
	for j.running > 0 {
		j.idle.Wait()
	}
	for _, spare := range j.spares {
		close(spare)
	}
	j.spares = nil
}
