package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/internal/client/budget"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// planBudgets runs after the changes of topics and queues are known.
func (p *planner) planBudgets() {
	after := map[string]protocol.BudgetUse{}
	for _, b := range p.state.Budgets {
		after[b.Prefix] = b
	}
	declared := map[string]bool{}
	for _, want := range p.files.Budgets {
		has, exists := after[want.Prefix]
		c := Change{Action: Create, Place: want.Place}
		if exists {
			c.Action = Update
		}
		p.planBudget(c, want.Budget, has.Budget)
		declared[want.Prefix] = true
		after[want.Prefix] = protocol.BudgetUse{Budget: want.Budget, UsedPartitions: has.UsedPartitions}
	}
	for _, b := range p.state.Budgets {
		switch {
		case declared[b.Prefix]:
		case p.Prune.Covers(Budget, b.Prefix):
			p.planBudget(Change{Action: Delete}, protocol.Budget{Prefix: b.Prefix}, b.Budget)
			delete(after, b.Prefix)
		default:
			p.leave(Budget, b.Prefix, "", p.typed.Covers(Budget, b.Prefix))
		}
	}
	for _, prefix := range keys(after) {
		p.checkPartitionBudget(after[prefix])
	}
	p.checkRetentionBudgets(after)
}

func (p *planner) planBudget(c Change, want, has protocol.Budget) {
	step := budget.Change{Budget: want}
	for _, l := range budget.Limits {
		from, to := *l.In(&has), *l.In(&want)
		if from == to {
			continue
		}
		detail := Detail{Name: l.Name, To: new(cmp.Or(l.Format(to), "(none)"))}
		if from != 0 {
			detail.From = new(l.Format(from))
		}
		c.Details = append(c.Details, detail)
		step.Limits = append(step.Limits, l)
	}
	c.Kind = Budget
	c.Name = want.Prefix
	c.Phase = ChangeBudgets
	c.Step = step
	if len(c.Details) > 0 {
		p.add(c)
	}
}

// addedPartitions returns how many partitions a change adds at least.
func (p *planner) addedPartitions(c *Change) int64 {
	has, exists := p.state.Topics[c.Name]
	switch step := c.Step.(type) {
	case NewTopic:
		if c.Phase == CreateTopics || c.Phase == AddPartitions {
			return int64(max(step.Partitions, 1) - has.Partitions)
		}
	case NewQueue:
		if !exists {
			return int64(max(step.Topic.Partitions, 1))
		}
	}
	return 0
}

// checkPartitionBudget finds new partitions that brokers accept one by one, but not together.
func (p *planner) checkPartitionBudget(b protocol.BudgetUse) {
	if b.Partitions == 0 {
		return
	}
	var visible, added int64
	var last *Change
	for _, c := range p.Changes {
		if n := p.addedPartitions(c); n > 0 && b.Covers(c.Name) {
			added += n
			last = c
		}
	}
	if last == nil {
		return
	}
	for name, t := range p.state.Topics {
		if b.Covers(name) {
			visible += int64(t.Partitions)
		}
	}
	if total := max(visible, b.UsedPartitions) + added; total > b.Partitions {
		p.Refuse(last.Place, "%s: the files need %d partitions, but %s allows %d",
			last, total, protocol.BudgetInWords(b.Prefix), b.Partitions)
	}
}

// checkRetentionBudgets compares the retention.ms of the files with the budgets that the plan
// changes. Brokers can validate a topic only against those in force.
func (p *planner) checkRetentionBudgets(after map[string]protocol.BudgetUse) {
	topics := slices.Clone(p.files.Topics)
	for _, q := range p.files.Queues {
		topics = append(topics, q.Topic)
	}
	changed := p.changedBudgets()
	for _, t := range topics {
		retention, isSet := t.Config["retention.ms"]
		limit := retentionBudgetOf(after, t.Name)
		if !isSet || limit.RetentionMillis <= 0 || !slices.Contains(changed, limit.Prefix) {
			continue
		}
		allowed := uint64(limit.RetentionMillis) // -1 becomes the longest
		if has, exists := p.state.Topics[t.Name]; exists {
			allowed = max(allowed, uint64(number(has.inForce("retention.ms"))))
		}
		if uint64(number(retention.Value)) > allowed {
			p.Refuse(retention.Place, "topic %s: its retention.ms is longer than the %s that %s allows",
				t.Name, budget.Retention.Format(limit.RetentionMillis), protocol.BudgetInWords(limit.Prefix))
		}
	}
}

// retentionBudgetOf returns the budget with the longest prefix that sets a topic's retention.
func retentionBudgetOf(all map[string]protocol.BudgetUse, topic string) protocol.Budget {
	for n := len(topic); n > 0; n-- {
		if b := all[topic[:n]]; b.RetentionMillis != 0 && b.Covers(topic) {
			return b.Budget
		}
	}
	return protocol.Budget{}
}

func (p *Plan) changedBudgets() (prefixes []string) {
	for _, c := range p.Changes {
		if c.Kind == Budget {
			prefixes = append(prefixes, c.Name)
		}
	}
	return prefixes
}

// MayLiftRefusal reports whether a budget has refused a change, and the plan first changes a budget
// of its topic, or of a queue's dead-letter topic.
func (p *Plan) MayLiftRefusal(c *Change, refusal error) bool {
	if refusal == nil || !protocol.NamesBudget(refusal.Error()) {
		return false
	}
	return slices.ContainsFunc(p.changedBudgets(), func(prefix string) bool {
		return strings.HasPrefix(c.Name, prefix) || (c.Kind == Queue && strings.HasPrefix("dlq."+c.Name, prefix))
	})
}

func (e *exporter) addBudgets() {
	for _, b := range e.state.Budgets {
		if e.scope.Covers(Budget, b.Prefix) {
			e.Budgets = append(e.Budgets, manifest.Budget{Budget: b.Budget})
		}
	}
}
