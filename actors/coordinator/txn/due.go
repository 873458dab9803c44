package txn

import (
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
)

// Due is part of brain.StateMachine.
func (t *Transactions) Due() (due time.Time) {
	due = t.retryAt
	if len(t.open) > 0 {
		due = earlier(due, t.abortChecked.Add(t.settings.AbortCheckInterval))
	}
	if len(t.byID) > 0 {
		due = earlier(due, t.retentionChecked.Add(t.settings.RetentionCheckInterval))
	}
	if held := t.holds.due(); !held.IsZero() {
		due = earlier(due, held)
	}
	for _, p := range t.pauses {
		due = earlier(due, p.until)
	}
	return due
}

// earlier returns the earlier of two times, where zero for a means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}

// Expire is part of brain.StateMachine.
func (t *Transactions) Expire(now time.Time) brain.Effects {
	t.followClock(now)
	t.effects.Replies = t.holds.expire(now)
	if !t.retryAt.IsZero() && !t.retryAt.After(now) {
		t.resendMarkers(now)
	}
	if !t.abortChecked.Add(t.settings.AbortCheckInterval).After(now) {
		t.abortChecked = now
		t.abortTimedOut(now)
	}
	if !t.retentionChecked.Add(t.settings.RetentionCheckInterval).After(now) {
		t.retentionChecked = now
		t.expireIDs(now)
	}
	return t.takeEffects(now)
}

// followClock keeps transactions from outlasting their timeout when the clock has been set back.
func (t *Transactions) followClock(now time.Time) {
	if now.Before(t.abortChecked) {
		t.abortChecked = now
	}
}

// abortTimedOut is S97.
func (t *Transactions) abortTimedOut(now time.Time) {
	for _, x := range t.allOpen() {
		x.started = min(x.started, now.UnixMilli()) // the clock may have been ahead
		if now.UnixMilli()-x.started > x.timeout.Milliseconds() {
			t.abort(now, x)
		}
	}
}

// expireIDs deletes transactional ids that have not been used for the retention time.
func (t *Transactions) expireIDs(now time.Time) {
	for _, x := range t.all() {
		if x.state.idle() && len(x.deferred) == 0 && now.UnixMilli()-x.updated >= t.settings.Retention.Milliseconds() {
			t.removeID(x)
			t.effects.Records = append(t.effects.Records, brain.Record{Key: recordKey(x.id)})
		}
	}
}
