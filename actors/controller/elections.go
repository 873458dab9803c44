package controller

import (
	"cmp"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// campaign is a message to self: stand for election if there is still no leader.
type campaign struct{ tries int }

// leaderlessTerms counts the terms that this node has entered since it last knew a leader.
//
// A vote counts once it is synced. If a needed voter takes longer for that than the election
// timeout, each candidate gives up before the vote arrives, and no leader is ever elected. So each
// failed election doubles the timeout. Only a majority's pre-votes begin a term, so a node that is
// cut off does not count.
type leaderlessTerms uint8

// electionBackoffMax is how often the election timeout doubles.
const electionBackoffMax = 4

func (t *leaderlessTerms) add() { *t = min(*t+1, electionBackoffMax+1) }

// failed is the number of those terms before the present one.
func (t leaderlessTerms) failed() int { return max(int(t)-1, 0) }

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
	// electionTrips is how many round trips an election takes: pre-vote, vote and first heartbeat.
	electionTrips = 3
)

// tickRaft advances raft's clock. Raft's election timeout is a fixed number of ticks, so a node
// that does not lead leaves ticks out to lengthen it.
func (k *Controller) tickRaft(c stage.Context) {
	if k.followsOther(c) && c.Link(k.leader()).Silent {
		k.forgetLeader(c)
	}
	if !k.mayCampaign() {
		return
	}
	k.tickCredit += electionTicks
	if cost := k.electionTimeout(c); k.tickCredit >= cost {
		k.tickCredit = min(k.tickCredit-cost, electionTicks-1)
		k.raft.Tick()
	}
}

// electionTimeout returns the shortest time without a leader after which raft campaigns, in ticks.
// A follower waits at least as long as its link to the leader does, which knows the recent delays.
func (k *Controller) electionTimeout(c stage.Context) uint64 {
	if k.leader() == c.Self().Node {
		return electionTicks
	}
	timeout := electionTicks + ticksIn(electionTrips*k.longestRoundTrip(c))
	if k.followsOther(c) {
		timeout = max(timeout, ticksIn(c.Link(k.leader()).Patience))
	}
	return timeout << k.leaderless.failed()
}

func ticksIn(d time.Duration) uint64 { return uint64(d / tickInterval) }

// longestRoundTrip returns the round trip to the most distant voter.
func (k *Controller) longestRoundTrip(c stage.Context) (longest time.Duration) {
	for _, id := range k.conf.GetVoters() {
		longest = max(longest, c.Link(nodeID(id)).RoundTrip)
	}
	return longest
}

// forgetLeader campaigns without waiting for an election timeout. Since the others may still reach
// the leader, raft asks them first (PreVote).
func (k *Controller) forgetLeader(c stage.Context) {
	if err := k.raft.ForgetLeader(); err != nil {
		c.Log().Warn("raft: leader not forgotten after its connection was lost", "err", err)
	}
	k.campaignSoon(c, 0, campaignTries)
}

// retrySplitVote campaigns again if a voter has refused this candidate's last try. A stalled sync
// lines two candidates up, and raft would leave their tie to the election timeout.
func (k *Controller) retrySplitVote(c stage.Context, m *raftpb.Message) {
	if m.GetType() != raftpb.MsgVoteResp || !m.GetReject() {
		return
	}
	k.refusedTerm = max(k.refusedTerm, m.GetTerm())
	s := k.raft.BasicStatus()
	if k.campaignsDue == 0 && s.RaftState == raft.StateCandidate && s.GetTerm() == m.GetTerm() {
		k.campaignSoon(c, k.longestRoundTrip(c), 1)
	}
}

// campaignSoon campaigns after a pause, when it is this voter's turn.
func (k *Controller) campaignSoon(c stage.Context, pause time.Duration, tries int) {
	if tries > 0 && k.isVoter() {
		k.campaignsDue++
		c.After(pause+k.campaignTurn(c)+time.Duration(c.Rand().Int64N(int64(campaignDelayMax))), &campaign{tries})
	}
}

// campaignTurn returns how long this voter leaves the election to others that it can reach.
//
// Over a distance, a short random delay would not keep two candidates from splitting the votes. So
// voters take turns by preferred rack and id, two round trips apart. A voter in a better rack also
// goes first without any distance, and one on probation goes last.
func (k *Controller) campaignTurn(c stage.Context) (wait time.Duration) {
	preferred := k.preferredRacks(k.image)
	rank := func(n message.NodeID) int { return k.image.RackRank(preferred, n) }
	self, turn, lead := c.Self().Node, 2*k.longestRoundTrip(c), time.Duration(0)
	for _, id := range k.conf.GetVoters() {
		n := nodeID(id)
		if p := k.peers[n]; p != nil && p.disconnected || c.Link(n).Silent || cmp.Or(cmp.Compare(rank(n), rank(self)), cmp.Compare(n, self)) >= 0 {
			continue
		}
		wait += turn
		if rank(n) < rank(self) {
			lead = campaignDelayMax
		}
	}
	if k.image.OnProbation(self) {
		lead += electionTicks * tickInterval
	}
	return wait + lead
}

// campaign stands for election. The next try leaves this one the time to succeed.
func (k *Controller) campaign(c stage.Context, m *campaign) {
	if k.leader() != message.NoNode || !k.mayCampaign() {
		return
	}
	// After a failed election, a try must not end another one whose votes may still be synced.
	s, isPatient, tries := k.raft.BasicStatus(), k.leaderless.failed() > 0, m.tries-1
	switch {
	case isPatient && k.store.savedState < k.store.state.number:
		tries = m.tries
	case isPatient && s.RaftState == raft.StateCandidate && s.GetTerm() != k.refusedTerm:
	default:
		if err := k.raft.Campaign(); err != nil {
			c.Log().Warn("raft: campaign failed", "err", err)
		}
		k.processReady(c)
	}
	k.campaignSoon(c, electionTrips*k.longestRoundTrip(c), tries)
}
