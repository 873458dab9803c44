package group

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// Whether a client may commit depends on its membership, so Groups decides that. committedOffsets
// stores what is allowed.

// commitOffsets is S70-S72.
func (g *Groups) commitOffsets(now time.Time, m *message.CommitOffsets) *message.OffsetsCommitted {
	o := g.byName[m.Group]
	g.fenceOutdated(now, o)
	if o != nil && o.consumerGroup != nil {
		return g.commitConsumerOffsets(now, o, m)
	}
	is, code := g.validateCommit(o, m)
	if code != message.OK {
		return &message.OffsetsCommitted{Code: code}
	}
	if is != nil {
		g.renewSession(now, o, is)
	}
	return g.offsets.storeOffsets(now, m, nil)
}

// commitConsumerOffsets is commitOffsets for a group by KIP-848.
func (g *Groups) commitConsumerOffsets(now time.Time, o *Group, m *message.CommitOffsets) *message.OffsetsCommitted {
	c, code := o.consumerGroup.validateCommitter(now, m)
	if code != message.OK {
		return &message.OffsetsCommitted{Code: code}
	}
	return g.offsets.storeOffsets(now, m, c)
}

func (g *Groups) validateCommit(o *Group, m *message.CommitOffsets) (*member, message.Code) {
	switch {
	case o == nil && m.Generation < 0:
		return nil, message.OK
	case o == nil && m.AtLeastV9, o.shareGroup() != nil:
		return nil, message.GroupIDNotFound
	case o == nil:
		return nil, message.IllegalGeneration
	case o.streamsGroup() != nil:
		return nil, o.streamsGroup().CheckCommit(m)
	case m.Generation < 0 && o.state == empty:
		return nil, message.OK
	case m.Generation < 0 && m.Member == "" && m.Instance == "":
		return nil, message.UnknownMemberID
	}
	is, code := o.findMember(m.Member, m.Instance)
	switch {
	case code != message.OK:
	case m.Generation != o.generation:
		code = message.IllegalGeneration
	case o.state == completing:
		code = message.RebalanceInProgress
	}
	return is, code
}

// commitTxnOffsets is S96. The reply follows later if the transaction has to be verified first.
func (g *Groups) commitTxnOffsets(now time.Time, from Caller, m *message.CommitTxnOffsets, verified bool) {
	g.fenceOutdated(now, g.byName[m.Group])
	if code := g.validateTxnCommit(now, m); code != message.OK {
		g.reply(from, &message.OffsetsCommitted{Code: code})
		return
	}
	answer := g.offsets.storeTxnOffsets(now, from, m, verified)
	if answer == nil {
		return
	}
	if answer.Code == message.OK {
		g.releaseCommitter(now, m)
	}
	g.reply(from, answer)
}

// releaseCommitter answers the committing member's held heartbeat: before a client ends its
// transaction it checks that it is still a member. Until the transaction has ended no further
// heartbeat of the group is held.
func (g *Groups) releaseCommitter(now time.Time, m *message.CommitTxnOffsets) {
	if o := g.byName[m.Group]; o != nil && m.Member != "" {
		g.releaseMember(now, o, m.Member)
	}
}

// validateTxnCommit checks the membership of a client that names a member id. A rebalance is no
// reason to refuse: a member that leaves the generation commits what it has read at that point.
func (g *Groups) validateTxnCommit(now time.Time, m *message.CommitTxnOffsets) message.Code {
	o, code := g.byName[m.Group], message.OK
	switch {
	case o.shareGroup() != nil:
		code = message.GroupIDNotFound
	case o == nil && m.Generation < 0, m.Generation < 0 && m.Member == "" && m.Instance == "":
	case o == nil:
		code = message.IllegalGeneration
	case o.consumerGroup != nil:
		named := m.CommitOffsets
		named.AtLeastV9 = true
		_, code = o.consumerGroup.validateCommitter(now, &named)
		if code == message.OK && m.Generation >= 0 && o.consumerGroup.member(m.Member).epoch != m.Generation {
			code = message.StaleMemberEpoch
		}
	case o.streamsGroup() != nil:
		named := m.CommitOffsets
		named.AtLeastV9 = true
		code = o.streamsGroup().CheckCommit(&named)
	default:
		_, code = o.findMember(m.Member, m.Instance)
		if code == message.OK && m.Generation != o.generation {
			code = message.IllegalGeneration
		}
	}
	if code == message.StaleMemberEpoch {
		return message.IllegalGeneration // the protocol has no other code for it
	}
	return code
}
