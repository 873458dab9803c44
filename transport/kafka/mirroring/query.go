// Package mirroring has the requests with which the nodes of a mirror fill their cluster and ask a
// source for its cuts, and checks the batches that they carry.
//
// A request is a DescribeCluster with a [Query] as JSON in the field protocol.MirroringTag, and its
// response has a [Reply] there. Cut, Rights and Takeover need the right to describe the cluster,
// and every other query the right to alter it. All may be repeated.
package mirroring

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/backup"
)

// QueryBytesMax limits the JSON of a query.
const QueryBytesMax = 64 << 20

// Query has one of its fields set, apart from Ticket.
type Query struct {
	Set       *message.SetMirror         `json:"set,omitempty"`
	Topics    *message.AlterMirrorTopics `json:"topics,omitempty"`
	CommitCut *message.CommitMirrorCut   `json:"commit_cut,omitempty"`
	// Appends are for partitions that the node leads.
	Appends []Append `json:"appends,omitempty"`
	// Ticket names the batches of Appends, which the node has in memory. It is empty without any.
	Ticket string `json:"ticket,omitempty"`
	// Progress asks how far the node has copied.
	Progress *ProgressQuery `json:"progress,omitempty"`
	// Cut asks the leader of the metadata quorum for its last cut, and to keep taking them.
	Cut *CutQuery `json:"cut,omitempty"`
	// Takeover asks what a failback starts from.
	Takeover *TakeoverQuery `json:"takeover,omitempty"`
	// States are for the coordinators of streams and share groups.
	States []StateStep `json:"states,omitempty"`
	// Rights asks a source for its Rights. It is the id of the cluster that asks.
	Rights string `json:"rights,omitempty"`
	// Credentials replace the stored ones, and name
	// each user once.
	Accounts    *message.NoteAccounts `json:"accounts,omitempty"`
	Credentials []backup.Credential   `json:"credentials,omitempty"`
}

// Append is a message.MirrorBatches. It has the size of its batches, and Query.Ticket leads to
// them.
type Append struct {
	Partition   message.PartitionID `json:"p"`
	LeaderEpoch int32               `json:"epoch"`
	// From is -1 to ask where the log ends, and for its last record.
	From  int64 `json:"from"`
	Bytes int   `json:"bytes,omitempty"`
	// LogStart is a log start for afterwards, at most From; 0: it stays.
	LogStart int64 `json:"start,omitempty"`
}

// Appended is the result of an Append.
type Appended struct {
	Problem message.Problem `json:"problem,omitzero"`
	// End is the committed end of the log.
	End int64 `json:"end"`
	// Last is nil if it was not asked for, or if the last batch has no record.
	Last *Digest `json:"last,omitempty"`
}

// ProgressQuery names a mirror.
type ProgressQuery struct {
	Mirror string `json:"mirror"`
	// Commits asks for those of each partition.
	Commits bool `json:"commits,omitempty"`
}

// Progress is how far a node has copied a partition that it leads.
type Progress struct {
	Partition   message.PartitionID `json:"p"`
	LeaderEpoch int32               `json:"epoch"`
	// End is the committed end of the log; -1 while it is not known.
	End int64 `json:"end"`
	// Confirmed: the log is known to be a beginning of the source's.
	Confirmed bool `json:"confirmed,omitempty"`
	// SourceEnd is the source's high watermark in the last response.
	SourceEnd int64 `json:"source_end"`
	// CompleteMillis is a time of which the copy has all records; 0 if the node knows none.
	CompleteMillis int64 `json:"complete,omitempty"`
	// LastMillis is the timestamp of the last batch that the node has copied.
	LastMillis int64 `json:"last,omitempty"`
	// QuietMillis is for how long the source has had no new record, as far as the node knows.
	QuietMillis int64 `json:"quiet,omitempty"`
	// LowestCut is the lowest end at which the copy is consistent. Below it, the source's
	// compaction may have removed the only record of a key.
	LowestCut int64 `json:"lowest_cut,omitempty"`
	// Skipped are the offsets above the last cut that the source deleted before they were copied.
	Skipped []Range `json:"skipped,omitempty"`
	// Missed describes such offsets that a reader of the copy may have wanted.
	Missed string `json:"missed,omitempty"`
	// Bytes counts what the node has copied.
	Bytes int64 `json:"bytes,omitempty"`
	// Error is why the last attempt has failed.
	Error string `json:"error,omitempty"`
	// Commits has, by the source's producer id, when its last commit marker arrived.
	Commits map[int64]int64 `json:"commits,omitempty"`
}

