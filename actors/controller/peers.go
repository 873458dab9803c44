package controller

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// peer is the state of the connection to another node's controller.
type peer struct {
	// disconnected is set when the connection is lost, until the next message.
	disconnected bool
	// disconnectedAt is the tick at which it was lost.
	disconnectedAt uint64

	// lastMessageAt is the time of the last message, in milliseconds since 1970.
	lastMessageAt int64
	// caughtUpAt is the last time at which the peer had the whole metadata log, likewise; 0 if
	// never.
	caughtUpAt int64
}

// campaign is a message to self: stand for election if there is still no leader.
type campaign struct{ tries int }

const (
	// campaignDelayMax bounds the random delay before a voter that has lost the leader campaigns,
	// so that two do not campaign at once.
	campaignDelayMax = 100 * time.Millisecond
	// campaignTries is how often it campaigns. Other voters may learn a little later that the
	// leader is gone, and grant no vote until then.
	campaignTries = 5
	// startCampaignTries is the same after a start: other nodes may start later, and connections
	// take time.
	startCampaignTries = 20
	// snapshotTimeout bounds how long a snapshot may be in flight.
	snapshotTimeout = 30 * time.Second
)

// notePeerMessage records a message from another node's controller, and watches that controller.
func (k *Controller) notePeerMessage(c stage.Context) {
	from := c.Caller().Address
	n := from.Node
	if from.Kind != message.KindController || n == c.Self().Node {
		return
	}
	p := k.peers[n]
	if p == nil {
		p = &peer{disconnected: true}
		k.peers[n] = p
	}
	p.lastMessageAt = c.Now().UnixMilli()
	if p.disconnected {
		p.disconnected = false
		c.Watch(message.ControllerAt(n))
	}
}

// peerDisconnected handles the loss of the connection to another node, or the end of its
// controller.
//
// If that was the leader, this node does not wait for an election timeout: raft forgets the leader
// and campaigns. Since the others may still be connected to it, raft asks them first (PreVote).
func (k *Controller) peerDisconnected(c stage.Context, m *stage.Terminated) {
	n := m.Address.Node
	if p := k.peers[n]; p != nil {
		p.disconnected = true
		p.disconnectedAt = k.sessions.ticks
	}
	k.dropRequestsFrom(m.Address)
	if k.raft == nil {
		return
	}
	k.guard.Disconnected(n)
	for _, id := range k.membersOf(n) {
		k.raft.ReportUnreachable(id)
	}
	if k.leader() == n {
		if err := k.raft.ForgetLeader(); err != nil {
			c.Log().Warn("raft: leader not forgotten after its connection was lost", "err", err)
		}
		k.campaignSoon(c, campaignTries)
	}
	k.processReady(c)
}

func (k *Controller) campaignSoon(c stage.Context, tries int) {
	if tries > 0 && k.isVoter() {
		c.After(time.Duration(c.Rand().Int64N(int64(campaignDelayMax))), &campaign{tries})
	}
}

func (k *Controller) campaign(c stage.Context, m *campaign) {
	if k.leader() != message.NoNode || !k.mayCampaign() {
		return
	}
	if err := k.raft.Campaign(); err != nil {
		c.Log().Warn("raft: campaign failed", "err", err)
	}
	k.processReady(c)
	k.campaignSoon(c, m.tries-1)
}
