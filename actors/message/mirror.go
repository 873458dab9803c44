package message

import "github.com/troupe-broker/troupe/persistence/logview"

// A mirror copies another cluster. Its state is in the metadata: one record for the
// mirror and one for its last cut, and one for each topic and partition that it has copied. See
// docs/design/mirrors.md.

// MirrorState is whether a mirror copies.
type MirrorState int8

// The states. The last two are final.
const (
	MirrorRunning MirrorState = iota
	MirrorPaused
	// MirrorFailedOver: it has given up its source, and its topics are being promoted or have been.
	MirrorFailedOver
	// MirrorPromoted: all its topics were promoted with all their records.
	MirrorPromoted
)

// Mirror is a mirror without its topics.
type Mirror struct {
	Name string
	// ID distinguishes it from an earlier mirror of the same name.
	ID TopicID
	// Version counts its changes, from 1.
	Version int64
	State   MirrorState
	// Definition is a protocol.MirrorDefinition as JSON. It has the credentials for the source.
	Definition string
	// SourceCluster is the id of the source.
	SourceCluster string
	// HasCuts: the source takes cuts, and readers see the copies only up to the last one.
	HasCuts bool
	// ACLs are those that the source had when they were last copied.
	ACLs []ACL
	// MovedGroups no longer get the source's offsets.
	MovedGroups []string
	// PromotedTopics are not copied again, even if they are deleted here.
	PromotedTopics []string
	// CopiedGroups have offsets from the source, so they lose those that it deletes. They are in
	// order. Release 0.4.0 has stored none.
	CopiedGroups []string
	// Reports describe its failovers, as package mirror encodes them.
	Reports []string
}

// MirrorCut is the last cut of a source that all copies have reached.
type MirrorCut struct {
	// Sequence counts the cuts, from 1.
	Sequence int64
	// Millis is when the source took it, since 1970.
	Millis int64
	// Offsets are those of the cut that groups here may still lack, as package mirror encodes them.
	// It also names the topics that are at earlier cuts.
	Offsets string
	// OfCopies: some of the source's topics are copies themselves, so the cut can tear a transaction.
	OfCopies bool
}

// MirroredTopic is what the metadata has about a topic that a mirror copies, or has copied.
type MirroredTopic struct {
	// Mirror is the name of the mirror.
	Mirror string
	// SourceID is the topic's id at the source; zero if the source has no ids.
	SourceID TopicID
	// Promoted: clients may write, and the mirror may not.
	Promoted bool
	// Stopped is why nothing more is copied, with the remedy; empty while the copy goes on.
	Stopped string
	// Settings are those of the source when they were last copied.
	Settings []ConfigEntry
	// CompleteMillis is a time, since 1970, of which the copy has all records.
	CompleteMillis int64
	// CaughtUp: the copy has reached the source's end once, so a record that it misses is reported.
	CaughtUp bool
}

// RewindCause is why the tail of a copied partition is void.
type RewindCause int8

// The causes.
const (
	NoRewind RewindCause = iota
	// RewindToCut: a failover has chosen the last cut. The tail is set aside.
	RewindToCut
	// RewindDiverged: the source of a failback lacks the tail, which is set aside. Compaction may have
	// relied on it.
	RewindDiverged
	// RewindOutdated: the log cannot be continued, and is copied again. Its records are kept in a
	// file until then.
	RewindOutdated
)

// Rewind voids the records from an offset on that are of earlier leader epochs. Each replica
// truncates its own log before it serves or fetches in LeaderEpoch.
type Rewind struct {
	Cause       RewindCause
	LeaderEpoch int32
	To          int64
	// AsideFrom is the first offset that is set aside, if it is above To. The source has the records
	// between them, or they are set aside already.
	AsideFrom int64
}

// MirroredPartition is what the metadata has about a partition that a mirror copies, or has copied.
// It outlives the mirror, since a replica may have been away.
type MirroredPartition struct {
	// Limited: readers see the log only up to End, and with read_committed up to Stable.
	Limited bool
	// Start, Stable and End are those of the last cut. After a promotion, End is where the copy ended.
	Start, Stable, End int64
	Rewind             Rewind
	// PromotedEpoch is the first leader epoch in which clients may write; 0 before the promotion.
	PromotedEpoch int32
}

// MirroredProducer is set in the producer id of a transaction that was copied from another cluster
// or from a backup. No cluster assigns such ids.
const MirroredProducer = 1 << 62

