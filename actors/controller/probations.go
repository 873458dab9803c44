package controller

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/troupe-broker/troupe/actors/controller/metadata"
	"github.com/troupe-broker/troupe/actors/controller/probation"
	"github.com/troupe-broker/troupe/actors/controller/voters"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

const (
	// probationCheckTicks is the time between two requests for reports, and between two checks for
	// partitions that can spare a node on probation.
	probationCheckTicks = 5
	// returnTicks is for how long after a probation leaders move back every settleTicks.
	returnTicks = uint64(5 * time.Minute / tickInterval)
	// sickHandoverTicks is the time between two tries of a sick leader to hand the quorum over.
	sickHandoverTicks = 3 * electionTicks
)

// probations is the leader's state for sick nodes.
type probations struct {
	judge probation.Judge
	// checkedIndex is the index of the last image in which no node could step aside any further.
	checkedIndex int64
	// askAt and handOverAt are the ticks from which each may be repeated.
	askAt, handOverAt uint64
	// returnUntil is the tick until which leaders move back.
	returnUntil uint64
}

func (k *Controller) receiveDiskReport(c stage.Context, m *message.DiskReport) {
	from := c.Caller().Address.Node
	if k.leading {
		k.probations.judge.Reported(from, m)
	}
	if from == c.Self().Node && m.IsTroubled() {
		k.ownDisk.slowUntil = k.sessions.ticks + electionTicks
	}
}

// receivePeerReport handles a node's report about other nodes.
func (k *Controller) receivePeerReport(c stage.Context) {
	if !k.leading {
		return
	}
	switch m := c.Message().(type) {
	case *message.LinkDown:
		k.probations.judge.Unreachable(c.Caller().Address.Node, m.Peer)
	case *message.PingReport:
		k.probations.judge.Pinged(c.Caller().Address.Node, m)
	}
}

// judgeNodes begins, enforces and ends probations.
func (k *Controller) judgeNodes(c stage.Context) {
	p, now := &k.probations, k.sessions.ticks
	if k.leading && now < p.returnUntil && now%settleTicks == 0 {
		k.decide(c, request{msg: &metadata.RebalanceLeaders{}})
	}
	if !k.leading || !p.judge.Advance(tickInterval, k.proposedImage) || !k.isQuorumActive() {
		return
	}
	if now >= p.askAt {
		for _, n := range p.judge.WantedReports() {
			c.Send(message.BrokerAt(n), &message.ProbeDisk{})
			p.askAt = now + probationCheckTicks
		}
	}
	if k.raft.BasicStatus().LeadTransferee != raft.None { // raft drops proposals meanwhile
		return
	}
	img := k.proposedImage
	switch change := p.judge.Decide(img.Layers(c.Self().Node, k.opts.Static), c.Now()); {
	case change != nil:
		p.noteChange(c, change, now)
		k.decide(c, request{msg: &metadata.StepAside{Change: change}})
	case len(img.NodesOnProbation()) > 0 && img.Index != p.checkedIndex && now%probationCheckTicks == 0:
		p.checkedIndex = img.Index
		k.decide(c, request{msg: &metadata.StepAside{}})
	case k.image.OnProbation(c.Self().Node) && now >= p.handOverAt:
		k.handOverToFitVoter(c)
	}
}

func (p *probations) noteChange(c stage.Context, r *message.ProbationRecord, now uint64) {
	if r.Reason == message.NoProbation {
		c.Log().Info("probation ended", "node", r.Node)
		p.returnUntil = now + returnTicks
		return
	}
	c.Log().Warn("node put on probation: it gives up its leaderships and ISRs",
		"node", r.Node, "reason", r.Reason.String(), "relapses", r.Count-1)
}

// handOverToFitVoter transfers the quorum's leadership if the others can elect a leader without
// this node, whose vote needs its disk.
func (k *Controller) handOverToFitVoter(c stage.Context) {
	fit := slices.DeleteFunc(k.members(), func(m voters.Member) bool {
		return m.Leader || !m.Voter || !m.Serving || !m.CaughtUp || !m.Active
	})
	if len(fit) < voters.Majority(len(k.conf.GetVoters())) {
		return
	}
	to := slices.MinFunc(fit, func(a, b voters.Member) int { return a.Rank - b.Rank }).ID
	c.Log().Info("handing the metadata quorum over: this node is on probation", "node", nodeID(to))
	k.probations.handOverAt = k.sessions.ticks + sickHandoverTicks
	k.raft.TransferLeader(to)
}
