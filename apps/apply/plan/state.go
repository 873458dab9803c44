package plan

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/internal/registry/transfer"
)

// State has the parts of a cluster that the files and the scope concern.
type State struct {
	// Topics are all that the caller may describe. Only those of concern have settings.
	Topics map[string]TopicState
	Groups map[string]GroupState
	// Users have their SCRAM mechanisms.
	Users map[string][]string
	// Passwords are those of the files, by user.
	Passwords map[string]Password
	Rules     []security.Rule
	Policy    security.Policy
	// Caller is the principal that makes the changes; empty if it is unknown.
	Caller string
	Quotas []security.Quota
	// Budgets are all that the caller may see.
	Budgets []protocol.BudgetUse
	// Schemas is nil without a registry.
	Schemas *transfer.Snapshot
	// Connectors is nil without a worker.
	Connectors map[string]ConnectorState
	// Stored has what Connect's topics show of the connectors, if no worker was asked.
	Stored StoredConnectors
	// Samples are taken of the topics that would be pruned.
	Samples map[string]Sample
}

// StoredConnectors are read from the topics of all groups of workers. Names can repeat.
type StoredConnectors struct {
	ByGroup map[string]map[string]ConnectorState
	// Err is why some may be missing.
	Err error
}

// Sample describes the last records of a topic.
type Sample struct {
	HasDeadLetters bool
	// IsForbidden is set if the caller may not read them. Pruning needs no such right.
	IsForbidden bool
	Err         error
}

// Settings are those of a topic or a group.
type Settings struct {
	// Own are the overrides.
	Own map[string]string
	// All has the defaults too.
	All []kmsg.DescribeConfigsResponseResourceConfig
	// Err is why they cannot be read.
	Err error
}

// TopicState is a topic that exists.
type TopicState struct {
	Settings
	Partitions int32
	// Replicas are the fewest that a partition has after its move.
	Replicas int16
	// ReplicaCounts has the numbers of replicas before and after moves; nil if moves were not read.
	ReplicaCounts []int16
	IsInternal    bool
	IsUndeletable bool
	// Mirror is set for a read-only copy.
	Mirror string
}

// GroupState has the settings of a name, which need not be that of a group yet.
type GroupState struct {
	Settings
	IsShareGroup bool
}

// Comparison is the result of comparing a secret with the stored one.
type Comparison int

// The results.
const (
	Unknown Comparison = iota
	Same
	Different
)

// Password is the one that a user is to have.
type Password struct {
	// Value is empty if there is none yet. One can then be generated into File, if that is set.
	Value, File string
	Stored      Comparison
}

// ConnectorState is a connector of the workers, of the files, or of both.
type ConnectorState struct {
	// Stored is nil if it does not exist. Troupe's workers hide its secrets.
	Stored map[string]string
	// Wanted has the settings of the files, with their secrets.
	Wanted map[string]string
	// Changed names the settings in which they differ; nil unless a worker has compared them.
	Changed     []string
	Definitions []client.Definition
	State       string
	// Topics are those that it has used.
	Topics []string
	// HidesTopics is set if the worker does not track its topics, and its settings do not list them.
	HidesTopics bool
}
