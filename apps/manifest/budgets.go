package manifest

import (
	limits "github.com/troupe-broker/troupe/internal/client/budget"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Budget has the limits of the topics with a prefix.
type Budget struct {
	Place Place
	protocol.Budget
}

func (r *reader) budgets(section value) {
	for _, o := range section.named("prefix", limits.Partitions.Name, limits.Retention.Name, limits.Bytes.Name) {
		prefix, hasLimit := o.need("prefix"), false
		b := Budget{o.place(), protocol.Budget{Prefix: prefix.name()}}
		if err := protocol.CheckBudgetPrefix(b.Prefix); err != nil && b.Prefix != "" {
			prefix.fail("%v", err)
		}
		for _, l := range limits.Limits {
			if v := o.get(l.Name); v.isSet() {
				hasLimit = true
				*l.In(&b.Budget) = budgetLimit(v, l)
			}
		}
		if !hasLimit && !o.isFaulty {
			o.fail("a budget needs a limit of partitions, retention or bytes")
		}
		r.declare(b.Place, "budget", b.Prefix)
		r.result.Budgets = append(r.result.Budgets, b)
	}
}

func budgetLimit(v value, l limits.Limit) int64 {
	typed := wholeNumber(v.name())
	n, err := l.Parse(typed)
	if err != nil && typed != "" {
		v.fail("%v", err)
	}
	return n
}

func (w *writer) budget(b Budget) {
	w.name("prefix", b.Prefix)
	w.number(limits.Partitions.Name, int(b.Partitions))
	w.name(limits.Retention.Name, limits.Retention.Format(b.RetentionMillis))
	w.name(limits.Bytes.Name, limits.Bytes.Format(b.Bytes))
}
