package message

import "github.com/troupe-broker/troupe/internal/protocol"

// The leader of the metadata quorum adds up the stored bytes of each budget, and records which
// budgets are full.
//
//	each node ─ PartitionSizes ─▶ leader ─ ConfigRecord ─▶ image ─▶ Leadership ─▶ replicas

// ResourceBudget has the limits for the topics that begin with its name.
const ResourceBudget ResourceKind = protocol.BudgetResource

// BudgetFullAt is the key of a ResourceBudget that is set while its topics refuse records. Its
// value is the bytes that they had then. Only the controller sets it.
const BudgetFullAt = "full.at.bytes"

// PartitionSizes reports to the quorum's leader the stored bytes of partitions that have a budget,
// and that the sender's node leads. It has no answer.
type PartitionSizes struct{ Sizes []PartitionSize }

// PartitionSize has the bytes of one copy of a partition.
type PartitionSize struct {
	Partition PartitionID
	Bytes     int64
}

// MeasureBudgets asks the quorum's leader for its last sums. BudgetsMeasured answers it.
type MeasureBudgets struct{}

// BudgetsMeasured has the budgets whose sums are known, ordered by prefix.
type BudgetsMeasured struct{ Sums []BudgetSum }

// BudgetSum has the stored bytes of the topics with a prefix.
type BudgetSum struct {
	Prefix string
	Bytes  int64
}

func (m *PartitionSizes) fields(c *codec) {
	list(c, &m.Sizes, func(c *codec, s *PartitionSize) {
		partitionIDFields(c, &s.Partition)
		number(c, &s.Bytes)
	})
}

func (*MeasureBudgets) fields(*codec) {}

func (m *BudgetsMeasured) fields(c *codec) {
	list(c, &m.Sums, func(c *codec, s *BudgetSum) {
		c.string(&s.Prefix)
		number(c, &s.Bytes)
	})
}