// Range has the offsets from From on and below To.
type Range struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// CutQuery asks for a cut.
type CutQuery struct {
	// TakesPartial: the client knows CutTopic.LacksLeader and CutTopic.IsUnpaused.
	TakesPartial bool `json:"takes_partial,omitempty"`
	// Known is the Time of the last cut that the client has. That one is not sent again, nor are
	// the values of states that it had.
	Known time.Time `json:"known,omitzero"`
}

// Cut is a cluster at a moment at which each transaction has its commit marker in all of its
// partitions or in none. It has only what the client may describe, and the state of the topics
// that the client may read.
type Cut struct {
	// Time is before any part of it was read.
	Time   time.Time      `json:"time"`
	Topics []CutTopic     `json:"topics"`
	Groups []backup.Group `json:"groups,omitempty"`
	// GroupSettings are those of the groups that have any.
	GroupSettings []GroupSettings `json:"group_settings,omitempty"`
}

// CutTopic is a topic in a cut.
type CutTopic struct {
	Name string          `json:"name"`
	ID   message.TopicID `json:"id"`
	// IsCopy: a mirror writes it, whose appends no pause holds.
	IsCopy     bool           `json:"is_copy,omitempty"`
	Partitions []CutPartition `json:"partitions"`
	// LacksLeader: a partition has no leader, so the cut has no partitions or offsets of the topic.
	LacksLeader bool `json:"lacks_leader,omitempty"`
	// IsUnpaused: commits went on while its ends were read, because another topic lacks a leader.
	IsUnpaused bool `json:"is_unpaused,omitempty"`
	// HidesStates: it has states that the client may not read.
	HidesStates bool `json:"hides_states,omitempty"`
}

// IsPartial reports whether a topic lacks a leader.
func (c *Cut) IsPartial() bool {
	for _, t := range c.Topics {
		if t.LacksLeader {
			return true
		}
	}
	return false
}

// CutPartition is a partition in a cut.
type CutPartition struct {
	// Start is from before the cut, so no group of the cut has had records below it deleted later.
	Start  int64 `json:"start"`
	Stable int64 `json:"stable"`
	End    int64 `json:"end"`
	// States are those of its stream and its share groups.
	States []State `json:"states,omitempty"`
}

// Reply answers a Query.
type Reply struct {
	// Problem refuses the whole query.
	Problem message.Problem `json:"problem,omitzero"`
	// Leader is that of the metadata quorum, as far as the node knows.
	Leader message.NodeID `json:"leader"`
	// Problems has an entry for each item of a request to the controller.
	Problems []message.Problem `json:"problems,omitempty"`
	Appended []Appended        `json:"appended,omitempty"`
	Progress []Progress        `json:"progress,omitempty"`
	States   []StateResult     `json:"states,omitempty"`
	Rights   *Rights           `json:"rights,omitempty"`
	Takeover Takeover          `json:"takeover,omitzero"`
	// Cut is nil if there is no new one. CutError is why the last attempt has failed.
	Cut      *Cut   `json:"cut,omitempty"`
	CutError string `json:"cut_error,omitempty"`
	// Now is the time of the node, in a reply to Cut.
	Now time.Time `json:"now,omitzero"`
}
