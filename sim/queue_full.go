package sim

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
)

// rejectionTime lets stopped workers join their group and reach its backlog.
const rejectionTime = 3 * time.Second

// stopWorkers lets a backlog grow while the disks fill, and returns its group. It returns nil
// without a declared queue whose letters can find room.
func (r *lastingRun) stopWorkers() *check.ShareGroup {
	t := r.trial
	if !t.scenario.Declared || !t.scenario.ShareGroups[0].DeadLetters || r.exceedsBallast() {
		return nil
	}
	g := t.queues.queue.Groups[0]
	g.Stopped = true
	return g
}

// rejectBacklog has the workers reject their jobs while the disks are full. No dead job may wait
// for its letter, and retention must delete the finished jobs.
func (r *lastingRun) rejectBacklog(g *check.ShareGroup) {
	if g == nil {
		return
	}
	k := r.trial.queues
	g.Stopped = false
	g.Rejects = true
	r.trial.runFor(rejectionTime)
	for _, p := range k.queue.Topic.Partitions {
		_, before := k.leaderOf(p) // new jobs arrive as soon as retention has made room
		r.require(check.RoomToMakeRoom, fullBound, func() string { return k.keepsSpace(p, g, before.SealedEnd) })
	}
	g.Rejects = false
}

// keepsSpace returns which dead jobs or finished segments keep their space; empty if none does.
func (k *queueChecker) keepsSpace(p *check.Partition, g *check.ShareGroup, sealedEnd int64) string {
	h, bounds := k.leaderOf(p)
	if h == nil {
		return fmt.Sprintf("%s has no leader", p)
	}
	answer := k.describe(h, p, g)
	switch d, ok := answer.(*message.ShareDescribed); {
	case !ok:
		return fmt.Sprintf("%s is described as %+v", p, answer)
	case d.DeadPending > 0:
		return fmt.Sprintf("%d dead jobs of %s wait for their letters: %s", d.DeadPending, p, d.DeadLetterProblem)
	case p.Topic.RetentionMillis >= 0 && d.Start >= sealedEnd && bounds.Start() < sealedEnd:
		return fmt.Sprintf("%s is finished below %d, and starts at %d", p, d.Start, bounds.Start())
	}
	return ""
}