// MirrorRecord sets or removes a mirror. It keeps the mirror's cut.
type MirrorRecord struct {
	Mirror
	Gone bool
}

// MirrorCutRecord replaces the cut of a mirror.
type MirrorCutRecord struct {
	Mirror string
	Cut    MirrorCut
}

// MirroredTopicRecord sets or removes what a topic has from its mirror.
type MirroredTopicRecord struct {
	Topic TopicID
	MirroredTopic
	Gone bool
}

// MirroredPartitionRecord replaces what a partition has from its mirror. It changes no epoch.
type MirroredPartitionRecord struct {
	Partition PartitionID
	MirroredPartition
}

// SetMirror asks the controller to create, replace or remove a mirror, and to add and remove the
// ACLs by which it differs from its last version. Results answers it, with one problem.
type SetMirror struct {
	// Mirror has the version after the present one.
	Mirror Mirror
	Remove bool
	// WithTopics deletes the topics that are not promoted. Without it they refuse the removal.
	WithTopics bool
}

// MirrorTopicOp is what happens to a topic of a mirror.
type MirrorTopicOp int8

// The operations.
const (
	// MirrorCreate creates the copy, with ReplicationFactor, SourceID, Settings and Partitions.
	MirrorCreate MirrorTopicOp = iota + 1
	// MirrorAdopt makes a copy of an existing topic, with the same fields. With Diverged, the logs are
	// rewound to the ends of Partitions.
	MirrorAdopt
	// MirrorFollow applies the changes of Settings, and adds the Partitions that the copy lacks.
	MirrorFollow
	// MirrorStop sets Stopped, or clears it.
	MirrorStop
	// MirrorComplete sets CompleteMillis.
	MirrorComplete
	// MirrorStartOver empties the Partitions that are still in their leader epochs.
	MirrorStartOver
	// MirrorPromote makes the topic writable. Partitions have the ends and the source's leader epochs.
	// A limited log ends at its cut instead.
	// If it is repeated, it only raises the ends of logs that were not limited.
	MirrorPromote
	// MirrorRejoin is MirrorAdopt with Tails.
	MirrorRejoin
)

// AlterMirrorTopics asks the controller to change topics of a mirror, each on its own. Results
// answers it, in order.
type AlterMirrorTopics struct {
	Mirror   string
	MirrorID TopicID
	Topics   []MirrorTopicChange
}

// MirrorTopicChange is a change of one topic. Its operation names the fields that count.
type MirrorTopicChange struct {
	Op   MirrorTopicOp
	Name string
	// ID is that of the topic in this cluster. MirrorCreate ignores it.
	ID                TopicID
	SourceID          TopicID
	ReplicationFactor int16
	Settings          []ConfigEntry
	Partitions        []MirrorPosition
	Diverged          bool
	Stopped           string
	CompleteMillis    int64
	// Tails has one for each partition that the topic has here.
	Tails []MirrorTail
}

// MirrorTail is what becomes of the records above the end to which a partition is rewound.
type MirrorTail struct {
	// AsideFrom is that of the Rewind.
	AsideFrom int64
	// Tier replaces a tier that reaches beyond the end. It has the next version.
	Tier logview.Tier
}

// MirrorPosition is a place in a partition.
type MirrorPosition struct {
	Index       int32
	LeaderEpoch int32
	End         int64
}

// CommitMirrorCut asks the controller to move the cut of a running or paused mirror, in all
// partitions or in none. Results answers it, with one problem.
type CommitMirrorCut struct {
	Mirror   string
	MirrorID TopicID
	// Cut has the sequence after the present one.
	Cut MirrorCut
	// Partitions are those that move.
	Partitions []CutPartition
}

// CutPartition is a partition in a cut. Its log is committed up to End.
type CutPartition struct {
	Partition          PartitionID
	Start, Stable, End int64
	// RewindEpoch is that of the last Rewind before the log was seen to reach End.
	RewindEpoch int32
}

// MirrorBatches asks the leader of a mirror's partition to append batches with their own offsets.
// Appended answers it as it answers RestoreBatches.
type MirrorBatches struct {
	// LeaderEpoch is the one in which the sender has read From.
	LeaderEpoch int32
	// From is where the log must end. If it ends elsewhere, nothing is appended.
	From int64
	// Batches are checked, and belong to the partition.
	Batches []byte
}

