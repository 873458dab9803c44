package partition

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// recopy is the state of a replica whose damage no repair in place removes. As a leader it resigns.
// As a follower it copies the whole log anew:
//
//	RepairFetch without a range ─▶ the leader checks all of its own log (serve_recopy.go)
//	  ─▶ no more fetches ─▶ out of the ISR ─▶ RepairFetched ─▶ truncate ─▶ fetch
//
// The follower sends no fetch between its last request and the truncation, so it cannot rejoin the
// ISR with records that it is about to remove. Its old segments stay until it is in sync again.
type recopy struct {
	// request is the RepairFetch in flight; 0 if there is none.
	request stage.RequestID
	// checks counts the checks of the damage since a repair has made progress.
	checks uint8
	// scheduled is set while a checkDamage is on its way.
	scheduled bool
	// isLeaving is set while the follower must not fetch.
	isLeaving bool
	// refusal is the last refusal that was logged.
	refusal message.Code
}

// checkDamage is the partition's message to itself while it has damage.
type checkDamage struct{}

const (
	checkDamageInterval = 250 * time.Millisecond
	// repairChecks is the number of checks for which a repair in place may make no progress.
	repairChecks = 12
)

// isMissing reports whether damage has no bytes that a repair could overwrite.
func isMissing(d logview.Damaged) bool { return d.From == d.To }

// watch schedules a check while a replicated log has damage.
func (r *recopy) watch(c stage.Context, l localLog, damaged []logview.Damaged) {
	if !r.scheduled && len(damaged) > 0 && len(l.leadership.Replicas) > 1 {
		r.scheduled = true
		c.After(checkDamageInterval, &checkDamage{})
	}
}

// reset gives up the present attempt.
func (r *recopy) reset() { *r = recopy{scheduled: r.scheduled} }

// recopier is a Partition that gets rid of its damage, or helps a follower to.
type recopier struct{ *Partition }

func (p recopier) checkDamage(c stage.Context) {
	r, l := &p.repairs.recopy, p.localLog()
	r.scheduled = false
	if l.open && p.repairs.forgetAbsent(l) {
		p.publish(c)
		p.repairs.fetch(c, l)
	}
	r.watch(c, l, p.repairs.damaged)
	switch {
	case len(p.repairs.damaged) == 0:
		r.reset()
		p.fetch(c)
	case !l.open:
	case r.checks < repairChecks && !r.isLeaving && !slices.ContainsFunc(p.repairs.damaged, isMissing):
		r.checks++
	case p.replica.Leads():
		if p.repairs.handOvers.resigns(c, l, &p.replica) {
			p.resignLeadership(c, damagedLeaderEvent, &p.repairs.damaged[0])
		}
	// Only a log that agrees with the leader's has no records of its own.
	case r.request == 0 && l.shared >= 0 && !p.removal().MustSetAsideLog():
		r.request = c.Ask(p.leaderAddress(), &message.RepairFetch{LeaderEpoch: l.leadership.LeaderEpoch}, repairTimeout)
	}
}

// recopyRefusals has the reasons of refusals that can last.
var recopyRefusals = map[message.Code]string{
	message.CorruptMessage:    "the leader's log is damaged too",
	message.NotEnoughReplicas: "min.insync.replicas or min.insync.racks needs this replica",
}

// answered takes the leader's answer to the request to start over.
func (p recopier) answered(c stage.Context, code message.Code) {
	r := &p.repairs.recopy
	r.request = 0
	where := []any{"topic", p.replica.Leadership().TopicName, "partition", p.carried.ID.Index}
	switch {
	case p.phase != open || (code != message.OK && code != message.ReplicaNotAvailable):
		if reason := recopyRefusals[code]; reason != "" && code != r.refusal {
			r.refusal = code
			c.Log().Warn("damaged log not copied anew; it is tried again", append(where, "reason", reason)...)
		}
		r.isLeaving = false
		p.fetch(c)
	case !r.isLeaving:
		r.isLeaving = true
		p.fetcher.ended(c, 0)
	case code == message.OK:
		c.Log().Warn("damaged log set aside: it is copied anew from the leader", where...)
		r.reset()
		p.carried.recopyEpoch = p.replica.Leadership().LeaderEpoch
		t := emptyAt(0) // the leader's next answer has the start
		t.isDamaged = true
		p.truncate(c, t)
	}
}

// deleteDamagedCopy deletes the segments that were set aside, if there are any. After an unclean
// election they stay, since they may have records that the new leader lacks.
func (l localLog) deleteDamagedCopy(c stage.Context) {
	if l.open && l.HasDamagedCopy() && l.leadership.UncleanEpoch <= l.carried.recopyEpoch {
		remove := l.ReleaseDamagedCopy()
		c.Offload(removeCost, func() any { return &damagedCopyDeleted{remove()} })
	}
}

// damagedCopyDeleted is the result of deleting those segments off the actor.
type damagedCopyDeleted struct{ err error }

// finish deletes the old segments once the new copy has everything that is committed.
func (p recopier) finish(c stage.Context) {
	if r := &p.replica; p.phase == open && p.log.HasDamagedCopy() && r.InSync() && r.HasCaughtUp() {
		p.localLog().deleteDamagedCopy(c)
	}
}
