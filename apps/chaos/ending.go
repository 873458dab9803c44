package chaos

import "time"

// pace is how a service behaves in time without faults.
type pace struct {
	// commitGap is the longest time between two commits, and flushGap between two changes of results.
	commitGap, flushGap time.Duration
	// lag is how long after the last commit the results have still changed.
	lag time.Duration
}

// sample is the state of a run at one moment.
type sample struct {
	at time.Duration
	// commits is the sum of the group's offsets, and isCommitted is set if they cover all input.
	commits     int64
	isCommitted bool
	// isHeld is set while a fault acts or input is held back.
	isHeld bool
	// isReady is set if all instances are in the group, and it is stable.
	isReady bool
	// hasBacklog is set if the service has records to process that it has written itself.
	hasBacklog bool
	// transactionTimeout is 0 unless a transaction is open.
	transactionTimeout time.Duration
	// hasResults is set if they were read; the fields below are only valid then.
	hasResults bool
	// hasChanged is set if they differ from those that were read before.
	hasChanged bool
	// achieved counts the expected results that are there, or all different ones if none is expected.
	achieved int
	// isExpected is set if they equal the results of the runs without faults.
	isExpected bool
	// isEmpty is set if there are none.
	isEmpty bool
}

// state is a decision about a run.
type state int

const (
	working state = iota
	// finished means that the results are final.
	finished
	// stuck means that input is left, and nothing moves.
	stuck
	// restless means that all input is committed, but the results keep changing.
	restless
)

// ending decides when a run is over.
//
// Unexpected results are final only after they and the commits have been still for the settle time,
// or for twice the longest pause that the service takes without faults. A service that flushes
// every eight seconds would otherwise lose its last flush to the test itself. That time
// starts only when every instance is back, and has worked off the topics that the service writes to
// itself: the input can be committed while a later stage has not even begun.
type ending struct {
	settle, timeout time.Duration
	// usual is the pace of earlier runs without faults, and seen that of this run.
	usual, seen pace
	// isFirst is set for the first run. It reads the results all the time, to see each flush.
	isFirst bool

	commits int64
	// committed, changed and progressed are when the offsets, the results and either have last moved.
	// released is the last moment with a fault, an open transaction or held input.
	committed, changed, progressed, released time.Duration
	// rejoined is the last moment at which the group was not ready, and drained that with a backlog.
	rejoined, drained time.Duration
	achieved          int
	// transactionTimeout is the longest that an open transaction has had. It can block all others.
	transactionTimeout time.Duration
}

// briefQuiet is how long expected results must be still. Repeats of them could follow.
const briefQuiet = time.Second

// wantsResults reports whether the results can decide anything. A reader can disturb a database
// such as SQLite, so they are not read while the commits show progress.
func (e *ending) wantsResults(s sample) bool {
	return e.isFirst || (!s.isHeld && (s.isCommitted || s.at-e.committed > e.settle))
}

// observe takes the next sample, and returns the state of the run.
func (e *ending) observe(s sample) state {
	e.track(s)
	if s.isHeld || !s.hasResults {
		return working
	}
	still := s.at - max(e.changed, e.committed, e.released, e.rejoined)
	long := max(e.settle, 2*max(e.usual.flushGap, e.seen.flushGap))
	patience := max(e.timeout, long, 3*e.usual.commitGap) + e.transactionTimeout
	isOpen := s.transactionTimeout > 0
	switch idle := s.at - e.progressed; {
	case s.isCommitted && !isOpen && s.isExpected && still >= briefQuiet+e.usual.lag*5/4:
		return finished
	case s.isCommitted && !isOpen && min(still, s.at-e.drained) >= long && (!s.isEmpty || idle >= patience/2):
		return finished
	case idle < patience && s.at-e.committed < 10*patience:
		return working
	case s.isExpected:
		// A client need not repeat a last commit that a fault has failed.
		return finished
	case s.isCommitted && s.at-e.changed >= long:
		return finished // a transaction, a backlog or an instance takes forever
	case s.isCommitted:
		return restless
	}
	return stuck
}

func (e *ending) track(s sample) {
	if s.commits > e.commits {
		e.commits = s.commits
		e.seen.commitGap = max(e.seen.commitGap, s.at-e.committed)
		e.committed = s.at
		e.progressed = s.at
	}
	if s.hasChanged {
		if e.isFirst {
			e.seen.flushGap = max(e.seen.flushGap, s.at-e.changed)
		}
		e.changed = s.at
		if s.isCommitted {
			e.seen.lag = s.at - e.committed
		}
	}
	if s.achieved > e.achieved || s.isHeld {
		e.achieved = max(e.achieved, s.achieved)
		e.progressed = s.at
	}
	if s.isHeld || s.transactionTimeout > 0 {
		e.released = s.at
	}
	e.transactionTimeout = max(e.transactionTimeout, s.transactionTimeout)
	if !s.isReady {
		e.rejoined = s.at
	}
	if s.hasBacklog {
		e.drained = s.at
	}
}
