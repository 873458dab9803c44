package protocol

import (
	"fmt"
	"strings"
)

// BudgetsTag of DescribeCluster carries a BudgetQuery, and its BudgetReply.
const BudgetsTag = 10_800

// BudgetResource is the type of resource with which IncrementalAlterConfigs changes a budget. The
// resource's name is the prefix. Kafka has no such type.
const BudgetResource = 120

// The settings of a budget.
const (
	BudgetPartitions = "budget.partitions"
	BudgetRetention  = "budget.retention.ms"
	BudgetBytes      = "budget.bytes"
)

// NoRetentionLimit is the retention of a budget that lifts the limit of a shorter prefix.
const NoRetentionLimit = -1

// Budget has the limits of the topics whose names begin with a prefix. A limit of 0 is not set.
type Budget struct {
	Prefix string `json:"prefix"`
	// Partitions and Bytes limit the sums over the topics, without replicas.
	Partitions int64 `json:"partitions,omitempty"`
	Bytes      int64 `json:"bytes,omitempty"`
	// RetentionMillis limits each topic. The longest prefix that sets it decides.
	RetentionMillis int64 `json:"retention_ms,omitempty"`
}

// Limit returns the field for a setting; nil if a budget has no such setting.
func (b *Budget) Limit(setting string) *int64 {
	switch setting {
	case BudgetPartitions:
		return &b.Partitions
	case BudgetRetention:
		return &b.RetentionMillis
	case BudgetBytes:
		return &b.Bytes
	}
	return nil
}

// Covers reports whether a topic counts for the budget. The cluster's own topics count for none.
func (b Budget) Covers(topic string) bool {
	return strings.HasPrefix(topic, b.Prefix) && StateOf(topic) == ""
}

// CheckBudgetPrefix refuses a prefix with which no topic's name can begin.
func CheckBudgetPrefix(prefix string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	if prefix == "" || len(prefix) > 249 || strings.Trim(prefix, allowed) != "" {
		return fmt.Errorf("no topic begins with %.60q: write a prefix of ASCII letters, digits, dots, dashes "+
			"and underscores, without *", prefix)
	}
	return nil
}

// BudgetUse is a budget with what its topics use.
type BudgetUse struct {
	Budget
	UsedPartitions int64 `json:"used_partitions"`
	// UsedBytes is -1 while it is not known.
	UsedBytes int64 `json:"used_bytes"`
	// IsFull is set while the topics refuse new records.
	IsFull bool `json:"full"`
}

// BudgetInWords names a budget in a refusal.
func BudgetInWords(prefix string) string { return budgetWords + prefix + "'" }

const budgetWords = "the budget of the prefix '"

// NamesBudget reports whether a refusal is for a budget. Kafka's protocol has one error code for
// all policies, so only the message shows that.
func NamesBudget(refusal string) bool { return strings.Contains(refusal, budgetWords) }

// FullBudgetReason returns why a record is refused under the budget of a prefix.
func FullBudgetReason(prefix string) string {
	return BudgetInWords(prefix) + " has no bytes left: delete records or topics, " +
		"or have it raised with 'troupe budget set'"
}

// BudgetQuery is a request about budgets.
type BudgetQuery struct {
	// List asks for the budgets that the client may see.
	List bool `json:"list,omitempty"`
}

// BudgetReply answers a BudgetQuery.
type BudgetReply struct {
	Code    int16  `json:"code,omitempty"`
	Message string `json:"message,omitempty"`
	// Budgets are ordered by prefix.
	Budgets []BudgetUse `json:"budgets,omitempty"`
}
