package message

import "time"

// Messages by which a partition's leader learns about a member of a share group from other nodes.

// ShareMember names a member of a share group.
type ShareMember struct{ Group, Member string }

// CheckShareMember asks SharesAt whether a member has records of the node's partitions.
// ShareMemberChecked answers it.
type CheckShareMember struct {
	ShareMember
	// Asker is the partition that asks. Its records do not count.
	Asker PartitionID
	// PastMillis is for how long ago records count that the member has lost unacknowledged.
	PastMillis int64
	// ClaimMillis is for how long no other partition may deliver to the member; 0 claims nothing.
	// WaitMillis is how long its fetches wait meanwhile.
	ClaimMillis, WaitMillis int64
}

// ShareMemberChecked answers CheckShareMember.
type ShareMemberChecked struct {
	// Refused: the member cannot be claimed now.
	Refused bool
	// Busy: it has other records. Unsure: a partition could not be asked.
	Busy, Unsure bool
}

// ReleaseShareMember ends a partition's claim at SharesAt. It has no answer.
type ReleaseShareMember struct {
	ShareMember
	Asker PartitionID
	// RestMillis is for how long the member cannot be claimed again.
	RestMillis int64
}

// ShareClaim reserves a member for the records of one partition.
type ShareClaim struct {
	Owner PartitionID
	Until time.Time
	// Wait is the longest wait of the member's fetches. If it is 0, the member rests: it gets the
	// records of all partitions, and none can claim it.
	Wait time.Duration
}

// ShareClaims is the value that SharesAt publishes.
type ShareClaims map[ShareMember]ShareClaim

// Of returns the claim on a member, if one is in force.
func (all ShareClaims) Of(m ShareMember, now time.Time) (_ ShareClaim, found bool) {
	if claim, exists := all[m]; exists && now.Before(claim.Until) {
		return claim, true
	}
	return ShareClaim{}, false
}

// FindShareMembers asks a group's coordinator for its members. ShareMembersFound answers it.
type FindShareMembers struct{ Group string }

// ShareMembersFound answers FindShareMembers.
type ShareMembersFound struct{ Members []LiveShareMember }

// LiveShareMember is a member whose session lasts for SessionMillis without a further heartbeat.
type LiveShareMember struct {
	Member        string
	SessionMillis int64
}

// RelayAcknowledgements passes on what a member has sent to a partition's former leader.
// ShareResult answers it once that is saved.
type RelayAcknowledgements struct {
	ShareMember
	Partition PartitionID
	Batches   []AckBatch
	Closes    bool
}

// SharePartition implements ShareRequest.
func (m *RelayAcknowledgements) SharePartition() PartitionID { return m.Partition }

func shareMemberFields(c *codec, m *ShareMember) {
	c.string(&m.Group)
	c.string(&m.Member)
}

func (m *CheckShareMember) fields(c *codec) {
	shareMemberFields(c, &m.ShareMember)
	partitionIDFields(c, &m.Asker)
	number(c, &m.PastMillis)
	number(c, &m.ClaimMillis)
	number(c, &m.WaitMillis)
}

func (m *ShareMemberChecked) fields(c *codec) {
	c.bool(&m.Refused)
	c.bool(&m.Busy)
	c.bool(&m.Unsure)
}

func (m *ReleaseShareMember) fields(c *codec) {
	shareMemberFields(c, &m.ShareMember)
	partitionIDFields(c, &m.Asker)
	number(c, &m.RestMillis)
}

func (m *FindShareMembers) fields(c *codec) { c.string(&m.Group) }

func (m *ShareMembersFound) fields(c *codec) {
	list(c, &m.Members, func(c *codec, one *LiveShareMember) {
		c.string(&one.Member)
		number(c, &one.SessionMillis)
	})
}

func (m *RelayAcknowledgements) fields(c *codec) {
	shareMemberFields(c, &m.ShareMember)
	partitionIDFields(c, &m.Partition)
	list(c, &m.Batches, func(c *codec, b *AckBatch) {
		number(c, &b.First)
		number(c, &b.Last)
		list(c, &b.Types, func(c *codec, kind *AckType) { number(c, kind) })
		c.string(&b.Error)
		c.bool(&b.Returned)
	})
	c.bool(&m.Closes)
}
