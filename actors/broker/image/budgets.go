package image

import (
	"iter"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Budget has the limits of a prefix.
type Budget struct {
	protocol.Budget
	// FullAt is 0 unless the topics refuse records. It is their size when they began to.
	FullAt int64
}

// BudgetFrom returns the budget with these settings.
func BudgetFrom(prefix string, own Overrides) Budget {
	b := Budget{Budget: protocol.Budget{Prefix: prefix}}
	for name, value := range own {
		n, _ := strconv.ParseInt(value, 10, 64) // the controller has checked it
		if limit := b.Limit(name); limit != nil {
			*limit = n
		} else if name == message.BudgetFullAt {
			b.FullAt = n
		}
	}
	return b
}

// Budgets returns all budgets, ordered by prefix.
func (i *Image) Budgets() iter.Seq[Budget] {
	return func(yield func(Budget) bool) {
		for prefix, own := range i.Configured(message.ResourceBudget) {
			if !yield(BudgetFrom(prefix, own)) {
				return
			}
		}
	}
}

// HasBudgets reports whether there is any budget.
func (i *Image) HasBudgets() bool {
	for range i.Configured(message.ResourceBudget) {
		return true
	}
	return false
}

// BudgetsOf returns the budgets that cover a topic, the longest prefix first. It takes one look-up
// for each character of the name, however many budgets there are.
func (i *Image) BudgetsOf(topic string) iter.Seq[Budget] {
	return func(yield func(Budget) bool) {
		if !i.HasBudgets() || protocol.StateOf(topic) != "" || protocol.IsAlias(topic) {
			return
		}
		key := configKey(message.ResourceBudget, topic)
		for n := len(topic); n > 0; n-- {
			if own, found := i.configs.Get(key[:1+n]); found && !yield(BudgetFrom(topic[:n], own)) {
				return
			}
		}
	}
}

// FullBudget returns the prefix of a budget that refuses a topic's records; empty if none does.
func (i *Image) FullBudget(topic string) string {
	for b := range i.BudgetsOf(topic) {
		if b.FullAt > 0 {
			return b.Prefix
		}
	}
	return ""
}

// TopicsUnder returns the topics that count for a budget, ordered by name.
func (i *Image) TopicsUnder(b Budget) iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		for t := range i.TopicsFrom(b.Prefix) {
			if !strings.HasPrefix(t.Name, b.Prefix) || (b.Covers(t.Name) && !yield(t)) {
				return
			}
		}
	}
}

// PartitionsUnder returns the number of partitions that count for a budget.
func (i *Image) PartitionsUnder(b Budget) (count int64) {
	for t := range i.TopicsUnder(b) {
		count += int64(len(t.Partitions))
	}
	return count
}

// BudgetUses returns all budgets with their use. measured are the sums of the quorum's leader.
func (i *Image) BudgetUses(measured []message.BudgetSum) (all []protocol.BudgetUse) {
	sums := make(map[string]int64, len(measured))
	for _, s := range measured {
		sums[s.Prefix] = s.Bytes
	}
	for b := range i.Budgets() {
		bytes, isKnown := sums[b.Prefix]
		if !isKnown {
			bytes = -1
		}
		all = append(all, protocol.BudgetUse{Budget: b.Budget, UsedPartitions: i.PartitionsUnder(b), UsedBytes: bytes,
			IsFull: b.FullAt > 0})
	}
	return all
}
