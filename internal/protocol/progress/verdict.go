// Package progress judges by their history whether groups and transactions advance. The doctor, the
// explanations, the console and the node's metric all use [Group.Judge] and [Transaction.Judge], so
// they agree. Neither has input or output: their facts are ages.
//
// Something is late when it has taken twice as long as its longest recent step. It is [Stuck] if
// that history is long enough to rely on, and until then only [Overdue].
package progress

import (
	"math"
	"slices"
	"time"
)

// DefaultPatience is the least time for which something may stand still. It is twice the interval
// at which Kafka's clients commit.
const DefaultPatience = 10 * time.Second

// UnknownAge is longer than any age that is known.
const UnknownAge = time.Duration(math.MaxInt64)

// State is a verdict in a word. The values appear in metrics and JSON, and do not change.
type State string

// States of a group's partition. A transaction is Advancing, Overdue or Stuck.
const (
	Unsubscribed  State = "unsubscribed"   // the group has gone on to other topics
	Retired       State = "retired"        // it has been without consumers for long
	CaughtUp      State = "caught-up"      // no record waits
	Unknown       State = "unknown"        // no record is known to wait, but some may
	Paused        State = "paused"         // it has no members, and its next commit is not due
	Mirrored      State = "mirrored"       // it has no members, and reads a mirror's copy
	Advancing     State = "advancing"      // records wait, and its next commit is not due
	HeldBack      State = "held-back"      // only records after an open transaction are left
	Growing       State = "growing"        // the lag grows, perhaps only in a burst
	Overdue       State = "overdue"        // a commit is late, by a short history
	FallingBehind State = "falling-behind" // the lag has grown for minutes
	Stuck         State = "stuck"
	Expiring      State = "expiring"       // retention will delete records before they are read
	LosingRecords State = "losing-records" // it has done so
)

// byHarm lists the states, the most harmful last.
var byHarm = []State{Unsubscribed, Retired, CaughtUp, Unknown, Mirrored, Paused, Advancing, HeldBack, Growing,
	Overdue, FallingBehind, Stuck, Expiring, LosingRecords}

// Worse returns the more harmful of two states. The empty one is the least.
func Worse(a, b State) State {
	if slices.Index(byHarm, b) > slices.Index(byHarm, a) {
		return b
	}
	return a
}

// Qualified returns Unknown instead of CaughtUp if a lag is unknown. Other states hold either way.
func (s State) Qualified(hasUnknownLag bool) State {
	if s == CaughtUp && hasUnknownLag {
		return Unknown
	}
	return s
}

// IsHarmful reports whether a state is a finding of the doctor.
func (s State) IsHarmful() bool { return Worse(s, Growing) == s }

// IsLate reports whether a state is Overdue or Stuck.
func (s State) IsLate() bool { return s == Overdue || s == Stuck }

// lateState returns the state of something that is late.
func lateState(isSure bool) State {
	if isSure {
		return Stuck
	}
	return Overdue
}

// Verdict is the judgement of a group's partition.
type Verdict struct {
	// Pace is how the group advances: any state but those of Loss.
	Pace State
	// Loss is Expiring, LosingRecords or empty.
	Loss State
	// Waited is for how long records have waited without a new commit, and Allowed for how long they
	// may. Both are set if Pace is late.
	Waited, Allowed time.Duration
	// Restarts is how often consumers have started meanwhile, if that is a crash loop; otherwise 0.
	Restarts int
}

// State returns the verdict in a word.
func (v Verdict) State() State { return Worse(v.Pace, v.Loss) }
