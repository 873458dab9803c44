package controller

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe-broker/troupe/actors/controller/metadata"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// The deletion clock advances in about agingSteps for each retention, within these bounds.
const (
	agingSteps   = 20
	agingStepMin = 100 * time.Millisecond
	agingStepMax = time.Minute
)

// agingDue is a message to self: this node has led for a step of the deletion clock. A step ends
// with its term, so no time counts twice.
type agingDue struct {
	step time.Duration
	term uint64
}

// scheduleAging keeps a timer running while this node leads and there are deleted topics.
func (k *Controller) scheduleAging(c stage.Context) {
	if !k.leading || k.image.DeletedPartitionCount() == 0 {
		k.aging = nil
		return
	}
	retention := k.image.Layers(c.Self().Node, k.opts.Static).Millis(setting.DeletedTopicRetention)
	due := agingDue{min(max(retention/agingSteps, agingStepMin), agingStepMax), k.raft.BasicStatus().GetTerm()}
	if k.aging == nil || *k.aging != due {
		k.aging = &due
		c.After(due.step, k.aging)
	}
}

func (k *Controller) ageDeleted(c stage.Context, m *agingDue) {
	if m != k.aging {
		return
	}
	k.aging = nil
	if k.leading && k.raft.BasicStatus().GetTerm() == m.term {
		d, _ := k.machine.Decide(k.proposedImage, k.store.nextIndex(), &metadata.AgeDeleted{By: m.step})
		k.propose(c, d, request{})
	}
	k.scheduleAging(c)
}

// logPurges logs the deleted topics that a committed entry purges, if it is this proposal.
func (p *proposal) logPurges(c stage.Context, e *raftpb.Entry) {
	if p.index != e.GetIndex() || p.term != e.GetTerm() {
		return
	}
	for _, t := range p.decision.Change.Removed {
		if t.IsDeleted() {
			c.Log().Info("deleted topic purged: it can no longer be undeleted",
				"topic", t.Deletion().Name, "id", t.ID.String(), "reason", p.purgeReason())
		}
	}
}

func (p *proposal) purgeReason() string {
	_, isAging := p.decision.Records[0].(*message.DeletionClockRecord)
	switch m, isDeletion := p.request.msg.(*message.DeleteTopics); {
	case isAging:
		return setting.DeletedTopicRetention
	case !isDeletion:
		return setting.DeletedTopicPartitions
	case m.Purge == message.PurgeForSpace:
		return "disk space on " + m.By
	default:
		return "request of " + m.By
	}
}
