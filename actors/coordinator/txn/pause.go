package txn

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
)

// A backup pauses the commits of all coordinators, and waits for the markers of earlier commits.
// Until it resumes them, each transaction has its commit marker in all of its partitions or in
// none. Aborts go on: a backup aborts what is open anyway.
//
// A pause is not in the log. The backup learns at its end whether it has lasted, so no clock
// decides whether a cut is valid.

const (
	// pauseTimeMax is below holdTime, so that one pause gives no producer an error.
	pauseTimeMax = 4 * time.Second
	// pausesMax is how many pauses a coordinator has at once.
	pausesMax = 16
)

// pause stops commits from began up to until.
type pause struct {
	token        uint64
	began, until time.Time
	// caller waits until committing is empty; 0 once it has its reply.
	caller brain.Caller
	// committing are the transactions that were decided before, and still lack markers.
	committing []*transaction
}

func (t *Transactions) pauseCommits(now time.Time, from brain.Caller, m *message.PauseCommits) {
	if len(t.pauses) >= pausesMax {
		t.reply(from, &message.CommitsPaused{})
		return
	}
	p := &pause{token: m.Token, began: now, until: now.Add(min(m.For, pauseTimeMax)), caller: from}
	for _, x := range t.byID {
		if x.state == prepareCommit {
			p.committing = append(p.committing, x)
		}
	}
	t.pauses = append(t.pauses, p)
}

func (t *Transactions) resumeCommits(from brain.Caller, m *message.ResumeCommits) {
	named := func(p *pause) bool { return p.token == m.Token }
	t.reply(from, &message.CommitsResumed{Unbroken: slices.ContainsFunc(t.pauses, named), LeaderEpoch: t.env.LeaderEpoch})
	t.endPauses(named)
}

// endPauses removes pauses. After the last one, the held requests are decided again.
func (t *Transactions) endPauses(ends func(*pause) bool) {
	if len(t.pauses) == 0 {
		return
	}
	for _, p := range t.pauses {
		if ends(p) {
			t.reply(p.caller, &message.CommitsPaused{})
		}
	}
	t.pauses = slices.DeleteFunc(t.pauses, ends)
	if len(t.pauses) == 0 {
		t.holds.completed = append(t.holds.completed, slices.Sorted(maps.Keys(t.holds.byID))...)
	}
}

// updatePauses answers the pauses whose markers are written, and ends those whose time is over or
// whose clock has been set back.
func (t *Transactions) updatePauses(now time.Time) {
	for _, p := range t.pauses {
		p.committing = slices.DeleteFunc(p.committing, func(x *transaction) bool { return x.state != prepareCommit })
		if len(p.committing) == 0 {
			t.reply(p.caller, &message.CommitsPaused{Drained: true, LeaderEpoch: t.env.LeaderEpoch})
			p.caller = 0
		}
	}
	t.endPauses(func(p *pause) bool { return now.Before(p.began) || !now.Before(p.until) })
}

// mustWait reports whether a request would decide a commit during a pause.
func (t *Transactions) mustWait(m *message.EndTxn) bool {
	x := t.byID[m.TransactionalID]
	return len(t.pauses) > 0 && m.Commit && x != nil && x.state == ongoing
}
