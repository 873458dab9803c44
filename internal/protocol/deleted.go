package protocol

import (
	"strings"
	"time"
)

// Tags for deleted topics.
const (
	// DeletedTopicsTag of DescribeCluster carries a DeletedQuery, and its DeletedReply.
	DeletedTopicsTag = 10_600
	// WithDeletedTag asks Metadata, ListPartitionReassignments and DescribeLogDirs, when they list all
	// topics, for the deleted ones too. These appear under their aliases.
	WithDeletedTag = 10_003
	// StoredIDTag of a topic in Metadata has the id of its files and stored state, if that differs.
	StoredIDTag = 10_004
	// PurgeTag makes a DeleteTopics final. The request may then name deleted topics by their aliases.
	PurgeTag = 10_000
)

// aliasMark is in no topic's name.
const aliasMark = "~"

// TopicAlias returns the name that a topic has while it is deleted, such as "orders~ID".
func TopicAlias(name, id string) string { return name + aliasMark + id }

// SplitAlias undoes TopicAlias. It returns any other name as it is.
func SplitAlias(alias string) (name, id string, isAlias bool) { return strings.Cut(alias, aliasMark) }

// IsAlias reports whether a name stands for a deleted topic.
func IsAlias(name string) bool { return strings.Contains(name, aliasMark) }

// DeletedQuery is a request about deleted topics. One field is set.
type DeletedQuery struct {
	// Retention asks for how long deleted topics are kept, in DeletedReply.RetentionMillis.
	Retention bool           `json:"retention,omitempty"`
	List      *DeletedFilter `json:"list,omitempty"`
	// Measure asks a node for the partitions that it leads.
	Measure  *DeletedFilter `json:"measure,omitempty"`
	Undelete *Undelete      `json:"undelete,omitempty"`
}

// DeletedFilter selects deleted topics.
type DeletedFilter struct {
	// Name limits the reply to the topics that had this name, unless it is empty.
	Name string `json:"name,omitempty"`
	// Since is the timestamp for DeletedLog.FirstSince; 0: none.
	Since int64 `json:"since,omitempty"`
}

// Undelete brings a deleted topic back.
type Undelete struct {
	ID        string            `json:"id"`
	Name      string            `json:"name"`
	Settings  map[string]string `json:"settings,omitempty"`
	SkipRules bool              `json:"skip_rules,omitempty"`
	DryRun    bool              `json:"dry_run,omitempty"`
}

// DeletedReply answers a DeletedQuery.
type DeletedReply struct {
	Code    int16  `json:"code,omitempty"`
	Message string `json:"message,omitempty"`
	// Topics answer List, the oldest first.
	Topics []DeletedTopic `json:"topics,omitempty"`
	// Logs answer Measure. A partition that cannot be measured is left out.
	Logs []DeletedLog `json:"logs,omitempty"`
	// Warnings answer Undelete, with the limits that the topic has on its return; -1: no limit.
	Warnings        []string `json:"warnings,omitempty"`
	RetentionMillis int64    `json:"retention_ms,omitempty"`
	RetentionBytes  int64    `json:"retention_bytes,omitempty"`
}

// DeletedTopic is a topic that can be undeleted.
type DeletedTopic struct {
	Name      string    `json:"name"`
	ID        string    `json:"id"`
	DeletedAt time.Time `json:"deleted_at"`
	DeletedBy string    `json:"deleted_by"`
	// Left is for how long it is still kept.
	Left time.Duration `json:"left"`
	// Leaders has a node for each partition, or -1.
	Leaders []int32 `json:"leaders"`
	// Alias is its name in lists of replicas, and Settings are its minimums of in-sync replicas and
	// racks. Release 0.6 reports neither.
	Alias    string            `json:"alias,omitempty"`
	Settings map[string]string `json:"settings,omitempty"`
	// IsBucket is set for a key-value bucket or an object store. Release 0.6 does not report it.
	IsBucket bool `json:"is_bucket,omitempty"`
	// TombstoneMillis is delete.retention.ms of a compacted topic. Release 0.6 does not report it.
	TombstoneMillis int64 `json:"tombstone_ms,omitempty"`
}

// DeletedLog is a partition of a deleted topic.
type DeletedLog struct {
	ID    string `json:"id"`
	Start int64  `json:"start"`
	End   int64  `json:"end"`
	Bytes int64  `json:"bytes"`
	// FirstSince is the first offset whose timestamp is DeletedFilter.Since or later, or else End.
	FirstSince int64 `json:"first_since"`
}
