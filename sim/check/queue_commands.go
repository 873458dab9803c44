package check

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// ResetOffsets is the action of a QueueCommand that sets a partition's start offset.
const ResetOffsets protocol.QueueAction = "reset"

// QueueCommand is an operator's purge, cancellation, retry or reset.
type QueueCommand struct {
	Action protocol.QueueAction
	// Job is the only one that it applies to; nil if it names none.
	Job *Job
	// Below has the offsets below which a purge or a reset ends all jobs.
	Below map[*Partition]int64
	// Discard: its jobs get no letters.
	Discard bool

	// sent and confirmed enclose its effect. confirmed is never if the outcome is not known.
	sent, confirmed time.Duration
	// spared is how many of its jobs were in flight.
	spared int64
}

// Command must be called before a command is sent.
func (g *ShareGroup) Command(c *QueueCommand) {
	c.sent = g.queue.history.Now()
	c.confirmed = never
	g.commands = append(g.commands, c)
}

// Confirmed records the success of a command, which has left so many jobs to their members.
func (g *ShareGroup) Confirmed(c *QueueCommand, spared int64) {
	c.confirmed = g.queue.history.Now()
	c.spared = spared
	g.queue.history.changed()
}

// Refused records that a command has had no effect.
func (g *ShareGroup) Refused(c *QueueCommand) {
	g.commands = slices.DeleteFunc(g.commands, func(other *QueueCommand) bool { return other == c })
}

func (c *QueueCommand) covers(j *Job) bool {
	if c.Job != nil {
		return c.Job == j
	}
	return c.Action == protocol.RetryJobs || (j.offset >= 0 && j.offset < c.Below[j.Partition])
}

// mayHit reports whether the command can have been applied to a job within a time.
func (c *QueueCommand) mayHit(j *Job, in timeSpan) bool {
	return c.covers(j) && c.sent < in.to && c.confirmed >= in.from
}

// commanded reports whether an action without Discard can have been applied to a job within a time.
func (g *ShareGroup) commanded(action protocol.QueueAction, j *Job, in timeSpan) bool {
	return slices.ContainsFunc(g.commands, func(c *QueueCommand) bool {
		return c.Action == action && !c.Discard && c.mayHit(j, in)
	})
}

func (c *QueueCommand) resets(p *Partition) bool {
	_, names := c.Below[p]
	return c.Action == ResetOffsets && names
}

// mayHaveGoneBack reports whether the group can have forgotten what it knew of a partition.
func (g *ShareGroup) mayHaveGoneBack(p *Partition) bool {
	return g.queue.mayHaveLostRecords() ||
		slices.ContainsFunc(g.commands, func(c *QueueCommand) bool { return c.resets(p) })
}

// reopened returns the time of the last confirmed reset after which a job has to end once more;
// -never if there is none.
func (g *ShareGroup) reopened(j *Job) time.Duration {
	for _, c := range slices.Backward(g.commands) {
		if j.inLog && c.resets(j.Partition) && c.confirmed != never && !c.covers(j) {
			return c.sent
		}
	}
	return -never
}

// checkCommand checks that the jobs of a confirmed purge or cancellation have not come back.
func (g *ShareGroup) checkCommand(c *QueueCommand) {
	if c.Action != protocol.PurgeJobs && c.Action != protocol.CancelJob {
		return
	}
	left := c.spared
	for _, j := range g.queue.jobs {
		if !c.covers(j) || g.mayHaveGoneBack(j.Partition) || !g.fateOf(j).isFetchedAfter(c.confirmed) {
			continue
		}
		if left--; left < 0 {
			g.queue.history.Fail(FinishedJobStays, "Group %s: %v was delivered after the %s at %v, which left %d jobs.",
				g.Name, j, c.Action, c.confirmed, c.spared)
		}
	}
}