func mirrorFields(c *codec, m *Mirror) {
	c.string(&m.Name)
	c.id(&m.ID)
	number(c, &m.Version)
	number(c, &m.State)
	c.string(&m.Definition)
	c.string(&m.SourceCluster)
	c.bool(&m.HasCuts)
	list(c, &m.ACLs, aclFields)
	list(c, &m.MovedGroups, (*codec).string)
	list(c, &m.PromotedTopics, (*codec).string)
	if m.CopiedGroups != nil || m.Reports != nil { // the tag shows it
		list(c, &m.CopiedGroups, (*codec).string)
	}
	if m.Reports != nil {
		list(c, &m.Reports, (*codec).string)
	}
}

func mirrorCutFields(c *codec, m *MirrorCut) {
	number(c, &m.Sequence)
	number(c, &m.Millis)
	c.string(&m.Offsets)
	c.bool(&m.OfCopies)
}

func (r *MirrorRecord) fields(c *codec) {
	mirrorFields(c, &r.Mirror)
	c.bool(&r.Gone)
}

func (r *MirrorCutRecord) fields(c *codec) {
	c.string(&r.Mirror)
	mirrorCutFields(c, &r.Cut)
}

func (r *MirroredTopicRecord) fields(c *codec) {
	c.id(&r.Topic)
	c.string(&r.Mirror)
	c.id(&r.SourceID)
	c.bool(&r.Promoted)
	c.string(&r.Stopped)
	list(c, &r.Settings, configEntryFields)
	number(c, &r.CompleteMillis)
	c.bool(&r.CaughtUp)
	c.bool(&r.Gone)
}

func (r *MirroredPartitionRecord) fields(c *codec) {
	c.id(&r.Partition.Topic)
	number(c, &r.Partition.Index)
	c.bool(&r.Limited)
	number(c, &r.Start)
	number(c, &r.Stable)
	number(c, &r.End)
	number(c, &r.Rewind.Cause)
	number(c, &r.Rewind.LeaderEpoch)
	number(c, &r.Rewind.To)
	number(c, &r.PromotedEpoch)
	if r.Rewind.AsideFrom != 0 {
		number(c, &r.Rewind.AsideFrom)
	}
}

func (r *MirroredPartitionRecord) metadataRecord() recordTag {
	if r.Rewind.AsideFrom != 0 {
		return tagRejoinedPartition
	}
	return tagMirroredPartition
}

// newRejoinedPartition returns a record whose fields include Rewind.AsideFrom.
func newRejoinedPartition() MetadataRecord {
	return &MirroredPartitionRecord{MirroredPartition: MirroredPartition{Rewind: Rewind{AsideFrom: -1}}}
}

func (m *SetMirror) fields(c *codec) {
	mirrorFields(c, &m.Mirror)
	c.bool(&m.Remove)
	c.bool(&m.WithTopics)
}

func (m *AlterMirrorTopics) fields(c *codec) {
	c.string(&m.Mirror)
	c.id(&m.MirrorID)
	list(c, &m.Topics, func(c *codec, t *MirrorTopicChange) {
		number(c, &t.Op)
		c.string(&t.Name)
		c.id(&t.ID)
		c.id(&t.SourceID)
		number(c, &t.ReplicationFactor)
		list(c, &t.Settings, configEntryFields)
		list(c, &t.Partitions, func(c *codec, p *MirrorPosition) {
			number(c, &p.Index)
			number(c, &p.LeaderEpoch)
			number(c, &p.End)
		})
		c.bool(&t.Diverged)
		c.string(&t.Stopped)
		number(c, &t.CompleteMillis)
		if t.Op == MirrorRejoin {
			list(c, &t.Tails, func(c *codec, tail *MirrorTail) {
				number(c, &tail.AsideFrom)
				tierFields(c, &tail.Tier)
			})
		}
	})
}

func (m *CommitMirrorCut) fields(c *codec) {
	c.string(&m.Mirror)
	c.id(&m.MirrorID)
	mirrorCutFields(c, &m.Cut)
	list(c, &m.Partitions, func(c *codec, p *CutPartition) {
		c.id(&p.Partition.Topic)
		number(c, &p.Partition.Index)
		number(c, &p.Start)
		number(c, &p.Stable)
		number(c, &p.End)
		number(c, &p.RewindEpoch)
	})
}
