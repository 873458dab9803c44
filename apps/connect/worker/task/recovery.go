package task

import (
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// recoveryTime is how long a task that has failed must run without a commit to count as recovered.
	recoveryTime = 3 * time.Second
	// passingTime replaces recoveryTime after a source has failed at a record. Reading up to that
	// record can take a while, and it may be gone by now.
	passingTime = time.Minute
	// repeatTimeMax is the longest run whose error can count as a repetition.
	repeatTimeMax = 2 * time.Minute
)

// failure is the place at which a task has failed. The task counts as failed until it has passed
// that place. Otherwise each attempt would look healthy on its way to the same error.
//
// A sink's place is its offsets. A source's place is the topic of its bad record. If the other
// system fails, the only measure is the time that an attempt takes to get there.
type failure struct {
	// topic is empty unless a source has failed at a record.
	topic string
	// offsets are after the records that a sink had read. It is replaced, never changed.
	offsets map[connect.Partition]int64
	message string
	// repeatsWithin is 0 unless two runs in a row have ended with the message. A run that lasts so
	// long has got further.
	repeatsWithin time.Duration
}

// noteError takes the end of a run. openedAt is zero if the run has not opened its connector.
func (f *failure) noteError(message string, openedAt, now time.Time) {
	f.repeatsWithin = 0
	if lasted := now.Sub(openedAt); message == f.message && lasted < repeatTimeMax {
		f.repeatsWithin = 2*lasted + time.Second
	}
	f.message = message
}

// notePlaces keeps an earlier offset that is higher, since the task has not passed it yet.
func (f *failure) notePlaces(places map[connect.Partition]*place) {
	offsets := map[connect.Partition]int64{}
	for p, at := range places {
		next := at.read
		if at.isEnded {
			next++
		}
		offsets[p] = max(next, f.offsets[p])
	}
	f.offsets = offsets
}

// isPassed compares an offset of each place with the failure's. A log can have become shorter.
func (f *failure) isPassed(places map[connect.Partition]*place, offsetOf func(*place) int64) bool {
	for p, at := range places {
		if offsetOf(at) < min(f.offsets[p], at.end) {
			return false
		}
	}
	return true
}

// quietTime returns how long a run must last to count as recovered without a commit.
func (f *failure) quietTime() time.Duration {
	if f.topic != "" {
		return max(passingTime, f.repeatsWithin)
	}
	return max(recoveryTime, f.repeatsWithin)
}

// worked notes progress, after which the next failure has a short pause.
func (u *run) worked(hasRecovered bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.isOver {
		return
	}
	u.hasWorked = true
	if hasRecovered {
		u.report.setState(state.Running)
	}
}

func (u *run) recoverAfter(wait time.Duration) { time.AfterFunc(wait, func() { u.worked(true) }) }

// notePassing is called while the sink has flushed all that was read. It may hold those records
// back for long, so a time without failure must do in place of their commit.
func (s *sinkRun) notePassing() {
	if !s.hasPassed && s.ending == nil &&
		s.earlier.isPassed(s.places, func(at *place) int64 { return at.read }) {
		s.hasPassed = true
		s.recoverAfter(s.earlier.quietTime())
	}
}
