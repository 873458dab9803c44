package sim

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
)

// rejectionTime lets stopped workers join their group and reach its backlog.
const rejectionTime = 3 * time.Second

// overdraftShare is the part of a disk that letters get after another program has taken all free
// space: a sixteenth of the reserve, which is a sixteenth of the disk.
const overdraftShare = 16 * 16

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
	total, _, _ := r.faulty[0].Disk.Usage()
	lettersMax := r.lettersWithRoom + total/overdraftShare
	r.trial.runFor(rejectionTime)
	for _, p := range k.queue.Topic.Partitions {
		_, before := k.leaderOf(p) // new jobs arrive as soon as retention has made room
		r.require(check.RoomToMakeRoom, fullBound, func() string {
			if r.Foreign && r.letterBytes() >= lettersMax { // the disk has no more for them
				return ""
			}
			return k.keepsSpace(p, g, before.SealedEnd)
		})
	}
	g.Rejects = false
}

// letterBytes returns the size of the longest replica of the dead letters.
func (r *lastingRun) letterBytes() (most int64) {
	for _, h := range r.faulty {
		var bytes int64
		for _, file := range filesOf(h.Disk, r.trial.topics[1].Partitions[0].ID().Dir(), ".log") {
			if info, err := h.Disk.Stat(file); err == nil {
				bytes += info.Size()
			}
		}
		most = max(most, bytes)
	}
	return most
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
