package main

import (
	"sync"
	"syscall"
	"time"
)

// An event disturbs a whole cluster. It happens once, when each trial of that cluster waits for it
// or has ended, and only if a trial waits.
type event int

const (
	followersStall event = iota
	leaderCrashes
	clockJumps
	eventCount
)

const (
	// stall is the longest time for which producers send while the followers are stopped.
	stall = 3 * time.Second
	// jump exceeds the seven days for which both brokers keep records and offsets.
	jump = 8 * 24 * time.Hour
)

// A gate holds the trials that wait for an event.
type gate struct {
	// pending counts the trials that have neither reached the gate nor ended.
	pending sync.WaitGroup
	once    sync.Once
	err     error
}

// pass stops holding back the events before a limit.
func (t *trial) pass(limit event) {
	for ; t.passed < limit; t.passed++ {
		t.gates[t.passed].pending.Done()
	}
}

// await returns after an event. The first trial to leave the gate causes it.
func (t *trial) await(e event) {
	t.pass(e + 1)
	g := &t.gates[e]
	g.pending.Wait()
	g.once.Do(func() {
		operator := &trial{cluster: t.cluster, ctx: t.ctx}
		g.err = operator.do(func() { operator.cause(e) })
	})
	t.must(g.err)
}

func (t *trial) cause(e event) {
	switch e {
	case followersStall:
		t.signalFollowers(syscall.SIGSTOP)
	case leaderCrashes:
		t.must(t.processes[0].Kill())
		t.signalFollowers(syscall.SIGCONT)
	case clockJumps:
		t.jumpAhead()
	}
}

func (t *trial) signalFollowers(s syscall.Signal) {
	for _, follower := range t.processes[1:] {
		t.must(follower.Signal(s))
	}
}

// jumpAhead restarts the node with its clock ahead. A record and an offset that nothing protects
// must then expire, or else a way could pass only because no time has passed for the broker.
func (t *trial) jumpAhead() {
	t.createTopic("control-records", 1)
	t.write("control-records", 0, "expires")
	t.createTopic("control-offsets", 1)
	t.commitStart("control-offsets")
	t.sleep(3 * checkInterval) // The broker's periodic tasks see the last changes before the jump.
	t.must(t.restartAhead())
	t.ahead = jump
	t.until("an offset expires", func() bool { return !t.hasCommit("control-offsets") })
	t.awaitRetention("control-records")
}
