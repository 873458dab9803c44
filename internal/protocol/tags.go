// Package protocol defines the tagged fields (KIP-482) that Troupe adds to Kafka's protocol. The
// broker and its clients both import it.
//
// Kafka counts its own tags from 0 and skips unknown ones, as older releases of Troupe do. A
// response has a field only if the request had the same one. Structures travel as JSON.
//
//	Request                      Tag    In the request     In the response
//	DescribeCluster              10000  empty              ClusterLevels
//	DescribeCluster              10100  vitals.Query       vitals.Reply
//	DescribeCluster              10200  cut.Query          cut.Reply
//	DescribeCluster              10300  restoring.Query    restoring.Reply
//	DescribeCluster              10301  record batches     absent
//	DescribeCluster              10400  MirrorQuery        MirrorReply
//	DescribeCluster              10401  mirroring.Query    mirroring.Reply
//	DescribeCluster              10500  QueueChange        QueueChanged
//	DescribeCluster              10600  DeletedQuery       DeletedReply
//	DescribeCluster              10700  BlockQuery         BlockReply
//	DescribeCluster              10800  BudgetQuery        BudgetReply
//	DeleteTopics                 10000  empty: purge       absent
//	Metadata                     10003  empty              absent; deleted topics are listed
//	ListPartitionReassignments   10003  empty              absent; deleted topics are listed
//	OffsetCommit                 10000  expected offsets   absent
//	OffsetFetch                  10000  empty, in a group  absent
//	Metadata                     10000  empty              each partition's preferred leader
//	Metadata                     10001  empty              the mirror's name, in each copy
//	Metadata                     10002  empty              empty, if the metadata is outdated
//	DescribeGroups               10000  empty              GroupProgress, in each group
//	ConsumerGroupDescribe        10000  empty              GroupProgress, in each group
//	DescribeTransactions         10000  empty              TransactionProgress, in each state
//	ListTransactions             10000  empty              one byte: 1 if the list is complete
//	AlterPartitionReassignments  10000  planned, release   empty
//	ListPartitionReassignments   10000  empty              Placements
//	DescribeShareGroupOffsets    10000  QueueQuery         QueueState, in each partition
//	ShareFetch, ShareAcknowledge 10000  a job's error      absent
//	ShareFetch, ShareAcknowledge 10001  empty: no failure  absent
package protocol

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Tags of DescribeCluster.
const (
	// LevelsTag asks for the feature level and the releases of the nodes.
	LevelsTag = 10_000
	// VitalsTag carries what a node reports about itself: see sdk/vitals.
	VitalsTag = 10_100
	// BackupTag carries the steps of a backup: see transport/kafka/cut.
	BackupTag = 10_200
	// RestoreTag carries the steps of a restore: see transport/kafka/restoring.
	RestoreTag = 10_300
	// RestoreBatchesTag carries the batches of a restoring.Append.
	RestoreBatchesTag = 10_301
	// MirrorTag carries what operators ask of mirrors: see MirrorQuery.
	MirrorTag = 10_400
	// MirroringTag carries the steps of a mirror: see transport/kafka/mirroring.
	MirroringTag = 10_401
)

// StartTag marks a value in `__consumer_offsets` that is a group's start, and no commit.
const StartTag = 10_001

// CopyTag asks Metadata which topics are read-only copies. Each has the name of its mirror.
const CopyTag = 10_001

// OutdatedTag asks Metadata whether the node lacks a lease. Only then the response has it too.
const OutdatedTag = 10_002

// OnlyCopiesTag, in a group of an OffsetFetch, asks for -1 in place of the offsets that no mirror
// has committed.
const OnlyCopiesTag = 10_000

// ExpectedOffsetTag makes an OffsetCommit conditional. It is empty in the request. In a partition
// it has the only offset that the commit may replace, in eight bytes. Without it, there must be
// none.
const ExpectedOffsetTag = 10_000

// ExpectedOffset returns the offset in the tags of a partition, or -1.
func ExpectedOffset(tags *kmsg.Tags) int64 {
	if value, _ := Field(tags, ExpectedOffsetTag); len(value) == 8 {
		return int64(binary.BigEndian.Uint64(value))
	}
	return -1
}

// SetExpectedOffset sets the offset in the tags of a partition.
func SetExpectedOffset(tags *kmsg.Tags, offset int64) {
	tags.Set(ExpectedOffsetTag, binary.BigEndian.AppendUint64(nil, uint64(offset)))
}

// ProgressTag asks DescribeGroups and ConsumerGroupDescribe for the progress of each group, and
// DescribeTransactions for that of each transactional ID.
const ProgressTag = 10_000

// CompleteTag asks ListTransactions whether its list is complete. The byte is 0 if the response may
// leave out a transactional ID: the client may not see one, or a coordinator has no leader.
const CompleteTag = 10_000

// DescribableTag asks ListGroups for only the groups that the client may describe. Otherwise
// DESCRIBE on the cluster lists all, as in Kafka.
const DescribableTag = 10_000

// PlacementTag asks ListPartitionReassignments for the Placements of the requested partitions. In
// AlterPartitionReassignments it is PlannedMoves or ReleasePartitions.
const PlacementTag = 10_000

// Field returns the value of a tagged field, and whether the field is there. It may be empty.
func Field(tags *kmsg.Tags, tag uint32) (value []byte, found bool) {
	tags.Each(func(t uint32, v []byte) {
		if t == tag {
			value, found = v, true
		}
	})
	return value, found
}
