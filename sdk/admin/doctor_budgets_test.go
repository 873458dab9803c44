package admin

import (
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestBudgetsAreFoundBeforeTheyAreFull(t *testing.T) {
	limits := protocol.Budget{Prefix: "pay.", Bytes: 100, Partitions: 10}
	for want, use := range map[string]protocol.BudgetUse{
		"": {UsedBytes: 79, UsedPartitions: 7},
		"budget-filling warning [pay. has 80 B of 100 B.]":     {UsedBytes: 80},
		"budget-filling notice [pay. has 8 of 10 partitions.]": {UsedBytes: -1, UsedPartitions: 8},
		"budget-full critical [pay. has 101 B of 100 B.]":      {UsedBytes: 101, IsFull: true},
		"budget-full critical [pay. has reached 100 B.]":       {UsedBytes: -1, IsFull: true},
	} {
		f, got := healthyFacts(), ""
		use.Budget = limits
		f.budgets = []protocol.BudgetUse{use,
			{Budget: protocol.Budget{Prefix: "any", RetentionMillis: 1}, UsedBytes: 5}}
		for _, found := range f.diagnose().Findings {
			got += fmt.Sprintf("%s %s %v", found.Kind, found.Severity, found.Evidence)
		}
		if got != want {
			t.Errorf("%+v: %q, want %q", use, got, want)
		}
	}
}
